#include "controller/platforms/kubernetes/pod_evidence.h"

#include <algorithm>
#include <future>
#include <set>

#include "agent/base/list.h"
#include "controller/plan/pods.h"
#include "controller/platforms/kubernetes/api/client.h"
#include "controller/platforms/kubernetes/pod_history.h"
#include "controller/run/causes/log_collection.h"
#include "controller/systems/common/json.h"

namespace zq {

namespace {

constexpr Nanos kPodEvidenceTimeout = std::chrono::seconds(5);  // of each request
constexpr Nanos kTimeForPodLogs = std::chrono::seconds(10);
// The JSON of this many takes about 100 MiB. In a larger cluster, the pods of other namespaces stay without names.
constexpr double kMostPodsOfCluster = 2000;
constexpr std::size_t kMostPodLogs = 200;
constexpr std::size_t kPodLogBytesRead = std::size_t{2} << 20, kPodLogBytesKept = std::size_t{32} << 10;

struct PodsInBaseline {
  kubernetes::Client client;
  std::vector<std::string> scopes;  // the paths below which the objects are listed
  PodHistory history;
};

std::set<std::string> scopes_of_own_apps(const Cluster& cluster) {
  std::set<std::string> scopes;
  for (const AppSpec& app : cluster.apps) {
    if (!app.is_canary() && !app.is_shared && !app.name_space.empty())
      scopes.insert("/api/v1/namespaces/" + app.name_space);
  }
  return scopes;
}

// An app may depend on the pods of any namespace, and nearly always does on the name servers.
std::vector<std::string> scopes_of_evidence(const kubernetes::Client& client, const Cluster& cluster) {
  const auto is_small = [&](const std::string& scope) {
    const Result<nlohmann::json> page = client.get(scope + "/pods?limit=1");
    return page && json_number(*page, {"metadata", "remainingItemCount"}).value_or(0) < kMostPodsOfCluster &&
           client.get(scope + "/services?limit=1");
  };
  if (is_small("/api/v1")) return {"/api/v1"};
  std::set<std::string> scopes = scopes_of_own_apps(cluster);
  if (const std::string system = "/api/v1/namespaces/kube-system"; is_small(system)) scopes.insert(system);
  return {scopes.begin(), scopes.end()};
}

Status append_listed(const kubernetes::Client& client, const std::string& path, nlohmann::json& items) {
  return client.for_each(path, [&items](nlohmann::json item) {
    if (json_at(item, {"metadata", "managedFields"}) != nullptr) item["metadata"].erase("managedFields");
    items.push_back(std::move(item));
  });
}

Result<PodListing> list_pods_and_services(const kubernetes::Client& client, const std::vector<std::string>& scopes) {
  PodListing listing;
  for (const std::string& scope : scopes) {
    ZQ_RETURN_IF_ERROR(append_listed(client, scope + "/pods", listing.pods));
    ZQ_RETURN_IF_ERROR(append_listed(client, scope + "/services", listing.services));
  }
  return listing;
}

Status list_pod_warnings(const kubernetes::Client& client, const Cluster& cluster, PodListing& listing) {
  for (const std::string& scope : scopes_of_own_apps(cluster))
    ZQ_RETURN_IF_ERROR(append_listed(client, scope + "/events?fieldSelector=type%3DWarning", listing.events));
  return {};
}

void note_unread_evidence(const std::string& source, const Error& error, RecordedLogs& logs) {
  logs.excerpts.push_back({.node = "", .source = source, .error = safe_log_text(error.message)});
}

Result<zonequake::LogReport> read_container_log(const RunContext& run, const PodsInBaseline& pods,
                                                const ContainerLog& log, MonoTime fault_at) {
  const InstanceRecord& pod = pods.history.records().all[log.instance];
  const std::string path =
      fmt::format("/api/v1/namespaces/{}/pods/{}/log?container={}&timestamps=true&sinceSeconds={}&limitBytes={}",
                  pod.scope, pod.name, log.container,
                  (run.clock.now() - pods.history.since()) / std::chrono::seconds(1) + 1, kPodLogBytesRead);
  ZQ_TRY(const std::string current, pods.client.get_text(path));
  std::string previous = log.has_restarted ? pods.client.get_text(path + "&previous=true").value_or("") : "";
  // While a container waits for its restart, both are the same log.
  previous.resize(previous == current ? 0 : previous.rfind('\n') + 1);
  zonequake::LogReport report = pods.history.tally(previous + current).report(fault_at, kPodLogBytesKept);
  report.set_source(fmt::format("{} ({})", pod.name, log.container));
  return report;
}

void read_pod_logs(const RunContext& run, const PodsInBaseline& pods, MonoTime fault_at, RecordedLogs& logs) {
  const MonoTime deadline = run.clock.now() + kTimeForPodLogs;
  std::set<std::string> unreachable;  // nodes
  for (std::size_t count = 0; const ContainerLog& log : pods.history.logs()) {
    if (++count > kMostPodLogs || run.clock.now() > deadline || run.stop.stop_requested()) return;
    const InstanceRecord& pod = pods.history.records().all[log.instance];
    if (unreachable.contains(pod.node) || !contains(app_namespaces(run.cluster), pod.scope)) continue;
    const Result<zonequake::LogReport> report = read_container_log(run, pods, log, fault_at);
    if (report) {
      NodeRecord node;  // without a clock offset, as the report has the controller's times
      node.name = pod.node;
      add_log_report(node, {"", "", pod.apps.front(), pod.owner}, *report, logs);
    } else if (report.error().code != ErrorCode::kNotFound) {
      note_unread_evidence("the logs of pods", report.error(), logs);
      if (report.error().code == ErrorCode::kRefused) return;
      if (report.error().code == ErrorCode::kUnavailable) unreachable.insert(pod.node);
    }
  }
}

void finish_pod_evidence(const RunContext& run, PodsInBaseline& pods, MonoTime fault_at, RecordedLogs& logs) {
  Result<PodListing> after = list_pods_and_services(pods.client, pods.scopes);
  if (!after) return note_unread_evidence("the pods after the heal", after.error(), logs);
  if (const Status listed = list_pod_warnings(pods.client, run.cluster, *after); !listed)
    note_unread_evidence("the events of pods", listed.error(), logs);
  pods.history.finish(*after, run.clock.now());
  read_pod_logs(run, pods, fault_at, logs);
}

class PodWatch final : public PlatformWatch {
 public:
  using Listed = std::shared_future<Result<std::shared_ptr<PodsInBaseline>>>;
  PodWatch(const RunContext& run, Listed listed) : run_(run), listed_(std::move(listed)) {}

  void add_instances(MonoTime fault_at, RecordedInstances& records) const override {
    if (run_.stop.stop_requested()) return;
    RecordedLogs logs;
    if (const auto& pods = listed_.get()) {
      finish_pod_evidence(run_, **pods, fault_at, logs);
      records = (*pods)->history.records();
    } else {
      note_unread_evidence("the pods, to name them in causes", pods.error(), logs);
    }
    run_.recorder.add_logs(std::move(logs));
  }

 private:
  const RunContext& run_;
  Listed listed_;
};

}  // namespace

std::unique_ptr<PlatformWatch> watch_pods(const RunContext& run) {
  if (run.cluster.services.empty() && scopes_of_own_apps(run.cluster).empty()) return {};
  const MonoTime epoch = mono_from_ns(run.records.run().started_mono_ns - run.records.run().started_wall_ns);
  const auto list = [&run, epoch, since = run.clock.now()]() -> Result<std::shared_ptr<PodsInBaseline>> {
    ZQ_TRY(kubernetes::Client client, kubernetes::Client::connect(run.cluster, &run.site));
    client.set_timeout(kPodEvidenceTimeout);
    const std::vector<std::string> scopes = scopes_of_evidence(client, run.cluster);
    ZQ_TRY(PodListing before, list_pods_and_services(client, scopes));
    (void)list_pod_warnings(client, run.cluster, before);  // without them, only the counts are too high
    return std::make_shared<PodsInBaseline>(PodsInBaseline{client, scopes, {run.cluster, before, since, epoch}});
  };
  return std::make_unique<PodWatch>(run, std::async(std::launch::async, [list] { return catch_exceptions(list); }));
}

}  // namespace zq
