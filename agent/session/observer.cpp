#include "agent/session/observer.h"

#include <set>
#include <utility>

#include "agent/api/query_times.h"

namespace zq {
namespace {

// Half a second, so that a query with an interval up to that reports "result unchanged" at least once a second.
constexpr std::int64_t kConfirmEachNs = 500'000'000;
constexpr std::size_t kBatchBytes = 1U << 20;

std::size_t size_of(const zonequake::Observation& observation) {
  const std::size_t report = observation.has_service() ? observation.service().SpaceUsedLong() : 0;
  return 128 + report + observation.query().size() + observation.body().size() + observation.error().size();
}

std::size_t size_of(const zonequake::Confirmation& confirmation) { return 64 + confirmation.query().size(); }

std::size_t size_of(const zonequake::PathsReply& counts) { return counts.SpaceUsedLong(); }

std::map<std::string, std::string> headers_of(const zonequake::Observation& observation) {
  return {observation.headers().begin(), observation.headers().end()};
}

}  // namespace

bool is_same_result(const zonequake::Observation& a, const zonequake::Observation& b) {
  if (a.outcome() != b.outcome() || a.was_accepted() != b.was_accepted() ||
      !std::ranges::equal(a.addresses(), b.addresses()))
    return false;
  switch (a.outcome()) {
    case zonequake::Observation::ANSWER:
      return a.status() == b.status() && a.body() == b.body() && headers_of(a) == headers_of(b);
    case zonequake::Observation::FAILED:
      return a.error() == b.error();
    default:
      return true;
  }
}

Observer::Observer(std::size_t max_bytes) : max_bytes_(max_bytes) {}

bool Observer::add(zonequake::Observation observation, QueryNews news) {
  const MutexLock lock(mutex_);
  if (news == QueryNews::kAlive) {
    // If the query that produced this stream event is not in queries_, the controller has removed it.
    if (const auto found = queries_.find(observation.query()); found != queries_.end())
      confirm(found->second, observation);
    return true;
  }
  const bool has_room = waiting_bytes_ + size_of(observation) <= max_bytes_;
  if (news == QueryNews::kEvent) {
    if (!has_room) return false;
    Query& query = queries_[observation.query()];
    queue_result(query, std::move(observation));
    return true;
  }
  const auto [entry, is_new] = queries_.try_emplace(observation.query());
  Query& query = entry->second;
  if (!is_new && news != QueryNews::kTimed && is_same_result(query.sent, observation)) {
    confirm(query, observation);
    return true;
  }
  if (!has_room) {
    // The dropped result is not remembered as sent, so the query's next equal result still counts as a change.
    ++dropped_;
    if (is_new) queries_.erase(entry);
    wake_.notify_one();
    return false;
  }
  query.sent = observation;
  queue_result(query, std::move(observation));
  return true;
}

void Observer::confirm(Query& query, const zonequake::Observation& again) {
  const std::int64_t at_ns = again.at_mono_ns();
  if (!keeps_all_ && at_ns - query.reported_at_ns < kConfirmEachNs) return;
  query.took_ns = again.took_ns();
  if (keeps_all_) return keep(again.query(), query, at_ns);
  if (query.confirmed_at_ns == 0) ++confirmations_;
  query.confirmed_at_ns = at_ns;
  query.reported_at_ns = at_ns;
  wake_.notify_one();
}

void Observer::keep(const std::string& id, Query& query, std::int64_t at_ns) {
  query.reported_at_ns = at_ns;
  const auto known = pauses_ns_.find(id);
  const std::int64_t pause = known == pauses_ns_.end() ? stale_after(zonequake::Query()).count() : known->second;
  if (query.kept != nullptr && at_ns - query.kept->at_mono_ns() <= pause) {
    query.kept->set_at_mono_ns(at_ns);
    query.kept->set_took_ns(query.took_ns);
    return;
  }
  zonequake::Confirmation confirmation;
  confirmation.set_query(id);
  confirmation.set_at_mono_ns(at_ns);
  confirmation.set_since_mono_ns(at_ns);
  confirmation.set_took_ns(query.took_ns);
  query.kept = try_queue(std::move(confirmation)) ? &std::get<zonequake::Confirmation>(waiting_.back()) : nullptr;
}

bool Observer::try_queue(QueuedMessage message) {
  const std::size_t size = std::visit([](const auto& each) { return size_of(each); }, message);
  if (waiting_bytes_ + size > max_bytes_) {
    ++dropped_;
    return false;
  }
  waiting_bytes_ += size;
  waiting_.push_back(std::move(message));
  return true;
}

void Observer::keep_all() {
  const MutexLock lock(mutex_);
  keeps_all_ = true;
  for (auto& [id, query] : queries_) {
    if (const std::int64_t at_ns = std::exchange(query.confirmed_at_ns, 0); at_ns != 0) keep(id, query, at_ns);
  }
  confirmations_ = 0;
}

void Observer::add_paths(zonequake::PathsReply counts) {
  const MutexLock lock(mutex_);
  if (keeps_all_) (void)try_queue(std::move(counts));
}

bool Observer::keeps_all() const {
  const MutexLock lock(mutex_);
  return keeps_all_;
}

void Observer::queue_result(Query& query, zonequake::Observation observation) {
  if (query.confirmed_at_ns != 0) --confirmations_;
  query.confirmed_at_ns = 0;
  query.kept = nullptr;
  query.reported_at_ns = observation.at_mono_ns();
  (void)try_queue(std::move(observation));  // cannot fail: the buffer has room for it
  wake_.notify_one();
}

void Observer::keep_only(const zonequake::QuerySet& set) {
  std::map<std::string, std::int64_t> pauses;
  for (const auto& query : set.queries()) pauses[query.id()] = stale_after(query).count();
  const MutexLock lock(mutex_);
  pauses_ns_ = std::move(pauses);
  std::erase_if(queries_, [&](const auto& entry) ZQ_REQUIRES(mutex_) {
    if (pauses_ns_.contains(entry.first)) return false;
    if (entry.second.confirmed_at_ns != 0) --confirmations_;
    return true;
  });
}

zonequake::ObservationBatch Observer::take(const std::stop_token& stop) {
  zonequake::ObservationBatch batch;
  MutexLock lock(mutex_);
  if (!wake_.wait(lock, stop, [this]() ZQ_REQUIRES(mutex_) {
        return !waiting_.empty() || confirmations_ > 0 || dropped_ > 0 || keeps_all_;
      })) {
    return batch;
  }
  std::set<std::string> confirmed;
  std::size_t bytes = 0;
  while (!waiting_.empty()) {
    const QueuedMessage& first = waiting_.front();
    const std::size_t size = std::visit([](const auto& message) { return size_of(message); }, first);
    if (bytes > 0 && bytes + size > kBatchBytes) break;
    // The controller applies a batch's "result unchanged" messages last, so a newer result goes into the next batch.
    const auto* const seen = std::get_if<zonequake::Observation>(&first);
    if (seen != nullptr && confirmed.contains(seen->query())) break;
    if (const auto* const again = std::get_if<zonequake::Confirmation>(&first)) {
      confirmed.insert(again->query());
    }
    bytes += size;
    waiting_bytes_ -= size;
    move_first(batch);
  }
  if (waiting_.empty() && keeps_all_) {
    keeps_all_ = false;
    batch.set_caught_up(true);
  }
  // A "result unchanged" message refers to the last result sent, so it waits until all results are sent.
  if (waiting_.empty() && confirmations_ > 0) {
    for (auto& [id, query] : queries_) {
      if (query.confirmed_at_ns == 0) continue;
      auto* const confirmation = batch.add_confirmations();
      confirmation->set_query(id);
      confirmation->set_at_mono_ns(query.confirmed_at_ns);
      confirmation->set_took_ns(query.took_ns);
      query.confirmed_at_ns = 0;
    }
    confirmations_ = 0;
  }
  batch.set_dropped(std::exchange(dropped_, 0));
  return batch;
}

void Observer::move_first(zonequake::ObservationBatch& batch) {
  QueuedMessage& first = waiting_.front();
  if (auto* const seen = std::get_if<zonequake::Observation>(&first)) {
    *batch.add_observations() = std::move(*seen);
  } else if (auto* const again = std::get_if<zonequake::Confirmation>(&first)) {
    const auto query = queries_.find(again->query());
    if (query != queries_.end() && query->second.kept == again) query->second.kept = nullptr;
    *batch.add_confirmations() = std::move(*again);
  } else {
    *batch.add_paths() = std::move(std::get<zonequake::PathsReply>(first));
  }
  waiting_.pop_front();
}

QuerySession::QuerySession(const std::string& load_program, ConnectRule rule)
    : engine([this](zonequake::Observation observation,
                    QueryNews news) { return observer.add(std::move(observation), news); },
             load_program, std::move(rule), clients.get_token()) {}

void QuerySessions::add(const std::string& run, const std::shared_ptr<QuerySession>& query_session) {
  std::erase_if(known_, [](const SessionEntry& known) { return known.query_session.expired(); });
  known_.push_back({run, query_session, query_session->clients});
}

void QuerySessions::end_clients(const std::string& run) {
  for (SessionEntry& known : known_) {
    if (run.empty() || known.run == run) known.clients.request_stop();
  }
}

}  // namespace zq
