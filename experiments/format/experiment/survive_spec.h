// What `zonequake survive`, or such a step of a game day, does to a cluster. See docs/survive.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/experiment/cuts.h"

namespace zq {

// How long to measure after the recovery time. With the default objective, a fault then outlasts the many timers of one
// minute, after which caches expire and proxies try a lost server again.
inline constexpr Nanos kTimeToMeasure = std::chrono::seconds(45);

// How long a failover takes. It outlasts the usual timeouts of connects and health checks.
inline constexpr Nanos kTimeAway = std::chrono::seconds(20);

// One zone fault in one place.
struct ZoneCase {
  static constexpr const char* kIsolate = "isolate";

  std::string place;  // the zone, the region or the store
  std::string fault = kIsolate;
  std::string event = "the loss of";  // see ZoneFault::event
  std::string other = {};             // the second place of a fault between two
  // These are only for a failover: its words in a table, and the providers whose stores of that kind fail over so.
  std::string label = {};
  std::vector<std::string> like = {};
  bool has_real_store = false;  // it is in no copy, so only the gates of its clients act
  // With the loss of a zone, its managed stores fail over in the way that has this name.
  std::string failover = {};
  std::vector<std::string> stores = {};

  // Returns "a", or "a-b" for a link.
  [[nodiscard]] std::string where() const { return other.empty() ? place : place + "-" + other; }
};

// What `zonequake failover` adds to SurviveSpec. See docs/failover.md.
struct FailoverSpec {
  std::vector<std::string> stores = {};     // services, containers or externals; empty = they are to be found
  std::vector<std::string> providers = {};  // built-in names or paths, which replace the faults; may be empty
  std::optional<Nanos> away = kTimeAway;    // empty = as long as is usual for the providers
  std::optional<CutChoice> cut = {};        // the only one of kLostMessage

  static constexpr const char* kLostMessage = "lost-message";
};

struct SurviveSpec {
  static constexpr const char* kAll = "all";

  std::vector<std::string> faults = {ZoneCase::kIsolate};  // built-in names, paths, or kAll
  std::vector<std::string> zones = {};                     // empty = all
  bool regions = false;                                    // the regions of those zones are lost as a whole
  // How long each fault and each recovery go on after the time to recover. With a value, none of them ends early.
  std::optional<Nanos> measure = {};
  bool replacements = false;    // each fault lasts until the scheduler can have replaced the lost instances
  bool accepts_probes = false;  // workloads can pass although none has got a real request
  std::optional<FailoverSpec> failover = {};  // the steps fail stores over, and take no zone
  // The stores that fail over when their zone is lost, each with its provider, or with "" for all failovers.
  std::map<std::string, std::string> managed = {};
  bool tries_fix = false;  // the project is not the user's, but a changed copy

  // Takes "db" or "db=rds", as users write it.
  void add_managed(const std::string& text) {
    const std::size_t equals = text.find('=');
    managed[text.substr(0, equals)] = equals == std::string::npos ? "" : text.substr(equals + 1);
  }

  [[nodiscard]] std::string command() const { return failover ? "failover" : "survive"; }
  [[nodiscard]] std::string level() const { return failover ? "store" : regions ? "region" : "zone"; }
  // Returns what ZoneCase::where() names: "zone", "region", "link" or "store".
  [[nodiscard]] std::string noun_of(const ZoneCase& of) const { return of.other.empty() ? level() : "link"; }
  // Returns the name of the experiment, such as "survive-isolate-zone-a" or "failover-name-moves-store-db".
  [[nodiscard]] std::string name_for(const ZoneCase& of) const {
    return command() + "-" + of.fault + "-" + level() + "-" + of.where() +
           (of.failover.empty() ? "" : "-" + of.failover);
  }
};

}  // namespace zq
