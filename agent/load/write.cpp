#include "agent/load/write.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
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
#include "agent/load/member_check.h"
#include "agent/load/store_scripts.h"
#include "agent/os/clocks.h"
#include "agent/os/thread.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr std::ptrdiff_t kMostCompared = 1000;  // keys; each report names them, and each member records them
constexpr Nanos kReadRetry = std::chrono::milliseconds(200);
constexpr Nanos kLongestReadBack = std::chrono::minutes(30);  // a key that expires meanwhile would look lost
constexpr int kCleanTries = 3;
// Time limit for the cleanup after a stop request. The agent waits 5 s for the process to exit.
constexpr Nanos kLastCleaning = std::chrono::seconds(2);

// Returns NODE of the prefix "/ROOT/NODE/RUN/".
std::string node_in(const std::string& prefix) {
  const std::vector<std::string_view> path = split(prefix, '/');
  return std::string(path[path.size() > 3 ? path.size() - 3 : 1]);
}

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

class WritingClient : public RunningClient {
 public:
  explicit WritingClient(WriteOptions options) : options_(std::move(options)), thread_([this] { run(); }) {}

  ~WritingClient() override { stop_.request_stop(); }

  void read_back() override {
    std::ranges::for_each(checks_, &MemberCheck::request_stop);  // the other nodes now delete their keys too
    writer_.request_stop();
    const MutexLock lock(mutex_);
    may_delete_ = true;
    changed_.notify_all();
  }

  void take_line(const std::string& line) override {
    if (!line.empty()) start_check(line);
    writer_.request_stop();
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
    json report = {{"read_back", read_back_done_}, {"flooded", context_.flooded.load()}};
    report["operations"] = history_.take_report();
    if (!untested_.empty()) report["untested"] = untested_.begin()->second;
    if (!broken_.empty()) report["broken"] = broken_;
    if (read_back_done_) {
      report.update(checked);
      report["keys"] = kept_.report();
      report["lost"] = lost_;
      report["cleaned"] = cleaned_ && history_.empty();  // the controller then stops listening
    }
    return json_line(report);
  }

 private:
  void run() {
    if (!writer_.connect()) return;
    run_clients();
    // A new process cannot answer the reads from what it remembers of the writes.
    if (is_described()) writer_.connect();
    read_writes();
    const std::vector<std::string> compared = read_changes();
    publish_keys(compared);
    await_end_of_input();
    // A write that timed out may have taken effect while the members were read.
    read_into_history(compared);
    if (!stop_.stop_requested() && !options_.clients.empty()) clean_shared();
    if (!stop_.stop_requested()) sweep_earlier();
    bool clean_now = false;
    for (int i = 0; i < kCleanTries && !stop_.stop_requested() && !clean_now; ++i) {
      clean_now = clean(writer_.target());
      if (!clean_now) sleep_unless_stopped(kReadRetry, stop_.get_token());
    }
    if (!clean_now && stop_.stop_requested()) clean_at_last();
    writer_.disconnect();
  }

  // Returns when all clients have ended.
  void run_clients() {
    while (is_described() && !writer_.note_test(test_operations(writer_, test_name(), client_has("read_local")))) {
      if (!writer_.pause(kReadRetry)) return;
    }
    std::list<StoreClient> shared, lasting;
    for (const ClientKind kind : options_.clients) {
      for (const StoreClient::Script& script : scripts_of(kind))
        (shares_keys(kind) ? shared : lasting).emplace_back(kind, context_).start(script);
    }
    writer_.run(std::bind_front(&WritingClient::write_next, this));
    std::ranges::for_each(lasting, &StoreClient::request_stop);
    if (contains(options_.clients, ClientKind::kWatches)) await_watch(context_);
    std::ranges::for_each(shared, &StoreClient::request_stop);
    for (StoreClient& client : lasting) {
      client.join();
      for (const std::string& name : client.keys) add_lasting_key(name);
    }
  }

  Nanos write_next(StoreClient& client) {
    const std::string& name = client.keys.emplace_back(written_name(own_start_, client.keys.size()));
    const Operation write = client.perform({.key = name, .value = written_value(name)});
    acknowledged_.push_back(write.outcome == OperationOutcome::kOk);
    // A login may allow writes but not reads.
    if (acknowledged_.back() && !client.is_tested())
      client.note_test(client.target().read(name).transform([](const auto&) {}));
    return options_.interval;
  }

  void read_writes() {
    std::vector<std::string> unread(writer_.keys.rbegin(), writer_.keys.rend());
    const auto take = [&](Operation read) {
      const std::size_t sequence = acknowledged_.size() - unread.size();
      read.client = ClientKind::kWrites;
      history_.add(read);
      const MutexLock lock(mutex_);
      if (acknowledged_[sequence] && read.value == written_value(read.key)) return kept_.add(sequence);
      doubtful_keys_.push_back(read.key);
      if (acknowledged_[sequence]) ++lost_;
    };
    insist([&] {
      Status done = fail(ErrorCode::kTimeout, "the client ran so long that its oldest writes may have expired");
      if (unread.empty() || mono_now() + kLongestReadBack < begun_ + kKeptFor)
        done = read_keys(writer_.target(), OperationKind::kRead, own_start_, is_described(), unread, take);
      if (!done) history_.add({.kind = OperationKind::kRead, .key = unread.back()}, done);
      return done;
    });
  }

  // Repeats a step of the read-back until it succeeds or the client stops.
  void insist(const std::function<Status()>& step) {
    while (!stop_.stop_requested()) {
      const Status done = step();
      if (done) return;
      note_error(done.error());
      sleep_unless_stopped(kReadRetry, stop_.get_token());
    }
  }

  void read_into_history(std::vector<std::string> names) {
    const auto take = [this](const Operation& read) { history_.add(read); };
    insist([&] { return read_keys(writer_.target(), OperationKind::kRead, own_start_, is_described(), names, take); });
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
      Operation write{.key = marker_name(), .value = written_value(marker_name()), .client = ClientKind::kChanges};
      return writer_.target().perform(write);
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

  // Returns the checks' part of the report, and ends all clients if that of a check is broken.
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

  // Returns another connection. If it cannot be opened, returns null and ends all clients as broken.
  std::unique_ptr<WriteTarget> open_or_stop(ClientKind kind) {
    auto target =
        open_target(options_, shares_keys(kind) ? options_.shared_prefix : options_.prefix, stop_.get_token());
    if (target) return std::move(*target);
    note_error({ErrorCode::kInternal, "cannot open another connection: " + target.error().message});
    return nullptr;
  }

  // After a failure, the owner of the shared prefix deletes these keys, in this run or the next.
  void clean_shared() {
    const auto target = open_or_stop(ClientKind::kRegisters);
    if (!target) return;
    for (const ClientKind kind : options_.clients) (void)delete_shared_keys(kind, *target);
  }

  // An agent serves one run at a time, so all other key prefixes of this node belong to finished runs and are deleted.
  // After a failure, the next run tries again.
  void sweep_earlier() {
    const auto last = options_.prefix.rfind('/', options_.prefix.size() - 2);
    const auto root = last == 0 ? last : options_.prefix.rfind('/', last - 1);
    if (root == 0) return;  // the key prefix contains no run name
    const std::string node = options_.prefix.substr(0, last + 1);
    const auto keep = [&](const std::string& prefix) { return prefix == options_.prefix || !prefix.starts_with(node); };
    if (!is_described()) {
      (void)sweep(options_, writer_.target(), node.substr(0, root + 1), stop_.get_token(), keep);
    } else if (client_has("clean")) {
      // Such a client cannot list keys. Those of this run have been read back, so they may go too.
      (void)open_target(options_, node, stop_.get_token()).and_then([](const auto& all) { return all->clean(""); });
    }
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
    while (target && !clean(**target) && mono_now() + kReadRetry < deadline) std::this_thread::sleep_for(kReadRetry);
  }

  [[nodiscard]] std::string test_name() const { return own_start_ + "test"; }
  [[nodiscard]] std::string marker_name() const { return own_start_ + "marker"; }
  [[nodiscard]] bool is_described() const { return options_.given.has_client(); }
  [[nodiscard]] bool client_has(const char* operation) const {
    return !is_described() || contains(options_.given.client().operations(), operation);
  }

  // Ends all clients if the error means that one is broken.
  void note_error(const Error& error) {
    if (error.code != ErrorCode::kInternal) return;
    const MutexLock lock(mutex_);
    if (broken_.empty()) broken_ = error.message;
    stop_.request_stop();
  }

  void note_result(ClientKind kind, const Status& done) {
    if (!done) note_error(done.error());
    const MutexLock lock(mutex_);
    if (done) untested_.erase(kind);
    if (untested_.contains(kind)) untested_[kind] = fmt::format("{}: {}", to_string(kind), done.error().message);
  }

  Status delete_each(WriteTarget& target) {
    for (std::vector<std::string>* names : {&writer_.keys, &lasting_keys_}) {
      for (; !names->empty(); names->pop_back()) ZQ_RETURN_IF_ERROR(target.clean(names->back()));
    }
    return target.clean(test_name());
  }

  // Also deletes keys that an earlier client left under this prefix when its agent died.
  bool clean(WriteTarget& target) {
    const Status cleaned = client_has("clean") ? target.clean(kNameStart) : delete_each(target);
    const MutexLock lock(mutex_);
    cleaned_ = cleaned.has_value();
    return cleaned_;
  }

  const WriteOptions options_;
  const MonoTime begun_ = mono_now();
  const std::string own_start_ = fmt::format("{}{:08x}-", kNameStart, std::random_device()());  // of its key names
  std::stop_source stop_;
  HistoryLog history_{options_.prefix.substr(is_described() ? 1 : 0)};
  ClientContext context_{.history = history_,
                         .connect = std::bind_front(&WritingClient::open_or_stop, this),
                         .note_result = std::bind_front(&WritingClient::note_result, this),
                         .node = node_in(options_.prefix),
                         .start = own_start_,
                         .interval = options_.interval,
                         .can_delete = client_has("delete"),
                         .abort = stop_.get_token()};
  StoreClient writer_{ClientKind::kWrites, context_};  // runs on thread_, which alone uses the next three lines
  std::vector<bool> acknowledged_;                     // for each of the writer's keys
  std::vector<std::string> lasting_keys_;              // the names from the other clients, and the marker
  std::vector<std::string> doubtful_keys_;             // the names of the writes that were lost or not acknowledged

  mutable Mutex mutex_;
  std::condition_variable_any changed_;
  std::map<ClientKind, std::string> untested_ ZQ_GUARDED_BY(mutex_) = all_untested(options_.clients);  // and why
  std::string broken_ ZQ_GUARDED_BY(mutex_);
  bool read_back_done_ ZQ_GUARDED_BY(mutex_) = false;
  std::uint64_t lost_ ZQ_GUARDED_BY(mutex_) = 0;
  bool cleaned_ ZQ_GUARDED_BY(mutex_) = false;
  KeyList kept_ ZQ_GUARDED_BY(mutex_) = {options_.prefix, own_start_};
  bool may_delete_ ZQ_GUARDED_BY(mutex_) = false;

  std::list<MemberCheck> checks_;  // not used by thread_, like the next line
  std::ptrdiff_t steps_reported_ = 0;

  Thread thread_;  // declared last, so that it starts after all members are initialised
};

}  // namespace

std::string write_stores() {
  std::string list;
  for (const WriteStore* store : kStores)
    list += fmt::format("{}{} ({})", list.empty() ? "" : ", ", store->name, store->endpoint_help);
  return list;
}

Result<std::unique_ptr<RunningClient>> start_write(WriteOptions options) {
  options.written = std::make_shared<std::set<std::string>>();
  options.pins = std::make_shared<CurrentPins>();
  options.pins->set(options.names.texts());
  ZQ_RETURN_IF_ERROR(open_target(options, options.prefix, {}));
  if (!options.clients.empty()) ZQ_RETURN_IF_ERROR(open_target(options, options.shared_prefix, {}));
  return std::make_unique<WritingClient>(std::move(options));
}

Result<std::vector<std::string>> sweep_writes(const WriteOptions& options) {
  ZQ_TRY(const auto target, open_target(options, options.prefix, {}));
  return sweep(options, *target, options.prefix, {}, [](const std::string&) { return false; });
}

}  // namespace zq
