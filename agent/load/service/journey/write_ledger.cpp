#include "agent/load/service/journey/write_ledger.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/load/service/journey/step_sender.h"

namespace zq {
namespace {

using nlohmann::json;
using ReportedWrite = zonequake::ServiceReport::Write;

constexpr Nanos kPauseOfProof = std::chrono::milliseconds(250), kPauseOfReads = std::chrono::seconds(1);
// A read that consumes its data would make the proof's own write look lost.
constexpr unsigned kFindsOfProof = 2;
// One read may be answered by a replica that is unlike the others.
constexpr std::uint8_t kReadsOfWrite = 2;
// A write is lost only if all these reads lack it. Once the replicas are known to differ, the second number applies: a
// write that one of three has is then taken for lost in one case of 17,000.
constexpr std::uint8_t kReadsOfMissingWrite = 5, kReadsOfDifferentReplicas = 24;
// A write without an answer may have either result, so it does not hold up the others for long.
constexpr std::uint8_t kTriesOfUnanswered = 3;
constexpr std::uint8_t kTriesOfRemoval = 3;
// After this long, a read no longer shows whose data has a number.
constexpr Nanos kOldestReadOfRemoval = std::chrono::seconds(5);
// A report has the values of a write only up to this size, so that the earlier writes fit into one line to their
// reader.
constexpr std::size_t kLargestSharedValues = 4096;

constexpr const char* kUnmarked = "cannot tell its writes from other data";
constexpr const char* kUnsafeRemoval = ", so `remove` might delete other data; let it name the write by {unique} alone";
constexpr const char* kHowToMark = "write {unique}, and let `read_back` ask for it or show it";

bool is_removed_by_number(const WriteLedger::Step& step) {
  return std::ranges::any_of(step.remove().identity(), [](const std::string& name) { return name != kUniqueValue; });
}

bool is_read_by_name_in_removal(const WriteLedger::Step& step) {
  return std::ranges::all_of(step.remove().identity(), [&](const std::string& name) {
    return name == kUniqueValue || contains(step.identity(), name);
  });
}

// A GET of any other request's URL might change something, or show another thing than it deletes.
bool has_readable_target(const WriteLedger::Step& step) {
  const zonequake::HttpQuery& request = step.remove().http();
  const auto is_in_url = [&](const std::string& name) {
    return name != kUniqueValue && request.url().find("{" + name + "}") != std::string::npos;
  };
  return request.method() == "DELETE" && request.url() != step.read_back().http().url() &&
         std::ranges::any_of(step.remove().identity(), is_in_url);
}

// Returns "number 17, cart 5".
std::string describe_values(const auto& names, const json& values) {
  std::vector<std::string> parts;
  for (const std::string& name : names) {
    if (name != kUniqueValue && values.contains(name)) parts.push_back(name + " " + text_of_value(values.at(name)));
  }
  return fmt::to_string(fmt::join(parts, ", "));
}

bool must_be_read(const WriteLedger::Write& write) {
  return write.step->has_read_back() &&
         (write.outcome == ReportedWrite::ACKNOWLEDGED || write.outcome == ReportedWrite::REFUSED);
}

}  // namespace

std::vector<std::string> name_in_removal(const zonequake::Journey::Step& step, const json& values) {
  std::vector<std::string> texts;
  for (const std::string& name : step.remove().identity()) {
    if (name != kUniqueValue && values.contains(name)) texts.push_back(text_of_value(values.at(name)));
  }
  return texts;
}

std::string never_written_like(std::string value) {
  constexpr std::size_t kChanged = 8;  // with one more digit, a number still fits into 32 bits
  const auto is_alphanumeric = [](char letter) { return is_letter(letter) || is_digit(letter); };
  const auto end = std::find_if(value.rbegin(), value.rend(), is_alphanumeric);
  const auto start = std::find_if_not(end, value.rend(), is_alphanumeric);
  const auto length = static_cast<std::size_t>(start - end);
  if (length <= kChanged && std::all_of(end, start, is_digit)) {
    value.insert(start.base(), kChanged + 1 - length, '9');
    return value;
  }
  // Each character stays in its class, so that a UUID remains one.
  for (auto letter = end; letter != start && letter - end < std::ptrdiff_t{kChanged}; ++letter) {
    for (const std::string_view all :
         {"0123456789", "abcdef", "ABCDEF", "ghijklmnopqrstuvwxyz", "GHIJKLMNOPQRSTUVWXYZ"}) {
      if (const std::size_t at = all.find(*letter); at != all.npos) *letter = all[(at + all.size() / 2) % all.size()];
    }
  }
  return value;
}

WriteLedger::WriteLedger(const zonequake::Journey& journey) : settle_(std::chrono::milliseconds(journey.settle_ms())) {
  for (const Step& step : journey.steps()) {
    if (step.has_read_back()) proofs_[&step];
  }
}

ReportedWrite& WriteLedger::announce(const Write& write, const json& values) {
  ReportedWrite& reported = *news_.add_writes();
  reported.set_unique(text_of_value(values.at(kUniqueValue)));
  reported.set_step(write.step->name());
  reported.set_outcome(write.outcome);
  reported.set_from_mono_ns(to_ns(write.from));
  reported.set_until_mono_ns(to_ns(write.until));
  reported.set_peer(write.peer);
  reported.set_must_be_read(must_be_read(write));
  return reported;
}

void WriteLedger::add(Write write, const json& values, const std::string& detail) {
  const Step& step = *write.step;
  const bool is_acknowledged = write.outcome == ReportedWrite::ACKNOWLEDGED;
  ReportedWrite& reported = announce(write, values);
  reported.set_detail(detail);
  if (is_acknowledged) {
    ++writes_[&step].there;
    std::set<std::string> unique;
    for (const std::string& name : step.unique()) unique.insert(describe_values(std::array{name}, values));
    // Otherwise a later write that gets the number of a lost one would stand in for it.
    if (step.has_read_back() && !contains(step.identity(), kUniqueValue))
      unique.insert(describe_values(step.identity(), values));
    *reported.mutable_unique_values() = {unique.begin(), unique.end()};
  }
  if (reads_from_) reads_from_ = std::max(*reads_from_, write.until + settle_);  // its journey was still under way
  if (!step.has_read_back() || write.outcome == ReportedWrite::WRONG_DATA ||
      (step.needs_response() && !is_acknowledged))
    return;
  if (is_acknowledged) proofs_.at(&step).latest = entries_.size();
  const MonoTime until = write.until;
  Entry& entry = entries_.emplace_back(Entry{std::move(write), json_line(values), kReadsOfWrite});
  entry.reads_wanted = kReadsOfWrite;
  entry.is_there = is_acknowledged;
  if (is_acknowledged && entry.values.size() <= kLargestSharedValues) reported.set_values(entry.values);
  if (step.has_remove()) ++entry.tasks_left;
  pending_ += entry.tasks_left;
  schedule(entries_.size() - 1, until);
}

// After an early end, there is no time to wait for a proof that has failed, or that has no write to find.
bool WriteLedger::leaves_unproven(Entry& entry) {
  const Proof& proof = proofs_.at(entry.write.step);
  if (!is_abandoned_ || proof.is_done || (proof.latest && !proof.has_failed)) return false;
  leave(entry, "`read_back` has not proven that it finds only its own writes");
  return true;
}

// Schedules the next read of a write that has not been judged.
void WriteLedger::schedule(std::size_t write, MonoTime due) {
  Entry& entry = entries_[write];
  const Step& step = *entry.write.step;
  if (is_abandoned_ && !step.has_remove()) return end_tasks(entry, entry.tasks_left);
  if (leaves_unproven(entry)) return;
  (is_abandoned_ && !is_removed_by_number(step) ? removals_ : reads_).emplace(due, write);
}

void WriteLedger::end_tasks(Entry& entry, std::uint8_t count) {
  entry.tasks_left -= count;
  pending_ -= count;
}

void WriteLedger::set_there(Entry& entry, bool is_there) {
  if (std::exchange(entry.is_there, is_there) == is_there) return;
  std::uint32_t& there = writes_[entry.write.step].there;
  there = is_there ? there + 1 : there - 1;
}

void WriteLedger::leave(Entry& entry, std::string why) {
  if (entry.is_there && entry.write.step->has_remove()) problem_of_removal_ = std::move(why);
  end_tasks(entry, entry.tasks_left);
}

std::uint32_t WriteLedger::removable() const {
  std::uint32_t count = 0;
  for (const auto& [step, writes] : writes_) count += step->has_remove() ? writes.there : 0;
  return count;
}

void WriteLedger::read_back(MonoTime now) {
  if (!reads_from_) reads_from_ = now + settle_;
}

void WriteLedger::abandon(MonoTime now) {
  if (std::exchange(is_abandoned_, true)) return;
  read_back(now);
  for (DueWrites all = std::exchange(reads_, {}); !all.empty(); all.pop()) schedule(all.top().second, all.top().first);
}

void WriteLedger::follow(const zonequake::ServiceClient::EarlierWrites& earlier) {
  earlier_.from = mono_from_ns(earlier.from_mono_ns());
  earlier_.until = mono_from_ns(earlier.until_mono_ns());
  if (!earlier_.writes.empty()) return;
  for (const ReportedWrite& write : earlier.writes()) {
    for (const auto& [step, proof] : proofs_) {
      if (step->name() != write.step()) continue;
      json values = parse_exact_json(write.values());
      if (!values.is_object() || !values.contains(kUniqueValue)) continue;
      earlier_.turns.emplace(MonoTime{}, earlier_.writes.size());
      earlier_.writes.push_back({step, std::move(values)});
    }
  }
}

WriteLedger::Task WriteLedger::task_for(Task::Kind kind, std::size_t write, MonoTime now) const {
  Task task{kind, write, entries_[write].write.step, parse_exact_json(entries_[write].values), now};
  const auto change = [&](const std::string& name) {
    json& value = task.values[name];
    const std::string other = never_written_like(text_of_value(value));
    value = value.is_number() ? parse_json(other) : json(other);
  };
  if (kind == Task::Kind::kFindOtherMark) change(kUniqueValue);
  if (kind == Task::Kind::kFindUnwritten) std::ranges::for_each(task.step->identity(), change);
  return task;
}

std::optional<WriteLedger::Task> WriteLedger::take_proof(MonoTime now) {
  for (auto& [step, proof] : proofs_) {
    if (proof.is_done || proof.is_busy || !proof.latest || now < proof.due) continue;
    if (!proof.write) proof.write = proof.latest;
    proof.is_busy = true;
    return task_for(proof.next, *proof.write, now);
  }
  return std::nullopt;
}

std::optional<WriteLedger::Task> WriteLedger::take(MonoTime now) {
  if (std::optional<Task> task = take_proof(now)) return task;
  earlier_.is_over = now >= earlier_.until || is_abandoned_;
  if (!earlier_.turns.empty() && !earlier_.is_over && now >= std::max(earlier_.from, earlier_.turns.top().first)) {
    const std::size_t write = earlier_.turns.top().second;
    earlier_.turns.pop();
    return Task{Task::Kind::kFindEarlier, write, earlier_.writes[write].step, earlier_.writes[write].values, now};
  }
  if (!reads_from_) return std::nullopt;
  const auto take_due = [&](DueWrites& writes, Task::Kind kind) -> std::optional<Task> {
    while (!writes.empty() && writes.top().first <= now) {
      const std::size_t write = writes.top().second;
      writes.pop();
      if (!leaves_unproven(entries_[write])) return task_for(kind, write, now);
    }
    return std::nullopt;
  };
  std::optional<Task> task = now >= *reads_from_ ? take_due(reads_, Task::Kind::kRead) : std::nullopt;
  if (!task) task = take_due(removals_, is_abandoned_ ? Task::Kind::kFindToRemove : Task::Kind::kRemove);
  // Writes that cannot be read must not hold up the others for ever.
  if (!task && (reads_.empty() || now >= last_read_ + 2 * kPauseOfReads))
    task = take_due(removals_by_number_, Task::Kind::kFindToRemove);
  return task;
}

std::uint32_t WriteLedger::copies_in(const Task& task, const Reading& reading) const {
  return proofs_.at(task.step).shows_mark && !reading.shows_mark ? 0 : reading.copies;
}

std::optional<WriteLedger::Task> WriteLedger::finish(const Task& task, Result<Reading> reading, MonoTime now) {
  if (task.kind == Task::Kind::kFindTarget) return finish_target(task, reading, now);
  if (reading) reading->copies = copies_in(task, *reading);
  // If it held for a settled write or for none at all, it would fail any run.
  const bool must_be_sound = task.kind == Task::Kind::kFindKnown || task.kind == Task::Kind::kFindUnwritten;
  if (must_be_sound && reading && reading->is_wrong)
    reading = fail(ErrorCode::kInput, "its `wrong` holds without a fault");
  if (task.kind == Task::Kind::kFindToRemove) return finish_search(task, reading, now);
  if (task.kind == Task::Kind::kRead) {
    finish_read(task, reading, now);
  } else if (task.kind == Task::Kind::kFindEarlier) {
    finish_earlier(task, reading, now);
  } else if (task.kind == Task::Kind::kRemove) {
    finish_removal(task, reading, now);
  } else {
    finish_proof(task, reading, now);
  }
  return std::nullopt;
}

void WriteLedger::finish_removal(const Task& task, const Result<Reading>& reading, MonoTime now) {
  Entry& entry = entries_[task.write];
  if (reading && writes_[task.step].first_removed == task.write) {
    entry.removed_at = now;
    removals_by_number_.emplace(now, task.write);
  } else if (reading) {
    set_there(entry, false);
    end_tasks(entry, entry.tasks_left);
  } else if (is_abandoned_) {  // the service has had no time to recover
    retry_removal(task.write, "`remove` failed: " + reading.error().message, now);
  } else {
    leave(entry, "`remove` failed: " + reading.error().message);
  }
}

void WriteLedger::advance_proof(const Task& task, const Reading& reading) {
  Proof& proof = proofs_.at(task.step);
  proof.responses.push_back(reading);
  if (task.kind != Task::Kind::kFindKnown) {
    proof.next = Task::Kind::kFindUnwritten;
    proof.is_done = task.kind == Task::Kind::kFindUnwritten;
  } else {
    proof.shows_mark |= reading.shows_mark;
    proof.shows_name |= reading.shows_name;
    // A server may ignore or echo a mark in the request, so only a read with another one shows that it counts.
    const bool has_only_mark = task.step->identity_size() == 1 && task.step->identity(0) == kUniqueValue;
    if (++proof.finds == kFindsOfProof)
      proof.next = has_only_mark ? Task::Kind::kFindUnwritten : Task::Kind::kFindOtherMark;
  }
  if (std::ranges::all_of(proofs_, [](const auto& each) { return each.second.is_done; })) problem_.clear();
}

void WriteLedger::finish_proof(const Task& task, const Result<Reading>& reading, MonoTime now) {
  Proof& proof = proofs_.at(task.step);
  proof.is_busy = false;
  const bool is_known = task.kind == Task::Kind::kFindKnown;
  const bool is_unmarked = task.kind == Task::Kind::kFindOtherMark && reading && reading->copies > 0;
  if (is_unmarked) proof.is_marked = false;
  if (is_unmarked ? !task.step->has_remove() : reading && reading->copies == (is_known ? 1 : 0))
    return advance_proof(task, *reading);
  proof.due = now + kPauseOfProof;
  const bool may_lag = !reading || reading->copies == 0;
  if (may_lag && task.began < entries_[task.write].write.until + settle_) return;
  if (!reading) {
    problem_ =
        fmt::format("cannot read back a write{}: {}", is_known ? "" : " that was never made", reading.error().message);
  } else if (is_unmarked) {
    problem_ = fmt::format("{}, so `remove` is refused; {}", kUnmarked, kHowToMark);
  } else if (!is_known) {
    problem_ = "finds a write that was never made; set `contains` or `found` in `read_back`";
  } else if (reading->copies > 1) {
    problem_ = fmt::format("finds one write {} times", reading->copies);
  } else {
    problem_ = proof.finds > 0 ? "finds a write once, but not again"
                               : fmt::format("does not find a write within {}", format_duration(settle_));
  }
  proof = {.latest = proof.latest, .has_failed = true, .due = proof.due};
}

bool WriteLedger::is_proven(const Step* step, const Reading& reading) const {
  const Proof& proof = proofs_.at(step);
  return proof.is_done && std::ranges::any_of(proof.responses, [&](const Reading& known) {
           return known.status == reading.status && known.was_redirected == reading.was_redirected &&
                  (reading.copies > 0 || known.keys == reading.keys);
         });
}

// A write that was not found is read again before those that have had no turn, because a round of reads that time out
// could outlast the fault. From then on it waits for the others.
void WriteLedger::finish_earlier(const Task& task, const Result<Reading>& reading, MonoTime now) {
  if (now >= earlier_.until) return;  // the lost zone may have answered
  EarlierWrite& write = earlier_.writes[task.write];
  const bool is_answer = reading && is_proven(task.step, *reading);
  write.is_found = is_answer && reading->copies > 0;
  if (write.is_found) return;
  ++(is_answer ? write.misses : write.errors);
  earlier_.turns.emplace(write.misses + write.errors < kReadsOfWrite ? MonoTime::min() : now + kPauseOfReads,
                         task.write);
}

zonequake::ServiceReport::ReadBack::Reach WriteLedger::EarlierWrite::reach() const {
  using State = zonequake::ServiceReport::ReadBack;
  if (is_found) return State::FOUND;
  if (misses >= kReadsOfWrite) return State::MISSED;
  return errors >= kReadsOfWrite ? State::UNANSWERED : State::UNREAD;
}

// Another's data may look unlike all of the baseline's responses, so each reading counts here.
void WriteLedger::note_reading(Entry& entry, const Reading& reading) {
  (reading.copies > 0 ? entry.was_found : entry.was_missed) = true;
  if (entry.write.outcome != ReportedWrite::ACKNOWLEDGED) return;
  writes_[entry.write.step].do_replicas_differ |= entry.was_missed && entry.was_found;
}

void WriteLedger::finish_read(const Task& task, const Result<Reading>& reading, MonoTime now) {
  Entry& entry = entries_[task.write];
  const Proof& proof = proofs_.at(task.step);
  if (reading && proof.is_done) note_reading(entry, *reading);
  if (!reading || !is_proven(task.step, *reading)) {
    if (proof.is_done)
      problem_ = reading ? fmt::format("a response with the status {} is unlike those in the baseline", reading->status)
                         : reading.error().message;
    if (entry.write.outcome == ReportedWrite::UNANSWERED && ++entry.errors == kTriesOfUnanswered)
      return end_tasks(entry, entry.tasks_left);
    return schedule(task.write, now + kPauseOfReads);
  }
  last_read_ = now;
  entry.most_copies = std::max(entry.most_copies, reading->copies);
  entry.was_absent |= reading->copies == 0;
  entry.was_sound |= !reading->is_wrong;
  // The reads that it needs by now replace those that were pending.
  const int still_wanted = entry.reads_wanted - entry.reads++;
  entry.reads_wanted = std::max(entry.reads, reads_needed(entry));
  end_tasks(entry, static_cast<std::uint8_t>(still_wanted));
  const auto more = static_cast<std::uint8_t>(entry.reads_wanted - entry.reads);
  entry.tasks_left += more;
  pending_ += more;
  if (more == 0) return judge(task, now);
  schedule(task.write, now + (entry.reads < kReadsOfWrite ? kPauseOfReads : kPauseOfProof));
}

std::uint8_t WriteLedger::reads_needed(const Entry& entry) {
  const bool is_missing = entry.write.outcome == ReportedWrite::ACKNOWLEDGED && entry.most_copies == 0;
  if (is_abandoned_ || (entry.was_sound && !is_missing)) return kReadsOfWrite;
  return writes_[entry.write.step].do_replicas_differ ? kReadsOfDifferentReplicas : kReadsOfMissingWrite;
}

// Follows the last read of a write.
void WriteLedger::judge(const Task& task, MonoTime now) {
  Entry& entry = entries_[task.write];
  const bool is_acknowledged = entry.write.outcome == ReportedWrite::ACKNOWLEDGED;
  const std::uint32_t copies = entry.most_copies;
  const bool is_unsteady = is_acknowledged && entry.was_absent && copies == 1;
  const bool has_right_count =
      entry.write.outcome == ReportedWrite::UNANSWERED ? copies <= 1 : copies == (is_acknowledged ? 1 : 0);
  const bool is_right = has_right_count && entry.was_sound;
  set_there(entry, copies > 0);
  if (!is_abandoned_) {
    ReportedWrite& reported = announce(entry.write, task.values);
    if (is_acknowledged && is_right && !is_unsteady && !proofs_.at(task.step).is_marked) {
      reported.set_detail(fmt::format("the check {}; {}", kUnmarked, kHowToMark));
    } else {
      reported.set_copies(copies);
      reported.set_is_partly_found(is_unsteady);
      if (!is_right || is_unsteady) reported.set_detail(describe_values(task.step->identity(), task.values));
      if (has_right_count && !entry.was_sound) {
        reported.set_outcome(ReportedWrite::WRONG_DATA);
        reported.set_detail("`wrong` holds for its read-back");
      }
    }
  }
  if (copies == 0 || !task.step->has_remove()) return end_tasks(entry, entry.tasks_left);
  // A write without an answer has kept no values, and a request without them could remove anything.
  const auto is_known = [&](const std::string& name) { return task.values.contains(name); };
  if (!std::ranges::all_of(task.step->remove().identity(), is_known))
    return leave(entry, "`remove` needs a value from a response that never came");
  const bool is_by_number = is_removed_by_number(*task.step);
  if (is_by_number) ++writes_[task.step].names[name_in_removal(*task.step, task.values)];
  if (!is_abandoned_ && (is_unsteady || !is_right)) return leave(entry, "wrong writes stay as evidence");
  entry.errors = 0;
  (is_by_number ? removals_by_number_ : removals_).emplace(now, task.write);
}

// Returns why the kept values in the removal might name other data than the write that the reading has found.
std::string WriteLedger::why_removal_is_unsafe(const Task& task, const Reading& reading) {
  if (!is_removed_by_number(*task.step)) return "";
  Writes& writes = writes_[task.step];
  if (writes.do_replicas_differ) return "the replicas differ";
  if (reading.copies > 1 || writes.names[name_in_removal(*task.step, task.values)] > 1)
    return "several writes have the same values";
  if (proofs_.at(task.step).shows_name) return reading.shows_name ? "" : "a write no longer has the values that it got";
  if (is_read_by_name_in_removal(*task.step)) return "";
  return "`read_back` neither uses the kept values nor shows them beside the write's {unique}";
}

void WriteLedger::retry_removal(std::size_t write, std::string why, MonoTime now) {
  Entry& entry = entries_[write];
  problem_ = why;
  if (++entry.errors >= kTriesOfRemoval) return leave(entry, std::move(why));
  (is_removed_by_number(*entry.write.step) ? removals_by_number_ : removals_).emplace(now + kPauseOfReads, write);
}

std::optional<WriteLedger::Task> WriteLedger::finish_search(const Task& task, const Result<Reading>& reading,
                                                            MonoTime now) {
  Entry& entry = entries_[task.write];
  const bool is_by_number = is_removed_by_number(*task.step);
  if (entry.removed_at) {
    check_first_removal(task, reading, now);
    return std::nullopt;
  }
  if (reading && is_by_number) note_reading(entry, *reading);
  if (!proofs_.at(task.step).is_done) {
    removals_.emplace(now + kPauseOfProof, task.write);
  } else if (!reading) {
    retry_removal(task.write, "`read_back` failed: " + reading.error().message, now);
  } else if (!is_proven(task.step, *reading)) {
    retry_removal(task.write, "a response of `read_back` is unlike those in the baseline", now);
  } else if (is_by_number && now - task.began > kOldestReadOfRemoval) {
    retry_removal(task.write, "`read_back` was too slow to show whose data `remove` would delete", now);
  } else if (const std::string why = why_removal_is_unsafe(task, *reading); !why.empty()) {
    leave(entry, why + kUnsafeRemoval);
  } else if (reading->copies > 0) {
    set_there(entry, true);
    if (has_readable_target(*task.step)) return task_for(Task::Kind::kFindTarget, task.write, task.began);
    return remove_unseen(task, now);
  } else if (!is_by_number && (!std::exchange(entry.was_missed, true) || now < *reads_from_)) {
    // A replica or a queue may still be catching up, and TCP may still deliver a request that has timed out.
    removals_.emplace(std::min(now + settle_ / 4, *reads_from_), task.write);
  } else {
    set_there(entry, false);
    end_tasks(entry, entry.tasks_left);
  }
  return std::nullopt;
}

std::optional<WriteLedger::Task> WriteLedger::finish_target(const Task& task, const Result<Reading>& reading,
                                                            MonoTime now) {
  if (now - task.began > kOldestReadOfRemoval) {
    retry_removal(task.write, "the reads were too slow to show whose data `remove` would delete", now);
  } else if (!reading || reading->copies == 0) {
    return remove_unseen(task, now);
  } else if (reading->shows_mark) {
    return task_for(Task::Kind::kRemove, task.write, now);
  } else {
    leave(entries_[task.write],
          std::string("a GET of the URL of `remove` lacks the write's {unique}") + kUnsafeRemoval);
  }
  return std::nullopt;
}

// A number beside the mark may still not be the one by which `remove` finds its record.
std::optional<WriteLedger::Task> WriteLedger::remove_unseen(const Task& task, MonoTime now) {
  Writes& writes = writes_[task.step];
  if (is_read_by_name_in_removal(*task.step) || writes.does_removal_work == true)
    return task_for(Task::Kind::kRemove, task.write, now);
  const std::size_t first = writes.first_removed.value_or(task.write);
  if (writes.does_removal_work == false) {
    end_tasks(entries_[task.write], entries_[task.write].tasks_left);
  } else if (first != task.write && entries_[first].tasks_left > 0) {
    removals_by_number_.emplace(now + kPauseOfReads, task.write);
  } else {
    writes.first_removed = task.write;
    return task_for(Task::Kind::kRemove, task.write, now);
  }
  return std::nullopt;
}

void WriteLedger::check_first_removal(const Task& task, const Result<Reading>& reading, MonoTime now) {
  Entry& entry = entries_[task.write];
  const bool is_gone = reading && is_proven(task.step, *reading) && reading->copies == 0;
  if (!is_gone && now < *entry.removed_at + settle_)
    return removals_by_number_.emplace(now + kPauseOfProof, task.write);
  writes_[task.step].does_removal_work = is_gone;
  if (is_gone) set_there(entry, false);
  leave(entry, std::string("a write was still there after its removal") + kUnsafeRemoval);
}

void WriteLedger::report(zonequake::ServiceReport& report) {
  report.mutable_writes()->Swap(news_.mutable_writes());
  news_ = {};
  if (proofs_.empty()) return;
  zonequake::ServiceReport::ReadBack& state = *report.mutable_read_back();
  state.set_is_proven(std::ranges::all_of(proofs_, [](const auto& each) { return each.second.is_done; }));
  if (!reads_from_ || pending_ > 0) state.set_problem(problem_);
  if (!reads_from_ && state.is_proven() &&
      !std::ranges::all_of(proofs_, [](const auto& each) { return each.second.is_marked; }))
    state.set_problem(fmt::format("{}; {}", kUnmarked, kHowToMark));
  if (state.problem().empty()) state.set_problem(problem_of_removal_);
  std::uint32_t there = 0;
  for (const auto& [step, writes] : writes_) there += writes.there;
  state.set_not_removed(there);
  for (const EarlierWrite& write : earlier_.writes) state.add_earlier(write.reach());
  state.set_reads_earlier(!earlier_.is_over && !std::ranges::all_of(earlier_.writes, &EarlierWrite::is_found));
  if (reads_from_) state.set_pending(static_cast<std::uint32_t>(pending_));
}

}  // namespace zq
