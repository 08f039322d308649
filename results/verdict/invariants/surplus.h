// Explains the canaries that answered at the end of a run beyond those requested, by comparing them with what the
// scheduler listed in each zone.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

namespace zq {

struct RecordedRun;

struct Surplus {
  enum class Fate {
    kListed,       // the scheduler lists it, as running or on a node that has not returned
    kBeingKilled,  // the scheduler waits for it to end
    kUnknown,      // it runs on a healthy member, but no master lists it, so nothing will end it
  };
  struct Instance {
    std::string id, node;
    auto operator<=>(const Instance&) const = default;
  };

  Fate fate = Fate::kListed;
  unsigned count = 0;
  // For kUnknown: the instances among which they are. It has more than `count` if the run cannot tell which.
  std::vector<Instance> among = {};
};

// Returns at most one entry for each fate, with kUnknown first. An instance counts only if the run saw the same for its
// last seconds. The run needs the series of app.answers, app.instances and member.state.
[[nodiscard]] std::vector<Surplus> find_surplus(const RecordedRun& recorded);

// Returns a clause such as "2 on b2 are unknown to the masters".
[[nodiscard]] std::string summarize_surplus(const Surplus& surplus);
// Returns what the user can do, as sentences.
[[nodiscard]] std::string remedy_of_surplus(const Surplus& surplus);
[[nodiscard]] nlohmann::json surplus_json(const Surplus& surplus);

}  // namespace zq
