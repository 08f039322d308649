#include "controller/explore/lab.h"

#include <fmt/ranges.h>

#include "agent/base/list.h"
#include "controller/campaign/aftermath.h"
#include "results/records/enum_names.h"
#include "results/report/log_text.h"
#include "results/report/report.h"
#include "results/report/run_report.h"
#include "results/store/recorded_context.h"
#include "results/verdict/services/service_verdict.h"

namespace zq::explore {
namespace {

// Queries notice a violation later than the system logs its cause, and lines are counted by the second.
constexpr Nanos kLogsAround = std::chrono::seconds(5);
constexpr std::size_t kMostBusyPorts = 6;

std::string why_unusable(const RunReport& report) {
  if (!says_something(report.run.verdict))
    return fmt::format("{}: {}", to_string(report.run.verdict), report.run.reason);
  return report.doubt_about_faults().value_or("");
}

// Lets a search follow up a missed objective like any violation. A wrong write violates safety, so it needs no repeat.
void add_service_violations(std::span<const Check> verdicts, Invariants& found) {
  std::size_t judged = 0, met = 0;
  for (const Check& verdict : verdicts) {
    if (!verdict.is_objective()) continue;
    ++judged;
    if (verdict.is_confirmed()) ++met;
    if (!verdict.is_refuted()) continue;
    const std::string service = verdict.subject;
    const std::int64_t at = verdict.at_mono_ns.value_or(0);
    const bool is_of_writes = verdict.question == Question::kWrites;
    const char* const failure = is_of_writes ? "failed the check of its writes" : "missed its objective";
    found.violations.push_back({is_of_writes ? Invariant::kWritesLost : Invariant::kServiceOutage,
                                fmt::format("{} {}: {}", service, failure, verdict.evidence), at, at, service});
  }
  if (judged > 0 && met == judged) found.held.insert(Invariant::kServiceOutage);
}

std::optional<bool> was_trial_met(std::span<const Check> verdicts, const Invariants& found) {
  if (verdicts.empty()) return std::nullopt;
  const Check& first = verdicts.front();
  if (first.is_objective()) {
    const auto has_failed = [](const Check& verdict) { return verdict.is_objective() && verdict.is_refuted(); };
    if (std::ranges::any_of(verdicts, has_failed)) return false;
    return found.held.contains(Invariant::kServiceOutage) ? std::optional(true) : std::nullopt;
  }
  if (first.is_undecided()) return std::nullopt;
  return first.is_confirmed();
}

}  // namespace

std::string_view to_string(Purpose purpose) { return enum_name(purpose); }

std::map<std::string, std::string> TrialKey::labels() const {
  std::map<std::string, std::string> all{
      {"purpose", std::string(to_string(purpose))}, {"trial", trial}, {"signature", symptom}};
  std::erase_if(all, [](const auto& label) { return label.second.empty(); });
  return all;
}

std::string symptom_of(const InvariantViolation& violation, bool after_heal) {
  std::vector<std::string> words;
  // Which client notices a violation of safety, and how an operation fails, varies between runs.
  if (const ViolationCause& cause = violation.cause; type_of(violation.code).of == InvariantClass::kOutage) {
    words = ViolationCause{.role = cause.role, .side = cause.side, .stage = cause.stage}.words();
    if (!cause.operations.empty()) words.emplace_back("some-operations");
  }
  if (!violation.documented.empty()) words.emplace_back("documented");
  return fmt::format("{}{}{}{}:{}", violation.system, violation.system.empty() ? "" : "-", to_string(violation.code),
                     after_heal ? "-after-heal" : "", fmt::join(words, "/"));
}

Result<TrialRecord> read_trial(const Store& store, RunId run) {
  ZQ_TRY(RunReport report, RunReport::load(store, run));
  auto& labels = report.run.labels;
  const auto purpose = parse_enum<Purpose>(labels["purpose"]);
  if (!purpose) return fail(ErrorCode::kInput, "run {} is not a trial", run);
  const std::vector<FaultProof>& proofs = report.result.proofs;
  Invariants found = unintended_invariants(report);
  add_service_violations(report.verdicts, found);
  const std::int64_t started = report.run.started_wall_ns;
  TrialRecord record{.run = run,
                     .key = {*purpose, labels["trial"], labels["signature"]},
                     .took = Nanos{report.run.ended_wall_ns.value_or(started) - started},
                     .unusable = why_unusable(report),
                     .held = found.held,
                     .damage = find_damage(findings_in(report.events), found),
                     .ports = busy_ports(report.connections.groups),
                     .was_starved = ran_short_of_cpu(report.run, report.phases, report.series),
                     .was_idle = contains(findings_in(report.events).codes(), FindingCode::kFaultNotHit)};
  if (record.was_starved && record.unusable.empty()) record.unusable = "the testbed was short of CPU";
  // The history of a broken client may have gaps, and an interrupted run may not have stored all of it.
  if (report.run.is_cut_short() || contains(findings_in(report.events).codes(), FindingCode::kObserverBroken))
    return record;
  record.crashed_before = std::ranges::any_of(found.violations, [&](const InvariantViolation& violation) {
    const auto& fault = report.run.fault_mono_ns;
    return violation.code == Invariant::kProcessCrashed && (!fault || violation.from_mono_ns < *fault);
  });
  if (record.crashed_before) record.unusable = "a server had exited before the fault";
  for (const InvariantViolation& violation : found.violations) {
    const InvariantClass of = type_of(violation.code).of;
    if (of == InvariantClass::kNote || (of != InvariantClass::kSafety && !record.unusable.empty())) continue;
    const auto is_healed = [&](const FaultProof& fault) { return fault.until_mono_ns <= violation.from_mono_ns; };
    const bool after_heal = of == InvariantClass::kOutage && !proofs.empty() && std::ranges::all_of(proofs, is_healed);
    record.violations.emplace(symptom_of(violation, after_heal), violation);
  }
  for (const auto& [symptom, violation] : record.violations) {
    // Any process can take part in a service.
    const std::string writer = violation.code == Invariant::kServiceOutage ? "" : violation.system;
    record.new_in_logs[symptom] =
        describe_new_patterns(report, writer, mono_from_ns(violation.from_mono_ns) - kLogsAround,
                              mono_from_ns(violation.until_mono_ns) + kLogsAround);
  }
  if (record.unusable.empty()) record.met = was_trial_met(report.verdicts, found);
  if (!record.met) record.was_starved |= was_machine_busy(report);
  // Finding nothing means nothing if a check was undecided. A rung needs only its first expectation, and the control of
  // a finding expects an invariant that may not apply without a fault.
  const bool is_follow_up_control = record.key.purpose == Purpose::kControl && !record.key.symptom.empty();
  const bool needs_all_checks = record.key.purpose != Purpose::kRung && !is_follow_up_control;
  if (needs_all_checks && report.run.verdict == RunVerdict::kInconclusive && record.violations.empty() &&
      record.unusable.empty())
    record.unusable = "a check was inconclusive: " + report.run.reason;
  return record;
}

std::vector<std::uint16_t> busy_ports(std::span<const ConnectionGroup> groups) {
  std::map<std::uint16_t, std::set<std::pair<std::string, std::string>>> links;
  for (const ConnectionGroup& group : groups) {
    // A socket without an owner may be a closed one of our own clients.
    if (group.kind != SocketKind::kTcp || group.inbound || group.owner.empty() || group.owner == kOwnPrograms) continue;
    if (!group.peer_node.empty() && group.peer_node != group.node && group.sent + group.received > 0)
      links[group.port].emplace(group.node, group.peer_node);
  }
  std::vector<std::uint16_t> ports;
  for (const auto& [port, ends] : links) ports.push_back(port);
  std::ranges::stable_sort(ports, std::greater<>(), [&](std::uint16_t port) { return links.at(port).size(); });
  ports.resize(std::min(ports.size(), kMostBusyPorts));
  return ports;
}

void take_ports(Subject& subject, std::span<const TrialRecord> records) {
  for (const TrialRecord& record : records) {
    if (subject.ports.empty() && record.key.is_plain_control()) subject.ports = record.ports;
  }
}

Rate rate_of(std::span<const TrialRecord> records, const TrialKey& key) {
  Rate rate;
  for (const TrialRecord& record : records) {
    if (record.key.purpose != key.purpose || record.key.trial != key.trial || !record.key.follows(key.symptom))
      continue;
    // A control has no heal, so the failure of the invariant that it expects counts at any time.
    const bool shows = (record.violations.contains(key.symptom) && !record.crashed_before) ||
                       (key.purpose == Purpose::kControl && record.met == false);
    if (shows) ++rate.shown;
    ++(shows || record.unusable.empty() ? rate.usable : rate.unusable);
  }
  return rate;
}

}  // namespace zq::explore
