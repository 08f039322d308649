#include "results/diagnosis/library_rules.h"

#include <algorithm>

#include "agent/base/list.h"
#include "experiments/format/cluster/versions.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

std::optional<ClientFlaw> client_flaw_of(const Suspect& suspect) {
  if (suspect.is_weak || suspect.lacks_evidence || suspect.inbound || suspect.is_between_peers ||
      suspect.parties.front().node.empty())
    return std::nullopt;
  if (suspect.has_exited()) return ClientFlaw::kExit;
  if (suspect.kind == CauseKind::kOldPrimary) return ClientFlaw::kOldPrimary;
  if (suspect.kind == CauseKind::kDeadConnection || suspect.kind == CauseKind::kOldAddress) return ClientFlaw::kSilence;
  return std::nullopt;
}

bool has_logged_any(const RecordedLogs& logs, const std::string& node, const std::vector<std::string>& texts) {
  return std::ranges::any_of(logs.patterns, [&](const LogPattern& pattern) {
    return pattern.node == node &&
           std::ranges::any_of(texts, [&](const std::string& text) { return pattern.example.contains(text); });
  });
}

void keep_what_applies(const RecordedLogs& logs, ClientFlaw flaw, const std::vector<std::string>& drivers,
                       UsedLibrary& library) {
  std::erase_if(library.spec.useless, [&](const UselessSetting& setting) { return setting.against != flaw; });
  std::erase_if(library.spec.remedies, [&](const LibraryRemedy& remedy) {
    return remedy.repairs != flaw ||
           (!remedy.below.empty() && version_numbers(library.version) >= version_numbers(remedy.below)) ||
           (!remedy.with.empty() && std::ranges::find_first_of(drivers, remedy.with) == drivers.end()) ||
           (!remedy.if_logged.empty() && !has_logged_any(logs, library.node, remedy.if_logged));
  });
}

}  // namespace

std::optional<FixNeed> need_of_client(const RecordedRun& recorded, const Suspect& suspect) {
  const std::optional<ClientFlaw> flaw = client_flaw_of(suspect);
  if (!flaw || !recorded.scope || !recorded.scope->containers) return std::nullopt;
  FixNeed need{*flaw, suspect.parties.front().node, suspect.peer.node, {}};
  std::vector<UsedLibrary> others = recorded.scope->containers->libraries;
  std::erase_if(others, [&](const UsedLibrary& library) { return library.node != need.node; });
  for (UsedLibrary library : others) {
    keep_what_applies(recorded.logs, *flaw, {}, library);
    // After an exit, only the last words show which store it was about.
    if (suspect.has_peer() ? contains(library.spec.ports, suspect.to.port) : !library.spec.remedies.empty())
      need.libraries.push_back(std::move(library));
  }
  if (std::ranges::any_of(need.libraries, &UsedLibrary::is_loaded))
    std::erase_if(need.libraries, [](const UsedLibrary& library) { return !library.is_loaded; });
  std::vector<std::string> drivers;
  bool has_remedy = false;
  for (const UsedLibrary& driver : need.libraries) {
    drivers.push_back(driver.spec.name);
    has_remedy |= !driver.spec.remedies.empty();
  }
  for (UsedLibrary& wrapper : others) {
    if (std::ranges::find_first_of(drivers, wrapper.spec.wraps) == drivers.end()) continue;
    keep_what_applies(recorded.logs, *flaw, drivers, wrapper);
    if (has_remedy) wrapper.spec.remedies.clear();  // one is enough
    need.libraries.push_back(std::move(wrapper));
  }
  return need;
}

std::set<std::string> names_of_libraries(const RecordedRun& recorded, const std::string& node) {
  std::set<std::string> names;
  if (!recorded.scope || !recorded.scope->containers) return names;
  for (const UsedLibrary& library : recorded.scope->containers->libraries) {
    if (library.node == node) names.insert(library.spec.name);
  }
  return names;
}

std::vector<FixNeed> needs_of_parties(const Suspect& suspect) {
  std::vector<FixNeed> needs;
  if (!suspect.need) return needs;
  for (const Party& party : suspect.parties) {
    needs.push_back(*suspect.need);
    needs.back().node = party.node;
  }
  return needs;
}

}  // namespace zq
