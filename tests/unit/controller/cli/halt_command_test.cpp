// Tests `halt` and `halt --lift` with agents that respond, are slow or are absent.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <fstream>

#include "agent.grpc.pb.h"
#include "agent/os/unique_fd.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "experiments/format/file_secrets.h"
#include "tests/support/zonequake.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using test::Called;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

// An agent that a run holds and that has been halted.
class HeldAgent final : public zonequake::Agent::Service {
 public:
  grpc::Status Halt(grpc::ServerContext*, const zonequake::HaltRequest*, zonequake::HaltReply* reply) override {
    if (answers_last) {
      struct stat out{};
      saw_others = e2e::eventually(10s, [&] { return ::fstat(STDOUT_FILENO, &out) == 0 && out.st_size > 0; });
    }
    reply->set_run("prod-1 of bob");
    if (!left.empty()) reply->add_left(left);
    reply->set_unheard_ns(Nanos{13s}.count());
    return grpc::Status::OK;
  }
  grpc::Status Resume(grpc::ServerContext*, const zonequake::ResumeRequest* request,
                      zonequake::ResumeReply* reply) override {
    const std::lock_guard lock(mutex_);
    why_ = request->why();
    reply->set_halted("halted by ann at 2026-12-22T10:00:00.000Z: checkout is slow");
    return grpc::Status::OK;
  }
  std::string why() {
    const std::lock_guard lock(mutex_);
    return why_;
  }

  bool answers_last = false;
  std::atomic<bool> saw_others = false;
  std::string left;

 private:
  std::mutex mutex_;
  std::string why_;
};

class HaltCommand : public ::testing::Test {
 protected:
  HaltCommand() {
    std::ofstream file(cluster_);
    file << "name = \"three\"\n[[region]]\nname = \"here\"\n";
    for (const std::string zone : {"a", "b", "c"}) {
      file << fmt::format(
          "[[region.zone]]\nname = \"{0}\"\nnode = [{{ name = \"{0}1\", roles = [\"agent\"], "
          "addresses = [\"{0}1.invalid\"], agent = \"{1}\" }}]\n",
          zone, socket(zone));
    }
  }
  ~HaltCommand() override {
    for (const auto& server : servers_) server->Shutdown(std::chrono::system_clock::now());
  }

  [[nodiscard]] std::string socket(const std::string& zone) const { return "unix:" + folder_.file(zone); }
  // Starts the zone's agent, which is absent otherwise.
  void serve(const std::string& zone, HeldAgent& agent) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort(socket(zone), grpc::InsecureServerCredentials());
    builder.RegisterService(&agent);
    servers_.push_back(builder.BuildAndStart());
    ASSERT_TRUE(servers_.back());
  }
  [[nodiscard]] Called call(const std::vector<std::string>& more = {}) const {
    std::vector<std::string> words{"halt", "--cluster", cluster_};
    words.insert(words.end(), more.begin(), more.end());
    return test::call_command(add_halt_command, words);
  }

  const test::TemporaryDirectory folder_;
  const std::string cluster_ = folder_.file("cluster.toml");
  HeldAgent first_, second_, third_;
  std::vector<std::unique_ptr<grpc::Server>> servers_;
};

TEST_F(HaltCommand, ReportsEachReplyAtOnceAndWhenTheOtherFaultsExpire) {
  second_.answers_last = true;
  serve("a", first_);
  serve("b", second_);
  const Called halted = call();
  EXPECT_EQ(halted.exit_code, kExitUndecided);
  EXPECT_TRUE(second_.saw_others) << "a1's line waited for b1";
  EXPECT_THAT(halted.out, AllOf(HasSubstr("a1: halted; the faults of run prod-1 of bob"), HasSubstr("b1: halted"),
                                HasSubstr("zonequake halt --lift")));
  EXPECT_THAT(halted.err,
              AllOf(HasSubstr("c1"), testing::ContainsRegex("its faults expire by ..:..:.. at the latest\n")));
}

TEST_F(HaltCommand, AnInlineSecretDoesNotPreventTheEmergencyStop) {
  std::ofstream(cluster_, std::ios::app) << "# http://admin:hunter2@db.invalid/\n";
  ASSERT_FALSE(read_file_without_secrets(cluster_));
  serve("a", first_);
  serve("b", second_);
  serve("c", third_);
  const Called halted = call();
  EXPECT_EQ(halted.exit_code, 0) << halted.err;
}

TEST_F(HaltCommand, ReportsWhatWasNotReverted) {
  first_.left = "processes could not be put back: web.service is masked";
  serve("a", first_);
  serve("b", second_);
  serve("c", third_);
  const Called halted = call();
  EXPECT_EQ(halted.exit_code, kExitUndecided);
  EXPECT_THAT(halted.out, HasSubstr("are healed; but processes could not be put back: web.service"));
}

TEST_F(HaltCommand, PromisesNothingIfNoAgentWasReached) {
  const Called halted = call();
  EXPECT_EQ(halted.exit_code, kExitUndecided);
  EXPECT_EQ(halted.out, "");
  EXPECT_THAT(halted.err, AllOf(HasSubstr("expires within 13s after its controller"), HasSubstr("no node was halted"),
                                Not(HasSubstr("New runs are refused"))));
}

TEST_F(HaltCommand, IsLiftedForAReasonOnly) {
  serve("a", first_);
  const UniqueFd terminal(::dup(STDIN_FILENO)), no_input(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  ASSERT_EQ(::dup2(no_input.get(), STDIN_FILENO), STDIN_FILENO);
  for (const std::vector<std::string>& none : {std::vector<std::string>{"--lift"}, {"--lift", "--reason", " "}}) {
    const Called refused = call(none);
    EXPECT_EQ(refused.exit_code, kExitBadInput);
    EXPECT_THAT(refused.err, HasSubstr("--reason"));
    EXPECT_EQ(first_.why(), "");
  }
  ASSERT_EQ(::dup2(terminal.get(), STDIN_FILENO), STDIN_FILENO);
  const Called resumed = call({"--lift", "--reason", "rolled back"});
  EXPECT_EQ(first_.why(), "rolled back");
  EXPECT_THAT(resumed.out, HasSubstr("a1: accepts runs again; it was halted by ann at 2026-12-22T10:00:00.000Z: "
                                     "checkout is slow\n"));
}

}  // namespace
}  // namespace zq
