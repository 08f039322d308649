#include "controller/inspect/discover/crawl.h"

#include <algorithm>
#include <deque>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "controller/check/rules.h"
#include "controller/systems/common/endpoint.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

// Returns the endpoint's host, which may be a placeholder, or "" for a Unix socket.
std::string endpoint_host(const std::string& endpoint) {
  return endpoint.starts_with("unix:") ? "" : host_of_address(endpoint);
}

std::string endpoint_at(std::string endpoint, const std::string& host) {
  const std::string old = host_in_url(endpoint_host(endpoint));
  const std::size_t slashes = endpoint.find("//");
  if (!old.empty())
    endpoint.replace(endpoint.find(old, slashes == std::string::npos ? 0 : slashes), old.size(), host_in_url(host));
  return endpoint;
}

bool is_server_node(const DraftNode& node) {
  return node.roles.contains("master") || node.roles.contains("scheduler") || node.roles.contains("coordinator");
}

class Crawler {
 public:
  Crawler(const std::vector<SystemSource>& sources, const std::vector<AgentNode>& agents, const CrawlWorld& world)
      : sources_(sources), agents_(agents), world_(world) {
    for (const AgentNode& agent : agents) {
      DraftNode& node = agent_nodes_.emplace_back();
      node.name = agent.name;
      node.addresses = agent.addresses;
    }
  }

  Result<Draft> run(const DraftHints& hints) {
    for (const SystemSource& source : sources_) {
      visited_.insert(key_of(source));
      ZQ_TRY(RollCall roll, query(source));
      for (const auto& [system, why] : roll.silent) {
        notes_.push_back(fmt::format("{} at {} reported no node: {}", system, source.endpoint, why));
      }
      take(source, std::move(roll));
    }
    ZQ_RETURN_IF_ERROR(follow_referrals());
    ZQ_RETURN_IF_ERROR(seek_standbys(merge(hints)));
    for (const auto& [kind, server] : unreached_) {
      notes_.push_back(
          fmt::format("cannot query {0} at {1}: {2}; the file may lack {3}; if it needs another address "
                      "or a login, add an argument {0}=ENDPOINT,credentials=SECRET",
                      kind, server.source.endpoint, server.error, server.lists));
    }
    Draft draft = merge(hints);
    for (DraftSystem& system : draft.systems) {
      system.source.endpoint = generalise(system.source.endpoint, draft.nodes);
      note_unlisted_servers(draft, system);
    }
    for (std::string& note : notes_) note = to_plain_text(note);
    draft.notes.insert(draft.notes.begin(), notes_.begin(), notes_.end());
    return draft;
  }

 private:
  // A referral that led nowhere.
  struct Unreached {
    SystemSource source;
    std::string lists, error;
  };

  void look_up(std::vector<std::string> names) {
    std::erase_if(names, [this](const std::string& name) { return !is_host_name(name) || addresses_.contains(name); });
    if (names.empty()) return;
    for (const std::string& name : names) addresses_[name] = std::nullopt;
    for (const auto& [name, address] : world_.look_up(names)) addresses_[name] = address;
  }

  std::optional<IpAddress> address_of(const std::string& host) {
    if (const auto address = IpAddress::parse(host)) return *address;
    look_up({host});
    return addresses_[host];
  }

  std::string by_address(const std::string& endpoint) {
    const auto address = address_of(endpoint_host(endpoint));
    return address ? endpoint_at(endpoint, address->to_string()) : endpoint;
  }

  // Works like general_endpoint(), and also for an alias of a node, unless a certificate may need that name.
  std::string generalise(const std::string& endpoint, const std::vector<DraftNode>& nodes) {
    std::string general = general_endpoint(endpoint, nodes);
    if (general != endpoint || endpoint.starts_with("https:")) return general;
    general = general_endpoint(by_address(endpoint), nodes);
    return contains(general, '{') ? general : endpoint;
  }

  // Returns a text that is the same for all sources that lead to the same query.
  std::string key_of(const SystemSource& source) {
    std::string endpoint = general_endpoint(by_address(source.endpoint), agent_nodes_);
    replace_all(endpoint, "{name}", "{ip}");
    if (endpoint.ends_with('/')) endpoint.pop_back();
    return source.kind + "=" + endpoint;
  }

  Result<RollCall> query(SystemSource source) {
    source.endpoint = generalise(source.endpoint, agent_nodes_);
    return world_.query(source, address_of(endpoint_host(source.endpoint)));
  }

  // Returns how to query a server that the one at `origin` has named.
  SystemSource source_of(const Referrals::Server& server, const SystemSource& origin) const {
    SystemSource source{.name = server.kind, .kind = server.kind, .endpoint = server.endpoint, .settings = {}};
    if (const std::string host = endpoint_host(server.endpoint); host == "localhost" || host == "127.0.0.1") {
      source.endpoint = endpoint_at(server.endpoint, endpoint_host(origin.endpoint));
    }
    const auto given = std::ranges::find(sources_, server.kind, &SystemSource::kind);
    if (given == sources_.end()) return source;
    source.settings = given->settings;
    // Servers name their leader without a scheme, and credentials must not leave TLS.
    if (given->endpoint.starts_with("https:")) replace_all(source.endpoint, "http://", "https://");
    return source;
  }

  void take(const SystemSource& source, RollCall roll) {
    const Referrals& referrals = roll.referrals[source.name];
    for (const Referrals::Server& server : referrals.servers)
      pending_.emplace_back(source_of(server, source), server.lists);
    if (roll.members.empty()) return;
    for (const std::string& gap : referrals.gaps) add_once(notes_, source.name + ": " + gap);
    server_counts_[source.kind] = std::max(server_counts_[source.kind], referrals.server_count);
    listed_.push_back({source, std::move(roll.members[source.name])});
  }

  Status follow_referrals() {
    for (; !pending_.empty(); pending_.pop_front()) {
      const auto [source, lists] = pending_.front();
      if (!visited_.insert(key_of(source)).second) continue;
      Result<RollCall> roll = query(source);
      if (!roll && roll.error().code == ErrorCode::kCancelled) return std::unexpected(roll.error());
      if (!roll || roll->members.empty()) {
        unreached_.emplace(source.kind,
                           Unreached{source, lists, roll ? roll->silent[source.name] : roll.error().message});
      }
      if (roll) take(source, std::move(*roll));
    }
    return {};
  }

  // Returns whether the server has the name of a leader that was not reached, which may resolve only in the cluster.
  bool is_unreached_leader(const SystemSource& source, const RollCall& roll) const {
    if (!unreached_.contains(source.kind) || !roll.members.contains(source.name)) return false;
    return contains(names_of(roll.members.at(source.name)), endpoint_host(unreached_.at(source.kind).source.endpoint));
  }

  // Tries the port of each system whose standbys are listed nowhere on the machines of all known servers.
  Status seek_standbys(const Draft& draft) {
    const std::set<std::string> known = visited_;
    // The last one is the leader. The user's endpoint may be a proxy with another port.
    std::map<std::string, SystemSource> patterns;
    for (const auto& [kind, server] : unreached_) patterns[kind] = server.source;
    for (const ListedSystem& system : listed_) patterns[system.source.kind] = system.source;
    for (const auto& [kind, pattern] : patterns) {
      if (find_kind(kind)->servers_know_each_other) continue;
      for (const DraftNode& node : draft.nodes) {
        if (!is_server_node(node) || node.addresses.empty()) continue;
        const bool needs_name = pattern.endpoint.starts_with("https:") && is_host_name(endpoint_host(pattern.endpoint));
        SystemSource source = pattern;
        source.endpoint = endpoint_at(pattern.endpoint, needs_name ? node.name : node.addresses.front().to_string());
        if (!visited_.insert(key_of(source)).second) continue;
        ZQ_TRY(RollCall roll, query(source));
        // A server with another leader belongs to another cluster that shares the machines.
        const auto is_our_leader = [&](const Referrals::Server& server) {
          return server.kind == source.kind && known.contains(key_of(source_of(server, source)));
        };
        if (is_unreached_leader(source, roll)) {
          unreached_.erase(kind);
          take(source, std::move(roll));
        } else if (std::ranges::any_of(roll.referrals[source.name].servers, is_our_leader)) {
          take(source, std::move(roll));
        }
      }
    }
    return {};
  }

  // Gives the members that have only a name an address, so that no machine is listed twice. What another system says
  // comes before DNS, which may return a public address.
  void complete_addresses(std::vector<ListedSystem>& systems) {
    std::map<std::string, std::vector<IpAddress>> reported;
    std::vector<Member*> named;
    for (ListedSystem& system : systems) {
      const auto queried = IpAddress::parse(endpoint_host(system.source.endpoint));
      const bool lists_itself = !find_kind(system.source.kind)->servers_know_each_other;
      for (Member& member : system.members) {
        if (member.name.empty()) continue;
        // A server that lists no others can only be the one that was queried.
        if (queried && lists_itself && !member.node && member.addresses.empty() && !contains(member.roles, "agent"))
          member.addresses = {*queried};
        if (!std::ranges::all_of(member.addresses, rules::is_unroutable)) {
          reported.emplace(member.name, member.addresses);
        } else if (!member.node && std::ranges::count(agents_, member.name, &AgentNode::name) == 0) {
          named.push_back(&member);
        }
      }
    }
    std::vector<std::string> unknown;
    for (const Member* const member : named) {
      if (!reported.contains(member->name)) add_once(unknown, member->name);
    }
    look_up(unknown);
    for (Member* const member : named) {
      if (reported.contains(member->name)) {
        member->addresses = reported.at(member->name);
      } else if (const auto address = address_of(member->name)) {
        member->addresses = {*address};
      }
    }
  }

  Draft merge(const DraftHints& hints) {
    std::vector<ListedSystem> systems = listed_;
    complete_addresses(systems);
    return make_draft(agents_, systems, hints);
  }

  void note_unlisted_servers(const Draft& draft, const DraftSystem& system) {
    const std::string& kind = system.source.kind;
    if (find_kind(kind)->servers_know_each_other) return;
    const std::string role = system.roles.contains("master") ? "master" : "scheduler";
    std::size_t found = 0;
    for (const std::size_t node : system.nodes) found += draft.nodes[node].roles.count(role);
    const std::size_t expected = server_counts_[kind];
    if (expected > 0 && found >= expected) return;
    notes_.push_back(fmt::format(
        "{0}: found {1}{2}; a standby is missing if it is down or on a machine of its own; add an argument "
        "{0}=ENDPOINT for each",
        kind, plural(found, role), expected > 0 ? fmt::format(", but the quorum suggests {}", expected) : ""));
  }

  const std::vector<SystemSource>& sources_;
  const std::vector<AgentNode>& agents_;
  const CrawlWorld& world_;
  std::vector<DraftNode> agent_nodes_;
  std::map<std::string, std::optional<IpAddress>> addresses_;  // by host name
  std::set<std::string> visited_;                              // see key_of()
  std::deque<std::pair<SystemSource, std::string>> pending_;   // with Referrals::Server::lists
  std::map<std::string, Unreached> unreached_;                 // the first of each kind
  std::vector<ListedSystem> listed_;
  std::map<std::string, std::size_t> server_counts_;  // by kind
  std::vector<std::string> notes_;
};

}  // namespace

Result<Draft> crawl(const std::vector<SystemSource>& sources, const std::vector<AgentNode>& agents,
                    const DraftHints& hints, const CrawlWorld& world) {
  return Crawler(sources, agents, world).run(hints);
}

}  // namespace zq
