#include "results/diagnosis/remedy_text.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/text.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

std::string_view usual_remedy_of_kind(CauseKind kind) {
  switch (kind) {
    case CauseKind::kDeadConnection:
      return "a socket timeout or keepalive";
    case CauseKind::kLostAddress:
      return "a short connect timeout for each address, and then a try at another server";
    case CauseKind::kSingleZone:
      return "an instance in another zone, or a short timeout if requests can do without it";
    case CauseKind::kLostNameServer:
      return "name servers in several zones, and the program keeping the last answer";
    case CauseKind::kDemotedLeader:
      return "a check of the server's role";
    case CauseKind::kOverload:
      return "fewer retries, or more capacity";
    case CauseKind::kStaleEndpoint:
    case CauseKind::kNotRejoined:
    case CauseKind::kOwnErrors:
      break;
    case CauseKind::kNotPromoted:
      return "an automatic promotion of a replica, which the clients follow";
    case CauseKind::kNoTakeover:
      return "a lock, lease or session that expires within seconds when its holder is gone";
    case CauseKind::kNotResumed:
      return "subscribing or registering again after each reconnect";
    case CauseKind::kLostSessions:
      return "sessions in a shared store, and the same secret keys on every instance";
    case CauseKind::kUnconfirmedWrites:
      return "answering only once the server has confirmed the write";
    case CauseKind::kMisreadError:
      return "one transaction for all of the write, and an answer that leaves the result open after an error";
    case CauseKind::kMissedMessages:
      return "heartbeats, and a subscription that keeps messages or a reload after each reconnect";
    case CauseKind::kNoReconnect:
      return "retries without a limit, or an exit and a restart";
    case CauseKind::kImpairedServer:
      return "a retry elsewhere after a short timeout, or ejection by errors";
    case CauseKind::kOldAddress:
      return "a connect timeout, and a new DNS look-up for each connection";
    case CauseKind::kOldPrimary:
      return "closing a connection after a read-only error";
    case CauseKind::kEjectedServers:
      return "a health check that tests only what the requests need";
    case CauseKind::kLostQuorum:
      return "fewer than half of the members in each zone";
    case CauseKind::kLostWork:
      return "a queue that keeps a job until it is done";
    case CauseKind::kUnreplicatedWrites:
      return "acknowledging a write only once another zone has it";
    case CauseKind::kRepeatedRequest:
      return "a unique key for each write, so that repeating it changes nothing";
    case CauseKind::kOldState:
      return "loading its state again whenever it reconnects";
    case CauseKind::kLostPods:
      return "replicas in several zones";
    case CauseKind::kFailingPods:
      return "probes that test no dependency";
    case CauseKind::kNoReplacement:
      return "looser constraints, or more room";
  }
  return "";
}

std::string usual_remedy_of(const Suspect& suspect) {
  if (const std::optional<InstanceEvent>& event = suspect.event) {
    if (!event->remedy.empty()) return event->remedy;
    if (event->trouble == InstanceTrouble::kNotCreated) return "webhooks in several zones, or a higher quota";
    if (event->reason == "OOMKilled") return "a higher memory limit";
    if (event->trouble == InstanceTrouble::kRestart)
      return "retries instead of an exit, and probes that test no dependency";
    if (suspect.has_exited()) return "retries instead of an exit, and a restart policy";
    if (event->trouble == InstanceTrouble::kWarning) return "";
  }
  // Where a library has such a setting, its file says so.
  if (suspect.need && suspect.need->flaw == ClientFlaw::kSilence && !suspect.need->libraries.empty()) {
    return fmt::format("the sysctls {} for its container, as zonequake has no tested setting for that library",
                       describe_client_settings(short_kernel_timers()));
  }
  if (suspect.is_party_impaired) return "a balancer that leaves the impaired zone";
  if (suspect.is_between_peers && suspect.kind == CauseKind::kImpairedServer)
    return "evicting such a member, or replication that waits for any of several replicas";
  if (suspect.loss && suspect.kind == CauseKind::kSingleZone) return "an instance in another zone";
  if (suspect.is_peer_consumer)
    return "heartbeats or a short TCP timeout at the server, so that it drops a lost client";
  // No timeout helps a server that sends to its client and needs the acknowledgement.
  if (suspect.inbound && suspect.symptom == Symptom::kWaits)
    return "replication that waits for any of several replicas";
  if (suspect.inbound) return "a timeout for idle clients that hold a lock";
  return std::string(usual_remedy_of_kind(suspect.kind));
}

std::span<const UsedLibrary> libraries_of_suspect(const Suspect& suspect) {
  return suspect.need ? suspect.need->libraries : std::span<const UsedLibrary>();
}

std::string words_of_library_remedy(const LibraryRemedy& remedy) {
  if (!remedy.change.empty()) return remedy.change;
  if (remedy.parameters.empty()) return describe_client_settings(remedy.variables) + " in its environment";
  return describe_client_settings(remedy.parameters) + " in its URL or its options";
}

}  // namespace

// The texts of a library are those of the results file, which may come from anywhere.

std::string describe_libraries(const Suspect& suspect) {
  std::vector<std::string> drivers, wrappers;
  for (const UsedLibrary& library : libraries_of_suspect(suspect))
    (library.spec.wraps.empty() ? drivers : wrappers).emplace_back(trim(library.spec.title + " " + library.version));
  if (drivers.empty()) return "";
  return to_plain_text(
      fmt::format("It uses {}{}{}.", join_or(drivers), wrappers.empty() ? "" : " through ", join_and(wrappers)));
}

std::string describe_remedy(const Suspect& suspect) {
  if (suspect.is_weak || suspect.lacks_evidence) return "";
  std::vector<std::string> sentences;
  for (const UsedLibrary& library : libraries_of_suspect(suspect)) {
    for (const LibraryRemedy& remedy : library.spec.remedies)
      sentences.push_back(
          fmt::format("Remedy for {}: {}. {}", library.spec.title, words_of_library_remedy(remedy), remedy.cost));
  }
  if (const std::string usual = usual_remedy_of(suspect); sentences.empty() && !usual.empty())
    sentences.push_back(fmt::format("Usual remedy: {}.", usual));
  for (const UsedLibrary& library : libraries_of_suspect(suspect)) {
    for (const UselessSetting& setting : library.spec.useless) sentences.push_back(setting.text);
  }
  return to_plain_text(fmt::to_string(fmt::join(sentences, " ")));
}

std::string code_of_remedy(const Suspect& suspect) {
  std::vector<std::string> parts;
  for (const UsedLibrary& library : libraries_of_suspect(suspect)) {
    for (const LibraryRemedy& remedy : library.spec.remedies) {
      if (!remedy.code.empty()) parts.push_back(remedy.code);
    }
  }
  return to_plain_text(fmt::to_string(fmt::join(parts, "\n")));
}

}  // namespace zq
