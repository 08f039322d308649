#include "agent/load/write.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <condition_variable>
#include <deque>
#include <functional>
#include <iterator>
#include <list>
#include <map>
#include <nlohmann/json.hpp>
#include <random>
#include <thread>
#include <vector>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/load/client.h"
#include "agent/load/following_target.h"
#include "agent/load/lasting_client.h"
#include "agent/load/member_check.h"
#include "agent/load/shared_client.h"
#include "agent/os/clocks.h"
#include "agent/os/thread.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr std::size_t kMaxLostKeys = 100;       // lost keys that a report names; it counts all of them
constexpr std::ptrdiff_t kMostCompared = 1000;  // keys; each report names them, and each member records them
constexpr Nanos kReadRetry = std::chrono::milliseconds(200);
constexpr int kCleanTries = 3;
// Time limit for the cleanup after a stop request. The agent waits 5 s for the process to exit.
constexpr Nanos kLastCleaning = std::chrono::seconds(2);

// The time and the latency of an acknowledged write.
struct AcknowledgedWrite {
  MonoTime at;
  Nanos took;
};

// Returns the median in milliseconds, or null if `times` is empty.
json median_ms(std::vector<Nanos> times) {
  if (times.empty()) return nullptr;
  const auto middle = times.begin() + static_cast<std::ptrdiff_t>(times.size() / 2);
  std::ranges::nth_element(times, middle);
  return std::round(to_seconds(*middle) * 1e4) / 10;
}

std::string random_word() {
  std::random_device device;
  return fmt::format("{:08x}", device());
}

Result<const WriteStore*> find_store(const WriteOptions& options);

Result<std::unique_ptr<WriteTarget>> open_target(const WriteOptions& options, const std::string& prefix,
                                                 const std::stop_token& stop) {
  ZQ_TRY(const WriteStore* const store, find_store(options));
  WriteTargetOptions settings{.endpoint = options.endpoint,
                              .names = options.names,
                              .prefix = prefix,
                              .timeout = options.timeout,
                              .stop = stop,
                              .given = options.given,
                              .written = options.written,
                              .owner = prefix == options.shared_prefix ? options.prefix : prefix};
  if (!options.pins) return store->open(std::move(settings));
  return open_following(*store, std::move(settings), options.pins);
}

// Deletes the keys of all prefixes below `root`, except those for which `keep` returns true.
Result<std::vector<std::string>> sweep(const WriteOptions& options, WriteTarget& target, const std::string& root,
                                       const std::stop_token& stop,
                                       const std::function<bool(const std::string&)>& keep) {
  std::vector<std::string> cleaned;
  ZQ_TRY(const std::set<std::string> prefixes, target.prefixes(root));
  for (const std::string& prefix : prefixes) {
    if (keep(prefix)) continue;
    ZQ_TRY(const auto other, open_target(options, prefix, stop));
    ZQ_RETURN_IF_ERROR(other->clean(kNameStart));
    cleaned.push_back(prefix);
  }
  return cleaned;
}

std::map<ClientKind, std::string> all_untested(const std::vector<ClientKind>& shared) {
  std::map<ClientKind, std::string> reasons{{ClientKind::kWrites, "it has not replied yet"}};
  for (const ClientKind kind : shared) reasons[kind] = fmt::format("{}: no result yet", to_string(kind));
  return reasons;
}

class Workload : public RunningWorkload {
 public:
  Workload(WriteOptions options, std::unique_ptr<WriteTarget> target, std::stop_source stop)
      : options_(std::move(options)),
        target_(std::move(target)),
        begun_(mono_now()),
        own_start_(fmt::format("{}{}-", kNameStart, random_word())),
        stop_(std::move(stop)),
        thread_([this] { run(); }) {}

  ~Workload() override { stop_.request_stop(); }

  void read_back() override {
    std::ranges::for_each(checks_, &MemberCheck::request_stop);  // the other nodes now delete their keys too
    const MutexLock lock(mutex_);
    reading_ = may_delete_ = true;
    changed_.notify_all();
  }

  void take_line(const std::string& line) override {
    if (!line.empty()) start_check(line);
    const MutexLock lock(mutex_);
    reading_ = true;
    changed_.notify_all();
  }

  void take_pins(const std::vector<std::string>& pins) override { options_.pins->set(pins); }

  bool has_just_completed() override {
    auto steps =
        std::ranges::count_if(checks_, [](const MemberCheck& check) { return check.state().missing.has_value(); });
    const MutexLock lock(mutex_);
    if (read_back_done_) ++steps;
    if (cleaned_) ++steps;
    return std::exchange(steps_reported_, steps) != steps;
  }

  [[nodiscard]] std::string report() override {
    const json checked = collect_checks();
    const MutexLock lock(mutex_);
    const MonoTime second_ago = mono_now() - std::chrono::seconds(1);
    std::vector<Nanos> recent;
    for (const AcknowledgedWrite& write : recent_) {
      if (write.at > second_ago) recent.push_back(write.took);
    }
    json report = {
        {"attempted", acknowledged_.size()},       {"acknowledged", successes_},       {"failed", failed_},
        {"acknowledged_in_last_s", recent.size()}, {"latency_ms", median_ms(recent)},  {"last_error", last_error_},
        {"first_ack_mono_ns", first_ack_ns_},      {"last_ack_mono_ns", last_ack_ns_}, {"read_back", read_back_done_}};
    report["operations"] = history_.take_report();
    if (!reading_ && (successes_ > 0 || failed_in_a_row_ > 1)) report["succeeds"] = failed_in_a_row_ <= 1;
    report["flooded"] = flooded_.load();
    if (!untested_.empty()) report["untested"] = untested_.begin()->second;
    if (!broken_.empty()) report["broken"] = broken_;
    if (read_back_done_) {
      report.update(checked);
      report["keys"] = kept_.report();
      report["lost"] = lost_;
      report["lost_keys"] = lost_keys_;
      report["unexpected"] = unexpected_;
      report["cleaned"] = cleaned_ && history_.empty();  // the controller then stops listening
    }
    return json_line(report);
  }

 private:
  void run() {
    for (unsigned round = 0; is_described() && !test_client(round); ++round) {
      if (!wait_until(mono_now() + kReadRetry, true)) break;
    }
    std::list<SharedClient> shared = start_shared();
    std::list<LastingClient> lasting = start_lasting();
    for (MonoTime next = mono_now(); wait_until(next, true); next = std::max(next + options_.interval, mono_now()))
      write_one();
    std::ranges::for_each(lasting, &LastingClient::request_stop);
    if (contains(options_.clients, ClientKind::kWatches)) watch_progress_.await_watch(stop_.get_token());
    std::ranges::for_each(shared, &SharedClient::request_stop);
    shared.clear();
    for (LastingClient& client : lasting) {
      for (const std::string& name : client.finish()) add_lasting_key(name);
    }
    // A new process cannot answer the reads from what it remembers of the writes.
    if (is_described()) {
      if (auto fresh = open_or_stop(options_.prefix)) target_ = std::move(fresh);
    }
    insist([this] { return read_all(); });
    const std::vector<std::string> compared = read_changes();
    publish_keys(compared);
    await_end_of_input();
    // A write that timed out may have taken effect while the members were read.
    read_into_history(compared);
    if (!stop_.stop_requested() && !options_.clients.empty()) clean_shared();
    if (!stop_.stop_requested()) sweep_earlier();
    bool clean_now = false;
    for (int i = 0; i < kCleanTries && !stop_.stop_requested() && !clean_now; ++i) {
      clean_now = clean();
      if (!clean_now) wait_until(mono_now() + kReadRetry, false);
    }
    if (!clean_now && stop_.stop_requested()) clean_at_last();
    target_.reset();
  }

  // Repeats a step of the read-back until it succeeds or the workload stops.
  void insist(const std::function<Status()>& step) {
    while (!stop_.stop_requested()) {
      const Status done = step();
      if (done) return;
      note_error(done.error());
      {
        const MutexLock lock(mutex_);
        last_error_ = "cannot read back: " + done.error().message;
      }
      wait_until(mono_now() + kReadRetry, false);
    }
  }

  void read_into_history(std::vector<std::string> names) {
    insist([&] { return record_reads(*target_, OperationKind::kRead, own_start_, is_described(), names, history_); });
  }

  // Reads the keys whose state only the history can judge, and returns those that the members have to read too.
  std::vector<std::string> read_changes() {
    if (!contains(options_.clients, ClientKind::kChanges)) return {};
    if (!client_has("read_local")) {
      read_into_history(lasting_keys_);
      return {};
    }
    std::vector<std::string> names = lasting_keys_, compared;
    names.insert(names.end(), doubtful_keys_.begin(), doubtful_keys_.end());
    read_into_history(names);
    add_lasting_key(marker_name());
    insist([this] {
      Operation write{.key = marker_name(), .value = written_value(marker_name())};
      return target_->perform(write);
    });
    std::sample(names.begin(), names.end(), std::back_inserter(compared), kMostCompared,
                std::minstd_rand(std::random_device()()));
    return compared;
  }

  void add_lasting_key(const std::string& name) {
    lasting_keys_.push_back(name);
    options_.written->insert(options_.prefix + name);
  }

  void publish_keys(const std::vector<std::string>& compared) {
    const MutexLock lock(mutex_);
    kept_.compared = compared;
    kept_.marker = marker_name();
    read_back_done_ = !stop_.stop_requested();
  }

  // Until then, other nodes may still be reading this node's keys.
  void await_end_of_input() {
    MutexLock lock(mutex_);
    changed_.wait(lock, stop_.get_token(), [this]() ZQ_REQUIRES(mutex_) { return may_delete_; });
  }

  void start_check(const std::string& line) {
    const std::optional<KeyList> keys = KeyList::parse(line);
    if (!keys) return note_error({ErrorCode::kInternal, "its standard input has a malformed list of keys"});
    WriteOptions theirs = options_;
    theirs.written = std::make_shared<std::set<std::string>>();
    for (const std::string& name : keys->names()) theirs.written->insert(keys->prefix + name);
    for (const std::string& name : keys->compared) theirs.written->insert(keys->prefix + name);
    theirs.written->insert(keys->prefix + keys->marker);
    checks_.emplace_back(*keys, is_described(), std::bind_front(open_target, std::move(theirs), keys->prefix),
                         history_);
  }

  // Returns the checks' part of the report, and ends the workload if the client of one is broken.
  json collect_checks() {
    std::size_t checked = 0, missing = 0;
    std::string behind;
    for (const MemberCheck& check : checks_) {
      const MemberCheck::State state = check.state();
      if (state.missing) ++checked;
      missing += state.missing.value_or(0);
      if (!state.obstacle) continue;
      note_error(*state.obstacle);
      behind = fmt::format("{:.200}", state.obstacle->message);
    }
    return {{"checked", checked}, {"missing", missing}, {"behind", behind}};
  }

  // Returns another connection. If it cannot be opened, returns null and ends the workload as broken.
  std::unique_ptr<WriteTarget> open_or_stop(const std::string& prefix) {
    auto target = open_target(options_, prefix, stop_.get_token());
    if (target) return std::move(*target);
    note_error({ErrorCode::kInternal, "cannot open another connection: " + target.error().message});
    return nullptr;
  }

  std::list<SharedClient> start_shared() {
    std::list<SharedClient> clients;
    const std::vector<std::string_view> path = split(options_.prefix, '/');
    const SharedClient::SharedState shared{history_,
                                           watch_progress_,
                                           flooded_,
                                           std::bind_front(&Workload::note_result, this),
                                           std::string(path[path.size() > 3 ? path.size() - 3 : 1]),
                                           options_.interval};
    for (const ClientKind kind : options_.clients) {
      if (!shares_keys(kind)) continue;
      for (int i = 0; i < (kind == ClientKind::kFlood ? kFloodClients : 1); ++i) {
        if (auto target = open_or_stop(options_.shared_prefix)) clients.emplace_back(kind, std::move(target), shared);
      }
    }
    return clients;
  }

  std::list<LastingClient> start_lasting() {
    const LastingClient::Context context{.history = history_,
                                         .connect = [this] { return open_or_stop(options_.prefix); },
                                         .note_result = std::bind_front(&Workload::note_result, this),
                                         .start = own_start_,
                                         .interval = options_.interval,
                                         .can_delete = client_has("delete"),
                                         .abort = stop_.get_token()};
    std::list<LastingClient> clients;
    if (contains(options_.clients, ClientKind::kChanges)) clients.emplace_back(LastingClient::Task::kChange, context);
    if (contains(options_.clients, ClientKind::kLeases)) {
      clients.emplace_back(LastingClient::Task::kRenew, context);
      clients.emplace_back(LastingClient::Task::kAbandon, context);
    }
    return clients;
  }

  // After a failure, the owner of the shared prefix deletes these keys, in this run or the next.
  void clean_shared() {
    const auto target = open_or_stop(options_.shared_prefix);
    if (!target) return;
    for (const ClientKind kind : options_.clients) (void)delete_shared_keys(kind, *target);
  }

  // An agent serves one run at a time, so all other key prefixes of this node belong to finished runs and are deleted.
  void sweep_earlier() {
    const auto last = options_.prefix.rfind('/', options_.prefix.size() - 2);
    const auto root = last == 0 ? last : options_.prefix.rfind('/', last - 1);
    if (root == 0) return;  // the key prefix contains no run name
    const std::string node = options_.prefix.substr(0, last + 1);
    const auto keep = [&](const std::string& prefix) { return prefix == options_.prefix || !prefix.starts_with(node); };
    Status swept;
    if (!is_described()) {
      swept = sweep(options_, *target_, node.substr(0, root + 1), stop_.get_token(), keep).map([](const auto&) {});
    } else if (client_has("clean")) {
      // Such a client cannot list keys. Those of this run have been read back, so they may go too.
      swept = open_target(options_, node, stop_.get_token()).and_then([](const auto& all) { return all->clean(""); });
    }
    if (swept) return;
    const MutexLock lock(mutex_);
    last_error_ = "cannot delete the keys of earlier runs: " + swept.error().message;
  }

  // Uses a new connection, because the stop request cancels every call on the old one.
  void clean_at_last() {
    const MonoTime deadline = mono_now() + kLastCleaning;
    std::stop_source too_late;
    const Thread clock([&](const std::stop_token& done) {
      sleep_unless_stopped(kLastCleaning, done);
      too_late.request_stop();
    });
    auto target = open_target(options_, options_.prefix, too_late.get_token());
    if (!target) return;
    target_ = std::move(*target);
    while (!clean() && mono_now() + kReadRetry < deadline) std::this_thread::sleep_for(kReadRetry);
  }

  // Waits until `time`. Returns false on a stop request, or on read_back() if `while_writing` is set.
  bool wait_until(MonoTime time, bool while_writing) {
    MutexLock lock(mutex_);
    const bool reading = changed_.wait_until(lock, stop_.get_token(), time,
                                             [&]() ZQ_REQUIRES(mutex_) { return while_writing && reading_; });
    return !reading && !stop_.stop_requested();
  }

  [[nodiscard]] std::string name_of(std::size_t sequence) const { return written_name(own_start_, sequence); }
  [[nodiscard]] std::string test_name() const { return own_start_ + "test"; }
  [[nodiscard]] std::string marker_name() const { return own_start_ + "marker"; }
  [[nodiscard]] bool is_described() const { return options_.given.has_client(); }
  [[nodiscard]] bool client_has(const char* operation) const {
    return !is_described() || contains(options_.given.client().operations(), operation);
  }

  // Ends the workload if the error means that a client is broken.
  void note_error(const Error& error) {
    if (error.code != ErrorCode::kInternal) return;
    const MutexLock lock(mutex_);
    broken_ = error.message;
    stop_.request_stop();
  }

  // The first success of a client is its test.
  void note_result(ClientKind kind, const Status& done) {
    if (!done) note_error(done.error());
    const MutexLock lock(mutex_);
    if (done) untested_.erase(kind);
    if (untested_.contains(kind)) untested_[kind] = fmt::format("{}: {}", to_string(kind), done.error().message);
  }

  // Records an operation on the key `name` as in progress.
  Operation begin(const std::string& name, Operation operation) {
    operation.key = options_.prefix.substr(is_described() ? 1 : 0) + name;
    history_.begin(operation);
    return operation;
  }

  Status finish(Operation& operation, const Status& done) {
    history_.finish(operation, done);
    if (done) return done;
    note_error(done.error());
    const MutexLock lock(mutex_);
    last_error_ = operation.error;
    return fail(done.error().code, "{}", last_error_);
  }

  Status put(const std::string& name, const std::string& value) {
    Operation write = begin(name, {.kind = OperationKind::kWrite, .value = value});
    return finish(write, target_->put(name, value));
  }

  Status compare_and_set(const std::string& name, const std::string& old, const std::string& value) {
    Operation request{.kind = OperationKind::kCas, .key = name, .value = value, .old = old};
    Operation recorded = begin(name, request);
    return finish(recorded, target_->perform(request));
  }

  // Reads one key. A built-in client fetches all keys with the first call, and later reads count as begun then.
  Result<std::optional<std::string>> get(const std::string& name) {
    const bool fetches = is_described() || !fetched_;
    if (fetches) fetched_at_ = mono_now();
    Operation read = begin(name, {.kind = OperationKind::kRead, .start_mono_ns = to_ns(fetched_at_)});
    if (fetches) fetched_ = target_->read(is_described() ? name : own_start_);
    if (fetched_ && fetched_->contains(name)) read.value = fetched_->at(name);
    ZQ_RETURN_IF_ERROR(finish(read, fetched_.map([](const auto&) {})));
    return read.value;
  }

  // Tests each operation, so that a mistake in a system file does not look like a store that is down or loses data.
  bool test_client(unsigned round) {
    const auto step = [&](const char* what, const Status& done) {
      const MutexLock lock(mutex_);
      if (!done) untested_[ClientKind::kWrites] = fmt::format("{} failed: {}", what, done.error().message);
      return done.has_value();
    };
    const auto expect = [&](const std::string& key, const std::optional<std::string>& wanted) -> Status {
      ZQ_TRY(const auto found, get(key));
      if (found == wanted) return {};
      return fail(ErrorCode::kInput, "it returned {:.100}, not {}", found.value_or("null"), wanted.value_or("null"));
    };
    const std::string name = test_name(), first = fmt::format("{}-{}", written_value(name), round);
    if (!step("write", put(name, first)) || !step("read after write", expect(name, first)) ||
        !step("read of a missing key", expect(own_start_ + "missing", std::nullopt)))
      return false;
    if (target_->has_cas()) {
      if (outcome_of(compare_and_set(name, "wrong", first + "-a")) != OperationOutcome::kFail)
        return step("cas", fail(ErrorCode::kInput, "with a wrong old value, its outcome must be 'fail'"));
      if (!step("cas", compare_and_set(name, first, first + "-b")) ||
          !step("read after cas", expect(name, first + "-b")))
        return false;
    }
    if (client_has("read_local") && !step("read_local", test_local_read())) return false;
    note_result(ClientKind::kWrites, {});
    return true;
  }

  // The member may lag, so the value of any round of the test will do.
  Status test_local_read() {
    Result<StoredValues> found = target_->read_own_copy(test_name());
    if (found && !(*found)[test_name()].starts_with(written_value(test_name())))
      return fail(ErrorCode::kInput, "it did not return the written value");
    if (found) found = target_->read_own_copy(own_start_ + "missing");
    if (found && !found->empty()) return fail(ErrorCode::kInput, "it returned a value for a missing key");
    if (!found) note_error(found.error());
    return found.map([](const auto&) {});
  }

  // Tests a built-in client with one of its writes, because a login may allow writes but not reads.
  void test_with(const std::string& name, const Status& written) {
    if (const MutexLock lock(mutex_); !untested_.contains(ClientKind::kWrites)) return;
    note_result(ClientKind::kWrites, written ? target_->read(name).map([](const auto&) {}) : written);
  }

  void write_one() {
    std::size_t sequence = 0;
    {
      const MutexLock lock(mutex_);
      sequence = acknowledged_.size();
      acknowledged_.push_back(false);
    }
    const std::string name = name_of(sequence);
    const MonoTime begun = mono_now();
    const Status written = put(name, written_value(name));
    const MonoTime now = mono_now();
    test_with(name, written);
    const MutexLock lock(mutex_);
    failed_in_a_row_ = written ? 0 : failed_in_a_row_ + 1;
    if (!written) {
      ++failed_;
      return;
    }
    acknowledged_[sequence] = true;
    ++successes_;
    last_ack_ns_ = to_ns(now);
    if (first_ack_ns_ == 0) first_ack_ns_ = last_ack_ns_;
    recent_.push_back({now, now - begun});
    while (recent_.front().at < now - std::chrono::seconds(2)) recent_.pop_front();
  }

  [[nodiscard]] std::size_t attempted() const {
    const MutexLock lock(mutex_);
    return acknowledged_.size();
  }

  // Continues with the first key that has not been read back.
  Status read_all() {
    for (; next_read_ < attempted(); ++next_read_) {
      const std::string name = name_of(next_read_);
      ZQ_TRY(const auto found, get(name));
      const MutexLock lock(mutex_);
      if (mono_now() > begun_ + kKeptFor) {
        return fail(
            ErrorCode::kTimeout,
            "the workload ran so long that its oldest writes may have expired, which would look like data loss");
      }
      const bool present = found == written_value(name);
      if (present && acknowledged_[next_read_]) {
        kept_.add(next_read_);
      } else {
        doubtful_keys_.push_back(name);
      }
      if (present && !acknowledged_[next_read_]) ++unexpected_;
      if (present || !acknowledged_[next_read_]) continue;
      ++lost_;
      if (lost_keys_.size() < kMaxLostKeys) lost_keys_.push_back(name);
    }
    return {};
  }

  Status delete_each() {
    for (; next_deleted_ < attempted(); ++next_deleted_) ZQ_RETURN_IF_ERROR(target_->clean(name_of(next_deleted_)));
    for (; !lasting_keys_.empty(); lasting_keys_.pop_back()) ZQ_RETURN_IF_ERROR(target_->clean(lasting_keys_.back()));
    return target_->clean(test_name());
  }

  // Also deletes keys that an earlier workload left under this prefix when its agent died.
  bool clean() {
    const Status cleaned = client_has("clean") ? target_->clean(kNameStart) : delete_each();
    const MutexLock lock(mutex_);
    cleaned_ = cleaned.has_value();
    if (!cleaned) last_error_ = "cannot delete the written keys: " + cleaned.error().message;
    return cleaned_;
  }

  const WriteOptions options_;
  std::unique_ptr<WriteTarget> target_;  // used only by thread_, like the next five lines
  Result<StoredValues> fetched_ = fail(ErrorCode::kNotFound, "not read yet");
  MonoTime fetched_at_;
  std::size_t next_read_ = 0, next_deleted_ = 0;
  std::vector<std::string> lasting_keys_;   // the names from the lasting clients, and the marker
  std::vector<std::string> doubtful_keys_;  // the names of the writes that were lost or not acknowledged
  const MonoTime begun_;
  const std::string own_start_;  // unique start of this workload's key names
  std::stop_source stop_;
  HistoryLog history_;
  WatchProgress watch_progress_;
  std::atomic<std::uint64_t> flooded_ = 0;

  mutable Mutex mutex_;
  std::condition_variable_any changed_;
  bool reading_ ZQ_GUARDED_BY(mutex_) = false;
  std::map<ClientKind, std::string> untested_ ZQ_GUARDED_BY(mutex_) = all_untested(options_.clients);  // and why
  std::string broken_ ZQ_GUARDED_BY(mutex_);
  std::vector<bool> acknowledged_ ZQ_GUARDED_BY(mutex_);  // one entry per attempted write, by sequence number
  std::uint64_t successes_ ZQ_GUARDED_BY(mutex_) = 0;
  std::uint64_t failed_ ZQ_GUARDED_BY(mutex_) = 0;
  std::uint64_t failed_in_a_row_ ZQ_GUARDED_BY(mutex_) = 0;
  std::deque<AcknowledgedWrite> recent_ ZQ_GUARDED_BY(mutex_);  // the writes acknowledged in the last two seconds
  std::string last_error_ ZQ_GUARDED_BY(mutex_);
  std::int64_t first_ack_ns_ ZQ_GUARDED_BY(mutex_) = 0;
  std::int64_t last_ack_ns_ ZQ_GUARDED_BY(mutex_) = 0;
  bool read_back_done_ ZQ_GUARDED_BY(mutex_) = false;
  std::uint64_t lost_ ZQ_GUARDED_BY(mutex_) = 0;
  std::uint64_t unexpected_ ZQ_GUARDED_BY(mutex_) = 0;  // writes that were stored but not acknowledged; not an error
  std::vector<std::string> lost_keys_ ZQ_GUARDED_BY(mutex_);
  bool cleaned_ ZQ_GUARDED_BY(mutex_) = false;
  KeyList kept_ ZQ_GUARDED_BY(mutex_) = {options_.prefix, own_start_};
  bool may_delete_ ZQ_GUARDED_BY(mutex_) = false;

  std::list<MemberCheck> checks_;  // not used by thread_, like the next line
  std::ptrdiff_t steps_reported_ = 0;

  Thread thread_;  // declared last, so that it starts after all members are initialised
};

constexpr const WriteStore* kStores[] = {&kEtcdStore, &kPatroniStore, &kRedisSentinelStore, &kZooKeeperStore};

Result<const WriteStore*> find_store(const WriteOptions& options) {
  if (options.prefix.size() < 2 || !options.prefix.starts_with('/')) {
    return fail(ErrorCode::kInput, "invalid --prefix '{}': expected a path like /A/B/", options.prefix);
  }
  static constexpr WriteStore kDescribed{"", "", open_client};
  if (options.given.has_client()) return &kDescribed;
  const auto store = std::ranges::find(kStores, options.store, [](const WriteStore* each) { return each->name; });
  if (store != std::end(kStores)) return *store;
  return fail(ErrorCode::kInput, "unknown store '{}'; supported stores: {}", options.store, write_stores());
}

}  // namespace

std::string write_stores() {
  std::string list;
  for (const WriteStore* store : kStores)
    list += fmt::format("{}{} ({})", list.empty() ? "" : ", ", store->name, store->endpoint_help);
  return list;
}

Result<std::unique_ptr<RunningWorkload>> start_write(WriteOptions options) {
  options.written = std::make_shared<std::set<std::string>>();
  options.pins = std::make_shared<CurrentPins>();
  options.pins->set(options.names.texts());
  std::stop_source stop;
  ZQ_TRY(auto target, open_target(options, options.prefix, stop.get_token()));
  if (!options.clients.empty()) ZQ_RETURN_IF_ERROR(open_target(options, options.shared_prefix, {}));
  return std::make_unique<Workload>(options, std::move(target), std::move(stop));
}

Result<std::vector<std::string>> sweep_writes(const WriteOptions& options) {
  ZQ_TRY(const auto target, open_target(options, options.prefix, {}));
  return sweep(options, *target, options.prefix, {}, [](const std::string&) { return false; });
}

}  // namespace zq
