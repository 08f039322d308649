#include "results/report/cluster_events.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>

namespace zq {
namespace {

class ClusterEvents : public testing::Test {
 protected:
  // Adds a series with one value for each second from `first` on. The fault starts at second 1, and '?' is no data.
  void add(const char* signal, const char* node, std::string_view values, int first = 0) {
    const Labels labels{{"node", node}, {"system", "s"}, {"seen_by", "m"}, {"app", "web"}, {"instance", "i"}};
    Series series{signal, labels, std::chrono::seconds(2), {}};
    for (const char value : values) {
      const MonoTime at{std::chrono::seconds(first++)};
      series.segments.push_back({at, at, value == '?' ? std::nullopt : std::optional<double>(value - '0')});
    }
    report_.series.push_back(series);
    report_.run.fault_mono_ns = 1'000'000'000;
  }
  std::vector<std::string> lines() const {
    std::vector<std::string> all;
    for (const auto& [at, nodes, text] : cluster_events(report_))
      all.push_back(fmt::format("{} {} {}", report_.instant(to_ns(at)), fmt::join(nodes, ","), text));
    return all;
  }
  RunReport report_;
};

TEST_F(ClusterEvents, ListElectionsMembersAndInstancesInOrder) {
  add("master.leads", "a", "1100");
  add("scheduler.leads", "a", "1100");
  add("master.leads", "b", "0001");
  add("coordinator.term", "b", "22223");
  add("member.unreachable", "a", "000001");
  add("member.unreachable", "c", "000001");
  add("app.answers", "c", "11111110");
  add("app.answers", "b", "1", 6);
  EXPECT_THAT(lines(), testing::ElementsAre(
                           "T-1s a leads s", "T+1s a stopped leading s", "T+2s b became the leader of s",
                           "T+3s b entered term 3 of s", "T+4s a,c marked unreachable by m in s",
                           "T+5s b instance i of web started answering", "T+6s c instance i of web stopped answering"));
}

TEST_F(ClusterEvents, MissingDataIsNotAChange) {
  add("process.up", "a", "1?1??0?");
  EXPECT_THAT(lines(), testing::ElementsAre("T+4s a s stopped listening (no data since T+1s)"));
}

}  // namespace
}  // namespace zq
