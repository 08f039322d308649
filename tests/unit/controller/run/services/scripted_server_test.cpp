// Runs the planned clients and the judge together against a scripted server on a fake clock, and compares the verdict
// with that server's own log.
#include <gtest/gtest.h>

#include "agent/load/service/open_loop.h"
#include "controller/plan/services.h"
#include "controller/run/services/service_clients.h"
#include "tests/support/dice.h"
#include "tests/support/sanitizers.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test::scripted_server {
namespace {

using namespace std::chrono_literals;

constexpr MonoTime kFault{1h}, kDeadline = kFault + 8s, kHeal = kFault + 20s;
constexpr double kRate = 16;

enum class Reply { kOk, kError, kCrash, kHang };  // from the best to the worst

struct Defect {
  MonoTime from, until;
  Reply reply;
  unsigned percent;  // of the requests that it could hit
  bool hits_one_client, hits_one_session;
};

struct Script {
  unsigned seed;
  std::vector<Defect> defects;
  Nanos latency, hang;
  Remainder remainder;               // that of HTTP/2, HTTP/1.1 or a client program
  MonoTime stall_from, stall_until;  // of the clients' machine
};

struct LogLine {
  MonoTime arrived, ended;
  std::pair<NodeId, SessionNumber> caller;
  bool is_served;
};

class ScriptedResponse : public Attempt {
 public:
  ScriptedResponse(const MonoTime& now, MonoTime due, Reply reply, Remainder remainder)
      : now_(now), due_(due), reply_(reply), remainder_(remainder) {}

  MonoTime wake_at() const override { return due_; }
  std::optional<QueryResult> advance() override {
    if (now_ < due_) return std::nullopt;
    if (reply_ == Reply::kCrash) return QueryResult{.outcome = zonequake::Observation::CLIENT_ERROR};
    return QueryResult{.outcome = zonequake::Observation::ANSWER, .status = reply_ == Reply::kOk ? 0 : 1};
  }
  QueryResult time_out() override { return {.outcome = zonequake::Observation::TIMED_OUT}; }
  Remainder give_up() override { return remainder_; }

 private:
  const MonoTime& now_;
  MonoTime due_;
  Reply reply_;
  Remainder remainder_;
};

// The server, as one client reaches it.
struct ScriptedDriver : RequestDriver {
  ScriptedDriver(const Script& followed, NodeId client, std::vector<LogLine>& lines)
      : script(followed), node(client), log(lines) {}

  std::unique_ptr<Attempt> send(SessionNumber session) override {
    // Requests have random times, which are the same for a worse script.
    const auto lot = static_cast<unsigned>(to_ns(now) / 1000 % 100);
    Reply reply = Reply::kOk;
    for (const Defect& defect : script.defects) {
      const bool is_spared = (defect.hits_one_client && node != 2) || (defect.hits_one_session && session != 0U);
      if (!is_spared && now >= defect.from && now < defect.until && lot < defect.percent)
        reply = std::max(reply, defect.reply);
    }
    const MonoTime due = now + (reply == Reply::kHang ? script.hang : script.latency);
    log.push_back({now, due, {node, session}, reply == Reply::kOk});
    return std::make_unique<ScriptedResponse>(now, due, reply, script.remainder);
  }
  void perform(const LoopState& /*state*/) override {}
  std::optional<RequestFlaw> flaw_of(const QueryResult& answer) override {
    return answer.status == 0 ? std::nullopt : std::optional(RequestFlaw{});
  }

  const Script& script;
  NodeId node;
  std::vector<LogLine>& log;
  MonoTime now = kFault - 300ms - 70ms * node;
};

Defect random_defect(Dice& dice) {
  const MonoTime from = kFault + 100ms * (dice.once_in(2) ? 0 : dice.roll(0, 160));
  return {.from = from,
          .until = dice.once_in(4) ? kHeal : from + 100ms * dice.roll(1, 90),
          .reply = static_cast<Reply>(dice.roll(1, 3)),
          .percent = dice.one_of<unsigned>({2, 10, 50, 100, 100}),
          .hits_one_client = dice.once_in(3),
          .hits_one_session = dice.once_in(3)};
}

Script random_script(unsigned seed, Dice& dice) {
  const MonoTime stall = kFault + 100ms * dice.roll(0, 200);
  Script script{.seed = seed,
                .defects = {random_defect(dice)},
                .latency = dice.once_in(20) ? 800ms : 0ms,
                .hang = dice.one_of<Nanos>({1500ms, 4s, 60s}),
                .remainder = static_cast<Remainder>(dice.roll(0, 2)),
                .stall_from = stall,
                .stall_until = stall + 100ms * (dice.once_in(5) ? dice.roll(1, 30) : 0)};
  if (dice.once_in(3)) script.defects.push_back(random_defect(dice));
  return script;
}

Script worsened(Script script, Dice& dice) {
  Defect& defect = script.defects.front();
  const unsigned way = dice.roll(0, 4);
  if (way == 0) defect.reply = Reply::kHang;
  if (way == 1) defect.reply = std::max(defect.reply, Reply::kCrash);
  if (way == 2) defect.until += 100ms * dice.roll(1, 80);
  if (way == 3) defect.from = kFault;
  if (way == 4) script.defects.push_back(random_defect(dice));
  return script;
}

// Zone a is lost, and the nodes 2 and 4 have the other clients.
class ScriptedServer : public testing::TestWithParam<unsigned> {
 protected:
  ScriptedServer() {
    ServiceSpec& spec = cluster_.services.emplace_back();
    spec.name = "shop";
    spec.http = "http://shop/";
    spec.from = {0, 2, 4};
    spec.rate = kRate;
    spec.recover_within = kDeadline - kFault;
    shop_ = plan_services(cluster_, {}).at(0);
    ClientLog unused;
    ServiceClients clients(cluster_, spec, &unused);
    clients.expect_stages({stage_});
    queries_ = clients.queries();
    queries_.erase(queries_.begin());
  }

  ObjectiveOutcome outcome_of(const Script& script) {
    log_.clear();
    std::vector<RequestInterval> requests;
    std::vector<DescriptorWait> waits;
    for (const NodeQuery& client : queries_) {
      ScriptedDriver server(script, client.node, log_);
      OpenLoop loop(client.query, server, [&] { return server.now; }, script.seed * 8 + client.node);
      for (MonoTime reported; reported < kHeal;) {
        if (const auto seen = loop.advance()) {
          for (const auto& interval : seen->service().intervals())
            requests.push_back(recorded_interval("shop", cluster_.nodes[client.node].name, interval, {}));
          reported = requests.back().until();
        }
        server.now = loop.prepare_wait(waits);
        if (server.now >= script.stall_from) server.now = std::max(server.now, script.stall_until);
      }
    }
    return judge_stage(shop_, stage_, requests).outcome;
  }

  bool is_clearly_inside() const {
    return std::ranges::all_of(log_, [](const LogLine& line) { return line.is_served || line.ended < kDeadline; });
  }

  // After the deadline, it failed three times as many requests as it may, or never served some session.
  bool is_clearly_outside() const {
    double failed = 0;
    std::set<std::pair<NodeId, SessionNumber>> served;
    for (const LogLine& line : log_) {
      if (line.arrived < kDeadline + 500ms || line.arrived > kHeal - 1500ms) continue;
      if (line.is_served) served.insert(line.caller);
      if (!line.is_served) ++failed;
    }
    return failed > 0.03 * kRate * to_seconds(kHeal - kDeadline) || served.size() < 2 * (shop_.clients[1].sessions + 1);
  }

  Cluster cluster_ = three_zones();
  const ServiceStage stage_{kFault, kHeal, true, {"a1"}};
  PlannedService shop_;
  std::vector<NodeQuery> queries_;
  std::vector<LogLine> log_;
};

TEST_P(ScriptedServer, IsJudgedAsItsLogSaysAndNeverBetterForBeingWorse) {
  using enum ObjectiveOutcome;
  constexpr unsigned kCases = case_count(2500);
  unsigned inside = 0, outside = 0;
  for (unsigned seed = GetParam() * kCases; seed < (GetParam() + 1) * kCases; ++seed) {
    Dice dice(seed);
    const Script script = random_script(seed, dice);
    const ObjectiveOutcome outcome = outcome_of(script);
    const bool has_stall = script.stall_until > script.stall_from;
    if (is_clearly_inside()) {
      ++inside;
      ASSERT_TRUE(outcome == kMet || (has_stall && outcome != kMissed)) << "seed " << seed;
      const auto arrived = std::ranges::count_if(log_, [](const LogLine& line) { return line.arrived >= kDeadline; });
      ASSERT_TRUE(has_stall || static_cast<double>(arrived + 4) >= kRate * to_seconds(kHeal - kDeadline)) << seed;
    } else if (is_clearly_outside()) {
      ++outside;
      ASSERT_TRUE(outcome == kMissed || (has_stall && outcome != kMet)) << "seed " << seed;
    }
    ASSERT_TRUE(outcome != kMissed || outcome_of(worsened(script, dice)) != kMet) << "seed " << seed;
  }
  EXPECT_GT(inside, kCases / 5);
  EXPECT_GT(outside, kCases / 5);
}

INSTANTIATE_TEST_SUITE_P(Quarters, ScriptedServer, testing::Range(0U, 4U));

}  // namespace
}  // namespace zq::test::scripted_server
