// PUT creates or updates an app. Any Marathon instance can receive it, because standbys proxy to the leader.
#include "controller/systems/marathon/deploy.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/options.h"
#include "controller/systems/marathon/answers.h"
#include "controller/systems/marathon/app_names.h"
#include "controller/systems/marathon/spread.h"

namespace zq::marathon {
namespace {

using nlohmann::json;

constexpr double kCpus = 0.05;
constexpr int kMemoryMib = 32;
constexpr MarathonRelease kFirstWithZones{1, 6};  // before it, "@zone" is an ordinary attribute
constexpr unsigned kSpreadRounds = 3;             // each adds a version of the root group

class MarathonScheduler final : public Scheduler {
 public:
  MarathonScheduler(const Cluster& cluster, const SystemSpec& system, std::size_t node_count, SendToScheduler send)
      : Scheduler(node_count, std::move(send)), cluster_(cluster), names_(AppNames::of_scheduler(cluster, system)) {}

  Result<std::string> deploy(const AppSpec& app, const DeployOptions& options) override {
    ZQ_TRY(const auto before, find(app));
    ZQ_TRY(const json constraints, constraints_of(app, options));
    const std::string command =
        fmt::format(R"(ZQ_INSTANCE="$MESOS_TASK_ID" exec {} canary --app {} --port-first {} --port-last {})",
                    options.load_program, app.name, app.port_first, app.port_last);
    // Omit `networks`: in every version, an app without a container then uses the host network.
    const json body = {{"id", path_of(app)},
                       {"cmd", command},
                       {"instances", app.replicas},
                       {"cpus", kCpus},
                       {"mem", kMemoryMib},
                       {"disk", 0},
                       {"portDefinitions", json::array()},
                       {"labels", {{kCanaryLabel, kCanaryLabelValue}}},
                       {"constraints", constraints}};
    // An earlier deployment never ends if no offer matched it.
    ZQ_RETURN_IF_ERROR(change("PUT", url_of(app) + (before ? "?force=true" : ""), body));
    if (!constraints.empty() || !options.zone_field.empty()) return std::string();
    return std::string(
        "no Mesos agent is known to have a fault domain or a zone attribute, so the canaries have no constraint; "
        "add Mesos to the cluster file, or name the attribute with --zone-field");
  }

  Result<std::string> spread(const AppSpec& app, const CanaryWatch& watch) override {
    ZQ_TRY(const Placed placed, await(app, app.replicas, watch));
    if (!placed.settled) return describe_spread(placed, why_unsettled(app));
    if (placed.shortage.zones.empty()) return std::string();
    Result<std::string> moved = overflow(app, placed, watch);
    if (!moved && moved.error().code != ErrorCode::kExists && !scale(app, app.replicas)) {
      moved.error().message += fmt::format("; {} may still have more than {} instances; run `zonequake canary deploy`",
                                           path_of(app), app.replicas);
    }
    return moved;
  }

  Result<bool> remove(const AppSpec& app) override {
    ZQ_TRY(const auto before, find(app));
    if (!before) return false;
    // force=true removes the app even during a deployment.
    ZQ_TRY(const SchedulerAnswer answer, send_to_any(scheduler_request("DELETE", url_of(app) + "?force=true")));
    if (answer.status != 200 && answer.status != 404) return unexpected_answer("DELETE " + url_of(app), answer);
    return true;
  }

  Result<std::optional<SchedulerCount>> count(const AppSpec& app) override {
    ZQ_TRY(const auto found, find(app));
    if (!found) return std::optional<SchedulerCount>();
    const auto number = [&](const char* key) {
      return static_cast<unsigned>(std::max(0.0, json_number(*found, {key}).value_or(0)));
    };
    return SchedulerCount{.wanted = number("instances"), .running = number("tasksRunning")};
  }

 private:
  struct Placed {
    MarathonApp definition;
    CanariesByZone zones;
    CanaryShortage shortage;
    bool settled = false;  // the requested number answers, and no deployment is under way
  };

  std::string path_of(const AppSpec& app) const {
    const auto found = std::ranges::find(names_.apps(), app.name);
    return names_.paths()[static_cast<std::size_t>(found - names_.apps().begin())];
  }
  std::string url_of(const AppSpec& app) const { return "/v2/apps" + path_of(app); }

  // Returns Marathon's definition of the app, or nullopt if there is none. Fails with kExists if it is not a canary.
  Result<std::optional<json>> find(const AppSpec& app) const {
    ZQ_TRY(const SchedulerAnswer answer, send_to_any(scheduler_request("GET", url_of(app))));
    if (answer.status == 404) return std::optional<json>();
    const json root = parse_json(answer.body);
    const json* const found = json_at(root, {"app"});
    if (answer.status != 200 || found == nullptr) return unexpected_answer("GET " + url_of(app), answer);
    if (json_string(*found, {"labels", kCanaryLabel}) != kCanaryLabelValue) return not_ours(app, path_of(app));
    return std::optional<json>(*found);
  }

  Status change(const std::string& method, const std::string& url, const json& body) const {
    ZQ_TRY(const SchedulerAnswer answer, send_to_any(scheduler_request(method, url, body.dump())));
    if (answer.status != 200 && answer.status != 201) return unexpected_answer(method + " " + url, answer);
    return {};
  }

  // Polls until the app has settled with that many instances, or no time is left.
  Result<Placed> await(const AppSpec& app, std::size_t instances, const CanaryWatch& watch) const {
    Placed placed;
    do {
      ZQ_TRY(const auto found, find(app));
      const auto definition = found ? parse_marathon_app(json{{"app", *found}}.dump()) : std::nullopt;
      if (!definition) return fail(ErrorCode::kUnavailable, "Marathon does not report the app {}", path_of(app));
      placed.definition = *definition;
      ZQ_TRY(placed.zones, watch.locate());
      placed.settled = count_canaries(placed.zones) == instances && json_list(*found, {"deployments"}).empty();
    } while (!placed.settled && watch.pause());
    placed.shortage = find_shortage(cluster_, placed.definition, placed.zones, app.replicas);
    return placed;
  }

  // A killed instance may return to its agent any number of times. So this adds instances until they overflow into the
  // zones with too few, and then removes as many from the fullest ones. After an error, the added ones may remain.
  Result<std::string> overflow(const AppSpec& app, Placed placed, const CanaryWatch& watch) const {
    for (unsigned round = 0; round < kSpreadRounds && placed.settled && !placed.shortage.zones.empty(); ++round) {
      const std::size_t instances =
          instances_to_overflow(placed.definition, count_canaries(placed.zones), placed.shortage, round);
      ZQ_RETURN_IF_ERROR(scale(app, instances));
      ZQ_TRY(placed, await(app, instances, watch));
    }
    // Scaling down empties the queue, which has the cause.
    const std::string cause = placed.settled ? "Marathon placed further instances elsewhere too" : why_unsettled(app);
    ZQ_RETURN_IF_ERROR(scale_back(app, placed));
    ZQ_TRY(placed, await(app, app.replicas, watch));
    if (placed.shortage.zones.empty()) return placed.settled ? std::string() : why_unsettled(app);
    return describe_spread(placed, cause);
  }

  static std::string describe_spread(const Placed& placed, const std::string& cause) {
    if (placed.shortage.zones.empty()) return cause;
    return fmt::format("too few canaries run in zone {}: {}; check the agents there, or choose another --zone-field",
                       fmt::join(placed.shortage.zones, ", "), cause);
  }

  Status scale(const AppSpec& app, std::size_t instances) const {
    return change("PUT", url_of(app) + "?force=true", {{"instances", instances}});
  }

  Status scale_back(const AppSpec& app, const Placed& placed) const {
    // Left to itself, Marathon would kill the youngest instances, which are those that have just moved.
    const std::vector<std::string> ids = surplus_tasks(placed.definition, placed.zones, app.replicas);
    if (!ids.empty()) ZQ_RETURN_IF_ERROR(change("POST", "/v2/tasks/delete?scale=true&force=true", {{"ids", ids}}));
    if (placed.definition.instances == app.replicas + ids.size()) return {};
    return scale(app, app.replicas);
  }

  std::string why_unsettled(const AppSpec& app) const {
    const auto answer = send_to_any(scheduler_request("GET", "/v2/queue"));
    const auto queue = answer ? parse_marathon_queue(answer->body) : std::nullopt;
    if (!queue || !queue->contains(path_of(app))) return "the instances did not start or stop in time";
    const MarathonQueued& queued = queue->at(path_of(app));
    if (queued.delay > 0) return "Marathon delays the launch because instances have failed";
    if (queued.declined.empty()) return "Marathon still waits for offers";
    return fmt::format("Marathon declined the agents' offers ({})", fmt::join(names_of(queued.declined), ", "));
  }

  Result<json> constraints_of(const AppSpec& app, const DeployOptions& options) const {
    std::string field = options.zone_field;
    if (field.empty()) {
      ZQ_TRY(field, choose_zone_field(options.topology));
    }
    if (field == "none") return json::array();
    // Only MAX_PER means the same in all versions. GROUP_BY with a number forbids the move out of a lost zone. Without
    // one it is content with a single zone, and divides by zero on 1.11 (d2iq-archive/marathon#7269).
    return json::array({json::array({field, "MAX_PER", std::to_string(most_per_zone(cluster_, app.replicas))})});
  }

  // Returns "@zone" or the zone attribute, whichever more agents have, or "none".
  Result<std::string> choose_zone_field(const std::vector<TopologyClaim>& topology) const {
    ZQ_TRY(const SchedulerAnswer answer, send_to_any(scheduler_request("GET", "/v2/info")));
    const auto info = parse_marathon_info(answer.body);
    if (answer.status != 200 || !info || !info->release) return unexpected_answer("GET /v2/info", answer);
    std::set<NodeId> with_domain, with_attribute;
    std::string attribute = "none";
    for (const TopologyClaim& claim : topology) {
      if (claim.where.zone.empty() || !cluster_.nodes[claim.node].has_role("agent")) continue;
      const SystemSpec& system = *cluster_.find_system(claim.system);
      if (claim.where.by == "fault domain") {
        if (*info->release >= kFirstWithZones) with_domain.insert(claim.node);
      } else if (system.kind == "mesos") {
        with_attribute.insert(claim.node);
        attribute = option_text(system, "zone_label");
      }
    }
    return !with_domain.empty() && with_domain.size() >= with_attribute.size() ? "@zone" : attribute;
  }

  const Cluster& cluster_;
  AppNames names_;
};

}  // namespace

std::unique_ptr<Scheduler> make_scheduler(const Cluster& cluster, const SystemSpec& system, std::size_t node_count,
                                          SendToScheduler send) {
  return std::make_unique<MarathonScheduler>(cluster, system, node_count, std::move(send));
}

}  // namespace zq::marathon
