#include "controller/platforms/kubernetes/api/release.h"

#include <filesystem>

#include "agent/base/base64.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/names.h"
#include "controller/fleet/authority.h"
#include "controller/fleet/credentials.h"
#include "controller/systems/kubernetes/fields.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr std::chrono::days kOperatorValid{7};
// How long a command waits for the API before it uses the saved copy.
constexpr Nanos kTimeoutWithCopy = std::chrono::seconds(3);

Result<HelmRelease> fetch_release(const kubernetes::Client& client, const std::string& name_space) {
  const std::string base = "/api/v1/namespaces/" + name_space;
  ZQ_TRY(const json secret, client.get(base + "/secrets/zonequake-operator"));
  ZQ_TRY(const json pods, client.list(base + "/pods?labelSelector=app.kubernetes.io/name%3Dzonequake-agent"));
  auto data = json_texts(secret, {"data"});
  ZQ_TRY(std::string identity, issue_identity(from_base64(data["tls.key"]) + "\n" + from_base64(data["tls.crt"]),
                                              {Role::kOperator, own_identity_name()}, kOperatorValid));
  return HelmRelease{std::move(identity), agent_pods(pods)};
}

std::filesystem::path release_file(const kubernetes::Context& context, const std::string& name_space) {
  return std::filesystem::path(audit_path())
      .replace_filename(fmt::format("release-{:016x}.json", short_hash(context.server + context.ca_pem + name_space)));
}

void save_release(const std::filesystem::path& file, const HelmRelease& release) {
  json copy{{"identity", release.identity_pem}};
  for (const auto& [node, pod] : release.agents)
    copy["agents"].push_back({{"node", node}, {"path", pod.path}, {"trusted", pod.trusted_pem}});
  std::error_code ignored;  // a read-only home directory must not prevent the command
  std::filesystem::create_directories(file.parent_path(), ignored);
  (void)replace_file(file, copy.dump(), Durable::kNo);
}

HelmRelease parse_release(const std::string& text) {
  const json copy = parse_json(text);
  HelmRelease release{text_at(copy, {"identity"}), {}};
  for (const json& agent : json_list(copy, {"agents"})) {
    auto fields = json_texts(agent, {});
    release.agents[fields["node"]] = {fields["path"], fields["trusted"]};
  }
  return release;
}

bool tolerates_node_loss(const json& pod) {
  using namespace kubernetes::fields;
  return !seconds_until_eviction(pod, kUnreachableTaint) && !seconds_until_eviction(pod, kNotReadyTaint);
}

}  // namespace

std::map<std::string, AgentPod> agent_pods(const json& pods) {
  std::map<std::string, AgentPod> agents;
  for (const json& pod : pods) {
    auto metadata = json_texts(pod, {"metadata"});
    const auto node = json_string(pod, {"spec", "nodeName"});
    if (!node || json_string(pod, {"status", "phase"}) == "Failed") continue;
    if (metadata.contains("deletionTimestamp") && agents.contains(*node)) continue;
    for (const json& status : json_list(pod, {"status", "initContainerStatuses"})) {
      const auto message = json_string(status, {"state", "terminated", "message"});
      if (!message || json_string(status, {"name"}) != "identity") continue;
      agents[*node] = {fmt::format("/api/v1/namespaces/{}/pods/{}", metadata["namespace"], metadata["name"]), *message};
    }
  }
  return agents;
}

ControllerPod controller_pod(const json& pod) {
  return {.node = text_at(pod, {"spec", "nodeName"}), .tolerates_node_loss = tolerates_node_loss(pod)};
}

HostPort server_of_relay(const json& pod) {
  std::vector<std::string> words;
  for (const json& container : json_list(pod, {"spec", "containers"})) {
    for (const char* const key : {"command", "args"}) {
      for (const json& argument : json_list(container, {key})) {
        const std::string text = text_at(argument, {});
        for (const std::string_view word : split(text, '=')) words.emplace_back(word);
      }
    }
  }
  const auto option = [&](const char* name, const std::string& by_default) {
    const auto found = std::ranges::find(words, name);
    if (found != words.end()) return found + 1 == words.end() ? std::string() : found[1];
    // A script may have the option in the middle of a word.
    const auto has_it = [&](const std::string& word) { return word.find(name) != std::string::npos; };
    return std::ranges::any_of(words, has_it) ? std::string() : by_default;
  };
  const std::string host = option("--proxy-server-host", "127.0.0.1");
  if (!IpAddress::parse(host) && !is_host_name(host)) return {};
  return {host, parse_port(option("--proxy-server-port", "8091")).value_or(0)};
}

Result<HelmRelease> saved_release(const kubernetes::Context& context, const std::string& name_space) {
  const auto text = read_file(release_file(context, name_space));
  if (!text) return fail(ErrorCode::kUnavailable, "this machine has no saved certificate");
  return parse_release(*text);
}

Result<HelmRelease> read_release(kubernetes::Client client, const std::string& name_space) {
  const kubernetes::Context& context = client.credentials().context();
  auto saved = saved_release(context, name_space);
  if (saved) client.set_timeout(kTimeoutWithCopy);
  auto release = fetch_release(client, name_space);
  if (release) {
    save_release(release_file(context, name_space), *release);
  } else if (saved && release.error().code == ErrorCode::kUnavailable) {
    return saved;
  }
  return release;
}

Result<ControlPath> read_api_path(const kubernetes::Client& client) {
  ControlPath path{.through_api = true};
  ZQ_TRY(const json nodes, client.list("/api/v1/nodes"));
  for (const json& node : nodes) {
    const auto port = json_number(node, {"status", "daemonEndpoints", "kubeletEndpoint", "Port"});
    // An exemption for port 0 would cover all ports.
    if (port >= 1 && port <= UINT16_MAX) path.ports.insert(static_cast<std::uint16_t>(*port));
  }
  std::set<HostPort> servers;
  for (const char* const label : {"k8s-app", "app"}) {
    ZQ_TRY(const json pods, client.list(fmt::format(
                                "/api/v1/namespaces/kube-system/pods?labelSelector={}%3Dkonnectivity-agent", label)));
    for (const json& pod : pods) {
      path.relays.insert(text_at(pod, {"spec", "nodeName"}));
      servers.insert(server_of_relay(pod));
    }
  }
  path.tunnels.emplace();
  const std::uint16_t api_port = parse_http_url(client.credentials().context().server).port;
  for (const HostPort& server : servers) {
    const bool is_apart = server.port != 0 && server.port != api_port;
    const FoundName found = is_apart ? look_up_names({server.host}, kLookUpTimeout).front() : FoundName();
    if (found.addresses.empty()) {
      path.tunnels.reset();
      break;
    }
    for (const IpAddress& address : found.addresses) {
      if (!address.means_this_machine()) path.tunnels->emplace(address, server.port);
    }
  }
  return path;
}

}  // namespace zq
