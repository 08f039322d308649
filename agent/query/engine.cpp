#include "agent/query/engine.h"

#include <google/protobuf/util/message_differencer.h>
#include <pthread.h>
#include <signal.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "agent/api/query_times.h"
#include "agent/base/base64.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"
#include "agent/query/client_process.h"
#include "agent/query/dispatch.h"
#include "agent/query/event_stream.h"
#include "agent/query/http.h"

namespace zq {
namespace {

using google::protobuf::util::MessageDifferencer;

constexpr Nanos kReportInterval = std::chrono::seconds(1);  // for a dead client's error reports
constexpr Nanos kLongWait = std::chrono::seconds(60);
constexpr Nanos kMinAliveInterval = std::chrono::milliseconds(500);  // of stream confirmations
// The maximum back-off for reopening a stream that could not be processed. Each opening sends the server's whole state,
// which is many megabytes for a large Mesos cluster.
constexpr Nanos kMaxStreamPause = std::chrono::seconds(60);
// Watches are busy if their events keep coming more often than this.
constexpr Nanos kBusyEventGap = std::chrono::milliseconds(20);
constexpr Nanos kGatherTime = std::chrono::milliseconds(100);
constexpr const char* kTooFast =
    "a watched server sent events faster than the agent could forward them; reopening its event stream";

bool needs_running_client(const zonequake::LoadClient& load) { return load.read_back() || !load.input_lines().empty(); }

bool runs_load_program(const zonequake::Query& query) { return query.has_load() || query.has_service(); }

// Returns whether a running query can continue: its new definition is the same, apart from zonequake-load's input.
bool is_same_work(zonequake::Query old, const zonequake::Query& wanted) {
  if (old.has_service()) copy_progress(wanted, old);
  if (needs_running_client(wanted.load())) {
    old.mutable_load()->set_read_back(wanted.load().read_back());
    *old.mutable_load()->mutable_input_lines() = wanted.load().input_lines();
  }
  return MessageDifferencer::Equals(old, wanted);
}

}  // namespace

PinnedNames names_of(const zonequake::QuerySet& set) {
  PinnedNames names;
  for (const zonequake::HostName& name : set.names()) {
    std::vector<IpAddress> addresses;
    for (const std::string& text : name.addresses())
      if (const auto address = IpAddress::parse(text)) addresses.push_back(*address);
    if (!addresses.empty()) names.pin(name.name(), std::move(addresses));
  }
  return names;
}

class QueryEngine::Impl {
 public:
  Impl(Sink sink, std::string load_program, ConnectRule rule, std::stop_token no_clients, ClientPlace place)
      : sink_(std::move(sink)),
        load_program_(std::move(load_program)),
        place_(std::move(place)),
        http_(std::move(rule)),
        no_clients_(std::move(no_clients)),
        end_of_clients_(no_clients_, [this] { http_.wake(); }),
        thread_(std::bind_front(&Impl::run, this)) {}

  void set_queries(const zonequake::QuerySet& set) {
    {
      const MutexLock lock(mutex_);
      wanted_ = set;
    }
    http_.wake();
  }

  void stop() { thread_ = {}; }

 private:
  struct Slot {
    zonequake::Query query;
    MonoTime next;     // start of the next attempt
    MonoTime started;  // start of `attempt`
    std::unique_ptr<Attempt> attempt;
    std::unique_ptr<EventStream> stream;
    Nanos pause{};          // the back-off before the event stream was last reopened
    MonoTime alive_at;      // when to confirm next that the stream is open
    bool too_fast = false;  // events came too fast, so the stream was closed; not reported yet
    std::unique_ptr<ClientProcess> client;
    std::string ended;  // why the client ended; it is never restarted

    [[nodiscard]] bool is_running() const { return attempt || client || stream; }
  };

  void run(const std::stop_token& stopped) {
    const std::stop_callback wake(stopped, [this] { http_.wake(); });
    // Block all signals here, because other threads of the agent handle them.
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    std::vector<DescriptorWait> waits;
    while (!stopped.stop_requested()) {
      take_orders();
      start_due();
      http_.perform();
      MonoTime wake_at = mono_now() + kLongWait;
      waits.clear();
      for (auto& [id, slot] : slots_) {
        advance_slot(slot);
        if (slot.client) {
          slot.client->collect(waits);
        } else if (slot.attempt) {
          slot.attempt->collect(waits);
          wake_at = std::min({wake_at, slot.started + query_time(slot.query.timeout_ms()), slot.attempt->wake_at()});
        } else if (slot.stream) {
          wake_at = std::min(wake_at, slot.stream->wake_at());
          if (slot.stream->had_event()) wake_at = std::min(wake_at, slot.alive_at);
        } else {
          wake_at = std::min(wake_at, slot.next);
        }
      }
      std::erase_if(retired_, [](const auto& client) {
        client->advance();
        return client->finished();
      });
      for (const auto& client : retired_) {
        client->collect(waits);
        wake_at = std::min(wake_at, client->stop_deadline());
      }
      const MonoTime idle_from = mono_now();
      http_.wait(waits, wake_at);
      gather_events(idle_from, wake_at);
    }
    for (auto& [id, slot] : slots_) retire(slot);
    slots_.clear();
    retired_.clear();  // waits for the clients to exit
  }

  // Lets the events of busy Kubernetes watches accumulate, because a wake-up costs more than an event. It delays
  // neither a backlog, nor a result whose time is measured.
  void gather_events(MonoTime idle_from, MonoTime wake_at) {
    using namespace std::chrono_literals;
    const MonoTime now = mono_now();
    busy_until_ = std::clamp(busy_until_, now, now + 2s);
    if (busy_until_ < now + 1s || now - idle_from < 1ms) return;
    for (const auto& [id, slot] : slots_) {
      if (slot.attempt || slot.query.has_load() || (slot.stream && !slot.stream->watches())) return;
    }
    std::this_thread::sleep_for(std::min(kGatherTime, wake_at - now));
  }

  // Applies a new set of queries, and a request to end the clients.
  void take_orders() {
    std::optional<zonequake::QuerySet> wanted;
    {
      const MutexLock lock(mutex_);
      wanted.swap(wanted_);
    }
    if (wanted) take_queries(std::move(*wanted));
    for (auto& [id, slot] : slots_) {
      if (!no_clients_.stop_requested() || !runs_load_program(slot.query)) continue;
      if (!slot.ended.empty()) continue;
      retire(slot);
      slot.ended =
          "the client was stopped because the run released the node (ended on it), or a user ran "
          "'zonequake halt'";
      slot.next = mono_now();
    }
  }

  void take_queries(zonequake::QuerySet wanted) {
    http_.set_names(names_of(wanted));
    std::map<std::string, Slot> next;
    for (zonequake::Query& query : *wanted.mutable_queries()) {
      Slot& slot = next[query.id()];
      if (auto old = slots_.extract(query.id())) slot = std::move(old.mapped());
      const bool runs = slot.is_running() || slot.next != MonoTime{};
      if (runs && is_same_work(slot.query, query)) {
        if (slot.client) slot.client->follow(query, http_.names());
        slot.query = std::move(query);
        continue;
      }
      retire(slot);
      slot = Slot{};
      slot.query = std::move(query);
      slot.next = mono_now();
    }
    for (auto& [id, slot] : slots_) retire(slot);
    slots_ = std::move(next);
  }

  // Stops a client without waiting, because it may need time to clean up.
  void retire(Slot& slot) {
    if (!slot.client) return;
    slot.client->request_stop();
    retired_.push_back(std::move(slot.client));
  }

  void start_due() {
    for (auto& [id, slot] : slots_) {
      const MonoTime now = mono_now();
      if (slot.is_running() || now < slot.next) continue;
      slot.started = now;
      try {
        start(slot);
      } catch (const std::exception& error) {  // for example, out of threads
        slot.attempt = start_known(failed_result(error.what()));
      }
      // The interval runs from start to start. A late query skips the missed attempts and returns to its original
      // phase, because results that drift apart would reach the controller in more and more messages.
      const Nanos interval = runs_load_program(slot.query) ? kReportInterval : query_time(slot.query.interval_ms());
      slot.next += interval * ((now - slot.next) / interval + 1);
    }
  }

  void start(Slot& slot) {
    if (slot.query.has_stream()) {
      // Report that events were dropped before the reopened stream delivers a new one.
      if (slot.too_fast)
        slot.too_fast = !emit(slot, QueryNews::kEvent, slot.started, mono_now(), failed_result(kTooFast));
      if (slot.too_fast) return;
      slot.alive_at = {};
      slot.stream = std::make_unique<EventStream>(slot.query.stream(), query_time(slot.query.timeout_ms()), http_);
      return;
    }
    if (!slot.ended.empty()) {
      slot.attempt = start_known(failed_result(slot.ended));
    } else if (runs_load_program(slot.query)) {
      start_client(slot);
    } else if (std::string why = forbidden(slot.query); !why.empty()) {
      slot.attempt = start_known(failed_result(std::move(why)));
    } else {
      slot.attempt = start_attempt(slot.query, http_);
    }
  }

  // Returns why the query may not connect to its host's pre-resolved addresses, or "". HttpClient checks HTTP queries.
  [[nodiscard]] std::string forbidden(const zonequake::Query& query) const {
    if (query.as_client() && query.has_tcp()) return {};  // checked after the DNS lookup
    for (const std::string& host :
         {query.tcp().host(), query.four_letter().host(), query.exec().host(), query.canary().host()}) {
      if (std::string why = http_.forbids(http_.names().addresses_of(host)); !why.empty()) return why;
    }
    return {};
  }

  void start_client(Slot& slot) {
    if (needs_running_client(slot.query.load())) {
      // A new client process does not know which writes were acknowledged, so it would wrongly report no loss.
      slot.attempt =
          start_known(failed_result("cannot read writes back: the write client is not running on this agent"));
    } else if (auto started = ClientProcess::start(load_program_, slot.query, http_.names(), place_)) {
      slot.client = std::move(*started);
    } else {
      slot.attempt = start_known(failed_result(started.error().message));
    }
  }

  void advance_slot(Slot& slot) {
    const MonoTime now = mono_now();
    if (slot.client) return advance_client(slot);
    if (slot.stream) advance_stream(slot, now);
    if (!slot.attempt) return;
    std::optional<QueryResult> result = slot.attempt->advance();
    if (!result && now >= slot.started + query_time(slot.query.timeout_ms())) result = slot.attempt->time_out();
    if (!result) return;
    result->addresses = slot.attempt->addresses();
    slot.attempt.reset();
    if (const Nanos pause = back_off(slot.query, now - slot.started); pause > Nanos{0})
      slot.next = std::max(slot.next, now + pause);
    emit(slot, slot.query.timed() ? QueryNews::kTimed : QueryNews::kResult, slot.started, mono_now(),
         std::move(*result));
  }

  void advance_client(Slot& slot) {
    for (ClientReport& report : slot.client->advance()) {
      zonequake::Observation seen;
      if (!slot.query.has_service()) {
        seen.set_body(std::move(report.body));
      } else if (!seen.ParseFromString(from_base64(report.body))) {
        retire(slot);
        slot.ended = "zonequake-load printed a report that cannot be read";
        slot.next = mono_now();
        return;
      }
      seen.set_query(slot.query.id());
      seen.set_at_mono_ns(to_ns(report.at));
      sink_(std::move(seen), slot.query.has_service() ? QueryNews::kTimed : QueryNews::kResult);
    }
    if (!slot.client->end()) return;
    slot.ended = *slot.client->end();
    slot.client.reset();
    slot.next = mono_now();  // report the end immediately
  }

  void advance_stream(Slot& slot, MonoTime now) {
    const MonoTime opened = slot.stream->opened();
    const Nanos interval = query_time(slot.query.interval_ms());
    const auto close = [&](bool was_unusable) {
      slot.stream.reset();
      slot.pause = was_unusable ? std::min(std::max(2 * slot.pause, interval), kMaxStreamPause) : interval;
      slot.next = now + slot.pause;
    };
    for (StreamEvent& event : slot.stream->take_events()) {
      busy_until_ += kBusyEventGap;
      QueryResult result{.outcome = zonequake::Observation::ANSWER, .status = 200, .body = std::move(event.body)};
      if (emit(slot, QueryNews::kEvent, opened, event.at, std::move(result))) continue;
      slot.too_fast = true;
      close(true);
      return;
    }
    if (std::optional<QueryResult> end = slot.stream->end(now)) {
      // If the consumer rejects this result, "events arrived too fast" is reported before the stream is reopened.
      slot.too_fast = !emit(slot, QueryNews::kEvent, opened, mono_now(), std::move(*end));
      close(slot.stream->was_unusable() || slot.too_fast);
    } else if (slot.stream->had_event() && now >= slot.alive_at) {
      slot.alive_at = now + std::max(interval, kMinAliveInterval);
      zonequake::Observation alive;
      alive.set_query(slot.query.id());
      alive.set_at_mono_ns(to_ns(now));
      sink_(std::move(alive), QueryNews::kAlive);
    }
  }

  bool emit(const Slot& slot, QueryNews news, MonoTime started, MonoTime at, QueryResult result) {
    zonequake::Observation observation = observation_of(std::move(result));
    observation.set_query(slot.query.id());
    observation.set_at_mono_ns(to_ns(at));
    observation.set_took_ns((at - started).count());
    return sink_(std::move(observation), news);
  }

  const Sink sink_;
  const std::string load_program_;
  const ClientPlace place_;
  HttpClient http_;

  const std::stop_token no_clients_;
  const std::stop_callback<std::function<void()>> end_of_clients_;

  Mutex mutex_;
  std::optional<zonequake::QuerySet> wanted_ ZQ_GUARDED_BY(mutex_);

  // Only the query engine's thread uses the following members.
  std::map<std::string, Slot> slots_;
  std::vector<std::unique_ptr<ClientProcess>> retired_;
  MonoTime busy_until_;  // each stream event moves it ahead

  Thread thread_;  // declared last, so that all other members exist when it starts
};

QueryEngine::QueryEngine(Sink sink, std::string load_program, ConnectRule rule, std::stop_token no_clients,
                         ClientPlace place)
    : impl_(std::make_unique<Impl>(std::move(sink), std::move(load_program), std::move(rule), std::move(no_clients),
                                   std::move(place))) {}
QueryEngine::~QueryEngine() = default;
void QueryEngine::set_queries(const zonequake::QuerySet& set) { impl_->set_queries(set); }
void QueryEngine::stop() { impl_->stop(); }

}  // namespace zq
