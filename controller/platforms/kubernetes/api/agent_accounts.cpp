#include "controller/platforms/kubernetes/api/agent_accounts.h"

#include "controller/systems/files.h"
#include "controller/systems/kubernetes/canary.h"

namespace zq::kubernetes {
namespace {

// A token is renewed after half of this, so it outlasts a fault of an hour in which the API issues no other.
constexpr std::chrono::seconds kAgentTokenLife = std::chrono::hours(2);

Result<AgentAccounts> log_in_accounts(const Client& client, const std::string& name_space) {
  const auto log_in = [&](const std::string& account) {
    const std::string path = collection_path("v1", name_space, "serviceaccounts/" + account + "/token");
    return Credentials::from_issuer(client.credentials().context(), [client, path] {
      return client.send("POST", path, {{"spec", {{"expirationSeconds", kAgentTokenLife.count()}}}});
    });
  };
  AgentAccounts accounts;
  // Only administrators get a token of the account that watches all namespaces.
  auto observer = log_in("zonequake-cluster-observer");
  if (!observer && observer.error().code != ErrorCode::kUnavailable) observer = log_in("zonequake-observer");
  ZQ_TRY(accounts.observer, std::move(observer));
  ZQ_TRY(accounts.metrics, log_in("zonequake-metrics"));
  return accounts;
}

}  // namespace

Result<AgentAccounts> log_in_agents(const Client& client, const std::string& name_space) {
  auto of_chart = log_in_accounts(client, name_space);
  if (of_chart || of_chart.error().code == ErrorCode::kUnavailable) return of_chart;
  if (auto applied = log_in_accounts(client, "kube-system")) return applied;
  return fail(ErrorCode::kRefused,
              "cannot get tokens for the masters' agents: {}; install zonequake's Helm chart, or run `kubectl apply -f "
              "{}/recipes/kubernetes.d/accounts.yaml`",
              of_chart.error().message, data_dir());
}

}  // namespace zq::kubernetes
