#include "controller/platforms/compose/fix/changes.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/platforms/compose/containers.h"
#include "controller/systems/common/json.h"
#include "experiments/format/plain_words.h"

namespace zq::compose {
namespace {

bool is_list_of_words(std::string_view url) { return !url.contains("://") && url.contains("host="); }

// A password may have a '?', so the query begins after the login. A query's own '@' follows an '='.
std::size_t start_of_query(std::string_view url) {
  const std::size_t at = url.rfind('@');
  return url.find('?', at == std::string_view::npos || url.find('=', url.find('?')) < at ? 0 : at);
}

// Returns "a:1,b:2", or "tcp(a:1)" for Go's MySQL driver. A user or a database may have the name of another host.
std::string_view hosts_in_url(std::string_view url) {
  if (is_list_of_words(url)) {
    url.remove_prefix(url.find("host=") + std::string_view("host=").size());
    return url.substr(0, url.find(' '));
  }
  url = url.substr(0, start_of_query(url));
  if (url.contains("://")) url.remove_prefix(url.find("://") + 3);
  url.remove_prefix(url.rfind('@') + 1);
  return url.substr(0, url.find('/'));
}

class ChangeChooser {
 public:
  ChangeChooser(const Cluster& cluster, std::span<const FixChange> tried)
      : cluster_(cluster), model_(parse_json(cluster.compose()->model)), tried_(tried) {}

  void add(const FixNeed& need) {
    const std::vector<Container> containers = planned_containers(model_);
    const auto owner = std::ranges::find(containers, need.node, &Container::name);
    if (owner == containers.end()) return;
    bool is_carried = false, has_other_remedy = false;
    for (const UsedLibrary& library : need.libraries) {
      for (const LibraryRemedy& remedy : library.spec.remedies) {
        // Replicas have the libraries of the first, but may be services of their own.
        const std::string& service = library.node == need.node ? library.service : owner->service;
        const std::vector<FixChange> carriers = carriers_of(remedy, library.spec, service, need.store_node);
        for (const FixChange& change : carriers) is_carried |= offer(change);
        has_other_remedy |= carriers.empty();
      }
    }
    if (is_carried) return;
    FixChange change{.service = owner->service, .stands_in = has_other_remedy};
    switch (need.flaw) {
      case ClientFlaw::kSilence:
        change.way = FixWay::kKernelTimers;
        change.settings = short_kernel_timers();
        break;
      case ClientFlaw::kOldPrimary:
        change = {.way = FixWay::kOldPrimaryCloses, .service = {}};
        break;
      case ClientFlaw::kExit:
        change.way = FixWay::kRestart;
        break;
    }
    offer(change);
  }

  std::vector<FixChange> chosen;

 private:
  // Returns whether it is new.
  bool offer(const FixChange& change) {
    const auto is_same = [&](FixChange other) {
      other.stands_in = change.stands_in;
      return other == change;
    };
    if (std::ranges::any_of(tried_, is_same)) return false;
    if (std::ranges::none_of(chosen, is_same)) chosen.push_back(change);
    return true;
  }

  // A service may have URLs of several stores of one kind.
  [[nodiscard]] bool names_store(std::string_view url, const std::string& store_node) const {
    return std::ranges::any_of(parts_between(hosts_in_url(url), "'(),:"), [&](std::string_view word) {
      const auto named = cluster_.servers.find(lower_case(word));
      return named != cluster_.servers.end() &&
             std::ranges::any_of(named->second, [&](NodeId id) { return cluster_.nodes[id].name == store_node; });
    });
  }

  [[nodiscard]] std::vector<FixChange> carriers_of(const LibraryRemedy& remedy, const LibrarySpec& library,
                                                   const std::string& service, const std::string& store_node) const {
    std::vector<FixChange> changes;
    for (const auto& variable : members_at(model_, {"services", service, "environment"}).items()) {
      const std::string url = text_at(variable.value(), {});
      const auto has_form = [&](const std::string& form) { return url.contains(form); };
      if (!remedy.parameters.empty() && std::ranges::any_of(library.urls, has_form) && names_store(url, store_node) &&
          with_settings(url, remedy.parameters) != url)
        changes.push_back({FixWay::kUrl, service, variable.key(), remedy.parameters});
    }
    if (changes.empty() && !remedy.variables.empty())
      changes.push_back({FixWay::kVariable, service, "", remedy.variables});
    return changes;
  }

  const Cluster& cluster_;
  const nlohmann::json model_;
  const std::span<const FixChange> tried_;
};

}  // namespace

Status check_can_change(const Cluster& cluster) {
  if (cluster.compose() != nullptr && !cluster.is_attached()) return {};
  return fail(ErrorCode::kInput, "cannot try a fix, as that changes only a copy of a Compose project; {}",
              cluster.compose() == nullptr ? "omit --fix" : "stop the running project, or omit --fix");
}

std::vector<FixChange> next_changes(const Cluster& cluster, std::span<const FixNeed> needs,
                                    std::span<const FixChange> tried) {
  ChangeChooser chooser(cluster, tried);
  for (const FixNeed& need : needs) chooser.add(need);
  return std::move(chooser.chosen);
}

std::string with_settings(const std::string& url, const ClientSettings& settings) {
  const bool has_words = is_list_of_words(url);
  const std::size_t query = start_of_query(url);
  const std::string rest = has_words ? url : query == std::string::npos ? "" : url.substr(query + 1);
  std::vector<std::string> parts;
  for (const std::string_view part : split(rest, has_words ? ' ' : '&')) {
    if (!rest.empty()) parts.emplace_back(part);
  }
  for (const auto& [name, value] : settings) {
    const auto old = std::ranges::find_if(parts, [&](const std::string& part) { return part.starts_with(name + "="); });
    (old == parts.end() ? parts.emplace_back() : *old) = name + "=" + value;
  }
  return has_words ? fmt::to_string(fmt::join(parts, " "))
                   : fmt::format("{}?{}", url.substr(0, query), fmt::join(parts, "&"));
}

nlohmann::json override_of(const Cluster& cluster, std::span<const FixChange> changes) {
  const nlohmann::json model = parse_json(cluster.compose()->model);
  nlohmann::json services = nlohmann::json::object();
  for (const FixChange& change : changes) {
    switch (change.way) {
      case FixWay::kUrl: {
        nlohmann::json& url = services[change.service]["environment"][change.variable];
        if (url.is_null()) url = text_at(model, {"services", change.service, "environment", change.variable});
        url = with_settings(url.get<std::string>(), change.settings);
        break;
      }
      case FixWay::kVariable:
      case FixWay::kKernelTimers:
        services[change.service][change.way == FixWay::kVariable ? "environment" : "sysctls"].update(change.settings);
        break;
      case FixWay::kRestart:
        services[change.service]["restart"] = "unless-stopped";
        break;
      case FixWay::kOldPrimaryCloses:
        break;
    }
  }
  return {{"services", std::move(services)}};
}

void apply_changes(std::span<const FixChange> changes, Cluster& cluster) {
  if (changes.empty()) return;
  std::string& text = cluster.testbed->compose->model;
  nlohmann::json model = parse_exact_json(text);
  model.merge_patch(override_of(cluster, changes));
  text = model.dump();
}

}  // namespace zq::compose
