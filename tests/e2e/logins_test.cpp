// Runs experiments on real stores that demand a login and TLS, and on stores that reject their clients.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "results/records/recorded_plan.h"
#include "results/store/logs.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

// The shipped testbed of a kind of system, as tests/support/require-login changes it.
class StoreWithLogin {
 public:
  explicit StoreWithLogin(const std::string& kind) : work_(kind + "-3.toml") {
    const auto done = run_to_end({source_dir() + "/tests/support/require-login", work_.cluster_file()}, kTimeout);
    EXPECT_EQ(done.exit_code, 0) << done.err;
  }

  void edit(const std::string& file, const std::string& from, const std::string& to) {
    std::string text = read(file);
    EXPECT_THAT(text, testing::HasSubstr(from));
    replace_all(text, from, to);
    (void)work_.file(file, text);
  }

  RunRecord run(const std::string& experiment = "t2-c6-coordinator-leader-zone",
                const std::vector<std::string>& options = {}) {
    const auto done = run_to_end(work_.run_command(experiment, options), kTimeout);
    fmt::print("{}{}", done.out, done.err);
    const std::string login = read("login"), password = login.substr(login.find(':') + 1);
    EXPECT_EQ((done.out + done.err + read("results.db")).find(password), std::string::npos);
    EXPECT_THAT(work_.leftovers(), testing::IsEmpty());
    return value_of(work_.store().run(1));
  }

  [[nodiscard]] std::optional<VerdictKind> verdict_of(const std::string& expectation) const {
    for (const Check& verdict : value_of(work_.store().verdicts(1))) {
      if (verdict.expectation == expectation) return verdict.verdict;
    }
    return std::nullopt;
  }

  // Returns whether a node has logged the text since the baseline.
  [[nodiscard]] bool has_logged(const std::string& text) const {
    return std::ranges::any_of(value_of(recorded_logs(work_.store(), 1)).patterns,
                               [&](const LogPattern& lines) { return lines.example.find(text) != std::string::npos; });
  }

  void expect_no_fault(const RunRecord& record, const std::string& error) const {
    EXPECT_EQ(record.verdict, RunVerdict::kInvalid);
    EXPECT_THAT(record.reason, testing::HasSubstr(error));
    for (const PhaseRecord& phase : value_of(work_.store().phases(1))) EXPECT_FALSE(phase.from_mono_ns);
  }

 private:
  static constexpr std::chrono::seconds kTimeout{500};

  [[nodiscard]] std::string read(const std::string& file) const {
    return value_of(read_file(std::filesystem::path(work_.db()).replace_filename(file).string()));
  }

  Workspace work_;
};

class Logins : public testing::TestWithParam<std::string> {};

TEST_P(Logins, TheLeadersZonePasses) { EXPECT_EQ(StoreWithLogin(GetParam()).run().verdict, RunVerdict::kPassed); }

std::string name_of_store(const testing::TestParamInfo<std::string>& store) { return store.param; }

INSTANTIATE_TEST_SUITE_P(Catalogue, Logins, testing::Values("etcd", "zookeeper"), name_of_store);
INSTANTIATE_TEST_SUITE_P(Files, Logins, testing::Values("consul", "nats"), name_of_store);

// In some runs, the node of RabbitMQ 3.10.8 that was in the minority hangs for good when it starts again.
TEST(Rabbitmq, FailsOverAndPassesUnlessItsLogShowsAHang) {
  StoreWithLogin rabbitmq("rabbitmq");
  // Writes pause for up to 1.25 net ticks, and the recipe's 20 s can exceed what an election explains.
  const RunRecord run = rabbitmq.run("t2-c6-coordinator-leader-zone", {"--set", "net_ticktime=12"});
  for (const char* id : {"new-leader-elsewhere", "old-leader-gives-up", "member-not-served"})
    EXPECT_EQ(rabbitmq.verdict_of(id), VerdictKind::kConfirmed) << id;
  const bool hangs = rabbitmq.has_logged("Global hang workaround") && !rabbitmq.has_logged("Server startup complete");
  EXPECT_EQ(run.verdict, hangs ? RunVerdict::kFailed : RunVerdict::kPassed);
}

// A secondary of MongoDB 5.0.3 waits 30 s for the lost primary: to connect, and for the reply to a progress report
// that was under way. TCP must give up on a new connection, on unacknowledged data and on a silent peer before that.
TEST(Mongodb, PassesWithALoginIfTcpGivesUpSoon) {
  StoreWithLogin mongodb("mongodb");
  const std::vector<std::string> timeouts = {"--set", "net.ipv4.tcp_syn_retries=1",
                                             "--set", "net.ipv4.tcp_retries2=5",
                                             "--set", "net.ipv4.tcp_keepalive_time=5"};
  EXPECT_EQ(mongodb.run("t2-c6-coordinator-leader-zone", timeouts).verdict, RunVerdict::kPassed);
}

TEST(Nomad, ReschedulesWithALogin) {
  StoreWithLogin nomad("nomad");
  nomad.run("t2-c5-follower-zone");
  EXPECT_EQ(nomad.verdict_of("rescheduled-elsewhere"), VerdictKind::kConfirmed);
}

TEST(WithLogin, SynchronousPatroniPasses) {
  StoreWithLogin patroni("patroni");
  patroni.edit("recipe.toml", "{label:synchronous|false}", "true");
  EXPECT_EQ(patroni.run().verdict, RunVerdict::kPassed);
}

TEST(WithLogin, APrimaryThatCannotRewindNeverServesAgain) {
  StoreWithLogin patroni("patroni");
  patroni.edit("recipe.toml", ": true", ": false");
  EXPECT_EQ(patroni.run().verdict, RunVerdict::kFailed);
  EXPECT_EQ(patroni.verdict_of("all-serve-again"), VerdictKind::kRefuted);
}

TEST(WithLogin, RedisLosesWritesAsWithoutOne) {
  StoreWithLogin redis("redis-sentinel");
  EXPECT_EQ(redis.run().verdict, RunVerdict::kFailed);
  EXPECT_EQ(redis.verdict_of("nothing-acknowledged-is-lost"), VerdictKind::kRefuted);
  EXPECT_EQ(redis.verdict_of("all-serve-again"), VerdictKind::kConfirmed);
}

TEST(WithLogin, ARedisMasterWithoutMasterauthNeverServesAgain) {
  StoreWithLogin redis("redis-sentinel");
  redis.edit("recipe.toml", "echo masterauth", "[ {name} = r1 ] || echo masterauth");
  EXPECT_EQ(redis.run().verdict, RunVerdict::kFailed);
  EXPECT_EQ(redis.verdict_of("all-serve-again"), VerdictKind::kRefuted);
}

TEST(WithLogin, RedisIsNotBlamedIfOnlyTheFirstMasterAllowsTheKeys) {
  StoreWithLogin redis("redis-sentinel");
  redis.edit("recipe.toml", "echo \"$known replicas",
             "export REDISCLI_AUTH=$(sed -n 's/^masterauth //p' {data}/redis.conf); "
             "for replica in $(redis-cli INFO replication | grep -o 'ip=[^,]*' | cut -c4-); do "
             "redis-cli -h $replica ACL SETUSER default resetkeys; done; echo \"$known replicas");
  const RunRecord record = redis.run();
  EXPECT_EQ(record.verdict, RunVerdict::kInvalid);
  EXPECT_THAT(record.reason, testing::HasSubstr("NOPERM"));
}

TEST(NoFaultBegins, WithAWrongPassword) {
  StoreWithLogin etcd("etcd");
  etcd.edit("login", ":", ":wrong");
  etcd.expect_no_fault(etcd.run(), "invalid user ID or password");
}

TEST(NoFaultBegins, IfTheStoreRejectsAllWrites) {
  StoreWithLogin redis("redis-sentinel");
  redis.edit("recipe.toml", "appendonly yes", "maxmemory 100kb");
  redis.expect_no_fault(redis.run(), "OOM");
}

TEST(NoFaultBegins, IfTheLoginMayWriteButNotRead) {
  StoreWithLogin redis("redis-sentinel");
  redis.edit("recipe.toml", "echo \"$known replicas",
             "redis-cli -a $(sed -n 's/^masterauth //p' {data}/redis.conf) "
             "ACL SETUSER default -@read; echo \"$known replicas");
  redis.expect_no_fault(redis.run(), "NOPERM");
}

TEST(NoFaultBegins, IfAFirewallDropsTheBulkTraffic) {
  StoreWithLogin etcd("etcd");
  etcd.edit("recipe.toml", "isolate =",
            "setup = ['nft \"table ip t { chain c { type filter hook input priority 0; tcp dport 5799 drop; }; }\"']\n"
            "isolate =");
  etcd.expect_no_fault(etcd.run("t2-c4-coordinator-bandwidth"), "5799");
}

TEST(WithLogin, NothingExcusesTheLostWritesOfAPatroniThatSaysItIsSynchronous) {
  StoreWithLogin patroni("patroni");
  patroni.edit("recipe.toml", "{label:synchronous|false}", "true");
  patroni.edit("recipe.toml", "wal_sender_timeout:", "synchronous_commit: local\n        wal_sender_timeout:");
  const RunRecord run = patroni.run();
  EXPECT_EQ(patroni.verdict_of("nothing-acknowledged-is-lost"), VerdictKind::kRefuted);
  EXPECT_THAT(RecordedPlan::parse(run.plan_json).systems.at(0).documented,
              testing::Each(testing::Field(&DocumentedWeakness::invariant, testing::Ne(Invariant::kWritesLost))));
}

}  // namespace
}  // namespace zq::e2e
