#include "controller/platforms/kubernetes/pod_history.h"

#include <absl/time/time.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/platforms/kubernetes/api/fault_targets.h"
#include "controller/run/causes/log_collection.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/workloads.h"

namespace zq {
namespace {

std::string uid_of_object(const nlohmann::json& object) { return text_at(object, {"metadata", "uid"}); }

// Sidecars are among the init containers.
std::vector<nlohmann::json> statuses_of_containers(const nlohmann::json& pod) {
  std::vector<nlohmann::json> all;
  for (const char* const key : {"containerStatuses", "initContainerStatuses"}) {
    for (const nlohmann::json& status : json_list(pod, {"status", key})) all.push_back(status);
  }
  return all;
}

// The kubelet writes the fields of core/v1, and the scheduler those of events.k8s.io.
double occurrences_of_event(const nlohmann::json& event) {
  return json_number(event, {"series", "count"}).value_or(json_number(event, {"count"}).value_or(1));
}

InstanceTrouble trouble_of_warning(const std::string& reason, const std::string& message) {
  if (reason == "FailedCreate") return InstanceTrouble::kNotCreated;
  if (reason == "FailedScheduling") return InstanceTrouble::kNotPlaced;
  if (reason == "Unhealthy" && message.starts_with("Liveness")) return InstanceTrouble::kLiveness;
  if (reason == "Unhealthy" && message.starts_with("Readiness")) return InstanceTrouble::kReadiness;
  return InstanceTrouble::kWarning;
}

}  // namespace

PodHistory::PodHistory(const Cluster& cluster, const PodListing& before, MonoTime since, MonoTime epoch)
    : cluster_(cluster), since_(since), epoch_(epoch) {
  for (const nlohmann::json& service : before.services) {
    for (const nlohmann::json& text : json_list(service, {"spec", "clusterIPs"})) {
      const auto address = IpAddress::parse(text_at(text, {}));
      if (!address) continue;  // headless
      records_.addresses.push_back({kubernetes::fields::object_name(service),
                                    kubernetes::fields::object_namespace(service), address->to_string()});
    }
  }
  for (const nlohmann::json& pod : before.pods) {
    if (!kubernetes::is_live(pod)) continue;
    add_pod(pod, before.services, /*is_new=*/false);
    for (const nlohmann::json& status : statuses_of_containers(pod))
      counts_before_[uid_of_object(pod) + text_at(status, {"name"})] =
          json_number(status, {"restartCount"}).value_or(0);
  }
  for (const nlohmann::json& event : before.events) counts_before_[uid_of_object(event)] = occurrences_of_event(event);
}

void PodHistory::finish(const PodListing& after, MonoTime now) {
  std::map<std::uint32_t, const nlohmann::json*> live;
  for (const nlohmann::json& pod : after.pods) {
    if (kubernetes::is_live(pod)) live[add_pod(pod, after.services, /*is_new=*/true)] = &pod;
  }
  for (const nlohmann::json& event : after.events) add_warning(event);
  for (const auto& [instance, pod] : live) {
    add_restarts(instance, *pod);
    add_unready_time(instance, *pod, now);
  }
}

std::uint32_t PodHistory::add_pod(const nlohmann::json& pod, const nlohmann::json& services, bool is_new) {
  namespace fields = kubernetes::fields;
  const auto [entry, is_first] =
      positions_.try_emplace(uid_of_object(pod), static_cast<std::uint32_t>(records_.all.size()));
  if (is_first) {
    AppOwner owner = kubernetes::owner_of(pod);
    const kubernetes::LabelMap labels = fields::object_labels(pod);
    InstanceRecord added{.name = fields::object_name(pod),
                         .scope = fields::object_namespace(pod),
                         .owner = kubernetes::socket_owner_of_pod(pod),
                         .was_ready = !is_new && fields::condition_of(pod, "Ready") == "True",
                         .is_new = is_new};
    for (const AppSpec& app : cluster_.apps) {
      if (!app.is_canary() && app.name_space == added.scope && kubernetes::is_instance_of(app, owner, labels))
        added.apps.push_back(app.name);
    }
    for (const nlohmann::json& service : services) {
      if (fields::object_namespace(service) == added.scope && kubernetes::service_selects(service, labels))
        added.services.push_back(fields::object_name(service));
    }
    // The kubelet appends its node to the name of a static pod, whose replicas are on the other nodes.
    if (owner.kind == "Node") owner = {"static pod", added.name.substr(0, added.name.rfind("-" + owner.name))};
    added.workload_kind = owner.kind;
    added.workload = owner.name;
    records_.all.push_back(std::move(added));
    for (const nlohmann::json& reference : json_list(pod, {"metadata", "ownerReferences"}))
      positions_.try_emplace(text_at(reference, {"uid"}), entry->second);
  }
  InstanceRecord& record = records_.all[entry->second];
  record.node = kubernetes::node_name_of_pod(cluster_, pod);
  for (const IpAddress& address : fields::own_ips_of_pod(pod)) add_once(record.addresses, address.to_string());
  return entry->second;
}

void PodHistory::add_warning(const nlohmann::json& event) {
  const auto position = positions_.find(text_at(event, {"involvedObject", "uid"}));
  const double count = occurrences_of_event(event) - counts_before_[uid_of_object(event)];
  const std::string reason = text_at(event, {"reason"}), message = text_at(event, {"message"});
  // Every pod of a lost node gets NodeNotReady, which only repeats the fault.
  if (position == positions_.end() || count < 1 || reason == "NodeNotReady") return;
  const InstanceTrouble trouble = trouble_of_warning(reason, message);
  // A message that has a port or a time makes a new event each time.
  if (++warnings_[{position->second, trouble}] > kMostWarnings) return;
  const std::string first = json_string(event, {"firstTimestamp"}).value_or(text_at(event, {"eventTime"}));
  const std::string last = json_string(event, {"series", "lastObservedTime"})
                               .value_or(json_string(event, {"lastTimestamp"}).value_or(first));
  records_.events.push_back({.instance = position->second,
                             .trouble = trouble,
                             .first_mono_ns = to_ns(std::max(since_, instant(first).value_or(since_))),
                             .last_mono_ns = to_ns(instant(last).value_or(since_)),
                             .count = static_cast<std::uint32_t>(count),
                             .reason = safe_log_text(reason),
                             .message = short_log_quote(trim(safe_log_text(message)), LogTally::kLongestLine)});
}

void PodHistory::add_restarts(std::uint32_t instance, const nlohmann::json& pod) {
  for (const nlohmann::json& status : statuses_of_containers(pod)) {
    const std::string name = text_at(status, {"name"});
    const double restarts =
        json_number(status, {"restartCount"}).value_or(0) - counts_before_[uid_of_object(pod) + name];
    const bool has_log = restarts > 0 || json_at(status, {"state", "running"}) != nullptr;
    if (has_log && !records_.all[instance].apps.empty()) logs_.push_back({instance, name, restarts > 0});
    const nlohmann::json* const ended = json_at(status, {"lastState", "terminated"});
    if (restarts < 1 || ended == nullptr) continue;
    const MonoTime last = instant(text_at(*ended, {"finishedAt"})).value_or(since_);
    records_.events.push_back({.instance = instance,
                               .trouble = InstanceTrouble::kRestart,
                               .first_mono_ns = to_ns(restarts > 1 ? since_ : last),
                               .last_mono_ns = to_ns(last),
                               .count = static_cast<std::uint32_t>(restarts),
                               .reason = safe_log_text(text_at(*ended, {"reason"})),
                               .message = fmt::format("container {} exited with code {}", name,
                                                      json_number(*ended, {"exitCode"}).value_or(0))});
  }
}

// After 25 events about a pod, its kubelet sends only one in 5 minutes. The status shows how long the trouble lasted.
void PodHistory::add_unready_time(std::uint32_t instance, const nlohmann::json& pod, MonoTime now) {
  if (!records_.all[instance].was_ready) return;
  std::optional<std::int64_t> first;
  for (const InstanceEvent& event : records_.events) {
    if (event.instance == instance && (!first || event.first_mono_ns < *first)) first = event.first_mono_ns;
  }
  for (const nlohmann::json& condition : json_list(pod, {"status", "conditions"})) {
    // Unlike Ready, this condition does not change when the node is lost.
    if (text_at(condition, {"type"}) != "ContainersReady") continue;
    const MonoTime changed = instant(text_at(condition, {"lastTransitionTime"})).value_or(since_);
    if (changed <= since_) continue;
    const bool is_over = text_at(condition, {"status"}) == "True";
    records_.events.push_back({.instance = instance,
                               .trouble = InstanceTrouble::kReadiness,
                               .first_mono_ns = is_over ? first.value_or(to_ns(since_)) : to_ns(changed),
                               .last_mono_ns = to_ns(is_over ? changed : now)});
  }
}

std::vector<ContainerLog> PodHistory::logs() const {
  std::map<std::string, std::size_t> of_app;
  std::multimap<std::size_t, ContainerLog> by_turn;
  for (const ContainerLog& log : logs_) by_turn.emplace(of_app[records_.all[log.instance].apps.front()]++, log);
  std::vector<ContainerLog> ordered;
  for (const auto& [turn, log] : by_turn) ordered.push_back(log);
  return ordered;
}

LogTally PodHistory::tally(std::string_view text) const {
  LogTally counted;
  MonoTime at = since_;
  // A line that the limit has truncated could end in half a secret.
  for (const std::string_view line : split(text.substr(0, text.rfind('\n') + 1), '\n')) {
    const std::size_t space = line.find(' ');
    const std::optional<MonoTime> written = instant(std::string(line.substr(0, space)));
    if (!written || space == std::string_view::npos) continue;
    at = std::max(at, *written);  // stdout and stderr may overtake each other
    counted.add({.text = std::string(line.substr(space + 1)) + "\n"}, at);
  }
  return counted;
}

std::optional<MonoTime> PodHistory::instant(const std::string& timestamp) const {
  absl::Time parsed;
  if (!absl::ParseTime(absl::RFC3339_full, timestamp, &parsed, nullptr) || parsed <= absl::UnixEpoch())
    return std::nullopt;
  return epoch_ + Nanos{absl::ToUnixNanos(parsed)};
}

}  // namespace zq
