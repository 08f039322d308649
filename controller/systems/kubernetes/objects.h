// The parts of Kubernetes objects that the adapter uses, and a copy of a collection that a watch keeps up to date.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/systems/common/json.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/kubernetes/workloads.h"

namespace zq::kubernetes {

// Each parse() accepts any JSON, and leaves the members empty that it lacks.

struct NodeState {
  std::vector<std::string> hosts;  // its name, host name and internal addresses
  std::map<std::string, std::string> labels;
  std::string ready;  // the status of the condition Ready: "True", "False" or "Unknown"
  // The effects of the taints that mark it as unreachable, not ready or out of service.
  std::set<std::string> taint_effects;

  static NodeState parse(const nlohmann::json& object);
};

struct LeaseState {
  std::string name;
  std::string holder;  // a host name, without the suffix that identifies the process
  double duration_s = 0;

  // Returns the duration, but at least the default of client-go, as the field is optional.
  [[nodiscard]] double lasts_s() const { return std::max(duration_s, 15.0); }
  static LeaseState parse(const nlohmann::json& object);
};

using PodQuery = zonequake::InstancesQuery::Instance;

struct PodState {
  std::string name, uid, node;
  AppOwner owner;
  LabelMap labels;
  // "running" (and ready), "unready", "pending", "terminating" or "ended". The phase alone says little: the pods of a
  // lost node stay Running.
  std::string state;
  bool unschedulable = false;
  bool has_address = false;
  bool runs = false;         // all of its containers, as its kubelet last reported
  bool is_starting = false;  // a container is within its startup probe, and none has restarted
  // For each container, a connection to the port of its readiness probe, or else of its liveness probe. That shows that
  // it runs, whether or not it is ready. A canary gets its probe's whole request.
  std::vector<PodQuery> queries;
  double restarts = 0;
  // How long it may stay on an unreachable node; empty = for ever.
  std::optional<double> toleration_s;
  double stop_grace_s = 0;

  static PodState parse(const nlohmann::json& object);
};

// A Deployment, StatefulSet, DaemonSet or ReplicaSet.
struct ControllerState {
  AppOwner owner;
  LabelMap labels;
  unsigned desired = 0;
  bool cannot_create_pods = false;

  static ControllerState parse(const nlohmann::json& object);
};

struct EndpointSliceState {
  std::string service;
  std::set<std::string> ready_pods;  // their UIDs

  static EndpointSliceState parse(const nlohmann::json& object);
};

struct ServiceState {
  std::string url;  // "tcp://CLUSTER-IP:PORT"; empty if it is headless or has no TCP port
  // It selects a pod by its name. It is then either that member's address, such as "db-0", and lost with it by design,
  // or a role that is pinned to it, such as "db-primary".
  bool is_member_address = false, is_pinned = false;

  static ServiceState parse(const nlohmann::json& object);
};

// The objects that a LIST_AND_WATCH stream has reported, by name.
template <class Object>
class Collection {
 public:
  // Is called with 1 after an object is added, and with -1 before it is removed or replaced.
  using Count = std::function<void(const Object&, int)>;

  // Applies a page of the list, an event of the watch or the end of the stream. Returns the object that a MODIFIED
  // event has changed, and null for anything else.
  const Object* take(const zonequake::Observation& seen, const Count& count = [](const Object&, int) {}) {
    const nlohmann::json message = is_ok(seen) ? parse_json(seen.body()) : nlohmann::json();
    const auto type = json_string(message, {"type"});
    const auto name = json_string(message, {"object", "metadata", "name"});
    if (json_array(message, {"items"}) != nullptr) {
      take_page(message, count);
    } else if (name && (type == "ADDED" || type == "MODIFIED" || type == "DELETED")) {
      if (const auto old = objects_.extract(*name)) count(old.mapped(), -1);
      if (type == "DELETED") return nullptr;
      const Object& changed = objects_[*name] = Object::parse(message.at("object"));
      count(changed, 1);
      return type == "MODIFIED" ? &changed : nullptr;
    } else if (type != "BOOKMARK") {
      invalidate();
    }
    return nullptr;
  }
  // Makes is_current() false until the next complete list.
  void invalidate() { is_current_ = false; }

  // Returns whether a complete list has arrived, and the watch after it has not ended.
  [[nodiscard]] bool is_current() const { return is_current_; }
  [[nodiscard]] const std::map<std::string, Object>& objects() const { return objects_; }

 private:
  void take_page(const nlohmann::json& page, const Count& count) {
    // All pages of one list have the same version.
    const auto version = json_string(page, {"metadata", "resourceVersion"});
    if (std::exchange(list_version_, version) != version) pages_.clear();
    for (const nlohmann::json& item : json_list(page, {"items"}))
      pages_[text_at(item, {"metadata", "name"})] = Object::parse(item);
    is_current_ = text_at(page, {"metadata", "continue"}).empty();
    if (!is_current_) return;
    for (const auto& [name, object] : objects_) count(object, -1);
    objects_ = std::exchange(pages_, {});
    for (const auto& [name, object] : objects_) count(object, 1);
  }

  std::map<std::string, Object> objects_, pages_;
  std::optional<std::string> list_version_;
  bool is_current_ = false;
};

}  // namespace zq::kubernetes
