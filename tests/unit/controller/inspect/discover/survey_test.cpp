// Tests discovery through agents on TCP, whose node names are first known from their certificates.
#include "controller/inspect/discover/survey.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "agent.grpc.pb.h"
#include "agent/api/address_map_codec.h"
#include "agent/api/tls.h"
#include "controller/fleet/authority.h"
#include "controller/fleet/credentials.h"
#include "tests/support/netns_fixture.h"

namespace zq {
namespace {

using std::chrono::days;
using test::value_of;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// A fake agent with one address, whose queries all fail.
class LonelyAgent final : public zonequake::Agent::Service {
 public:
  explicit LonelyAgent(std::string node) : node_(std::move(node)) {}

 private:
  grpc::Status Describe(grpc::ServerContext*, const zonequake::DescribeRequest* request,
                        zonequake::DescribeReply* reply) override {
    reply->set_protocol(request->protocol());
    reply->set_node(node_);
    Inventory inventory;
    inventory.addresses = {{IpAddress::parse("10.66.1.1").value(), "eth0"}};
    *reply->mutable_inventory() = to_wire(inventory);
    return grpc::Status::OK;
  }
  grpc::Status Observe(grpc::ServerContext*,
                       grpc::ServerReaderWriter<zonequake::ObservationBatch, zonequake::QuerySet>* stream) override {
    zonequake::QuerySet set;
    while (stream->Read(&set)) {
      zonequake::ObservationBatch batch;
      for (const zonequake::Query& query : set.queries()) {
        zonequake::Observation& seen = *batch.add_observations();
        seen.set_query(query.id());
        seen.set_outcome(zonequake::Observation::REFUSED);
        seen.set_error("no server there");
      }
      stream->Write(batch);
    }
    return grpc::Status::OK;
  }

  const std::string node_;
};

class SurveyOverTcp : public ::testing::Test {
 protected:
  SurveyOverTcp() { ::setenv("ZONEQUAKE_IDENTITY", issue(authority_, {Role::kOperator, "alice"}).c_str(), 1); }
  ~SurveyOverTcp() override {
    for (const auto& server : servers_) server->Shutdown(std::chrono::system_clock::now());
    ::unsetenv("ZONEQUAKE_IDENTITY");
  }

  static std::string issue(const Authority& by, const Identity& identity) {
    return value_of(by.issue(identity, days(9))).path;
  }
  // Starts the agent of m1 with this identity; returns where it listens.
  std::string serve(const std::string& identity) {
    grpc::experimental::TlsServerCredentialsOptions options(identity_provider(identity));
    options.watch_root_certs();
    options.watch_identity_key_cert_pairs();
    options.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::experimental::TlsServerCredentials(options), &port);
    builder.RegisterService(agents_.emplace_back(std::make_unique<LonelyAgent>("m1")).get());
    servers_.push_back(builder.BuildAndStart());
    return fmt::format("127.0.0.1:{}", port);
  }

  test::TempDir dir_;
  const Authority authority_ = value_of(Authority::create(dir_.path() + "/pki"));
  std::vector<std::unique_ptr<LonelyAgent>> agents_;
  std::vector<std::unique_ptr<grpc::Server>> servers_;
};

TEST_F(SurveyOverTcp, QueriesAgentsAndThroughThem) {
  const std::string address = serve(issue(authority_, {Role::kAgent, "m1"}));
  const SystemSource elsewhere = value_of(parse_source("etcd=http://10.66.9.9:2379"));
  const auto found = survey({elsewhere}, {address}, {}, {});
  ASSERT_TRUE(found) << found.error().message;
  ASSERT_EQ(found->draft.nodes.size(), 1U);
  EXPECT_EQ(found->draft.nodes[0].name, "m1");
  EXPECT_EQ(found->draft.nodes[0].agent, address);
  EXPECT_THAT(found->notes, Contains(HasSubstr("reported no node: no server there")));
}

TEST_F(SurveyOverTcp, BelievesNoAgentThatItIsAnother) {
  const auto found = survey({}, {serve(issue(authority_, {Role::kAgent, "m2"}))}, {}, {});
  ASSERT_FALSE(found);
  EXPECT_THAT(found.error().message, HasSubstr("belongs to node m1, not m2"));
}

TEST_F(SurveyOverTcp, TakesNamesFromAgentsOfTheAuthorityOnly) {
  const Authority other = value_of(Authority::create(dir_.path() + "/other"));
  const std::vector<std::string> addresses{serve(issue(authority_, {Role::kAgent, "m1"})),
                                           serve(issue(other, {Role::kAgent, "m1"})),
                                           serve(issue(authority_, {Role::kOperator, "bob"})), "unix:/run/m1.sock"};
  EXPECT_THAT(names_of_agents(addresses, std::chrono::seconds(20)), ElementsAre("m1", "", "", ""));
}

TEST(Survey, SaysWhatAnAgentShouldCallItsNode) {
  const test::TempDir dir;
  const std::string address = "unix:" + dir.path() + "/agent.sock";
  LonelyAgent agent("DB_01");
  grpc::ServerBuilder builder;
  builder.AddListeningPort(address, grpc::InsecureServerCredentials());
  builder.RegisterService(&agent);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  const auto found = survey({}, {address}, {}, {});
  server->Shutdown(std::chrono::system_clock::now());
  ASSERT_FALSE(found);
  EXPECT_THAT(found.error().message, HasSubstr("start it with --node db-01"));
}

}  // namespace
}  // namespace zq
