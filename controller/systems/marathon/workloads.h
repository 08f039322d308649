// Treats the user's own apps and pods as workloads: lists them, counts their ready instances, and places them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "controller/systems/marathon/answers.h"
#include "controller/systems/marathon/app_names.h"
#include "controller/systems/system_kind.h"

namespace zq::marathon {

// See ListGroup.
Result<std::vector<AppSpec>> list_group(const Cluster& cluster, const SystemSpec& system, const std::string& group,
                                        const GetFromSystem& get);

// See Adapter::placement(). `all` are all apps and pods, and `watched` those of the cluster file.
[[nodiscard]] std::optional<PodPlacement> place_instances(const std::vector<MarathonApp>& all, const AppNames& watched,
                                                          const HostOf& host_of);

// Follows one workload through the answers of successive leaders.
class WorkloadSeries {
 public:
  // Returns app.desired, app.ready and app.restarts. `labels` name the app and the leader. `app` is null if it is
  // unknown or does not exist. A node without a running instance may have no app.ready.
  //
  // Marathon calls an instance on a lost node running and healthy until Mesos marks the agent, so only the judge, which
  // knows the lost nodes, can sum these up.
  SeriesValues take(const Labels& labels, const MarathonApp* app, const HostOf& host_of);

 private:
  struct Running {
    const SystemNode* node = nullptr;
    bool was_ever_ready = false;
  };
  void count_ends(const Labels& labels, const MarathonApp& app);

  std::map<std::string, Running> running_;   // by task, in the last answer of any leader
  std::map<Labels, SeriesValues> restarts_;  // by the leader that reported them first
};

}  // namespace zq::marathon
