#include "results/verdict/scope/scope.h"

#include "results/store/recorded_run.h"
#include "results/verdict/scope/containers.h"
#include "results/verdict/scope/never_lost.h"
#include "results/verdict/scope/service_paths.h"

namespace zq {

ScopeResult judge_scope(const RecordedRun& recorded) {
  ScopeResult result;
  if (!recorded.scope) return result;
  const ScopeFacts& facts = *recorded.scope;
  PathAssessment paths = assess_service_paths(facts);
  for (const IpAddress& address : paths.undeclared) result.undeclared.insert(address.to_string());
  if (!recorded.run.fault_mono_ns) return result;
  Findings findings = assess_containers(facts);
  if (!facts.faults.empty()) findings.merge(assess_never_lost(facts));
  findings.merge(std::move(paths.findings));
  findings.merge(assess_published_ports(facts, recorded.connections.groups));
  result.findings = findings.all();
  return result;
}

}  // namespace zq
