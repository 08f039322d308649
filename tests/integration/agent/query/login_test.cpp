#include "agent/query/login.h"

#include <gtest/gtest.h>

#include "agent/query/dispatch.h"

namespace zq::query_test {
namespace {

QueryResult run_with_login(const std::string& variable, bool is_unprivileged = true) {
  zonequake::Query query;
  zonequake::ExecQuery& command = *query.mutable_exec();
  for (const char* word : {"/bin/sh", "-c", "echo $CLI_AUTH $(cat $ZONEQUAKE_CA) ${ZONEQUAKE_CERT-none}"})
    command.add_argv(word);
  command.set_unprivileged(is_unprivileged);
  (*command.mutable_login()->mutable_variables())[variable] = "password";
  command.mutable_login()->set_ca_pem("ca");
  return attempt_until(query, mono_now() + std::chrono::seconds(30));
}

TEST(ProgramLogin, IsInTheEnvironment) { EXPECT_EQ(run_with_login("CLI_AUTH").body, "password ca none\n"); }

TEST(ProgramLogin, ReachesAProgramOfRootUnderTheSameRules) {
  EXPECT_EQ(run_with_login("CLI_AUTH", /*is_unprivileged=*/false).body, "password ca none\n");
  EXPECT_EQ(run_with_login("LD_PRELOAD", /*is_unprivileged=*/false).outcome, zonequake::Observation::FAILED);
}

TEST(ProgramLogin, SetsNoOtherVariables) {
  for (const char* variable : {"LD_PRELOAD", "PATH", "LD_PRELOAD=/x _AUTH"})
    EXPECT_EQ(run_with_login(variable).outcome, zonequake::Observation::FAILED) << variable;
}

}  // namespace
}  // namespace zq::query_test
