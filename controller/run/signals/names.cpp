#include "controller/run/signals/names.h"

#include <fmt/ranges.h>

#include <map>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "results/records/digest.h"

namespace zq {
namespace {

using UsedNames = std::vector<std::set<SignalHub::UsedName>>;

std::vector<std::vector<std::string>> host_names_of(const UsedNames& used) {
  std::vector<std::vector<std::string>> names;
  for (const auto& of_node : used) {
    std::set<std::string> each;
    for (const SignalHub::UsedName& used_name : of_node) each.insert(used_name.name);
    names.emplace_back(each.begin(), each.end());
  }
  return names;
}

// Returns the hosts that the query connects to. Some entries are empty or IP addresses.
std::vector<std::string> hosts_of(const NodeQuery& node_query) {
  std::vector<std::string> hosts = node_query.hosts;
  const auto add_request = [&hosts](const zonequake::HttpQuery& request) {
    if (request.unix_socket().empty()) hosts.push_back(parse_http_url(request.url()).host);
  };
  const zonequake::Query& query = node_query.query;
  if (query.has_http()) add_request(query.http());
  if (query.has_stream()) add_request(query.stream().request());
  for (const zonequake::HttpQuery& request : query.load().requests()) add_request(request);
  for (const auto& step : query.service().journey().steps()) {
    for (const auto* const part : {&step, &step.read_back(), &step.remove()}) add_request(part->http());
  }
  hosts.insert(hosts.end(),
               {query.tcp().host(), query.four_letter().host(), query.exec().host(), query.canary().host()});
  return hosts;
}

}  // namespace

std::string trouble_in(const zonequake::Observation& observation) {
  constexpr int kFirstError = 400;
  if (observation.error().empty() && observation.status() >= kFirstError) {
    // A JSON error is short and says why, unlike the start of a page.
    const std::string& body = observation.body();
    return fmt::format("HTTP status {}{}", observation.status(),
                       body.starts_with('{') ? ": " + to_plain_text(first_line(body)) : "");
  }
  return observation.error().substr(0, observation.error().find('\n'));
}

std::string user_of(const SystemSpec& system) {
  if (system.endpoint.empty()) return fmt::format("{}: system '{}'", system.position.to_string(), system.name);
  return fmt::format("{}: system '{}' with endpoint '{}'", system.endpoint_position.to_string(), system.name,
                     system.endpoint);
}
std::string user_of(const ServiceSpec& service) { return fmt::format("service '{}'", service.name); }
std::string user_of(const SignalSpec& signal) {
  return fmt::format("{}: signal '{}'", signal.position.to_string(), signal.name);
}

void add_targets(const std::vector<NodeQuery>& queries, const std::vector<std::vector<zonequake::HostName>>& pinned,
                 const std::string& use, std::vector<SignalHub::Target>& targets) {
  for (const NodeQuery& query : queries) {
    std::vector<std::string> hosts = hosts_of(query);
    for (const std::string& argument : query.query.exec().argv()) {
      // Clients such as etcdctl take a list of URLs, and accept paths that a URL parser rejects.
      for (const std::string_view item : split(argument, ',')) {
        const std::string word(item.substr(0, item.find(' ')));
        hosts.push_back(IpAddress::parse(word) ? word : parse_http_url(word).host);
      }
    }
    std::erase(hosts, std::string());
    for (const std::string& host : hosts) targets.push_back({query.node, host, use});
    if (query.node >= pinned.size()) continue;
    for (const zonequake::HostName& name : pinned[query.node]) {
      if (!contains(hosts, name.name())) continue;
      for (const std::string& address : name.addresses()) targets.push_back({query.node, address, use});
    }
  }
}

std::vector<std::string> names_used(const NodeQuery& query) {
  std::vector<std::string> names;
  for (const std::string& host : hosts_of(query)) {
    if (is_host_name(host) && host != "localhost") add_once(names, host);
  }
  return names;
}

NameFindings pin_names(const Cluster& cluster, Fleet& fleet, SignalHub& hub) {
  const UsedNames used = hub.used_names();
  const auto replies = fleet.look_up(host_names_of(used), kLookUpTimeout);
  std::vector<std::vector<zonequake::HostName>> pinned(replies.size());
  std::map<std::string, std::vector<std::string>> users;    // lookup result -> nodes
  std::map<std::string, std::vector<std::string>> missing;  // error message -> nodes
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (used[i].empty()) continue;
    const std::string& node = cluster.nodes[i].name;
    std::map<std::string, std::string> errors;  // by name
    for (const SignalHub::UsedName& used_name : used[i])
      errors[used_name.name] = replies[i] ? "no DNS result from the agent" : replies[i].error().message;
    const zonequake::LookUpReply reply = replies[i] ? *replies[i] : zonequake::LookUpReply();
    for (const zonequake::HostName& found : reply.names()) {
      errors[found.name()] = found.error();
      if (found.addresses().empty()) continue;
      users[fmt::format("{} resolves to {}", found.name(), fmt::join(found.addresses(), ", "))].push_back(node);
      pinned[i].push_back(found);
    }
    for (const SignalHub::UsedName& used_name : used[i]) {
      if (errors[used_name.name].empty()) continue;
      missing[fmt::format("{} cannot resolve '{}' ({})", used_name.user, used_name.name, errors[used_name.name])]
          .push_back(node);
    }
  }
  hub.pin_names(std::move(pinned));
  NameFindings findings;
  const Digest digest(cluster.nodes);
  for (const auto& [what, nodes] : users) findings.pinned.push_back(fmt::format("{} on {}", what, digest.list(nodes)));
  for (const auto& [what, nodes] : missing)
    findings.problems.push_back(fmt::format("{} on {}", what, digest.list(nodes)));
  return findings;
}

}  // namespace zq
