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
constexpr Nanos kPauseAfterMiss = std::chrono::milliseconds(250);
// A read that consumes its data would make the proof's own write look lost.
constexpr unsigned kFindsOfProof = 2;
// One read may be answered by a replica that is unlike the others.
constexpr std::uint8_t kReadsOfWrite = 2;
// A write without an answer may have either result, so it does not hold up the others for long.
constexpr std::uint8_t kTriesOfUnanswered = 3;
// A report has the values of a write only up to this size, so that the earlier writes fit into one line to their
// reader.
constexpr std::size_t kLargestSharedValues = 4096;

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
  reads_.emplace(write.until, entries_.size());
  entries_.push_back({std::move(write), json_line(values), kReadsOfWrite});
  if (is_acknowledged && entries_.back().values.size() <= kLargestSharedValues)
    reported.set_values(entries_.back().values);
  if (step.has_remove()) ++entries_.back().tasks_left;
  pending_ += entries_.back().tasks_left;
}

void WriteLedger::end_tasks(Entry& entry, std::uint8_t count) {
  entry.tasks_left -= count;
  pending_ -= count;
}

void WriteLedger::read_back(MonoTime now) {
  if (!reads_from_) reads_from_ = now + settle_;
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
      earlier_.turns.push_back(earlier_.writes.size());
      earlier_.writes.push_back({step, std::move(values)});
    }
  }
}

WriteLedger::Task WriteLedger::task_for(Task::Kind kind, std::size_t write, MonoTime now) const {
  Task task{kind, write, entries_[write].write.step, parse_exact_json(entries_[write].values), now};
  if (kind != Task::Kind::kFindUnwritten) return task;
  for (const std::string& name : task.step->identity()) {
    json& value = task.values[name];
    const std::string other = never_written_like(text_of_value(value));
    value = value.is_number() ? parse_json(other) : json(other);
  }
  return task;
}

std::optional<WriteLedger::Task> WriteLedger::take(MonoTime now) {
  for (auto& [step, proof] : proofs_) {
    if (proof.is_done || proof.is_busy || !proof.latest || now < proof.due) continue;
    if (!proof.write) proof.write = proof.latest;
    proof.is_busy = true;
    return task_for(proof.finds < kFindsOfProof ? Task::Kind::kFindKnown : Task::Kind::kFindUnwritten, *proof.write,
                    now);
  }
  earlier_.is_over = now >= earlier_.until;
  if (!earlier_.turns.empty() && !earlier_.is_over && !earlier_.is_busy &&
      now >= std::max(earlier_.from, earlier_.due)) {
    earlier_.is_busy = true;
    const EarlierWrite& write = earlier_.writes[earlier_.turns.front()];
    return Task{Task::Kind::kFindEarlier, earlier_.turns.front(), write.step, write.values, now};
  }
  if (!reads_from_ || now < *reads_from_) return std::nullopt;
  if (!reads_.empty() && reads_.top().first <= now) {
    const std::size_t write = reads_.top().second;
    reads_.pop();
    return task_for(Task::Kind::kRead, write, now);
  }
  if (removals_.empty()) return std::nullopt;
  const std::size_t write = removals_.front();
  removals_.pop_front();
  return task_for(Task::Kind::kRemove, write, now);
}

void WriteLedger::finish(const Task& task, const Result<Reading>& reading, MonoTime now) {
  if (task.kind == Task::Kind::kRead) return finish_read(task, reading, now);
  if (task.kind == Task::Kind::kFindEarlier) return finish_earlier(task, reading, now);
  if (task.kind != Task::Kind::kRemove) return finish_proof(task, reading, now);
  end_tasks(entries_[task.write], 1);
  if (!reading) ++not_removed_;
}

void WriteLedger::finish_proof(const Task& task, const Result<Reading>& reading, MonoTime now) {
  Proof& proof = proofs_.at(task.step);
  proof.is_busy = false;
  const bool is_known = task.kind == Task::Kind::kFindKnown;
  if (reading && reading->copies == (is_known ? 1 : 0)) {
    proof.responses.push_back(*reading);
    ++proof.finds;
    proof.is_done = !is_known;
    if (std::ranges::all_of(proofs_, [](const auto& each) { return each.second.is_done; })) problem_.clear();
    return;
  }
  proof.due = now + kPauseOfProof;
  const bool may_lag = !reading || reading->copies == 0;
  if (may_lag && task.began < entries_[task.write].write.until + settle_) return;
  if (!reading) {
    problem_ =
        fmt::format("cannot read back a write{}: {}", is_known ? "" : " that was never made", reading.error().message);
  } else if (!is_known) {
    problem_ = "finds a write that was never made; set `contains` or `found` in `read_back`";
  } else if (reading->copies > 1) {
    problem_ = fmt::format("finds one write {} times", reading->copies);
  } else {
    problem_ = proof.finds > 0 ? "finds a write once, but not again"
                               : fmt::format("does not find a write within {}", format_duration(settle_));
  }
  proof = {.latest = proof.latest, .due = proof.due};
}

bool WriteLedger::is_proven(const Step* step, const Reading& reading) const {
  const Proof& proof = proofs_.at(step);
  return proof.is_done && std::ranges::any_of(proof.responses, [&](const Reading& known) {
           return known.status == reading.status && known.was_redirected == reading.was_redirected &&
                  (reading.copies > 0 || known.keys == reading.keys);
         });
}

// One read at a time adds next to no load. The second follows the first at once, because a round of reads that time
// out would outlast the fault.
void WriteLedger::finish_earlier(const Task& task, const Result<Reading>& reading, MonoTime now) {
  earlier_.is_busy = false;
  if (now >= earlier_.until) return;  // the lost zone may have answered
  EarlierWrite& write = earlier_.writes[task.write];
  write.is_found = reading && reading->copies > 0 && is_proven(task.step, *reading);
  if (write.is_found) return earlier_.turns.pop_front();
  earlier_.due = now + kPauseAfterMiss;
  if (++write.misses < kReadsOfWrite) return;
  earlier_.turns.pop_front();
  earlier_.turns.push_back(task.write);
}

void WriteLedger::finish_read(const Task& task, const Result<Reading>& reading, MonoTime now) {
  Entry& entry = entries_[task.write];
  const Proof& proof = proofs_.at(task.step);
  const bool is_unanswered = entry.write.outcome == ReportedWrite::UNANSWERED;
  if (!reading || !is_proven(task.step, *reading)) {
    if (proof.is_done)
      problem_ = reading ? fmt::format("a response with the status {} is unlike those in the baseline", reading->status)
                         : reading.error().message;
    if (is_unanswered && ++entry.errors == kTriesOfUnanswered) return end_tasks(entry, entry.tasks_left);
    reads_.emplace(now + kPauseOfReads, task.write);
    return;
  }
  end_tasks(entry, 1);
  if (!entry.first_copies) {
    entry.first_copies = reading->copies;
    reads_.emplace(now + kPauseOfReads, task.write);
    return;
  }
  const bool is_acknowledged = entry.write.outcome == ReportedWrite::ACKNOWLEDGED;
  const auto [fewest, copies] = std::minmax(*entry.first_copies, reading->copies);
  if (is_acknowledged && fewest == 0 && copies == 1) {  // it stays undecided
    ++unsteady_;
    return end_tasks(entry, entry.tasks_left);
  }
  ReportedWrite& reported = announce(entry.write, task.values);
  reported.set_copies(copies);
  const bool is_right = is_unanswered ? copies <= 1 : copies == (is_acknowledged ? 1 : 0);
  if (!is_right) reported.set_detail(describe_values(task.step->identity(), task.values));
  // A wrong write stays, as evidence.
  if (is_right && copies == 1 && task.step->has_remove()) {
    // A write without an answer has kept no values, and a request without them could remove anything.
    const auto is_known = [&](const std::string& name) { return task.values.contains(name); };
    if (std::ranges::all_of(task.step->remove().identity(), is_known)) return removals_.push_back(task.write);
    ++not_removed_;
  }
  end_tasks(entry, entry.tasks_left);
}

void WriteLedger::report(zonequake::ServiceReport& report) {
  report.mutable_writes()->Swap(news_.mutable_writes());
  news_ = {};
  if (proofs_.empty()) return;
  zonequake::ServiceReport::ReadBack& state = *report.mutable_read_back();
  state.set_is_proven(std::ranges::all_of(proofs_, [](const auto& each) { return each.second.is_done; }));
  if (!reads_from_ || pending_ > 0) state.set_problem(problem_);
  if (unsteady_ > 0)
    state.set_problem(
        fmt::format("one read missed {} that the other found; its replicas may differ, or lag by more than `settle`",
                    plural(unsteady_, "write")));
  state.set_not_removed(not_removed_);
  using State = zonequake::ServiceReport::ReadBack;
  for (const EarlierWrite& write : earlier_.writes)
    state.add_earlier(write.is_found ? State::FOUND : write.misses >= kReadsOfWrite ? State::MISSED : State::UNREAD);
  state.set_reads_earlier(!earlier_.turns.empty() && !earlier_.is_over);
  if (reads_from_) state.set_pending(static_cast<std::uint32_t>(pending_));
}

}  // namespace zq
