#include "results/diagnosis/diagnosis_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "results/diagnosis/remedy_text.h"
#include "results/records/replicas.h"
#include "results/records/rounded.h"
#include "results/store/recorded_run.h"
#include "results/traffic/instance_index.h"
#include "results/verdict/services/service_text.h"

namespace zq {
namespace {

constexpr std::size_t kSuspectNodesNamed = 3;
constexpr std::size_t kLongestLogQuote = 200;    // bytes; the JSON has the whole line
constexpr std::size_t kLongestEventQuote = 400;  // the scheduler's message has a reason for each kind of node
constexpr std::size_t kFindingsInBrief = 5;

// Returns "b1", "b1 and c1" or "b1, b2, b3 and 4 more".
std::string some_node_names(std::vector<std::string> nodes) {
  return join_and(std::move(nodes), kSuspectNodesNamed + 1);
}

// Returns "Deployment front".
std::string workload_words(const InstanceRecord& instance) {
  return instance.workload_kind + " " + workload_name_of(instance);
}

std::string nodes_of_suspect(const Suspect& suspect) {
  std::set<std::string> nodes;
  for (const Party& party : suspect.parties) nodes.insert(party.node);
  return some_node_names({nodes.begin(), nodes.end()});
}

std::string suspect_subject(const Suspect& suspect) {
  const Party& first = suspect.parties.front();
  if (first.node.empty()) return "The clients";
  std::string name = first.owner;
  for (const Party& party : suspect.parties) {
    if (party.owner != first.owner || party.owner == kOwnPrograms) name = suspect.program;
  }
  if (!suspect.instances.empty()) name = workload_words(suspect.instances.front());
  return fmt::format("{} on {}", name.empty() ? "A program" : name, nodes_of_suspect(suspect));
}

std::string suspect_destination(const Suspect& suspect) {
  if (suspect.to.kind == SocketKind::kUnix) return suspect.to.address;
  std::string host = suspect.peer.node.empty() ? suspect.to.address : suspect.peer.node;
  if (suspect.server && !suspect.peer.is_task()) host = suspect.server->name;
  if (suspect.inbound) return fmt::format("port {} from {}", suspect.to.port, host);
  return join_host_port(host, suspect.to.port);
}

std::string suspect_behaviour(const Suspect& suspect) {
  std::string server = suspect_destination(suspect);
  if (suspect.server && !suspect.peer.is_task()) {
    server += fmt::format(" on {} ({})", suspect.server->node,
                          suspect.via.empty() ? workload_words(*suspect.server) : "Service " + suspect.via);
  } else if (!suspect.peer.owner.empty()) {
    server += fmt::format(" ({})", suspect.peer.owner);
  }
  const std::string connections = plural(suspect.connections, "connection");
  if (suspect.kind == CauseKind::kOverload)
    return fmt::format("waited for {}, where {} queued up", server, connections);
  if (suspect.kind == CauseKind::kNoReconnect)
    return fmt::format("was busy with {} before the fault, but never connected again", server);
  if (suspect.kind == CauseKind::kImpairedServer && suspect.is_party_impaired)
    return fmt::format("was in the impaired zone, and needed {}", server);
  if (suspect.kind == CauseKind::kImpairedServer && suspect.is_between_peers)
    return fmt::format("kept its clients waiting for a member in the impaired zone, on {}", server);
  if (suspect.kind == CauseKind::kImpairedServer) return fmt::format("kept using {} in the impaired zone", server);
  if (suspect.kind == CauseKind::kOldPrimary) return "kept sending writes to the read-only old primary of " + server;
  if (suspect.kind == CauseKind::kOldAddress) server.insert(0, "the old address of ");
  if (suspect.kind == CauseKind::kLostNameServer) server.insert(0, "the name server ");
  switch (suspect.symptom) {
    case Symptom::kWaits:
      return fmt::format("kept waiting on {} to {}", connections, server);
    case Symptom::kHolds:
      return fmt::format("kept {} to {} open", connections, server);
    case Symptom::kConnects:
      if (suspect.attempts_per_second >= 2)
        server += fmt::format(" with {:.0f} packets a second", suspect.attempts_per_second);
      return "kept trying to reach " + server;
    case Symptom::kStopped:
      if (suspect.server && suspect.alternatives.empty()) return "had been using " + server;
      return fmt::format("stopped using {} and turned to no other server", server);
    case Symptom::kUses:
    case Symptom::kLogs:
      break;
  }
  return "kept using " + server;
}

// Returns the end of the sentence: what the parties could have used instead.
std::string suspect_contrast(const Suspect& suspect) {
  if (suspect.kind == CauseKind::kOverload || suspect.kind == CauseKind::kNoReconnect || suspect.is_between_peers ||
      suspect.is_party_impaired)
    return "";
  const char* const unit = suspect.peer.is_task() ? "instance" : "pod";
  if (suspect.server && suspect.alternatives.empty() && !suspect.inbound) {
    const std::string workload = workload_words(*suspect.server);
    if (suspect.lost_replicas == 1) return fmt::format(", the only ready {} of {}", unit, workload);
    if (suspect.lost_replicas > 1)
      return fmt::format("; all {} ready {}s of {} were lost", suspect.lost_replicas, unit, workload);
  }
  if (suspect.kind == CauseKind::kSingleZone) return "; no such server was seen on the remaining nodes";
  if (suspect.kind == CauseKind::kNotPromoted)
    return fmt::format("; nothing promoted a replica, and {} still followed it", some_node_names(suspect.alternatives));
  if (const std::optional<NewLeader>& leader = suspect.new_leader)
    return fmt::format(", although {} became the leader after {}", leader->node, rounded(leader->after));
  if (suspect.alternatives.empty()) return "";
  const std::string others = some_node_names(suspect.alternatives);
  if (suspect.kind == CauseKind::kDemotedLeader) return ", which may not be the leader; it also runs on " + others;
  if (suspect.server) return fmt::format(", although there were other {}s on {}", unit, others);
  return ", although that port was also open on " + others;
}

std::string quoted_log_text(const QuotedLog& log) {
  return fmt::format("{} on {}, {}{}: \"{}\"", split(log.source, '/').back(), log.node,
                     log.count == 1 ? "once" : grouped(log.count) + " times",
                     log.is_from_loss ? " while it was lost" : "", short_log_quote(log.example, kLongestLogQuote));
}

// The instances of other schedulers have long IDs for names, so texts give their nodes instead.
bool is_about_pods(const Suspect& suspect) { return suspect.parties.front().is_pod(); }

std::string lost_pods_finding(const Suspect& suspect) {
  const std::string whose = suspect.via.empty() ? workload_words(suspect.instances.front()) : "Service " + suspect.via;
  const std::string pods = some_node_names(names_of(suspect.instances)), nodes = nodes_of_suspect(suspect);
  if (!is_about_pods(suspect)) {
    if (suspect.instances.size() == 1) return fmt::format("The only ready instance of {} was on {}.", whose, nodes);
    return fmt::format("All {} ready instances of {} were on {}.", suspect.instances.size(), whose, nodes);
  }
  if (suspect.instances.size() == 1) return fmt::format("The only ready pod of {}, {}, was on {}.", whose, pods, nodes);
  return fmt::format("All ready pods of {} were on {}: {}.", whose, nodes, pods);
}

std::string trouble_of_pods(const Suspect& suspect, const InstanceEvent& event) {
  const std::string workload = workload_words(suspect.instances.front());
  const std::string pods = fmt::format(
      "{} of {} ({})", plural(suspect.instances.size(), suspect.kind == CauseKind::kNoReplacement ? "new pod" : "pod"),
      workload, some_node_names(names_of(suspect.instances)));
  switch (event.trouble) {
    case InstanceTrouble::kNotCreated:
      return workload + " could not create a pod";
    case InstanceTrouble::kNotPlaced:
    case InstanceTrouble::kNotDue:
      return pods + " stayed Pending";
    case InstanceTrouble::kCrash:
    case InstanceTrouble::kExit:
      return fmt::format("{} ended{} and stayed down", some_node_names(names_of(suspect.instances)),
                         event.reason.empty() ? "" : " with " + event.reason);
    case InstanceTrouble::kLiveness:
      return fmt::format("{} failed the liveness probe, with {}", pods, plural(suspect.restarts, "restart"));
    case InstanceTrouble::kRestart:
      if (event.reason.empty()) {
        return fmt::format("The surviving instances of {} on {} had {}", workload, nodes_of_suspect(suspect),
                           plural(suspect.restarts, "restart"));
      }
      return fmt::format("{} had {} ({})", pods, plural(suspect.restarts, "restart"), event.reason);
    case InstanceTrouble::kWarning:
      return fmt::format("{} had the warning {}", pods, event.reason);
    case InstanceTrouble::kReadiness:
      break;
  }
  return pods + (event.count == 0 ? " became unready during the run" : " failed the readiness probe");
}

std::string finding_of_state(const Suspect& suspect, const InstanceEvent& state) {
  const std::string workload = workload_words(suspect.instances.front()), time = rounded(suspect.observed);
  if (suspect.kind == CauseKind::kFailingPods)
    return fmt::format("{} of {} on {} became unready.", plural(suspect.instances.size(), "instance"), workload,
                       nodes_of_suspect(suspect));
  if (state.trouble == InstanceTrouble::kReadiness)
    return fmt::format("A new instance of {} was placed, but not ready for {}.", workload, time);
  const char* trouble = "not queued";
  if (state.trouble == InstanceTrouble::kNotPlaced) trouble = "queued";
  if (state.trouble == InstanceTrouble::kNotDue) trouble = "not due";
  return fmt::format("{} for {} {} {} for {}{}{}.", plural(state.count, "replacement"), workload,
                     state.count == 1 ? "was" : "were", trouble, time, state.message.empty() ? "" : ": ",
                     state.message);
}

std::string party_words(const Party& party) { return fmt::format("{} on {}", party.owner, party.node); }

// Returns a sentence after a space, or nothing.
std::string loss_words(const Suspect& suspect) {
  if (!suspect.loss) return "";
  const Loss& loss = *suspect.loss;
  const std::string who = contains(suspect.parties, loss.of) ? "It" : "Its server " + party_words(loss.of);
  switch (loss.role) {
    case Loss::Role::kPeer:
      return fmt::format(" {} had lost its peer {}.", who, party_words(loss.lost));
    case Loss::Role::kServer:
      return fmt::format(" {} had been using {} before the fault.", who, party_words(loss.lost));
    case Loss::Role::kClient:
      if (loss.connections == 0) return "";
      return fmt::format(" {} still had {} of the lost {}.", party_words(loss.of),
                         plural(loss.connections, "connection"), party_words(loss.lost));
    case Loss::Role::kItself:
      break;
  }
  return " It had been lost, and was back.";
}

std::string finding_of_takeover(const Suspect& suspect) {
  const std::string subject = suspect_subject(suspect), server = suspect_destination(suspect);
  const std::string lost = party_words(suspect.loss->lost);
  if (suspect.kind == CauseKind::kSingleZone)
    return fmt::format("{} was taking work from {} when it was lost, and no other instance was seen.", subject, server);
  if (suspect.symptom == Symptom::kUses) {
    return fmt::format("{} kept asking {}, far more often than before, as for a lock that the lost {} still holds.{}",
                       subject, server, lost, loss_words(suspect));
  }
  return fmt::format("The lost {} had done most of the work with {}, and {} did not take it over.{}", lost, server,
                     subject, loss_words(suspect));
}

// Returns nothing for the kinds that are about one link alone.
std::string finding_about_role(const Suspect& suspect) {
  const std::string subject = suspect_subject(suspect), server = suspect_destination(suspect);
  const std::size_t lost = suspect.lost_members.size();
  switch (suspect.kind) {
    case CauseKind::kEjectedServers:
      return fmt::format("{} on {} stopped sending requests to {}, which had not been lost.{}", suspect.balancer.owner,
                         suspect.balancer.node, nodes_of_suspect(suspect),
                         suspect.has_peer() ? fmt::format(" They could not reach {}, which they had called too rarely "
                                                          "for the requests, as a health check does.",
                                                          server)
                                            : "");
    case CauseKind::kLostQuorum:
      return fmt::format("{} of the {} members of {} were lost ({}), so no majority was left.", lost,
                         lost + suspect.parties.size(), without_numbers(suspect.parties.front().owner),
                         some_node_names(suspect.lost_members));
    case CauseKind::kNotRejoined:
      return subject + " runs, but has not taken up its work again.";
    case CauseKind::kSingleZone:
    case CauseKind::kNoTakeover:
      return suspect.loss ? finding_of_takeover(suspect) : "";
    case CauseKind::kOwnErrors:
      return fmt::format("{} {} errors, which no wait for a lost server explains.{}", subject,
                         suspect.symptom == Symptom::kLogs ? "kept logging new" : "answered with", loss_words(suspect));
    case CauseKind::kNotResumed:
      return fmt::format("{} connected to {} again, but no longer did its work there.", subject, server);
    case CauseKind::kLostSessions:
      return subject + " rejected users as not logged in, once another instance was lost.";
    case CauseKind::kUnconfirmedWrites:
      return fmt::format("{} went on accepting writes after the fault had cut it off from {}.", subject, server);
    case CauseKind::kMisreadError:
      return fmt::format("{} lost its connection to {}, and answered as if it knew what had been written.", subject,
                         server);
    case CauseKind::kMissedMessages:
      return fmt::format("{} had been getting messages from {}, and the fault cut it off from them.", subject, server);
    case CauseKind::kLostWork:
      return fmt::format("{} was taking work from {} when it was lost.", subject, server);
    case CauseKind::kUnreplicatedWrites:
      return fmt::format(
          "{} was taking writes when it was lost{}.", subject,
          suspect.alternatives.empty() ? "" : ", and " + some_node_names(suspect.alternatives) + " remained");
    case CauseKind::kRepeatedRequest:
      return fmt::format("{} called {} across the fault, and may have sent a request again that had taken effect.",
                         subject, server);
    case CauseKind::kOldState:
      if (suspect.restarts > 0)
        return fmt::format("{} had taken those writes well before the fault, and they were gone after its restart.",
                           subject);
      return fmt::format("{} was away when the first of those writes were made, and served again afterwards.{}",
                         subject, suspect.has_peer() ? fmt::format(" It had been getting news from {}.", server) : "");
    default:
      return "";
  }
}

std::string finding_about_link(const Suspect& suspect) {
  if (std::string finding = finding_about_role(suspect); !finding.empty()) return finding;
  std::string finding =
      fmt::format("{} {}{}.", suspect_subject(suspect), suspect_behaviour(suspect), suspect_contrast(suspect));
  if (!suspect.is_weak) return finding;
  return fmt::format("A weak suspect: {} {}", finding,
                     suspect.is_reached ? "That is too little traffic to explain the failures."
                                        : "No observed connection leads there from the service.");
}

std::string finding_about_pods(const Suspect& suspect) {
  if (!suspect.event) return lost_pods_finding(suspect);
  if (suspect.event->is_state()) return finding_of_state(suspect, *suspect.event);
  const std::string& message = suspect.event->message;
  // What the scheduler adds about preemption repeats the counts.
  const std::string quote = short_log_quote(message.substr(0, message.find(" preemption:")), kLongestEventQuote);
  return trouble_of_pods(suspect, *suspect.event) + (quote.empty() ? "." : fmt::format(": \"{}\"", quote));
}

SuspectText text_of_suspect(const Suspect& suspect) {
  return {.destination = suspect.has_peer() ? suspect_destination(suspect) : "",
          .finding = suspect.is_about_instances() ? finding_about_pods(suspect) : finding_about_link(suspect),
          .log = suspect.log ? quoted_log_text(*suspect.log) : "",
          .remedy = describe_remedy(suspect),
          .library = describe_libraries(suspect),
          .code = code_of_remedy(suspect)};
}

std::string happening_text(const Happening& happening) {
  const std::string who = some_node_names(happening.who);
  switch (happening.kind) {
    case Happening::Kind::kFirstFailure:
      return "requests began to fail: " + happening.detail;
    case Happening::Kind::kFirstWrongWrite:
      return "the first wrong write was accepted";
    case Happening::Kind::kExit:
      return who + " ended" + (happening.detail.empty() ? "" : " with " + happening.detail);
    case Happening::Kind::kRestart:
      return who + " ended, and started again";
    case Happening::Kind::kNewLeader:
      break;
  }
  return who + " became the leader";
}

std::vector<std::pair<std::string, std::string>> story_text(const Diagnosis& diagnosis, MonoTime start) {
  std::multimap<MonoTime, std::string> events;
  for (const Happening& happening : diagnosis.story) events.emplace(happening.at, happening_text(happening));
  for (const QuotedLog& log : diagnosis.logs) events.emplace(log.first, quoted_log_text(log));
  for (const Suspect& suspect : diagnosis.suspects) {
    if (suspect.log) events.emplace(suspect.log->first, quoted_log_text(*suspect.log));
  }
  std::vector<std::pair<std::string, std::string>> story;
  for (const auto& [at, text] : events) story.emplace_back(fmt::format("{:.1f} s", to_seconds(at - start)), text);
  return story;
}

// A verdict has room for one line of the logs.
std::string best_log_text(const ExplainedFailure& failure) {
  const Diagnosis& diagnosis = failure.diagnosis;
  if (diagnosis.has_cause() && diagnosis.suspects.front().log) return failure.suspects.front().log;
  return diagnosis.logs.empty() ? "" : "New in " + quoted_log_text(diagnosis.logs.front());
}

// Returns which nodes' samples were incomplete, with one of the reasons, or nothing.
std::string incomplete_samples_note(std::span<const ConnectionSample> samples) {
  std::set<std::string> nodes;
  std::string reason = "too many connections";
  for (const ConnectionSample& sample : samples) {
    if (sample.omitted > 0 || !sample.missing.empty()) nodes.insert(sample.node);
    if (!sample.missing.empty()) reason = sample.missing.front();
  }
  if (nodes.empty()) return "";
  return fmt::format("The samples of {} are incomplete: {}.", some_node_names({nodes.begin(), nodes.end()}), reason);
}

nlohmann::json suspect_party_json(const Party& party) { return {{"node", party.node}, {"owner", party.owner}}; }

nlohmann::json suspect_pod_json(const InstanceRecord& pod) {
  return {{"name", pod.name}, {"scope", pod.scope}, {"workload_kind", pod.workload_kind}, {"workload", pod.workload}};
}

// The name of a service cannot have the hyphens of its workload's.
std::string name_of_failed(const Diagnosis& diagnosis) {
  std::string name = diagnosis.service;
  std::ranges::replace(name, '_', '-');
  return contains(diagnosis.apps, name) ? name : diagnosis.service;
}

// Returns the workload to which a failure goes back, or nothing.
std::string root_of_failure(const ExplainedFailure& failure) {
  if (!failure.diagnosis.has_cause()) return "";
  const Suspect& first = failure.diagnosis.suspects.front();
  if (first.is_about_instances()) return workload_words(first.instances.front());
  return first.server ? workload_words(*first.server) : "";
}

FailureBrief brief_of_group(std::vector<const ExplainedFailure*> group) {
  if (const ExplainedFailure& only = *group.front(); !only.diagnosis.has_cause()) {
    FailureBrief unexplained{only.title, {only.notes.front()}};
    if (const std::string log = best_log_text(only); !log.empty()) unexplained.lines.push_back(log);
    if (!only.suspects.empty()) unexplained.lines.push_back(only.suspects.front().finding);
    return unexplained;
  }
  std::ranges::stable_partition(
      group, [](const auto* failure) { return failure->diagnosis.suspects.front().is_about_instances(); });
  std::vector<std::string> names, lines;
  for (const ExplainedFailure* const failure : group) {
    add_once(names, name_of_failed(failure->diagnosis));
    const std::vector<Suspect>& suspects = failure->diagnosis.suspects;
    // Once the root and one path to it are named, what happened to a workload's own pods says more.
    const bool needs_first = lines.size() < 2 || suspects.size() == 1 || !suspects.back().is_about_instances();
    for (std::size_t i = 0; i < failure->suspects.size() && lines.size() < kFindingsInBrief; ++i) {
      const bool is_fact = suspects[i].is_about_instances() || suspects[i].kind == CauseKind::kLostQuorum;
      if (i == 0 ? needs_first : is_fact) add_once(lines, failure->suspects[i].finding);
    }
  }
  const auto quoting =
      std::ranges::find_if(group, [](const auto* failure) { return !best_log_text(*failure).empty(); });
  if (quoting != group.end()) lines.push_back(best_log_text(**quoting));
  const ExplainedFailure& root = *group.front();
  const SuspectText& first = root.suspects.front();
  if (!first.library.empty()) lines.push_back(first.library);
  lines.push_back(fmt::format("{} zonequake help {}",
                              first.remedy.empty() ? "The cause of that is unknown. See:" : first.remedy,
                              to_string(root.diagnosis.suspects.front().kind)));
  return {names.size() == 1 ? root.title : fmt::format("Why {} failed {}", some_node_names(names), root.when), lines,
          first.code};
}

nlohmann::json suspect_json(const Suspect& suspect, const SuspectText& text) {
  nlohmann::json parties = nlohmann::json::array(), pods = nlohmann::json::array(), leader, log, event;
  for (const InstanceRecord& pod : suspect.instances) pods.push_back(suspect_pod_json(pod));
  if (const std::optional<InstanceEvent>& seen = suspect.event)
    event = {{"trouble", to_string(seen->trouble)}, {"reason", seen->reason}, {"message", seen->message}};
  for (const Party& party : suspect.parties) parties.push_back(suspect_party_json(party));
  nlohmann::json libraries = nlohmann::json::array();
  for (const UsedLibrary& library : suspect.need.value_or(FixNeed()).libraries)
    libraries.push_back({{"name", library.spec.name}, {"title", library.spec.title}, {"version", library.version}});
  if (suspect.new_leader)
    leader = {{"node", suspect.new_leader->node}, {"after_seconds", to_seconds(suspect.new_leader->after)}};
  if (const std::optional<QuotedLog>& quote = suspect.log)
    log = {{"node", quote->node}, {"source", quote->source}, {"example", quote->example}, {"count", quote->count}};
  return {{"kind", to_string(suspect.kind)},
          {"parties", std::move(parties)},
          {"program", suspect.program},
          {"peer", suspect_party_json(suspect.peer)},
          {"inbound", suspect.inbound},
          {"protocol", to_string(suspect.to.kind)},
          {"address", suspect.to.address},
          {"port", suspect.to.port},
          {"crosses_fault", suspect.crosses_fault},
          {"reached", suspect.is_reached},
          {"weak", suspect.is_weak},
          {"connections", suspect.connections},
          {"attempts_per_second", suspect.attempts_per_second},
          {"alternatives", suspect.alternatives},
          {"new_leader", std::move(leader)},
          {"log", std::move(log)},
          {"instances", std::move(pods)},
          {"peer_instance", suspect.server ? suspect_pod_json(*suspect.server) : nlohmann::json()},
          {"via", suspect.via},
          {"event", std::move(event)},
          {"restarts", suspect.restarts},
          {"observed_seconds", to_seconds(suspect.observed)},
          {"libraries", std::move(libraries)},
          {"text",
           {{"destination", text.destination},
            {"finding", text.finding},
            {"log", text.log},
            {"remedy", text.remedy},
            {"library", text.library},
            {"code", text.code}}}};
}

void mask_quotes(const LogMask& mask, std::vector<Diagnosis>& diagnoses) {
  for (Diagnosis& diagnosis : diagnoses) {
    for (QuotedLog& log : diagnosis.logs) log.example = mask.apply(log.example);
    for (Suspect& suspect : diagnosis.suspects) {
      if (suspect.log) suspect.log->example = mask.apply(suspect.log->example);
      if (suspect.event) mask.apply(*suspect.event);
    }
  }
}

}  // namespace

std::string_view to_string(CauseKind kind) { return enum_name(kind); }

std::vector<FailureBrief> failure_briefs(std::span<const ExplainedFailure> failures) {
  std::vector<std::vector<const ExplainedFailure*>> groups;
  for (const ExplainedFailure& failure : failures) {
    const std::string root = root_of_failure(failure);
    const auto same = std::ranges::find_if(groups, [&](const auto& group) {
      return !root.empty() && root == root_of_failure(*group.front()) && failure.when == group.front()->when;
    });
    (same == groups.end() ? groups.emplace_back() : *same).push_back(&failure);
  }
  std::vector<FailureBrief> briefs;
  for (const auto& group : groups) briefs.push_back(brief_of_group(group));
  return briefs;
}

std::vector<ExplainedFailure> explain_failures(const RecordedRun& recorded, LogDetail detail) {
  std::vector<Diagnosis> diagnoses = diagnose_services(recorded);
  if (detail == LogDetail::kMasked && !diagnoses.empty()) mask_quotes(LogMask(recorded), diagnoses);
  std::vector<ExplainedFailure> failures;
  for (const Diagnosis& diagnosis : diagnoses) {
    const std::string when = name_of_stage(recorded, diagnosis.stage);
    const std::string flaw = diagnosis.is_about_writes        ? "had wrong data"
                             : diagnosis.is_about_damage      ? "is not whole again"
                             : diagnosis.expectations.empty() ? "failed " + when
                                                              : "lacked instances " + when;
    ExplainedFailure failure{.diagnosis = diagnosis,
                             .title = fmt::format("Why {} {}", name_of_failed(diagnosis), flaw),
                             .when = when,
                             .story = story_text(diagnosis, mono_from_ns(recorded.run.fault_mono_ns.value_or(0)))};
    for (const Suspect& suspect : diagnosis.suspects) failure.suspects.push_back(text_of_suspect(suspect));
    if (!diagnosis.has_cause()) {
      failure.notes.emplace_back(diagnosis.has_samples ? "No cause was found in the sampled connections."
                                                       : "No cause was found: no connections were sampled then.");
    }
    const std::string incomplete = incomplete_samples_note(recorded.connections.samples);
    if (!incomplete.empty()) failure.notes.push_back(incomplete);
    failures.push_back(std::move(failure));
  }
  return failures;
}

nlohmann::json diagnosis_json(const ExplainedFailure& failure) {
  const Diagnosis& diagnosis = failure.diagnosis;
  nlohmann::json suspects = nlohmann::json::array();
  for (std::size_t i = 0; i < diagnosis.suspects.size(); ++i)
    suspects.push_back(suspect_json(diagnosis.suspects[i], failure.suspects[i]));
  // That is fine enough for a timeline, and bounds the page.
  std::set<std::int64_t> wrong_writes;
  for (const MonoTime at : diagnosis.wrong_writes)
    wrong_writes.insert(to_ns(at) - to_ns(at) % kRequestInterval.count());
  nlohmann::json story = nlohmann::json::array();
  for (const auto& [time, text] : failure.story) story.push_back({{"time", time}, {"text", text}});
  return {{"service", diagnosis.service},
          {"about_writes", diagnosis.is_about_writes},
          {"wrong_writes_mono_ns", wrong_writes},
          {"story", std::move(story)},
          {"workloads", diagnosis.apps},
          {"expectations", diagnosis.expectations},
          {"title", failure.title},
          {"from_mono_ns", to_ns(diagnosis.stage.from)},
          {"until_mono_ns", to_ns(diagnosis.stage.until)},
          {"has_fault", diagnosis.stage.has_fault},
          {"notes", failure.notes},
          {"suspects", std::move(suspects)}};
}

nlohmann::json diagnoses_json(std::span<const ExplainedFailure> failures) {
  nlohmann::json all = nlohmann::json::array();
  for (const ExplainedFailure& failure : failures) all.push_back(diagnosis_json(failure));
  return all;
}

}  // namespace zq
