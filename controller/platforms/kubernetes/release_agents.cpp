#include "controller/platforms/kubernetes/release_agents.h"

#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "agent/os/names.h"
#include "controller/platforms/kubernetes/api/port_forward.h"
#include "controller/platforms/kubernetes/api/release.h"

namespace zq::kubernetes {
namespace {

std::string namespace_of_release(const SystemSpec& system) {
  const auto named = system.options.find("namespace");
  return named == system.options.end() ? kOwnNamespace : named->second;
}

class ReleaseAgents final : public ManagedAgents {
 public:
  ReleaseAgents(const SystemSpec& system, std::set<std::uint16_t> ports, const ApiUse& api)
      : name_space_(namespace_of_release(system)), ports_(std::move(ports)), forwards_after_(api.forwards_after) {
    const AccessSpec& access = system.access;
    if (api.is_allowed) {
      client_ = Client::connect(access.kubeconfig, access.context, api.stop);
      release_ = client_.and_then([&](const Client& client) { return read_release(client, name_space_); });
    } else {
      release_ = load_context(access.kubeconfig, access.context).and_then([&](const Context& context) {
        return saved_release(context, name_space_);
      });
    }
  }

  [[nodiscard]] bool has_agent_on(const std::string& node) const override { return pod_on(node).has_value(); }

  Result<AgentRoute> route(const std::string& node, const std::string& address) override {
    ZQ_TRY(const AgentPod pod, pod_on(node));
    const auto endpoint = split_host_port(address);
    if (!endpoint || !forwarder_) return AgentRoute{address, pod.trusted_pem, release_->identity_pem};
    std::string& local = forwarded_[node];
    if (local.empty()) {
      ZQ_TRY(local, forwarder_->forward(pod.path, endpoint->port));
    }
    return AgentRoute{local, pod.trusted_pem, release_->identity_pem};
  }

  [[nodiscard]] std::optional<Nanos> forwards_after() const override {
    if (!client_ || !release_ || release_->agents.empty()) return std::nullopt;
    const bool is_service_account = client_->credentials().context().name.empty();
    return is_service_account ? std::nullopt : std::optional(forwards_after_);
  }

  void forward() override {
    const Credentials& credentials = client_->credentials();
    forwarder_ =
        std::make_unique<PortForwarder>(credentials.context(), [&credentials] { return credentials.current(); });
  }

  [[nodiscard]] std::string forwarding_failure(const std::string& node) const override {
    const Result<AgentPod> pod = pod_on(node);
    const std::string why = forwarder_ && pod ? forwarder_->failure(pod->path) : "";
    return why.empty() ? "" : "; port forwarding through the API server failed: " + why;
  }

  [[nodiscard]] Result<ControlPath> control_path() const override {
    if (!client_) return ControlPath{};
    ZQ_TRY(ControlPath path, forwarder_ ? read_api_path(*client_) : ControlPath{});
    if (std::getenv("KUBERNETES_SERVICE_HOST") == nullptr) return path;
    // A pod's host name is its name by default. A pod that cannot be read counts as one without tolerations.
    const auto own = client_->get(
        fmt::format("/api/v1/namespaces/{}/pods/{}", client_->credentials().context().name_space, own_host_name()));
    path.pod = own ? controller_pod(*own) : ControllerPod{};
    path.ports.insert(ports_.begin(), ports_.end());
    return path;
  }

 private:
  // Returns the node's agent pod, or why there is none.
  [[nodiscard]] Result<AgentPod> pod_on(const std::string& node) const {
    if (release_ && release_->agents.contains(node)) return release_->agents.at(node);
    if (release_) {
      return fail(ErrorCode::kInput,
                  "cannot connect to the agent of {}: no agent pod has started on that node; see "
                  "`kubectl get pods -n {} -o wide`",
                  node, name_space_);
    }
    const Error& error = release_.error();
    const char* remedy = "";
    if (error.code == ErrorCode::kNotFound) remedy = "; install zonequake's Helm chart there";
    if (error.code == ErrorCode::kRefused) remedy = "; add your user to the chart's value 'operators'";
    return fail(ErrorCode::kInput, "cannot get access to the agents in namespace {}: {}{}", name_space_, error.message,
                remedy);
  }

  const std::string name_space_;
  const std::set<std::uint16_t> ports_;
  const Nanos forwards_after_;
  Result<Client> client_ = fail(ErrorCode::kUnavailable, "not logged in");
  Result<HelmRelease> release_;
  std::unique_ptr<PortForwarder> forwarder_;      // uses the credentials of `client_`
  std::map<std::string, std::string> forwarded_;  // the local address for each node
};

}  // namespace

std::unique_ptr<ManagedAgents> find_release_agents(const Cluster& cluster, const std::vector<std::string>& addresses,
                                                   const ApiUse& api) {
  std::set<std::uint16_t> ports;
  for (const std::string& address : addresses) {
    if (const auto endpoint = split_host_port(address)) ports.insert(endpoint->port);
  }
  if (ports.empty()) return nullptr;
  return std::make_unique<ReleaseAgents>(*pod_system(cluster), std::move(ports), api);
}

}  // namespace zq::kubernetes
