#include "controller/platforms/kubernetes/pod_api.h"

#include <optional>
#include <utility>

#include "controller/platforms/kubernetes/api/agent_accounts.h"
#include "controller/platforms/kubernetes/api/fault_targets.h"
#include "controller/platforms/kubernetes/api/member_pods.h"
#include "controller/systems/common/options.h"
#include "controller/systems/kubernetes/cluster_facts.h"

namespace zq::kubernetes {
namespace {

class KubeconfigLogin final : public ApiLogin {
 public:
  // The agents' accounts are in `name_space`.
  KubeconfigLogin(Client client, std::string name_space, std::optional<AgentAccounts> accounts = std::nullopt)
      : client_(std::move(client)), name_space_(std::move(name_space)), accounts_(std::move(accounts)) {}

  void attach(zonequake::HttpQuery& request, bool authorized) const override {
    if (request.url().starts_with('/')) {
      request.mutable_url()->insert(0, client_.credentials().context().server);
      client_.credentials().attach(request);  // a context without TLS has no identity
    } else if (accounts_ && request.url().starts_with("https:") && !authorized) {
      (request.insecure() ? accounts_->metrics : accounts_->observer)->attach(request);
    }
  }

  [[nodiscard]] std::uint64_t revision() const override {
    if (accounts_) return accounts_->observer->revision() + accounts_->metrics->revision();
    return client_.credentials().revision();
  }

  [[nodiscard]] Result<std::shared_ptr<const ApiLogin>> with_agents() const override {
    ZQ_TRY(AgentAccounts accounts, log_in_agents(client_, name_space_));
    return std::make_shared<KubeconfigLogin>(client_, name_space_, std::move(accounts));
  }

 private:
  const Client client_;
  const std::string name_space_;
  const std::optional<AgentAccounts> accounts_;
};

class PodApi final : public ClusterApi {
 public:
  PodApi(const Cluster& cluster, const Site* site) : ClusterApi(cluster), site_(site) {}

  Result<std::shared_ptr<const ApiLogin>> log_in(const SystemSpec& system) override {
    ZQ_TRY(Context context, load_context(system.access.kubeconfig, system.access.context));
    ZQ_TRY(Client client, Client::connect(std::move(context), cluster(), site_));
    return std::make_shared<KubeconfigLogin>(std::move(client), option_text(system, "namespace"));
  }

  Result<SelectedPods> list_pods(const std::vector<PodSelector>& selectors) override {
    ZQ_TRY(const Client client, connected());
    return list_selected_pods(client, cluster(), selectors);
  }

  Result<std::vector<ServicePort>> list_service_ports(const std::string& name_space) override {
    ZQ_TRY(const Client client, connected());
    return list_target_ports(client, name_space);
  }

  Result<std::vector<MemberPod>> list_members(const SystemSpec& system, Nanos timeout) override {
    ZQ_TRY(Client client, connected());
    client.set_timeout(timeout);
    ZQ_TRY(ListedMembers listed, list_member_pods(client, cluster(), system));
    return std::move(listed.pods);
  }

  Result<std::vector<Member>> list_nodes(const SystemSpec& scheduler) override {
    ZQ_TRY(const Client client, connected());
    ZQ_TRY(const nlohmann::json nodes, client.list("/api/v1/nodes"));
    return node_members(cluster(), scheduler, nodes);
  }

  Result<std::map<std::string, std::string>> read_secret(const std::string& name_space,
                                                         const std::string& name) override {
    ZQ_TRY(const Client client, connected());
    return read_secret_entries(client, name_space, name);
  }

 private:
  // A login may run a plugin, so it is kept.
  Result<Client> connected() {
    if (!client_) client_ = Client::connect(cluster(), site_);
    return client_;
  }

  const Site* const site_;
  Result<Client> client_ = fail(ErrorCode::kUnavailable, "not logged in");
};

}  // namespace

std::unique_ptr<ClusterApi> open_pod_api(const Cluster& cluster, const Site* site) {
  return std::make_unique<PodApi>(cluster, site);
}

}  // namespace zq::kubernetes
