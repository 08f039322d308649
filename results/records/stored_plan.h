// The keys of a run's plan that verdicts and reports read back. One list for each struct both writes and reads them.
// `plan --json` prints the same document, so the keys never change. controller/plan/plan_json.h adds those for people.
#pragma once

#include <nlohmann/json.hpp>

#include "results/records/recorded_plan.h"

namespace zq {

// See ProcessStep.
struct StoredStep {
  std::string what;  // a ProcessVerb, or "hook"
  std::vector<std::string> nodes = {};
  std::string system = {}, hook = {}, part = {};
  Nanos at{}, undo_at{};
};

// An option of a system. It is a mode, or else bounds depend on it.
struct StoredSetting {
  std::string system, option;
  SettingOrigin origin = SettingOrigin::kAssumed;
  std::optional<bool> enabled = {};
  std::vector<std::string> bounds = {};
};

struct StoredPhase {
  std::string name;
  std::map<std::string, std::vector<std::string>> selections = {};  // those that differ there
};

struct StoredGroup {
  std::uint32_t group = 0;
  std::string name = {};
};

struct StoredBlast {
  std::vector<std::string> zones_cut = {};
};

struct StoredPlan {
  // Reads as much as it can, and adds the keys that are missing or malformed to `unreadable`.
  [[nodiscard]] static StoredPlan read(const std::string& text, std::set<std::string>& unreadable);
  [[nodiscard]] nlohmann::json write() const;

  std::vector<RecordedFault> faults = {};
  std::vector<StoredStep> steps = {};
  std::vector<RecordedSystem> systems = {};
  std::optional<std::vector<StoredSetting>> settings = {};           // older versions did not record them
  std::map<std::string, std::map<std::string, double>> maxima = {};  // by system; see SystemSettings
  std::vector<PlannedService> services = {};
  bool expects_outage = false;
  std::vector<PlannedApp> apps = {};
  std::optional<std::uint32_t> seed = {};
  std::map<std::string, std::vector<std::string>> selections = {};
  std::vector<StoredPhase> phases = {};
  std::vector<StoredGroup> external_groups = {};
  StoredBlast blast = {};
};

}  // namespace zq
