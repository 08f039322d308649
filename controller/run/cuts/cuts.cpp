#include "controller/run/cuts/cuts.h"

#include <algorithm>
#include <set>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/run/cuts/exchange_words.h"
#include "controller/run/cuts/exchanges.h"
#include "controller/run/failover/failovers.h"
#include "controller/run/watch.h"

namespace zq {
namespace {

using std::chrono::milliseconds, std::chrono::seconds;
using CutOutcome = MessageCut::Outcome;

constexpr std::size_t kJourneysToLearn = 4;
constexpr int kTriesOfCut = 4;
// A cut leaves the client with a new connection. There, drivers such as psycopg and pgJDBC prepare a statement only at
// its sixth use, and send other bytes until then.
constexpr int kJourneysToWarmUp = 6;
// Beyond this, learning would take quadratic time, and the cuts over an hour.
constexpr std::size_t kMostExchanges = 2000;
constexpr Nanos kCutsPollEach = milliseconds(4);
// What is sent without any request in this time is background traffic.
constexpr Nanos kIdleTime = milliseconds(1200);
// A worker may talk to the store only after the response. Background traffic may never pause.
constexpr Nanos kQuietInLearning = milliseconds(250), kQuietAfterJourney = milliseconds(25), kLongestTail = seconds(1);
constexpr Nanos kLongestSilence = kExtraTimeOfTurn - seconds(2);
constexpr Nanos kPauseOfLooks = milliseconds(100);  // at the socket of a client in silence
constexpr Nanos kPauseAfterFailure = milliseconds(200);
constexpr Nanos kPauseOfEstimates = seconds(30);
// A client reports each turn, unless it has died.
constexpr Nanos kLongestTurn = std::chrono::minutes(5);

struct Journey {
  std::string failure = {};
  std::vector<SeenMessage> messages = {};
  std::optional<SeenMessage> lost = {};  // the request or reply that the gate has dropped
  bool has_outwaited_silence = false;    // the client never gave that connection up
};

class Cutter {
 public:
  Cutter(const RunContext& run, Watch& watch, MessageGate& gate) : run_(run), watch_(watch), gate_(gate) {}

  // Lets the usual requests end, and listens to the store without any.
  Status listen_idly(const Plan& plan) {
    give_turn("");
    Nanos longest{};
    for (const PlannedService& service : plan.services) longest = std::max(longest, service.objective.timeout);
    ZQ_RETURN_IF_ERROR(watch_.wait(run_.clock.now() + std::min(longest, kLongestTail), {}));
    (void)gate_.take();
    ZQ_RETURN_IF_ERROR(watch_.wait(run_.clock.now() + kIdleTime, {}));
    idle_ = exchanges_in(gate_.take());
    return {};
  }

  Status cut_journey(const PlannedService& service) {
    service_ = &service;
    ZQ_TRY(JourneyExchanges learned, learn());
    const std::string& store = run_.experiment.cuts->node;
    const std::optional<CutChoice>& only = run_.experiment.cuts->only;
    if (learned.size() == 0) {
      run_.log.add(
          {FindingCode::kNoExchange, fmt::format("{} exchanged no message with {}", service.name, store), store});
      return {};
    }
    if (only && only->exchange > learned.size()) {
      return fail(ErrorCode::kInput, "cannot cut exchange {}: a journey of {} has only {} with {}", only->exchange,
                  service.name, learned.size(), store);
    }
    if (only && !only->loses_reply && learned[only->exchange - 1].is_delivery)
      return fail(ErrorCode::kInput, "cannot lose the request of exchange {}: it has only a reply", only->exchange);
    run_.listener.step(
        fmt::format("a journey of {} has {} with {}", service.name, plural(learned.size(), "exchange"), store));
    return cut_each(learned, only ? std::vector{*only} : all_choices(learned));
  }

  [[nodiscard]] bool has_stopped() const { return !cuts_.empty() && cuts_.back().has_stopped; }
  [[nodiscard]] const std::vector<MessageCut>& cuts() const { return cuts_; }

 private:
  // A cut may stop the service, so those that are likeliest to show wrong data come first.
  static std::vector<CutChoice> all_choices(const JourneyExchanges& learned) {
    std::vector<CutChoice> choices;
    for (const bool is_silent : {false, true}) {
      for (const bool loses_reply : {true, false}) {
        for (std::size_t exchange = learned.size(); exchange > 0; --exchange) {
          if (loses_reply ? learned[exchange - 1].has_reply : !learned[exchange - 1].is_delivery)
            choices.push_back({exchange, loses_reply, is_silent});
        }
      }
    }
    return choices;
  }

  Status cut_each(JourneyExchanges& learned, const std::vector<CutChoice>& choices) {
    const MonoTime began = run_.clock.now();
    MonoTime told = began;
    for (std::size_t done = 0; done < choices.size() && !has_stopped(); ++done) {
      if (const MonoTime now = run_.clock.now(); done > 0 && now - told >= kPauseOfEstimates) {
        told = now;
        const auto left = std::chrono::ceil<std::chrono::minutes>((now - began) / done * (choices.size() - done));
        run_.listener.step(fmt::format("{} of {} cuts are done; at this pace, the others take {} min", done,
                                       choices.size(), left.count()));
      }
      ZQ_RETURN_IF_ERROR(cut(learned, choices[done]));
    }
    return {};
  }

  void give_turn(const std::string& service) {
    run_.hub.clients().give_turn(service);
    run_.hub.catch_up();
  }

  // The first journey may open a session or a connection, and is not one of them.
  Result<JourneyExchanges> learn() {
    std::vector<SeenExchanges> journeys;
    bool follows_success = false;
    for (const MonoTime deadline = run_.clock.now() + run_.experiment.steady.timeout;
         journeys.size() < kJourneysToLearn;) {
      ZQ_TRY(const Journey journey, take_journey(std::nullopt, kQuietInLearning));
      if (std::exchange(follows_success, journey.failure.empty()) && follows_success)
        journeys.push_back(exchanges_in(journey.messages));
      if (!journey.failure.empty() && run_.clock.now() > deadline)
        return fail(ErrorCode::kUnavailable, "cannot learn the messages of {}: {}", service_->name, journey.failure);
      if (!journeys.empty() && journeys.back().size() > kMostExchanges)
        return fail(ErrorCode::kInput, "cannot cut the messages of {}: a journey has more than {}", service_->name,
                    kMostExchanges);
    }
    return JourneyExchanges(idle_, journeys);
  }

  // `tail` is how long to wait for further messages after the response.
  Result<Journey> take_journey(const std::optional<CutChoice>& choice, Nanos tail) {
    Journey journey;
    const MonoTime began = run_.clock.now();
    MonoTime latest = began, looked = began;
    std::optional<MonoTime> ended;
    bool is_cut = false;  // a connection waits for its reset
    if (!choice) (void)gate_.take();
    for (give_turn(service_->name);;) {
      ZQ_RETURN_IF_ERROR(watch_.wait(run_.clock.now() + kCutsPollEach, {}));
      const MonoTime now = run_.clock.now();
      const std::optional<std::string> failure = run_.hub.clients().turn().failure;
      bool has_stopped_waiting = failure && !ended && is_cut;
      if (failure && !ended) ended = latest = now;
      for (const SeenMessage& message : gate_.take()) {
        journey.messages.push_back(message);
        latest = now;
        if (!choice || !message.is_hit || (message.kind == SeenMessage::Kind::kReply) != choice->loses_reply) continue;
        journey.lost = message;
        is_cut = true;
      }
      if (is_cut && choice->is_silent && now >= looked + kPauseOfLooks) {
        looked = now;
        has_stopped_waiting |= has_left(journey.lost->client);
      }
      journey.has_outwaited_silence |= is_cut && now >= journey.lost->at + kLongestSilence;
      if (is_cut && (!choice->is_silent || has_stopped_waiting || journey.has_outwaited_silence)) {
        ZQ_RETURN_IF_ERROR(gate_.reset(journey.lost->client));
        is_cut = false;
        latest = now;
      }
      const Nanos quiet = journey.lost ? kQuietAfterJourney : tail;
      if (ended && !is_cut && now >= std::min(latest + quiet, *ended + quiet + kLongestTail)) {
        journey.failure = failure.value_or("");
        return journey;
      }
      if (now > began + kLongestTurn + service_->objective.timeout)
        return fail(ErrorCode::kUnavailable, "the client of {} did not report its journey", service_->name);
    }
  }

  // Afterwards the pool has a connection again, so the next journey has its usual messages.
  Result<bool> serves_again() {
    for (const MonoTime deadline = run_.clock.now() + service_->objective.recover_within;;) {
      const bool is_last = run_.clock.now() >= deadline;
      ZQ_TRY(const Journey journey, take_journey(std::nullopt, kQuietAfterJourney));
      if (journey.failure.empty() || is_last) return journey.failure.empty();
      ZQ_RETURN_IF_ERROR(watch_.wait(run_.clock.now() + kPauseAfterFailure, {}));
    }
  }

  [[nodiscard]] const Node* node_at(const IpAddress& address) const {
    const auto has_it = [&](const Node& node) { return contains(node.addresses, IpPrefix::host(address)); };
    const auto found = std::ranges::find_if(run_.cluster.nodes, has_it);
    return found == run_.cluster.nodes.end() ? nullptr : &*found;
  }

  // A client whose sockets cannot be seen gets the longest silence.
  [[nodiscard]] bool has_left(const Flow::End& client) const {
    const Node* const caller = node_at(client.address);
    return caller != nullptr && !gate_.is_kept_open(*caller, client).value_or(true);
  }

  Status cut(JourneyExchanges& learned, const CutChoice& choice) {
    const std::size_t exchange = choice.exchange - 1;
    const MessageCut planned{service_->name, run_.experiment.cuts->node, choice, learned.size(),
                             words_of_request(learned[exchange].head)};
    if (choice.is_silent && without_timeout_.contains(learned[exchange].client.address)) {
      cuts_.emplace_back(planned).outcome = CutOutcome::kSkipped;
      return {};
    }
    // The exchange cannot follow the response by more than it follows the journey's first one.
    const Nanos usual_tail = std::min(learned[exchange].after + kQuietAfterJourney, kQuietInLearning);
    for (int tries = 0, misses = 0; tries < kTriesOfCut; ++tries) {
      MessageCut made = planned;
      made.from = run_.clock.now();
      (void)gate_.take();
      gate_.aim(learned.aim_at(exchange, choice.loses_reply));
      const Result<Journey> journey = take_journey(choice, tries == 0 ? usual_tail : kQuietInLearning);
      gate_.aim(std::nullopt);
      ZQ_RETURN_IF_ERROR(journey);
      made.until = run_.clock.now();
      const SeenExchanges seen = exchanges_in(journey->messages);
      const auto hit = std::ranges::find_if(seen, &SeenExchange::is_hit);
      // A reply that has not come must not be lost in a later journey.
      if (hit != seen.end() && !journey->lost) ZQ_RETURN_IF_ERROR(gate_.reset(hit->client));
      if (hit == seen.end() && journey->failure.empty()) {
        if (++misses <= kJourneysToWarmUp) {
          --tries;
        } else {
          learned.learn_from(seen);
        }
        continue;
      }
      ZQ_TRY(const bool is_serving, serves_again());
      if (hit == seen.end() && is_serving) continue;
      if (hit == seen.end()) return blame_earlier_cut(journey->failure);
      misses = 0;
      if (journey->has_outwaited_silence) without_timeout_.insert(hit->client.address);
      made.outcome = journey->lost && learned.has_hit(exchange, seen) ? CutOutcome::kLanded : CutOutcome::kStray;
      made.words = words_of_request(hit->head);
      if (const Node* const caller = node_at(hit->client.address)) made.caller = caller->name;
      made.has_stopped = !is_serving;
      made.watched_until = run_.clock.now();
      record(made, journey->failure);
      if (made.outcome == CutOutcome::kLanded || made.has_stopped) return {};
    }
    cuts_.push_back(planned);
    return {};
  }

  // A program may serve one more request before the last cut ends it.
  Status blame_earlier_cut(const std::string& failure) {
    std::erase_if(cuts_, [](const MessageCut& cut) { return cut.outcome > CutOutcome::kStray; });
    if (cuts_.empty())
      return fail(ErrorCode::kUnavailable, "{} stopped serving before any message was lost: {}", service_->name,
                  failure);
    cuts_.back().has_stopped = true;
    cuts_.back().watched_until = run_.clock.now();
    return {};
  }

  void record(const MessageCut& cut, const std::string& failure) {
    cuts_.push_back(cut);
    run_.log.announce(EventKind::kFault,
                      fmt::format("cut {}{}{}: {}", cut.choice.to_string(), cut.words.empty() ? "" : " at " + cut.words,
                                  cut.outcome == CutOutcome::kLanded ? "" : ", but of another request",
                                  failure.empty() ? "the journey succeeded" : failure));
  }

  const RunContext& run_;
  Watch& watch_;
  MessageGate& gate_;
  const PlannedService* service_ = nullptr;
  SeenExchanges idle_;
  std::set<IpAddress> without_timeout_;
  std::vector<MessageCut> cuts_;
};

}  // namespace

Status cut_messages(const RunContext& run, Watch& watch, const Plan& plan) {
  if (!run.experiment.cuts) return {};
  const Node* const store = run.cluster.find_node(run.experiment.cuts->node);
  if (store == nullptr)
    return fail(ErrorCode::kInput, "cannot cut messages: there is no node {}", run.experiment.cuts->node);
  ZQ_TRY(const FailoverMeans* const means, failover_means(run.cluster, run.platforms));
  ZQ_TRY(const std::unique_ptr<MessageGate> gate, means->open_gate(run.cluster, *store));
  Cutter cutter(run, watch, *gate);
  Status status = cutter.listen_idly(plan);
  for (const PlannedService& service : plan.services) {
    if (status && service.checks_writes && !cutter.has_stopped()) status = cutter.cut_journey(service);
  }
  run.recorder.put_cuts(cutter.cuts());  // also those of a run that was stopped
  return status;
}

}  // namespace zq
