#include "controller/systems/described/clients.h"

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/systems/common/json.h"
#include "controller/systems/described/evaluator.h"
#include "controller/systems/in_pods.h"

namespace zq::described {
namespace {

using nlohmann::json;

class CanaryClient final : public Scheduler {
 public:
  CanaryClient(Result<Evaluator> evaluator, std::size_t node_count, SendToScheduler send)
      : Scheduler(node_count, std::move(send)), evaluator_(std::move(evaluator)) {}

  Result<std::string> deploy(const AppSpec& app, const DeployOptions& options) override {
    ZQ_RETURN_IF_ERROR(count(app));
    ZQ_TRY(const auto answer, call(&CanarySpec::deploy, app, options));
    if (answer.status / 100 != 2) return unexpected_answer("cannot deploy " + app.name, answer);
    return "";
  }

  Result<bool> remove(const AppSpec& app) override {
    ZQ_TRY(const auto existing, count(app));
    if (!existing) return false;
    ZQ_TRY(const auto answer, call(&CanarySpec::remove, app));
    if (answer.status / 100 != 2) return unexpected_answer("cannot remove " + app.name, answer);
    return true;
  }

  Result<std::optional<SchedulerCount>> count(const AppSpec& app) override {
    ZQ_TRY(const auto answer, call(&CanarySpec::status, app));
    // An error must not read as "no such app", or deploy() could replace an app of the user.
    const auto unexpected = unexpected_answer("cannot look up " + app.name, answer);
    if (answer.status / 100 != 2 && answer.status != 404) return unexpected;
    zonequake::Observation seen;
    seen.set_status(answer.status);
    seen.set_body(answer.body);
    json input = input_for(app, {});
    input.update(jq_input(seen));
    ZQ_TRY(const json result, evaluator_->evaluate(evaluator_->file.canary.result, input.dump()));
    if (result == false) return std::nullopt;
    if (!result.is_object()) return unexpected;
    if (json_bool(result, {"ours"}) != true) return not_ours(app, app.name);
    const double running = std::clamp(json_number(result, {"running"}).value_or(0), 0.0, 1e9);
    return SchedulerCount{.wanted = app.replicas, .running = static_cast<unsigned>(running)};
  }

 private:
  [[nodiscard]] json input_for(const AppSpec& app, const DeployOptions& options) const {
    const json command{options.load_program, "canary", "--app=" + app.name,
                       fmt::format("--port-first={}", app.port_first), fmt::format("--port-last={}", app.port_last)};
    json input = evaluator_->context(evaluator_->nodes.front());
    input["app"] = {{"name", app.name}, {"replicas", app.replicas}, {"labels", app.labels}, {"command", command}};
    return input;
  }

  Result<SchedulerAnswer> call(HttpSpec CanarySpec::* which, const AppSpec& app, const DeployOptions& options = {}) {
    if (!evaluator_) return std::unexpected(evaluator_.error());
    ZQ_TRY(const auto request, evaluator_->relative_request(evaluator_->file.canary.*which, evaluator_->nodes.front(),
                                                            input_for(app, options), {{"app", app.name}}));
    return send_to_any(request);
  }

  Result<Evaluator> evaluator_;
};

Result<WriteClient> client_on(const SystemNode& node, Evaluator& evaluator) {
  const ClientSpec& spec = evaluator.file.client;
  WriteClient writer{.node = node, .store = evaluator.system.kind, .endpoint = node.endpoint};
  *writer.settings.mutable_login() = evaluator.login(spec.env, node);
  for (const auto& [variable, path] : spec.secret_files) {
    if (const std::string file = evaluator.expand(path, node); !file.empty())
      (*writer.settings.mutable_secret_files())[variable] = file;
  }
  if (!spec.builtin.empty()) {
    writer.store = spec.builtin;
    writer.endpoint = evaluator.expand(spec.endpoint, node);
    for (const auto& [name, value] : evaluator.system.options) {
      if (contains(spec.options, name)) writer.endpoint += fmt::format(" {}={}", name, value);
    }
    if (writer.endpoint.starts_with("https://"))
      writer.settings.add_requests()->set_url(std::string(split(writer.endpoint, ' ').front()));
    if (!writer.endpoint.starts_with("unix:")) return writer;
    return fail(ErrorCode::kInput, "{}: cannot write to system '{}' through a Unix socket; use an http:// endpoint",
                evaluator.system.position.to_string(), evaluator.system.name);
  }
  zonequake::Client& client = *writer.settings.mutable_client() = spec.client;
  for (std::string& word : *client.mutable_command()) word = evaluator.expand(word, node);
  if (!client.command().empty() && !client.command(0).starts_with('/')) {
    return fail(ErrorCode::kInput, "{}: the client program '{}' needs its absolute path on the nodes",
                evaluator.file.path, client.command(0));
  }
  client.set_functions(evaluator.file.functions.value);
  json context = evaluator.context(node);
  if (client.command().empty()) context.update(evaluator.shared_context());  // a program has no expressions
  client.set_context(context.dump());
  for (const HttpSpec& http : spec.requests) {
    ZQ_TRY(*writer.settings.add_requests(), evaluator.request(http, node, nullptr));
  }
  return writer;
}

// Parses "HOST,HOST:PORT". An IPv6 address needs no brackets, since {ips} has none.
Result<std::vector<HostPort>> parse_client_servers(const SystemSpec& system, std::string_view text) {
  const std::size_t colon = text.rfind(':');
  const std::optional<std::uint16_t> port = parse_port(text.substr(colon + 1));
  std::vector<HostPort> servers;
  for (const std::string_view host : split(text.substr(0, colon), ',')) {
    const std::optional<HostPort> parsed = split_host_port(host, PortRule::kOptional);
    if (colon == std::string_view::npos || !port || !parsed) {
      return fail(ErrorCode::kInput, "the client of system '{}' has the invalid server '{}'; expected HOST:PORT",
                  system.name, text);
    }
    servers.push_back({parsed->host, *port});
  }
  return servers;
}

}  // namespace

Result<std::vector<WriteClient>> write_clients(const Cluster& cluster, const SystemSpec& system) {
  ZQ_TRY(Evaluator evaluator, Evaluator::make(cluster, system));
  const std::string& role = evaluator.file.client.role;
  std::vector<WriteClient> clients;
  for (const SystemNode& node : evaluator.nodes) {
    if (!role.empty() && !node.has_role(role)) continue;
    ZQ_TRY(clients.emplace_back(), client_on(node, evaluator));
  }
  if (!clients.empty()) return clients;
  return fail(ErrorCode::kInput, "{}: cannot write to system '{}': none of its nodes has the role {}",
              system.position.to_string(), system.name, role);
}

Result<ClientConnections> client_connections(const Cluster& cluster, const SystemSpec& system) {
  const MemberView view(cluster, system);
  ZQ_TRY(const Evaluator evaluator, Evaluator::make(view.cluster(), view.system()));
  const ClientSpec& spec = evaluator.file.client;
  ClientConnections connections;
  for (const SystemNode& node : evaluator.nodes) {
    if (!spec.role.empty() && !node.has_role(spec.role)) continue;
    for (const std::string& entry : spec.servers) {
      ZQ_TRY(const std::vector<HostPort> servers, parse_client_servers(system, evaluator.expand(entry, node)));
      for (const HostPort& server : servers) connections.emplace(view.agent_of(node.id), server);
    }
  }
  return connections;
}

std::unique_ptr<Scheduler> make_canary_client(const Cluster& cluster, const SystemSpec& system, std::size_t node_count,
                                              SendToScheduler send) {
  SystemSpec without_endpoint = system;  // `send` chooses it
  without_endpoint.endpoint.clear();
  return std::make_unique<CanaryClient>(Evaluator::make(cluster, without_endpoint), node_count, std::move(send));
}

}  // namespace zq::described
