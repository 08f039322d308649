// Reads zone faults: experiments without a baseline and a recovery, whose placeholders `survive` fills in for each
// zone. docs/zone-faults.md describes the files.
#pragma once

#include "agent/base/template.h"
#include "agent/toml/toml_document.h"
#include "agent/toml/toml_edit.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

// Failovers that begin with the first phase of another fault.
struct AddedFailovers {
  TomlList faults = {};  // as [[phase.fault]] tables
  Nanos outage{};        // until the time to recover begins; the phase gets that much longer
};

// What `survive` adds to a zone fault for one step.
struct ZoneFaultFrame {
  // One that a fault with {instance} restarts.
  struct Instance {
    std::string node, system;  // `system` is empty for a container
  };

  PlaceholderValues values;  // of all placeholders except {instance}
  std::vector<Instance> instances;
  // These are TOML: the keys that precede those of the file, those that follow and override them, and those of a phase
  // without `lasts`.
  std::string before, after, length;
  bool may_end_early = true;  // otherwise the phases lose their `until = "steady"`
  AddedFailovers failovers = {};
};

struct ZoneFault {
  // The placeholders.
  static constexpr const char* kZone = "zone";
  static constexpr const char* kOther = "other";
  static constexpr const char* kInstance = "instance";
  static constexpr const char* kFailover = "failover";
  static constexpr const char* kSample = "sample";
  static constexpr const char* kStore = "store";
  static constexpr const char* kAway = "away";

  std::string name;           // of its file
  std::string event;          // precedes "zone a" in a sentence: "the loss of"
  std::string label;          // see ZoneCase::label
  unsigned rank = 0;          // its place in `all`, from 1; 0 = it is not part of that
  bool is_directed = false;   // with {other}, each direction of a link has a step
  bool moves_stores = false;  // it makes a provider fail over the managed stores of the zone
  std::string text;
  TomlValue document;        // without the keys that only describe it
  bool is_optional = false;  // only `all` has chosen it, so it is left out where it cannot run

  // Returns one whose only phase has no fault, and may end early. It is for ZoneFaultFrame::failovers alone.
  [[nodiscard]] static ZoneFault none();

  // Such a failover has [cuts] in place of a phase.
  [[nodiscard]] bool cuts_messages() const { return member_of(document, "cuts") != nullptr; }
  [[nodiscard]] bool uses(std::string_view placeholder) const;
  // Returns the [[phase.fault]] tables of its first phase.
  [[nodiscard]] TomlList faults_with(const PlaceholderValues& values) const;
  // Errors are those of parse_experiment(), with positions in the fault's file.
  [[nodiscard]] Result<Experiment> experiment(const ZoneFaultFrame& frame) const;
};

// `survive` takes the first, and `failover` the second.
enum class FaultFamily { kOfZone, kOfStore };

// Returns the faults of SurviveSpec::faults in their order, and each once. Fails with kInput for an unknown name, a
// mistake in a file, or two files of one name.
Result<std::vector<ZoneFault>> load_zone_faults(const std::vector<std::string>& names,
                                                FaultFamily family = FaultFamily::kOfZone);

}  // namespace zq
