// An agent on TCP, and clients with certificates.
#pragma once

#include <gmock/gmock.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <fstream>

#include "agent/api/tls.h"
#include "controller/fleet/authority.h"
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {

class Access : public testing::Test {
 protected:
  using days = std::chrono::days;
  static constexpr const char* kTcp = "10.66.0.1:7667";

  void SetUp() override { start(""); }

  // Starts the agent again with these lines in its configuration.
  void start(const std::string& configuration) {
    stubs_.clear();
    bridge_.reset();
    fleet_[0].process().signal(SIGTERM);
    EXPECT_EQ(fleet_[0].process().wait(), 0);
    configure(configuration);
    const std::string agent = value_of(authority_.issue({Role::kAgent, "n0"}, days(9))).path;
    fleet_[0].start("", {}, {"--listen", kTcp, "--identity", agent, "--config", file()});
    // Clients are outside of the node's network.
    const std::string bridge = dir_.path() + "/bridge";
    const std::string log = dir_.path() + "/log";
    for (const std::string& path : {bridge, log}) std::filesystem::remove(path);
    bridge_ = std::make_unique<Child>(
        std::vector<std::string>{"/usr/bin/nsenter", "--net=/run/netns/" + fleet_[0].netns().name(), "--",
                                 "/usr/bin/socat", "-d", "-d", "UNIX-LISTEN:" + bridge + ",fork",
                                 std::string("TCP:") + kTcp},
        log);
    // The socket's file exists before it accepts connections.
    EXPECT_TRUE(wait_until([&] { return bridge_->output().find("listening on") != std::string::npos; }));
  }
  void configure(const std::string& text) const { std::ofstream(file()) << text; }
  void reload(const std::string& text) {
    configure(text);
    fleet_[0].process().signal(SIGHUP);
  }
  [[nodiscard]] std::string file() const { return dir_.path() + "/agent.toml"; }
  // Waits until the agent's audit log has the text.
  [[nodiscard]] bool audited(const std::string& text) {
    const std::string path = fleet_[0].state_dir() + "/audit.log";
    return wait_until([&] { return read_file(path).find(text) != std::string::npos; });
  }

  [[nodiscard]] std::string identity(Role role, const std::string& name, days valid = days(9)) const {
    return value_of(authority_.issue({role, name}, valid)).path;
  }
  // Connects with this identity, or without a certificate if it is empty.
  zonequake::Agent::Stub& connect(const std::string& identity) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetString(GRPC_SSL_TARGET_NAME_OVERRIDE_ARG, "n0");
    std::shared_ptr<grpc::ChannelCredentials> credentials = grpc::InsecureChannelCredentials();
    if (!identity.empty()) {
      grpc::experimental::TlsChannelCredentialsOptions options;
      options.set_certificate_provider(identity_provider(identity));
      options.watch_root_certs();
      options.watch_identity_key_cert_pairs();
      credentials = grpc::experimental::TlsCredentials(options);
    }
    stubs_.push_back(zonequake::Agent::NewStub(
        grpc::CreateCustomChannel("unix:" + dir_.path() + "/bridge", credentials, arguments)));
    return *stubs_.back();
  }
  zonequake::Agent::Stub& connect(Role role, const std::string& name) { return connect(identity(role, name)); }

  template <class Request, class Reply>
  static grpc::Status ask(zonequake::Agent::Stub& stub,
                          grpc::Status (zonequake::Agent::Stub::*method)(grpc::ClientContext*, const Request&, Reply*),
                          const Request& request) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + 20s);
    Reply reply;
    return (stub.*method)(&context, request, &reply);
  }
  static grpc::Status describe(zonequake::Agent::Stub& stub) {
    zonequake::DescribeRequest request;
    request.set_protocol(kProtocol);
    return ask(stub, &zonequake::Agent::Stub::Describe, request);
  }
  grpc::Status arm(zonequake::Agent::Stub& stub) {
    return ask(stub, &zonequake::Agent::Stub::Arm, fleet_.arm_request(fleet_[0]));
  }
  grpc::Status observe(zonequake::Agent::Stub& stub, const std::string& program, bool resumes = false) {
    zonequake::Query query;
    query.mutable_exec()->add_argv(program);
    return observe(stub, query, resumes);
  }
  // `seen`: the first observation.
  grpc::Status observe(zonequake::Agent::Stub& stub, zonequake::Query query, bool resumes = false,
                       zonequake::Observation* seen = nullptr) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + 20s);
    const auto stream = stub.Observe(&context);
    zonequake::QuerySet set;
    *set.mutable_run() = fleet_.run();
    set.set_resumes(resumes);
    query.set_id("p");
    query.set_interval_ms(100);
    query.set_timeout_ms(1000);
    *set.add_queries() = std::move(query);
    stream->Write(set);
    zonequake::ObservationBatch batch;
    if (stream->Read(&batch)) {
      if (seen != nullptr && batch.observations_size() > 0) *seen = batch.observations(0);
      context.TryCancel();
      (void)stream->Finish();
      return grpc::Status::OK;
    }
    return stream->Finish();
  }

  TempDir dir_;
  Fleet fleet_{2};
  const Authority authority_ = value_of(Authority::create(dir_.path() + "/pki"));
  std::unique_ptr<Child> bridge_;
  std::vector<std::unique_ptr<zonequake::Agent::Stub>> stubs_;
};

}  // namespace zq::test
