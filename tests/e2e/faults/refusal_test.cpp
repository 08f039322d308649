// Experiments that are refused before anything is touched, and events that make a run invalid.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Finished tc_in(const Workspace& work, const std::string& node, std::vector<std::string> arguments) {
  std::vector<std::string> argv{"/usr/bin/nsenter", "--net=/run/netns/" + work.netns(node), "/sbin/tc"};
  argv.insert(argv.end(), arguments.begin(), arguments.end());
  return run_to_end(argv, seconds(10));
}

std::string uplink_of(const Workspace& work, const std::string& node) {
  const auto route = run_to_end(
      {"/usr/bin/nsenter", "--net=/run/netns/" + work.netns(node), "/sbin/ip", "-o", "route", "show", "default"},
      seconds(10));
  const std::size_t at = route.out.find("dev ");
  return route.out.substr(at + 4, route.out.find(' ', at + 4) - at - 4);
}

// A foreign classifier ahead of all filters, as BPF loaders attach theirs. (Without tcx in the
// kernel the run is refused, which names the classifier: see the tests of the gate.)
TEST(Refusal, ForeignFilterAheadHindersNoRun) {
  Workspace work("bare-3x2.toml");
  ASSERT_EQ(run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60)).exit_code, 0);
  const std::string device = uplink_of(work, "b1");
  ASSERT_EQ(tc_in(work, "b1", {"qdisc", "add", "dev", device, "clsact"}).exit_code, 0);
  const auto added = tc_in(work, "b1",
                           {"filter", "add", "dev", device, "ingress", "pref", "1", "handle", "0x5", "protocol", "all",
                            "bpf", "da", "bytecode", "1,6 0 0 4294967295"});
  ASSERT_EQ(added.exit_code, 0) << added.err;
  const auto before = tc_in(work, "b1", {"filter", "show", "dev", device, "ingress"}).out;
  const auto done = run_to_end({zonequake(), "run", work.file("e.toml", partition_experiment("7s")), "--cluster",
                                work.cluster_file(), "--db", work.db()},
                               seconds(90));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kPassed);
  EXPECT_EQ(tc_in(work, "b1", {"filter", "show", "dev", device, "ingress"}).out, before);
}

// Takes the gate of an agent off its devices: the links that the process has open.
void take_gate_off(pid_t agent) {
  for (const auto& file : std::filesystem::directory_iterator(fmt::format("/proc/{}/fdinfo", agent))) {
    std::ifstream in(file.path());
    for (std::string key, value; in >> key >> value;) {
      if (key != "link_id:") continue;
      EXPECT_EQ(run_to_end({"/usr/sbin/bpftool", "link", "detach", "id", value}, seconds(10)).exit_code, 0);
    }
  }
}

TEST(Refusal, AGateThatIsTakenOffDuringTheRunMakesItInvalid) {
  Workspace work("bare-3x2.toml");
  Running run(work.run_command(work.file("e.toml", partition_experiment("30s")), {"--keep"}));
  ASSERT_TRUE(run.wait_for_output("partition for", seconds(60))) << run.output();
  take_gate_off(work.agent_pid("b1"));
  const auto done = run.wait(seconds(25));  // healed long before the phase's end
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  const RunRecord record = value_of(work.store().run(1));
  EXPECT_EQ(record.verdict, RunVerdict::kInvalid);
  EXPECT_NE(record.reason.find("the gate's program is gone"), std::string::npos) << record.reason;
}

TEST(Refusal, WrongAddressesInTheClusterFileAreInvalidNeverPassed) {
  Workspace work("bare-3x2.toml");
  ASSERT_EQ(run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60)).exit_code, 0);
  // The same testbed, described wrongly: b's nodes claim addresses that no interface has.
  std::string text;
  {
    const auto original = run_to_end({"/bin/cat", work.cluster_file()}, seconds(5));
    text = original.out;
  }
  for (std::size_t at = text.find("10.66.2."); at != std::string::npos; at = text.find("10.66.2.", at + 1)) {
    text.replace(at, 8, "10.66.9.");
  }
  const auto done = run_to_end({zonequake(), "run", work.file("e.toml", partition_experiment("5s")), "--cluster",
                                work.file("wrong.toml", text), "--db", work.db()},
                               seconds(90));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  EXPECT_EQ(value_of(work.store().run(1)).verdict, RunVerdict::kInvalid);
}

TEST(Refusal, AnUnknownBoundIsFoundBeforeTheFault) {
  Workspace work("bare-3x2.toml");
  std::string text = partition_experiment("5s");
  text.replace(text.find("within = \"4s\""), 13, "within = \"election_max\"");
  const auto done = run_to_end(work.run_command(work.file("e.toml", text)), seconds(90));
  EXPECT_EQ(done.exit_code, 64) << done.out << done.err;
  EXPECT_THAT(value_of(work.store().run(1)).reason, HasSubstr("no bound or variable 'election_max'"));
  EXPECT_THAT(value_of(work.store().paths(1)), IsEmpty()) << "no node was armed";
}

// Returns the cluster of an experiment's second line, where it is wrong only together with that.
std::string cluster_for(const std::string& path, const Workspace& work) {
  std::ifstream file(path);
  const std::string marker = "# cluster ";
  for (std::string line; std::getline(file, line) && line.starts_with('#');) {
    if (line.starts_with(marker)) {
      return source_dir() + "/tests/unit/experiments/" + line.substr(marker.size());
    }
  }
  return work.cluster_file();
}

TEST(Refusal, EveryBadFileExits64BeforeAnythingIsTouched) {
  Workspace work("bare-3x2.toml");
  const std::string good = work.file("good.toml", partition_experiment("5s"));
  int cases = 0;
  for (const auto& entry :
       std::filesystem::recursive_directory_iterator(source_dir() + "/tests/unit/experiments/bad_input")) {
    if (entry.path().extension() != ".toml") continue;
    const bool cluster = entry.path().parent_path().filename() == "cluster";
    const std::string path = entry.path().string();
    const auto done = run_to_end({zonequake(), "run", cluster ? good : path, "--cluster",
                                  cluster ? path : cluster_for(path, work), "--db", work.db(), "--testbed"},
                                 seconds(20));
    EXPECT_EQ(done.exit_code, 64) << path << "\n" << done.out << done.err;
    EXPECT_NE(done.err.find(path + ":"), std::string::npos) << path << "\n" << done.err;
    ++cases;
  }
  EXPECT_GE(cases, 40);
  EXPECT_FALSE(std::filesystem::exists(work.db()));
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

TEST(Refusal, LimitsAreKept) {
  Workspace work("bare-3x2.toml");
  std::string text = partition_experiment("5s");
  text.replace(text.find("max_zones_cut = 1"), 17, "max_zones_cut = 0");
  const auto done =
      run_to_end({zonequake(), "plan", work.file("e.toml", text), "--cluster", work.cluster_file()}, seconds(10));
  EXPECT_EQ(done.exit_code, 64) << done.out << done.err;
  EXPECT_NE(done.err.find("[beyond-limits]"), std::string::npos) << done.err;
}

}  // namespace
}  // namespace zq::e2e
