// Certificates as agents and controllers use them: real handshakes over loopback.
#include "controller/fleet/authority.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>

#include "agent.grpc.pb.h"
#include "agent/api/tls.h"
#include "agent/os/file.h"
#include "tests/support/netns_fixture.h"

namespace zq {
namespace {

using std::chrono::days;
using test::value_of;
using testing::HasSubstr;

class Hollow final : public zonequake::Agent::Service {
  grpc::Status Describe(grpc::ServerContext*, const zonequake::DescribeRequest*, zonequake::DescribeReply*) override {
    return grpc::Status::OK;
  }
};

// Tells whether a controller with one identity and the agent of m1 with another accept each other.
bool agree(const std::string& agent, const std::string& controller, const std::string& node = "m1") {
  Hollow service;
  grpc::experimental::TlsServerCredentialsOptions serving(identity_provider(agent));
  serving.watch_root_certs();
  serving.watch_identity_key_cert_pairs();
  serving.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort("127.0.0.1:0", grpc::experimental::TlsServerCredentials(serving), &port);
  builder.RegisterService(&service);
  const auto server = builder.BuildAndStart();

  grpc::experimental::TlsChannelCredentialsOptions asking;
  asking.set_certificate_provider(identity_provider(controller));
  asking.watch_root_certs();
  asking.watch_identity_key_cert_pairs();
  grpc::ChannelArguments arguments;
  arguments.SetString(GRPC_SSL_TARGET_NAME_OVERRIDE_ARG, node);
  const auto stub = zonequake::Agent::NewStub(grpc::CreateCustomChannel(
      fmt::format("127.0.0.1:{}", port), grpc::experimental::TlsCredentials(asking), arguments));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  zonequake::DescribeReply reply;
  if (!stub->Describe(&context, {}, &reply).ok()) return false;
  // The agent looks at the certificate again later, and must find the same.
  EXPECT_EQ(test::error_of(verify_certificate(value_of(read_file(controller)), value_of(read_file(agent)))), "");
  return true;
}

class AuthorityTest : public testing::Test {
 protected:
  [[nodiscard]] std::string issue(const Authority& by, Role role, const std::string& name,
                                  days valid = days(30)) const {
    // The copy stands for an identity that was copied to another machine.
    const std::string copy = fmt::format("{}/{}", dir_.path(), copies_++);
    std::filesystem::copy(value_of(by.issue({role, name}, valid)).path, copy);
    return copy;
  }

  test::TempDir dir_;
  mutable int copies_ = 0;
  Authority authority_ = value_of(Authority::create(dir_.path() + "/pki"));
};

TEST_F(AuthorityTest, LetsAgentsAndControllersTakeEachOther) {
  const std::string agent = issue(authority_, Role::kAgent, "m1");
  const std::string alice = issue(authority_, Role::kOperator, "alice");
  EXPECT_TRUE(agree(agent, alice));
  EXPECT_FALSE(agree(agent, alice, "m2")) << "another node's agent";
  EXPECT_FALSE(agree(agent, agent)) << "an agent cannot act as a controller";
  EXPECT_FALSE(agree(alice, alice)) << "controllers are no agents";
  EXPECT_FALSE(agree(agent, issue(authority_, Role::kOperator, "late", days(-1)))) << "expired";
  const Authority other = value_of(Authority::create(dir_.path() + "/other"));
  EXPECT_FALSE(agree(agent, issue(other, Role::kOperator, "alice")));
  EXPECT_FALSE(agree(issue(other, Role::kAgent, "m1"), alice));
}

TEST_F(AuthorityTest, RotatesInAnyOrder) {
  const std::string old_agent = issue(authority_, Role::kAgent, "m1");
  const std::string old_alice = issue(authority_, Role::kOperator, "alice");
  ASSERT_TRUE(authority_.rotate(Authority::Old::kTrusted));
  const std::string agent = issue(authority_, Role::kAgent, "m1");
  const std::string alice = issue(authority_, Role::kOperator, "alice");
  EXPECT_TRUE(agree(agent, alice));
  EXPECT_TRUE(agree(old_agent, alice));
  EXPECT_TRUE(agree(agent, old_alice));

  ASSERT_TRUE(authority_.rotate(Authority::Old::kTrusted));
  const std::string newest_agent = issue(authority_, Role::kAgent, "m1");
  EXPECT_TRUE(agree(newest_agent, alice));
  EXPECT_FALSE(agree(newest_agent, old_alice)) << "the next rotation ends it";

  ASSERT_TRUE(authority_.rotate(Authority::Old::kDropped));
  const std::string only_agent = issue(authority_, Role::kAgent, "m1");
  EXPECT_FALSE(agree(only_agent, alice));
  EXPECT_TRUE(agree(only_agent, issue(authority_, Role::kOperator, "alice")));
}

TEST_F(AuthorityTest, KeepsKeysFromOthers) {
  const auto issued = value_of(authority_.issue({Role::kOperator, "alice"}, days(30)));
  for (const std::string& path : {issued.path, authority_.folder() + "/authority.pem"}) {
    struct stat file{};
    ASSERT_EQ(::stat(path.c_str(), &file), 0);
    EXPECT_EQ(file.st_mode & 0777U, 0600U) << path;
  }
  const auto all = value_of(authority_.issued());
  ASSERT_EQ(all.size(), 1U);
  EXPECT_EQ(all[0].certificate.identity, (Identity{Role::kOperator, "alice"}));
  EXPECT_EQ(all[0].certificate.days_left(), 30);
}

TEST_F(AuthorityTest, SaysWhatToDo) {
  const auto again = Authority::create(authority_.folder());
  ASSERT_FALSE(again);
  EXPECT_THAT(again.error().message, HasSubstr("pki rotate"));
  const auto none = Authority::open(dir_.path() + "/nothing");
  ASSERT_FALSE(none);
  EXPECT_THAT(none.error().message, HasSubstr("pki init"));
  EXPECT_FALSE(authority_.issue({Role::kAgent, "m1,DNS:m2"}, days(30)));
}

}  // namespace
}  // namespace zq
