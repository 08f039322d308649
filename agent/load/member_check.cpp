#include "agent/load/member_check.h"

#include <fmt/format.h>

#include "agent/base/json.h"
#include "agent/os/clocks.h"

namespace zq {
namespace {

constexpr Nanos kCatchUpPoll = std::chrono::milliseconds(200);

}  // namespace

std::string written_name(const std::string& start, std::size_t sequence) {
  return fmt::format("{}{:010}", start, sequence);
}

std::string written_value(const std::string& name) { return "zonequake-" + name; }

void KeyList::add(std::size_t sequence) {
  if (ranges.empty() || ranges.back().second + 1 != sequence) ranges.emplace_back(sequence, sequence);
  ranges.back().second = sequence;
}

std::vector<std::string> KeyList::names() const {
  std::vector<std::string> all;
  for (const auto& [first, last] : ranges) {
    for (std::size_t sequence = first; sequence <= last; ++sequence) all.push_back(written_name(start, sequence));
  }
  return all;
}

nlohmann::json KeyList::report() const {
  return {{"prefix", prefix}, {"start", start}, {"ranges", ranges}, {"compared", compared}, {"marker", marker}};
}

std::optional<KeyList> KeyList::parse(const std::string& text) try {
  const nlohmann::json reported = parse_json(text);
  KeyList keys;
  reported.at("prefix").get_to(keys.prefix);
  reported.at("start").get_to(keys.start);
  reported.at("ranges").get_to(keys.ranges);
  keys.compared = reported.value("compared", std::vector<std::string>());
  keys.marker = reported.value("marker", "");
  return keys;
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

Status read_keys(WriteTarget& target, OperationKind kind, const std::string& start, bool by_key,
                 std::vector<std::string>& unread, const std::function<void(const Operation&)>& take) {
  StoredValues found;
  for (std::int64_t requested_ns = 0; !unread.empty(); unread.pop_back()) {
    const std::string& name = unread.back();
    if (by_key || requested_ns == 0) {
      requested_ns = to_ns(mono_now());
      const std::string& wanted = by_key ? name : start;
      ZQ_TRY(found, kind == OperationKind::kRead ? target.read(wanted) : target.read_own_copy(wanted));
    }
    Operation read{.kind = kind, .key = name, .start_mono_ns = requested_ns, .client = ClientKind::kChanges};
    if (found.contains(name)) read.value = found.at(name);
    take(read);
  }
  return {};
}

MemberCheck::MemberCheck(KeyList keys, bool by_key, Open open, HistoryLog& history)
    : keys_(std::move(keys)),
      by_key_(by_key),
      open_(std::move(open)),
      history_(history),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

MemberCheck::State MemberCheck::state() const {
  const MutexLock lock(mutex_);
  return state_;
}

void MemberCheck::publish(State state) {
  const MutexLock lock(mutex_);
  state_ = std::move(state);
}

void MemberCheck::run(const std::stop_token& stop) {
  const auto target = open_(stop);
  if (!target) return publish({.obstacle = Error{ErrorCode::kInternal, target.error().message}});
  while (!unread_.empty() || !uncompared_.empty()) {
    const Status done = read_rest(**target);
    if (done) break;
    publish({.obstacle = done.error()});
    if (done.error().code == ErrorCode::kInternal || !sleep_unless_stopped(kCatchUpPoll, stop)) return;
  }
  publish({.missing = missing_});
}

Status MemberCheck::read_rest(WriteTarget& target) {
  if (!has_caught_up_) {
    const std::string& last = keys_.compared.empty() ? unread_.back() : keys_.marker;
    ZQ_TRY(const StoredValues newest, target.read_own_copy(last));
    if (newest.empty()) return fail(ErrorCode::kUnavailable, "it has not caught up with {}{}", keys_.prefix, last);
    has_caught_up_ = true;
  }
  const auto count_missing = [this](const Operation& read) {
    if (read.value != written_value(read.key)) ++missing_;
    publish({});
  };
  ZQ_RETURN_IF_ERROR(read_keys(target, OperationKind::kReadLocal, keys_.start, by_key_, unread_, count_missing));
  return read_keys(target, OperationKind::kReadLocal, keys_.start, by_key_, uncompared_,
                   [this](const Operation& read) { history_.add(read); });
}

}  // namespace zq
