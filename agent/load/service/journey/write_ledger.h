// Remembers a client's writes, and decides which to read back or remove, and when. It does no I/O and reads no clock.
// docs/steps.md has the rules.
#pragma once

#include <deque>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <queue>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq {

// Returns the kept values by which the step's `remove` names a write. Unlike {unique}, other data may get them too.
[[nodiscard]] std::vector<std::string> name_in_removal(const zonequake::Journey::Step& step,
                                                       const nlohmann::json& values);

// Returns a value of the same form that no write is likely to have.
[[nodiscard]] std::string never_written_like(std::string value);

class WriteLedger {
 public:
  using Step = zonequake::Journey::Step;
  using Outcome = zonequake::ServiceReport::Write::Outcome;

  // The journey must outlive it.
  explicit WriteLedger(const zonequake::Journey& journey);

  struct Write {
    const Step* step;
    Outcome outcome;
    MonoTime from, until;
    std::string peer = {};
  };
  // `values` are those of its journey, without the session's. `detail` describes WRONG_DATA.
  void add(Write write, const nlohmann::json& values, const std::string& detail = {});
  // Begins the read-back after the time to settle, unless it has begun. Until then, the only tasks are those of the
  // proof, and the reads of earlier writes.
  void read_back(MonoTime now);
  // Like read_back(), but only removes the writes, and reports no results. It may follow read_back().
  void abandon(MonoTime now);
  // Takes the times of `earlier`, and its writes unless it has some.
  void follow(const zonequake::ServiceClient::EarlierWrites& earlier);

  struct Task {
    enum class Kind {
      kFindKnown,
      kFindOtherMark,  // a known write, but with another {unique}
      kFindUnwritten,
      kFindEarlier,
      kRead,
      kFindToRemove,
      kFindTarget,  // a GET of the URL that `remove` would DELETE; any success is one copy
      kRemove,
    };
    Kind kind;
    std::size_t write;
    const Step* step;  // that of the write
    nlohmann::json values;
    MonoTime began;
  };
  // Returns a task that is due. Each must be finished.
  [[nodiscard]] std::optional<Task> take(MonoTime now);

  // What a read has found. It counts only if the proof saw the same status with the same redirect. An absence also
  // needs the same keys, because some APIs report their errors with the status 200.
  struct Reading {
    std::uint32_t copies = 0;
    int status = 0;
    bool was_redirected = false;
    std::string keys = {};  // those of a JSON object that are not null
    bool shows_mark = false;
    bool shows_name = false;  // it has the name_in_removal() of the write beside its mark
    bool is_wrong = false;    // the `wrong` of the read-back holds, as for an order without its invoice
  };
  // Returns the reading's copies, or 0 if it lacks the mark that the baseline's read has shown.
  [[nodiscard]] std::uint32_t copies_in(const Task& task, const Reading& reading) const;
  // Returns the removal that the reading allows, if any. It must follow at once and in the same session, because
  // later the write's number might belong to other data, or the balancer might choose another replica.
  std::optional<Task> finish(const Task& task, Result<Reading> reading, MonoTime now);

  // Returns how many writes of the steps with `remove` were acknowledged or found, and are not known to be gone.
  [[nodiscard]] std::uint32_t removable() const;

  // Moves the news since the last call into the report.
  void report(zonequake::ServiceReport& report);

 private:
  using DueWrite = std::pair<MonoTime, std::size_t>;
  using DueWrites = std::priority_queue<DueWrite, std::vector<DueWrite>, std::greater<>>;
  struct Entry {
    Write write;
    std::string values;  // as JSON, which takes a fraction of the memory
    std::uint8_t tasks_left;
    std::uint8_t errors = 0;
    std::uint8_t reads = 0, reads_wanted = 0;  // those that count, and how many it needs by now
    std::uint32_t most_copies = 0;             // that one of those has found
    bool was_absent = false;                   // one of those has found none
    bool was_sound = false;                    // one of those has shown no wrong data
    bool is_there = false;                     // it counts in Writes::there
    bool was_found = false, was_missed = false;
    std::optional<MonoTime> removed_at = {};  // set only if a read has yet to show that it is gone
  };
  struct Proof {
    std::optional<std::size_t> write = {}, latest = {};  // the one to find, and the last acknowledged one
    unsigned finds = 0;
    Task::Kind next = Task::Kind::kFindKnown;
    bool is_busy = false, is_done = false, has_failed = false;
    bool shows_mark = false, shows_name = false;  // if the baseline's read does, all later ones must
    bool is_marked = true;                        // the read finds nothing with another {unique}
    MonoTime due = {};
    std::vector<Reading> responses = {};
  };
  // What is known of all writes of one step.
  struct Writes {
    std::uint32_t there = 0;  // acknowledged or found, and not known to be gone
    bool do_replicas_differ = false;
    std::map<std::vector<std::string>, std::uint32_t> names = {};  // how many that were found have each name
    // If no read shows what a number names, one write must be gone before `remove` is sent for the others.
    std::optional<std::size_t> first_removed = {};
    std::optional<bool> does_removal_work = {};
  };
  struct EarlierWrite {
    const Step* step;
    nlohmann::json values;
    std::uint32_t misses = 0, errors = 0;
    bool is_found = false;

    [[nodiscard]] zonequake::ServiceReport::ReadBack::Reach reach() const;
  };
  struct Earlier {
    std::vector<EarlierWrite> writes = {};
    DueWrites turns = {};  // the writes that it has yet to find, unless they are being read
    MonoTime from = {}, until = {};
    bool is_over = false;
  };

  [[nodiscard]] Task task_for(Task::Kind kind, std::size_t write, MonoTime now) const;
  [[nodiscard]] std::optional<Task> take_proof(MonoTime now);
  [[nodiscard]] bool leaves_unproven(Entry& entry);
  void schedule(std::size_t write, MonoTime due);
  void finish_proof(const Task& task, const Result<Reading>& reading, MonoTime now);
  void finish_earlier(const Task& task, const Result<Reading>& reading, MonoTime now);
  void finish_read(const Task& task, const Result<Reading>& reading, MonoTime now);
  void advance_proof(const Task& task, const Reading& reading);
  [[nodiscard]] std::uint8_t reads_needed(const Entry& entry);
  void judge(const Task& task, MonoTime now);
  [[nodiscard]] std::optional<Task> finish_search(const Task& task, const Result<Reading>& reading, MonoTime now);
  [[nodiscard]] std::optional<Task> finish_target(const Task& task, const Result<Reading>& reading, MonoTime now);
  [[nodiscard]] std::optional<Task> remove_unseen(const Task& task, MonoTime now);
  void finish_removal(const Task& task, const Result<Reading>& reading, MonoTime now);
  void check_first_removal(const Task& task, const Result<Reading>& reading, MonoTime now);
  [[nodiscard]] std::string why_removal_is_unsafe(const Task& task, const Reading& reading);
  void note_reading(Entry& entry, const Reading& reading);
  void retry_removal(std::size_t write, std::string why, MonoTime now);
  void leave(Entry& entry, std::string why);
  void set_there(Entry& entry, bool is_there);
  [[nodiscard]] bool is_proven(const Step* step, const Reading& reading) const;
  void end_tasks(Entry& entry, std::uint8_t count);
  zonequake::ServiceReport::Write& announce(const Write& write, const nlohmann::json& values);

  const Nanos settle_;
  std::map<const Step*, Proof> proofs_;
  std::map<const Step*, Writes> writes_;
  std::deque<Entry> entries_;
  Earlier earlier_;
  DueWrites reads_;
  DueWrites removals_;            // of the writes that are named by their mark alone
  DueWrites removals_by_number_;  // they wait for the reads, which show whether numbers can be trusted
  std::optional<MonoTime> reads_from_;
  MonoTime last_read_ = {};
  bool is_abandoned_ = false;
  std::size_t pending_ = 0;  // the sum of the entries' tasks_left
  std::string problem_, problem_of_removal_;
  zonequake::ServiceReport news_;
};

}  // namespace zq
