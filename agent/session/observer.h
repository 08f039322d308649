// Between the probe engine and an Observe stream: passes on what changed, confirms what did not,
// and holds a bounded amount while the controller does not read.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"
#include "agent/probe/engine.h"

namespace zq {

class Observer {
 public:
  // What is beyond `max_bytes` of bodies and errors is dropped and counted.
  explicit Observer(std::size_t max_bytes = 32U << 20);

  // News of the probe engine. Never blocks. False = an event of a stream that there is no room for:
  // it is not counted as dropped, because its stream begins anew and says so.
  bool add(zonequake::Observation observation, ProbeNews news = ProbeNews::kResult);
  // Forgets probes that are not in the set, so that they start anew when they come back.
  void keep_only(const zonequake::ProbeSet& set);
  // Waits until there is something to send or `stop` is requested; empty = stopped. At most about
  // a megabyte at a time, unless one observation is larger.
  [[nodiscard]] zonequake::ObservationBatch take(const std::stop_token& stop);

  // Nobody listens for a while. What is seen again must then be told for the whole time, and not for its last moment
  // alone, so that confirmations wait in order with all else. Up to the batch with `caught_up`.
  void keep_all();
  // While all is kept: what the path probes have counted.
  void add_paths(zonequake::PathsReply counts);
  // All is kept, and take() has not given all of it yet.
  [[nodiscard]] bool keeps_all() const;

 private:
  struct Probe {
    zonequake::Observation sent;       // the last result handed on
    std::int64_t reported_at_ns = 0;   // the newest time that the controller knows of
    std::int64_t confirmed_at_ns = 0;  // to be confirmed; 0 = nothing
    std::int64_t took_ns = 0;          // of the result that is to be confirmed
    // In waiting_, where it can be extended: nothing of the probe has come after it.
    zonequake::Confirmation* kept = nullptr;
  };
  using Waiting =
      std::variant<zonequake::Observation, zonequake::Confirmation, zonequake::PathsReply>;

  void confirm(Probe& probe, const zonequake::Observation& again);
  void keep(const std::string& id, Probe& probe, std::int64_t at_ns);
  void hand_on(Probe& probe, zonequake::Observation observation);
  // Adds it if there is room.
  bool wait_with(Waiting one);
  void move_first(zonequake::ObservationBatch& batch);

  const std::size_t max_bytes_;
  mutable std::mutex mutex_;
  std::condition_variable_any wake_;
  std::map<std::string, Probe> probes_;
  std::map<std::string, std::int64_t> pauses_ns_;  // by probe: a longer one is silence
  std::deque<Waiting> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::size_t confirmations_ = 0;  // probes with confirmed_at_ns
  std::uint64_t dropped_ = 0;
  bool keeps_all_ = false;
};

// What a controller watches on this node. It outlives the stream to a controller that hangs up, as planned.
struct Lookout {
  // As ProbeEngine has them.
  explicit Lookout(const std::string& load_program, ConnectRule rule = {});

  Observer observer;
  std::stop_source workloads;  // ends them
  ProbeEngine engine;          // feeds the observer
};

// Knows the lookouts that are alive. Not thread-safe.
class Lookouts {
 public:
  void add(const std::string& run, const std::shared_ptr<Lookout>& lookout);
  // Ends the workloads of that run, or of all runs if it is empty. Does not wait.
  void end_workloads(const std::string& run = {});

 private:
  struct Known {
    std::string run;
    std::weak_ptr<Lookout> lookout;
    std::stop_source workloads;
  };
  std::vector<Known> known_;
};

// Whether two results of a probe say the same about its target: times aside, and the wording of
// failures to reach it aside.
[[nodiscard]] bool says_the_same(const zonequake::Observation& a, const zonequake::Observation& b);

}  // namespace zq
