#include "tests/unit/results/verdict/expectations/synthetic_run.h"

#include <algorithm>
#include <cctype>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "agent/base/list.h"
#include "results/verdict/expectations/compiled_expression.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

constexpr double kReadBackSeconds = 10;  // after the start of the recovery

std::vector<std::string> split_at(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream >> std::ws, part, separator);) parts.push_back(part);
  return parts;
}

bool is_counter(const std::string& signal) {
  return signal == "write.attempted" || signal == "write.acknowledged" || signal == "launch.started";
}

std::optional<double> parse_change_value(const std::string& text, const std::string& title) {
  if (text == "unknown") return std::nullopt;
  if (!text.starts_with('N')) return std::stod(text);
  const double n = std::stod(title.substr(title.find_first_of("0123456789")));
  if (text == "N") return n;
  return text[1] == '*' ? n * std::stod(text.substr(2)) : n + std::stod(text.substr(1));
}

// Returns whether the faults of phase `first` are still in force, unchanged, in phase `later`.
bool fault_continues(const std::vector<Phase>& phases, std::size_t first, std::size_t later) {
  for (std::size_t begun = 0; begun <= first; ++begun) {
    for (const Fault& fault : phases[begun].faults) {
      const auto last = std::ranges::find(phases, fault.through, &Phase::name);
      if (last != phases.end() && last >= std::next(phases.begin(), static_cast<long>(later))) {
        return true;
      }
    }
  }
  return !phases[first].faults.empty() &&
         std::ranges::equal(phases[first].faults, phases[later].faults, [](const Fault& left, const Fault& right) {
           return left.kind == right.kind && left.kind != FaultKind::kImpair && left.a.text() == right.a.text();
         });
}

}  // namespace

SyntheticRun::SyntheticRun(const Experiment& experiment, ClusterLayout layout)
    : experiment_(experiment), layout_(std::move(layout)) {
  context_.uncertainty = from_seconds(0.001);
  add_phases();
  add_nodes();
  add_selections();
  add_sources();
  if (contains(experiment.needs.systems, "kubernetes")) add_kubernetes_sources();
}

void SyntheticRun::add_phases() {
  for (const std::string& variable : split_at(layout_.at("variables"), ',')) {
    const auto parts = split_at(variable, '=');
    context_.variables[parts.at(0)] = std::stod(parts.at(1));
  }
  phase_starts_ = {0};
  for (const Phase& phase : experiment_.phases) {
    const auto lasts = evaluate_number(phase.lasts, context_, {}, at(0));
    if (!lasts) throw std::runtime_error(lasts.error().message);
    const double start = phase_starts_.back();
    phase_starts_.push_back(start + lasts->low);
    context_.phases.push_back({phase.name, at(start), at(phase_starts_.back())});
  }
}

void SyntheticRun::add_nodes() {
  for (const char* agent : {"a1", "a2", "b1", "b2", "b3", "b4", "c1", "c2"}) {
    zone_of_[agent] = std::string(1, *agent);
    groups_["agents"].insert(agent);
  }
  const auto zones = split_at(layout_.at("master_zones"), ',');
  for (std::size_t i = 0; i < zones.size(); ++i) {
    const std::string master = "m" + std::to_string(i + 1);
    zone_of_[master] = zones[i];
    groups_["servers"].insert(master);
  }
  for (const auto& [node, zone] : zone_of_) {
    groups_[zone].insert(node);
    groups_[node] = {node};
  }
  groups_["leader"] = {layout_.at("leader")};
}

void SyntheticRun::add_selections() {
  for (const NamedSelector& selection : experiment_.select) {
    const auto given = layout_.find("select " + selection.name);
    if (given == layout_.end()) {
      throw std::runtime_error("titles/clusters.toml has no 'select " + selection.name + "'");
    }
    const auto nodes = nodes_named(given->second);
    groups_[selection.name] = nodes;
    context_.selected_nodes[selection.name] = nodes;
    for (const std::string& node : nodes) {
      context_.selected_zones[selection.name].insert(zone_of_.at(node));
    }
  }
}

void SyntheticRun::add_sources() {
  const auto add = [&](const std::string& signal, const std::string& node, Labels labels = {}) {
    labels.insert({{"node", node}, {"zone", zone_of_.at(node)}});
    sources_[signal].push_back({std::move(labels)});
  };
  const auto schedulers = nodes_named(layout_.at("schedulers"));
  for (const SignalInfo& info : known_signals()) {
    const std::string signal(info.name);
    if (!contains(info.labels, "system") || !contains(info.labels, "node")) continue;
    for (const auto& node : signal.starts_with("scheduler.") ? schedulers : groups_["servers"]) {
      if (signal.starts_with("member.")) {
        for (const auto& agent : groups_["agents"]) add(signal, agent, {{"seen_by", node}});
      } else if (signal == "component.serves") {
        for (const char* name : {"dns", "router", "health"}) {
          add(signal, node, {{"component", name}});
        }
      } else {
        add(signal, node);
      }
    }
  }
  double& replicas = context_.variables["replicas"];
  for (const std::string& placement : split_at(layout_.at("apps"), ' ')) {
    const std::string app = split_at(placement, ':').at(0);
    for (const std::string& node : nodes_named(split_at(placement, ':').at(1))) {
      add("app.answers", node, {{"app", app}, {"instance", "original"}});
      ++replicas;
    }
    const auto add_count = [&](const char* source, const std::string& by, const std::string& zone) {
      sources_["app.instances"].push_back(
          {{{"app", app}, {"zone", zone}, {"state", "running"}, {"source", source}, {"seen_by", by}}});
    };
    for (const std::string& agent : groups_["agents"]) {
      // Adapters report the instance "" as 0, so that a node without instances is not unknown.
      for (const char* id : {"", "copy"}) add("app.answers", agent, {{"app", app}, {"instance", id}});
      add_count("node", agent, zone_of_.at(agent));
    }
    for (const char* zone : {"a", "b", "c"}) {
      for (const std::string& node : schedulers) add_count("scheduler", node, zone);
      for (const std::string& node : groups_["servers"]) add_count("master", node, zone);
    }
    for (const std::string& node : schedulers) {
      sources_["app.waiting"].push_back({{{"app", app}, {"seen_by", node}}});
    }
  }
  sources_["net.throughput_mbps"].push_back({{{"from", "b1"}, {"to", "a1"}, {"from_zone", "b"}, {"to_zone", "a"}}});
}

void SyntheticRun::add_kubernetes_sources() {
  for (Source& source : sources_["member.tainted"]) source.labels["effect"] = "NoExecute";
  sources_["app.blocked"] = sources_["app.waiting"];
  for (Source source : std::vector(sources_["app.instances"])) {
    if (source.labels.at("source") != "scheduler") continue;
    sources_["app.endpoints"].push_back(source);
    source.labels["state"] = "terminating";
    sources_["app.instances"].push_back(source);
  }
  for (const std::string& agent : groups_["agents"]) {
    for (const char* signal : {"app.reachable", "dns.ok", "process.up"}) {
      sources_[signal].push_back({{{"app", "web"}, {"node", agent}, {"zone", zone_of_.at(agent)}}});
    }
  }
}

void SyntheticRun::assign_roles(const Phase& phase) {
  std::string hit = experiment_.select.empty() ? "b" : experiment_.select.front().name;
  if (!phase.faults.empty() && context_.selected_nodes.contains(phase.faults.front().a.text())) {
    hit = phase.faults.front().a.text();
  }
  groups_["hit"] = groups_.at(hit);
  groups_["rest"].clear();
  for (const auto& [node, zone] : zone_of_) {
    if (groups_["hit"].contains(node)) continue;
    groups_["rest"].insert(node);
    if (groups_["servers"].contains(node)) groups_["heir"] = {node};
  }
  groups_["dead"] = nodes_named(layout_.at("dead"));
}

std::set<std::string> SyntheticRun::nodes_named(const std::string& names) const {
  std::set<std::string> nodes;
  for (const std::string& name : split_at(names, ',')) {
    nodes.insert(groups_.at(name).begin(), groups_.at(name).end());
  }
  return nodes;
}

bool SyntheticRun::matches(const Source& source, const std::string& alternative) const {
  const auto group = groups_.find(alternative);
  if (group == groups_.end()) {
    return std::ranges::any_of(source.labels, [&](const auto& label) { return label.second == alternative; });
  }
  if (const auto node = source.labels.find("node"); node != source.labels.end()) {
    return group->second.contains(node->second);
  }
  return std::ranges::any_of(group->second,
                             [&](const std::string& node) { return zone_of_.at(node) == source.labels.at("zone"); });
}

double SyntheticRun::time_of(const std::string& text, std::size_t phase) const {
  const double start = phase_starts_[phase];
  const double end = phase_starts_[phase + 1];
  if (text.ends_with('%')) return start + (end - start) * std::stod(text) / 100;
  if (std::isdigit(static_cast<unsigned char>(text.front())) != 0) return start + std::stod(text);
  std::size_t healed = phase + 1;
  while (healed < experiment_.phases.size() && fault_continues(experiment_.phases, phase, healed)) {
    ++healed;
  }
  const std::map<std::string, double> anchors{
      {"run", 0}, {"fault", phase_starts_[1]}, {"start", start}, {"end", end}, {"heal", phase_starts_[healed]}};
  const std::size_t sign = text.find_first_of("+-");
  return anchors.at(text.substr(0, sign)) + (sign == std::string::npos ? 0 : std::stod(text.substr(sign)));
}

void SyntheticRun::apply(const std::string& change, std::size_t phase, const std::string& title) {
  const auto words = split_at(change, ' ');
  const auto sign = std::ranges::find_if(words, [](const auto& word) { return word.ends_with('='); });
  if (sign == words.end() || (words.end() - sign) % 2 != 0) {
    throw std::runtime_error("cannot parse the change '" + change + "'");
  }
  Override first{phase_starts_[phase], phase_starts_.back(), parse_change_value(sign[1], title), *sign == "+="};
  int times = 0;
  for (auto key = sign + 2; key != words.end(); key += 2) {
    if (*key == "from") {
      first.from = time_of(key[1], phase);
    } else if (*key == "to") {
      first.until = time_of(key[1], phase);
    } else if (*key == "for") {
      first.until = first.from + std::stod(key[1]);
    } else if (*key == "times") {
      times = std::stoi(key[1]);
    } else {
      throw std::runtime_error("unknown word '" + *key + "' in the change '" + change + "'");
    }
  }
  std::vector<Override> overrides;
  if (times == 0) overrides.push_back(first);
  for (int i = 1; i <= times; ++i) {
    const double from = first.from + (phase_starts_[phase + 1] - first.from) * i / (times + 1);
    overrides.push_back({from, from + first.until - first.from, first.value, first.adds});
  }
  for (const Override& candidate : overrides) edges_.insert({candidate.from, candidate.until});

  std::vector<std::vector<std::string>> filters;
  for (auto word = words.begin() + 1; word < sign; ++word) filters.push_back(split_at(*word, ','));
  const bool has_masters = std::ranges::any_of(
      experiment_.needs.systems, [](const auto& system) { return system == "master" || system == "mesos"; });
  for (std::string signal : split_at(words.front(), ',')) {
    if (signal.starts_with("server.")) signal.replace(0, 6, has_masters ? "master" : "coordinator");
    if (signal == "original" || signal == "copy") {
      filters.push_back({std::exchange(signal, "app.answers")});
    }
    bool matched = false;
    for (Source& source : sources_[signal]) {
      const auto passes = [&](const std::vector<std::string>& filter) {
        return std::ranges::any_of(filter, [&](const auto& matcher) { return matches(source, matcher); });
      };
      if (!std::ranges::all_of(filters, passes)) continue;
      source.overrides.insert(source.overrides.end(), overrides.begin(), overrides.end());
      matched = true;
    }
    if (!matched) throw std::runtime_error("no series matches the change '" + change + "'");
  }
}

std::optional<double> SyntheticRun::value_at(const std::string& signal, const Source& source, double time) const {
  if (const auto observer = source.labels.find("seen_by"); observer != source.labels.end()) {
    const auto of = source.labels.find("source");
    const std::string role = of != source.labels.end() ? of->second : signal == "app.waiting" ? "scheduler" : "master";
    if (role != "node" && !is_set(role + ".leads", observer->second, time)) return std::nullopt;
  }
  for (auto change = source.overrides.rbegin(); change != source.overrides.rend(); ++change) {
    if (!change->adds && change->from <= time && time < change->until) return change->value;
  }
  return healthy_value(signal, source, time);
}

std::optional<double> SyntheticRun::healthy_value(const std::string& signal, const Source& source, double time) const {
  const Labels& labels = source.labels;
  if (signal == "write.attempted" || signal == "write.acknowledged") return 10;
  if (signal == "app.answers") return labels.at("instance") == "original";
  if (signal == "app.instances" && labels.at("state") != "running") return 0;
  if (signal == "app.instances" || signal == "app.endpoints") return count_instances(labels, time);
  if (signal == "app.waiting" || signal == "member.unreachable" || signal == "launch.untracked" ||
      signal == "process.restarts" || signal == "member.tainted" || signal == "app.blocked") {
    return 0;
  }
  if (signal == "net.throughput_mbps") return 60;
  if (signal == "write.latency_ms") return 1;
  if (signal == "coordinator.term") return count_elections(time);
  const std::string& node = labels.at("node");
  if (signal == "scheduler.leads") return node == layout_.at("scheduler_leader");
  if (signal.ends_with(".leads")) return node == layout_.at("leader");
  if (signal == "master.accepts") return is_set("master.leads", node, time);
  if (signal == "member.state") return !is_set("member.unreachable", node, time);
  if (signal == "write.read_back") return time >= phase_starts_.end()[-2] + kReadBackSeconds;
  if (signal == "write.lost") {
    return is_set("write.read_back", node, time) ? std::optional(0.0) : std::nullopt;
  }
  return 1;
}

bool SyntheticRun::is_set(const std::string& signal, const std::string& node, double time) const {
  return std::ranges::any_of(sources_.at(signal), [&](const Source& source) {
    return source.labels.at("node") == node && value_at(signal, source, time) == 1;
  });
}

// A node counts its own instances. Masters and schedulers count those of the members that they can reach.
double SyntheticRun::count_instances(const Labels& labels, double time) const {
  const bool own = labels.at("source") == "node";
  double count = 0;
  for (const Source& instance : sources_.at("app.answers")) {
    const std::string& node = instance.labels.at("node");
    if (own ? node != labels.at("seen_by") : zone_of_.at(node) != labels.at("zone")) continue;
    if (instance.labels.at("app") != labels.at("app")) continue;
    if (value_at("app.answers", instance, time) != 1) continue;
    if (own || !is_set("member.unreachable", node, time)) ++count;
  }
  return count;
}

double SyntheticRun::count_elections(double time) const {
  double count = 0;
  for (const std::string& node : groups_.at("servers")) {
    bool led = false;
    for (auto edge = edges_.begin(); edge != edges_.upper_bound(time); ++edge) {
      const bool leads = is_set("coordinator.leads", node, *edge);
      if (leads && !led) ++count;
      led = leads;
    }
  }
  return count;
}

Series SyntheticRun::record(const std::string& signal, const Source& source) const {
  const double end = phase_starts_.back();
  Points points;
  const auto observe = [&](double time, std::optional<double> value) {
    if (points.empty() || points.back().second != value) points.emplace_back(time, value);
  };
  if (is_counter(signal)) {
    // Polled just before each full second, so that no phase is credited with an earlier one's events.
    double total = 0;
    for (int second = 1; second <= end; ++second) {
      total += value_at(signal, source, second - 0.5).value_or(0);
      for (const Override& change : source.overrides) {
        if (change.adds && second - 1 <= change.from && change.from < second) total += change.value.value_or(0);
      }
      observe(second - 0.05, total);
    }
  } else {
    const bool is_copy = signal == "app.answers" && source.labels.at("instance") == "copy";
    for (const double time : edges_) {
      if (time >= end) break;
      const auto value = value_at(signal, source, time);
      if (!is_copy || !points.empty() || value == 1) observe(time, value);
    }
  }
  return series(signal, source.labels, points, end, 2);
}

Verdict SyntheticRun::judge_after(const Expectation& expectation, const std::string& changes) {
  const Phase* const phase = experiment_.find_phase(expectation.during);
  assign_roles(*phase);
  for (auto& [signal, sources] : sources_) {
    for (Source& source : sources) source.overrides.clear();
  }
  edges_ = {0, phase_starts_.end()[-2] + kReadBackSeconds};
  for (const std::string& change : split_at(layout_.at("changes") + ";" + changes, ';')) {
    if (change.empty()) continue;
    apply(change, static_cast<std::size_t>(phase - experiment_.phases.data()), expectation.title);
  }
  std::vector<std::string> signals = expectation.condition.signals();
  if (expectation.within) {
    for (const std::string& signal : expectation.within->signals()) add_once(signals, signal);
  }
  std::vector<Series> recorded;
  for (const std::string& signal : signals) {
    for (const Source& source : sources_[signal]) {
      Series series = record(signal, source);
      if (!series.segments.empty()) recorded.push_back(std::move(series));
    }
  }
  return judge_expectation(expectation, context_, recorded);
}

}  // namespace zq::test
