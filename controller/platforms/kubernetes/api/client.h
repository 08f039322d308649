// A blocking client of the Kubernetes API, for commands and for the steps before a fault. During a run, the agents
// query the API servers instead; see controller/systems/kubernetes.
#pragma once

#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "controller/platforms/kubernetes/api/credentials.h"
#include "controller/site/site.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::kubernetes {

// Returns the cluster's system that runs pods, or null.
[[nodiscard]] const SystemSpec* pod_system(const Cluster& cluster);

// Copyable and thread-safe. Requests fail with kNotFound (404), kExists (409), kRefused (401 and 403), kInput (400 and
// 422) or kUnavailable, and the message has the server's reason. A request is repeated if the server asks for that.
class Client {
 public:
  // Loads the credentials, and sends no request yet; see load_context(). Fails with kInput. `stop` ends a login.
  static Result<Client> connect(const std::string& kubeconfig, const std::string& context,
                                const std::stop_token& stop = {});
  // Connects to the pod_system() of the cluster. `site` may be null. In a testbed, the requests come from the network
  // namespace of the first node.
  static Result<Client> connect(const Cluster& cluster, const Site* site);
  static Result<Client> connect(Context context, const Cluster& cluster, const Site* site);
  // Like the above, with credentials that are already loaded.
  Client(std::shared_ptr<const Credentials> credentials, const Cluster& cluster, const Site* site);

  [[nodiscard]] const Credentials& credentials() const { return *credentials_; }
  // Sets how long each later request of this copy may take. Not thread-safe.
  void set_timeout(Nanos timeout) { timeout_ = retry_timeout_ = timeout; }
  Result<nlohmann::json> get(const std::string& path) const { return send("GET", path); }
  // Returns a body that is not JSON, such as a log.
  Result<std::string> get_text(const std::string& path) const { return exchange("GET", path, nullptr); }
  // Returns an array with the items of all pages. The path may have a query.
  Result<nlohmann::json> list(const std::string& path) const;
  // Like list(), but keeps only one page in memory.
  Status for_each(const std::string& path, const std::function<void(nlohmann::json item)>& visit) const;
  // Asks whether RBAC allows a request. `resource` may be like "pods/log", and an empty namespace stands for all.
  Result<bool> may(const std::string& verb, const std::string& group, const std::string& resource,
                   const std::string& name_space) const;
  // The body of a PATCH is a JSON merge patch.
  Result<nlohmann::json> send(const std::string& method, const std::string& path,
                              const nlohmann::json& body = nullptr) const;

 private:
  explicit Client(std::shared_ptr<const Credentials> credentials) : credentials_(std::move(credentials)) {}
  Result<std::string> exchange(const std::string& method, const std::string& path, const nlohmann::json& body) const;

  std::shared_ptr<const Credentials> credentials_;
  std::string netns_;  // empty = that of the calling thread
  Nanos timeout_ = std::chrono::seconds(15);
  Nanos retry_timeout_ = std::chrono::minutes(1);  // with a server that asks to retry
};

}  // namespace zq::kubernetes
