// Remembers a client's writes, and decides which to read back or remove, and when. It does no I/O and reads no clock.
// docs/reference/steps.md has the rules.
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
  // Takes the times of `earlier`, and its writes unless it has some.
  void follow(const zonequake::ServiceClient::EarlierWrites& earlier);

  struct Task {
    enum class Kind { kFindKnown, kFindUnwritten, kFindEarlier, kRead, kRemove };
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
  };
  void finish(const Task& task, const Result<Reading>& reading, MonoTime now);

  // Moves the news since the last call into the report.
  void report(zonequake::ServiceReport& report);

 private:
  struct Entry {
    Write write;
    std::string values;  // as JSON, which takes a fraction of the memory
    std::uint8_t tasks_left;
    std::uint8_t errors = 0;
    std::optional<std::uint32_t> first_copies = {};
  };
  struct Proof {
    std::optional<std::size_t> write = {}, latest = {};  // the one to find, and the last acknowledged one
    unsigned finds = 0;
    bool is_busy = false, is_done = false;
    MonoTime due = {};
    std::vector<Reading> responses = {};
  };
  struct EarlierWrite {
    const Step* step;
    nlohmann::json values;
    std::uint32_t misses = 0;
    bool is_found = false;
  };
  struct Earlier {
    std::vector<EarlierWrite> writes = {};
    std::deque<std::size_t> turns = {};  // the writes that it has yet to find
    MonoTime from = {}, until = {}, due = {};
    bool is_busy = false, is_over = false;
  };
  using DueWrite = std::pair<MonoTime, std::size_t>;

  [[nodiscard]] Task task_for(Task::Kind kind, std::size_t write, MonoTime now) const;
  void finish_proof(const Task& task, const Result<Reading>& reading, MonoTime now);
  void finish_earlier(const Task& task, const Result<Reading>& reading, MonoTime now);
  void finish_read(const Task& task, const Result<Reading>& reading, MonoTime now);
  [[nodiscard]] bool is_proven(const Step* step, const Reading& reading) const;
  void end_tasks(Entry& entry, std::uint8_t count);
  zonequake::ServiceReport::Write& announce(const Write& write, const nlohmann::json& values);

  const Nanos settle_;
  std::map<const Step*, Proof> proofs_;
  std::deque<Entry> entries_;
  Earlier earlier_;
  std::priority_queue<DueWrite, std::vector<DueWrite>, std::greater<>> reads_;
  std::deque<std::size_t> removals_;
  std::optional<MonoTime> reads_from_;
  std::size_t pending_ = 0;  // the sum of the entries' tasks_left
  std::uint32_t not_removed_ = 0;
  std::size_t unsteady_ = 0;  // the writes that one read has found, and the other has not
  std::string problem_;
  zonequake::ServiceReport news_;
};

}  // namespace zq
