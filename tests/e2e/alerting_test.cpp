// Alerts and silences with the real Prometheus and Alertmanager.
#include <absl/time/time.h>
#include <gmock/gmock.h>

#include <csignal>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/query/dispatch.h"
#include "controller/run/notices/fault_receiver.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/harness.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;
using query_test::Server;
using testing::HasSubstr;

json get(const std::string& url) {
  zonequake::Query query;
  query.mutable_http()->set_url(url);
  return parse_json(attempt_until(query, mono_now() + 20s).body);
}

Nanos since_1970(const json& text) {
  absl::Time time;
  EXPECT_TRUE(absl::ParseTime(absl::RFC3339_full, text.get<std::string>(), &time, nullptr));
  return Nanos{absl::ToUnixNanos(time)};
}

class Alerting : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(eventually(60s, [&] { return silences().is_array(); })) << alertmanager_.output();
  }
  [[nodiscard]] json silences() const { return get("http://" + host_ + ":9093/api/v2/silences"); }
  [[nodiscard]] bool has_one_silence(const char* state) const {
    const json all = silences();
    return all.size() == 1 && all[0]["status"]["state"] == state;
  }
  [[nodiscard]] FaultReceiver silencer(Nanos grace) const {
    NoticeSpec notice;
    notice.alertmanager = "http://" + host_ + ":9093";
    notice.silence = {{"alertname", "Zone.*"}};
    notice.grace = grace;
    return FaultReceiver(notice);
  }

  const std::string host_ = query_test::own_loopback();
  const query_test::TempDir data_;
  Workspace work_{"bare-3-zones.toml", [this](std::string& text) {
                    text += fmt::format(R"(
[[signal]]
name = "alerts"
kind = "alerts"
prometheus = "http://{0}:9090"
every = "200ms"
timeout = "3s"
[[notice]]
alertmanager = "http://{0}:9093"
silence = {{ alertname = "Zone.*" }}
)",
                                        host_);
                  }};
  Running alertmanager_{
      {"/usr/bin/prometheus-alertmanager", "--cluster.listen-address=", "--web.listen-address=" + host_ + ":9093",
       "--storage.path=" + data_.path().string(),
       "--config.file=" + work_.file("alertmanager.yml", "route: {receiver: none}\nreceivers: [{name: none}]")}};
};

TEST_F(Alerting, ASilenceIsALeaseAndThenLastsForItsGrace) {
  FaultReceiver receiver = silencer(5min);
  const Nanos start{wall_now_ns()};
  FaultUpdate update{.from = start - 5s, .until = start + 1h, .title = "partition"};
  const auto end_after = [&](FaultUpdate::State state) {
    update.state = state;
    EXPECT_TRUE(receiver.deliver(update, mono_now() + 60s));
    return since_1970(silences().at(0).at("endsAt"));
  };
  using enum FaultUpdate::State;
  const Nanos first = end_after(kStarted);
  EXPECT_LE(first, Nanos{wall_now_ns()} + kSilenceLease);
  EXPECT_TRUE(eventually(20s, [&] { return end_after(kInForce) > first; }));
  update.until = std::chrono::floor<std::chrono::seconds>(start);
  EXPECT_EQ(end_after(kEnded), update.until + 5min);
  EXPECT_TRUE(has_one_silence("active"));
  end_after(kAborted);
  EXPECT_TRUE(has_one_silence("expired"));
  end_after(kInForce);
  EXPECT_TRUE(has_one_silence("expired"));
}

TEST_F(Alerting, ASilenceEndsAlthoughTheControllerWasKilled) {
  Running run(work_.run_command(work_.file("e.toml", partition_experiment("8s"))));
  ASSERT_TRUE(eventually(120s, [&] { return has_one_silence("active"); })) << run.output();
  run.signal(SIGKILL);
  EXPECT_EQ(run.wait(20s).exit_code, 128 + SIGKILL);
  EXPECT_TRUE(eventually(60s, [&] { return has_one_silence("expired"); }));
  const json silence = silences().at(0);
  EXPECT_LE(since_1970(silence["endsAt"]) - since_1970(silence["startsAt"]), 8s);
}

TEST_F(Alerting, TheReportedDelayIsThatInPrometheus) {
  constexpr double kEvaluationSeconds = 2;
  // Only a ping that gets no reply counts, not one that fails because the testbed is not up yet.
  const Server exporter = Server::tcp([this](int connection) {
    const Finished ping = run_to_end(
        {"/usr/sbin/ip", "netns", "exec", work_.netns("a1"), "/bin/busybox", "ping", "-c1", "-W1", "10.66.2.1"}, 20s);
    const bool is_lost = ping.out.find("100% packet loss") != std::string::npos;
    query_test::answer_http(fmt::format("lost {:d}\n", is_lost))(connection);
  });
  const std::string rules = work_.file("rules.yml", R"(groups:
- name: zones
  rules:
  - {alert: ZoneDown, expr: lost == 1, for: 2s, labels: {severity: page}}
  - {alert: Watchdog, expr: vector(1)}
  - {alert: DiskFull, expr: lost == 2}
)");
  const std::string settings = fmt::format(R"(
global: {{scrape_interval: 2s, evaluation_interval: {}s}}
rule_files: [{}]
scrape_configs: [{{job_name: ping, static_configs: [{{targets: ["127.0.0.1:{}"]}}]}}]
)",
                                           kEvaluationSeconds, rules, exporter.port());
  const Running prometheus({"/usr/bin/prometheus", "--web.listen-address=" + host_ + ":9090",
                            "--storage.tsdb.path=" + data_.path().string(),
                            "--config.file=" + work_.file("prometheus.yml", settings)});

  std::string experiment = partition_experiment("14s");
  const std::map<std::string, std::string> verdicts{
      {"ZoneDown", "confirmed"}, {"DiskFull", "refuted"}, {"Watchdog", "inconclusive"}, {"Misspelt", "inconclusive"}};
  for (const auto& [name, verdict] : verdicts) {
    experiment += fmt::format(R"(
[[expect]]
id = "{0}"
title = "{1}"
during = "partition"
once = "max(alerts.firing{{alertname={1}}}) == 1"
within = "13s"
)",
                              lower_case(name), name);
  }
  experiment += "[steady]\nholds = ['sum(alerts.preexisting) == 1']\n";
  const Finished done = run_to_end(work_.run_command(work_.file("e.toml", experiment)), 180s);
  ASSERT_EQ(done.exit_code, 1) << done.out << done.err;
  EXPECT_THAT(done.out, HasSubstr("ZoneDown (page) after "));
  EXPECT_THAT(done.out, HasSubstr("delivered"));
  EXPECT_THAT(done.out, testing::Not(HasSubstr("notice-failed")));
  EXPECT_TRUE(has_one_silence("expired"));
  std::map<std::string, std::string> judged;
  for (const Check& verdict : value_of(work_.store().verdicts(1))) judged[verdict.title] = to_string(verdict.verdict);
  EXPECT_THAT(judged, testing::IsSupersetOf(verdicts));

  const json shown = parse_json(run_to_end({zonequake(), "show", "1", "--json", "--db", work_.db()}, 60s).out);
  const double reported = shown.at("report").at("alerts").at("rules").at(0).at("after_seconds");
  const RunRecord run = value_of(work_.store().run(1));
  const Nanos began{run.started_wall_ns + run.fault_mono_ns.value() - run.started_mono_ns};
  const json history = get("http://" + host_ + ":9090/api/v1/query?query=" +
                           percent_encoded("ALERTS{alertname='ZoneDown',alertstate='firing'}[10m]"));
  const double fired = history.at("data").at("result").at(0).at("values").at(0).at(0);
  RecordProperty("reported", short_number(reported));
  RecordProperty("prometheus", short_number(fired - to_seconds(began)));
  EXPECT_NEAR(reported, fired - to_seconds(began), kEvaluationSeconds);
}

}  // namespace
}  // namespace zq::e2e
