#include "controller/explore/trial.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/explore/draft.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/safety/severity.h"
#include "experiments/format/experiment/survive_spec.h"
#include "experiments/format/expression/bound.h"

namespace zq::explore {
namespace {

constexpr double kSlowestFlood = 50;    // writes per second
constexpr double kFloodMargin = 1.3;    // a log is truncated only from time to time
constexpr double kZoneFlapPeriod = 10;  // seconds; long enough for usual health checks to notice each change
constexpr int kFailovers = 25;          // about a minute with usual timeouts, which is many times a client's lease

// Returns the selection of the node that leads when a round begins.
std::string leader_in(int round) { return round == 0 ? "lead" : fmt::format("lead{}", round + 1); }

std::string voter(std::size_t index) { return index == 0 ? "lead" : fmt::format("follower{}", index); }

Shape::Sides voters_from(std::size_t first, std::size_t end) {
  Shape::Sides all;
  while (first < end) all.push_back(voter(first++));
  return all;
}

Shape::Sides isolating(const std::string& nodes) { return {nodes, "!" + nodes}; }

Shape shape_around(const std::string& name, const std::string& title, const std::string& nodes) {
  return {.name = name, .title = title, .links = {isolating(nodes)}, .nodes = nodes};
}

// Returns the part of `whole`, which isolates nodes, that has a TCP port at either end.
Shape shape_of_port(const Shape& whole, std::uint16_t port) {
  return {.name = fmt::format("{}-tcp-{}", whole.name, port),
          .title = fmt::format("{}'s connections on port {}", whole.title, port),
          .links = whole.links,
          .port = port,
          .has_remote_port = true};
}

// Each voter reaches its nearest neighbours, just enough of them for a majority.
std::vector<Shape::Sides> ring_links(std::size_t voters) {
  const std::size_t reach = (voters / 2 + 1) / 2;
  std::vector<Shape::Sides> links;
  for (std::size_t first = 0; first < voters; ++first) {
    for (std::size_t second = first + 1; second < voters; ++second) {
      if (std::min(second - first, voters + first - second) > reach) links.push_back({voter(first), voter(second)});
    }
  }
  return links;
}

std::vector<Shape> shapes_of_zones(const std::vector<std::string>& zones) {
  std::vector<Shape> all;
  for (const std::string& zone : zones) all.push_back(shape_around("zone-" + zone, "zone " + zone, "zone:" + zone));
  for (const std::string& zone : zones) {
    const Shape::Sides inwards{"!zone:" + zone, "zone:" + zone};
    all.push_back({"from-" + zone, "the packets from zone " + zone, {isolating("zone:" + zone)}, true});
    // With two zones, the remaining shapes would repeat the others.
    if (zones.size() == 2) continue;
    all.push_back({"to-" + zone, "the packets to zone " + zone, {inwards}, true});
    for (const std::string& other : zones) {
      const Shape::Sides ends{"zone:" + zone, "zone:" + other};
      if (zone >= other) continue;
      all.push_back({fmt::format("link-{}-{}", zone, other),
                     fmt::format("the link between zones {} and {}", zone, other),
                     {ends}});
    }
  }
  return all;
}

// A user may name any port, also one that no control trial has shown.
std::optional<Shape> find_shape(const Subject& subject, const std::string& name) {
  const std::uint16_t port = parse_integer<std::uint16_t>(name.substr(name.rfind('-') + 1)).value_or(0);
  for (const Shape& shape : shapes_of(subject)) {
    if (shape.name == name) return shape;
    if (port != 0 && shape.isolates() && shape.rounds == 1 && shape_of_port(shape, port).name == name)
      return shape_of_port(shape, port);
  }
  return std::nullopt;
}

Result<Trial> invalid_trial(std::string_view name, const std::string& cause) {
  return fail(ErrorCode::kInput, "cannot run the trial '{}': {}", name, cause);
}

// A sum of bounds and a constant.
struct StepLength {
  std::vector<std::string> bounds;
  double seconds = 0;
};

double seconds_of(const Subject& subject, StepLength length) {
  for (const std::string& name : length.bounds) length.seconds += subject.bounds.at(name);
  return length.seconds;
}

// The constants are the time that an outage needs to show, after the time that the invariants allow for it.
std::optional<StepLength> step_length(const Subject& subject, const Step& step) {
  if (step.kind == "flood")
    return StepLength{{"election_max"}, std::ceil(kFloodMargin * subject.traits.promises.log_entries / kSlowestFlood)};
  if (step.length == "brief") return StepLength{{}, kShortestStep};
  // A stall takes effect only when the server next waits for its disk, and clients notice it only by their timeouts.
  const double to_show = step.kind == "stall" ? 8 : 3;
  if (step.length == "election" || step.length == "failover")
    return subject.is_services() ? std::nullopt : std::optional(StepLength{{"election_max"}, to_show});
  if (step.length == "long" && subject.is_services()) return StepLength{{kRecoverMax}, to_seconds(kTimeToMeasure)};
  if (step.length == "long") {
    const StepLength rejoin{{"reregister_max", "election_max"}, 4}, replace{{"unreachable_max", "reschedule_max"}, 4};
    const bool replaces =
        std::ranges::all_of(replace.bounds, [&](auto& name) { return subject.bounds.contains(name); });
    return replaces && seconds_of(subject, replace) > seconds_of(subject, rejoin) ? replace : rejoin;
  }
  const auto time = parse_duration(step.length);
  if (!time || to_seconds(*time) < kShortestStep) return std::nullopt;
  return StepLength{{}, to_seconds(*time)};
}

bool impairs(const Step& step) { return step_kind(step.kind).family == "impairment"; }

FaultDraft fault_on(const Subject& subject, const Step& step, const Shape& shape, const Shape::Sides& sides) {
  FaultDraft fault{.kind = shape.one_way ? "one-way" : "partition",
                   .sides = sides,
                   .one_way = shape.one_way,
                   .port = shape.port,
                   .has_remote_port = shape.has_remote_port,
                   .reject = step.kind == "reject"};
  if (subject.is_services()) fault.externals = shape.isolates() ? sides.back() : "reachable";
  const double period = subject.is_services() ? kZoneFlapPeriod : subject.bounds.at("election_max");
  if (impairs(step)) fault.kind = "impair";
  const PartitionThreshold severe = partition_threshold(subject.bounds);
  if (step.kind == "delay") fault.impairments["delay"] = fmt::format("{:.0f}ms", to_seconds(severe.delay) * 1000);
  if (step.kind == "loss") fault.impairments["loss"] = fmt::format("{:.0f}%", severe.loss * 100);
  if (step.kind == "rate") fault.impairments["rate"] = fmt::format("{}kbit", severe.rate_bps / 1000);
  if (step.kind == "gray") fault.impairments["gray"] = "50%";
  if (step.kind == "flap") fault.flap_period = std::min(from_seconds(period), length_of(subject, {step}) / 2);
  return fault;
}

// Adds the names that a selector of ours refers to.
void add_names(const std::string& selector, std::set<std::string>& used) {
  const std::vector<std::string> names = Selector::parse(selector, {}).value_or(Selector()).referenced_names();
  used.insert(names.begin(), names.end());
}

int rounds_of(const Subject& subject, const Step& step) {
  return find_shape(subject, step.shape).value_or(Shape()).rounds;
}

// Adds the faults of one round and the condition for their end to its phase, and the names that they use to `used`.
void add_faults(const Subject& subject, const Step& step, int round, PhaseDraft& phase, std::set<std::string>& used) {
  const std::string leader = leader_in(round);
  Shape shape = find_shape(subject, step.shape).value();
  if (round > 0) shape.links = {isolating(leader)};
  const std::string node_fault(step_kind(step.kind).node_fault);
  if (node_fault.empty()) {
    for (const Shape::Sides& sides : shape.links) phase.faults.push_back(fault_on(subject, step, shape, sides));
  } else {
    phase.faults.push_back(
        {.kind = node_fault, .sides = {shape.nodes}, .system = subject.is_in_pods ? subject.system : ""});
  }
  for (const FaultDraft& fault : phase.faults) {
    for (const std::string& side : fault.sides) add_names(side, used);
  }
  if (step.kind == "flood") {
    phase.until =
        fmt::format("sum(write.flooded) >= baseline + {:.0f}", kFloodMargin * subject.traits.promises.log_entries);
  } else if (step.length == "failover" && node_fault.empty()) {
    phase.until = fmt::format("count({} == 1) == 1 and max({}) == 0", subject.leads(), subject.leads("node=" + leader));
    used.insert(leader);
  }
}

// Defines the names in `used`, and those that they depend on.
ExperimentDraft::Selections selections_for(const Subject& subject, std::set<std::string> used) {
  const std::string leader = fmt::format("node_of(leader({}))", subject.system);
  ExperimentDraft::Selections all{{"voters", fmt::format("majority({0}) | minority({0})", subject.system)},
                                  {"lead", leader},
                                  {"successor", leader},
                                  {"worker", "one(!voters)"}};
  for (int round = 1; round < kFailovers; ++round) all.emplace_back(leader_in(round), leader);
  for (std::size_t i = 1; i < subject.voters; ++i)
    all.emplace_back(voter(i), fmt::format("one(voters & !{})", fmt::join(voters_from(0, i), " & !")));
  for (auto entry = all.rbegin(); entry != all.rend(); ++entry) {
    if (used.contains(entry->first)) add_names(entry->second, used);
  }
  std::erase_if(all, [&](const auto& entry) { return !used.contains(entry.first); });
  return all;
}

}  // namespace

std::vector<Shape> shapes_of(const Subject& subject) {
  if (subject.is_services()) return shapes_of_zones(subject.zones);
  const std::size_t voters = subject.voters;
  const Shape leader = shape_around("leader", "the leader", "lead"),
              follower = shape_around("follower", "a follower", "follower1");
  std::vector<Shape> all{leader};
  const auto add = [&all](bool fits, Shape shape, std::vector<std::string> simpler = {}) {
    shape.simpler = std::move(simpler);
    if (fits) all.push_back(std::move(shape));
  };
  add(voters > 1, follower);
  add(voters > 2, {"bridge", "the link between the leader and a follower", {{"lead", "follower1"}}});
  add(subject.has_shared_zones, shape_around("leader-zone", "the leader's zone", "zone_of(lead)"), {"leader"});
  add(subject.has_shared_zones, shape_around("other-zone", "a zone without the leader", "zone_of(one(!zone_of(lead)))"),
      {"follower", "worker"});
  add(subject.has_workers, shape_around("worker", "a node that does not vote", "worker"));
  add(subject.has_workers,
      {"worker-bridge", "the link between the leader and a node that does not vote", {{"lead", "worker"}}});
  const std::string minority = fmt::format("({})", fmt::join(voters_from(0, (voters - 1) / 2), " | "));
  add(voters > 4, shape_around("halves", "a minority that has the leader", minority), {"leader"});
  Shape::Sides spokes = voters_from(2, voters);
  add(voters > 4,
      {"star-without-leader", "the leader, and all links but those of one follower", {isolating("lead"), spokes}},
      {"leader", "star"});
  spokes.emplace_back("lead");
  add(voters > 3, {"star", "all links but those of one follower", {spokes}}, {"bridge"});
  add(voters > 2, {"leader-star", "all links between followers", {voters_from(1, voters)}});
  add(voters > 3, {"ring", "all links but those of a ring of majorities", ring_links(voters)}, {"bridge"});
  for (const Shape& node : {leader, follower}) {
    if (voters == 1 && node.name == follower.name) continue;
    add(true, {"to-" + node.name, "the packets to " + node.title, {{"!" + node.nodes, node.nodes}}, true});
    add(true, {"from-" + node.name, "the packets from " + node.title, node.links, true});
    add(voters > 1 && subject.peer_port != 0,
        {node.name + "-port", fmt::format("port {} of {}", subject.peer_port, node.title), node.links, false,
         subject.peer_port});
    for (const std::uint16_t port : subject.ports) add(true, shape_of_port(node, port));
  }
  add(voters > 1, {"all", "all links between the voters", {voters_from(0, voters)}}, {"leader", "follower"});
  add(voters > 2, {.name = "followers", .title = "all followers", .links = {}, .nodes = "voters & !lead"},
      {"follower"});
  add(voters > 2,
      {.name = "majority", .title = "all voters but one follower", .links = {}, .nodes = "voters & !follower1"},
      {"leader"});
  add(subject.is_testbed && !subject.is_in_pods,
      {.name = "cluster", .title = "all nodes", .links = {}, .nodes = subject.servers}, {"leader", "majority"});
  add(voters > 1, shape_around("successor", "the new leader", "successor"));
  add(voters > 2,
      {.name = "leaders",
       .title = fmt::format("{} leaders in a row", kFailovers),
       .links = leader.links,
       .rounds = kFailovers},
      {"leader"});
  return all;
}

const StepKind& step_kind(std::string_view name) {
  static constexpr StepKind kZoneFault{"", "", "zone"};
  const auto* const found = std::ranges::find(kKinds, name, &StepKind::name);
  return found == kKinds.end() ? kZoneFault : *found;
}

std::vector<std::string> kinds_of(const Subject& subject) {
  std::vector<std::string> names;
  for (const SurviveStep& step : subject.zone_steps) add_once(names, step.fault);
  for (const std::string& name : names_of(kKinds)) add_once(names, name);
  return names;
}

Trial trial_of(const SurviveStep& step) {
  return {{SurviveSpec().noun_of(step) + "-" + step.where(), step.fault, Step::kAsInSurvive}};
}

const SurviveStep* find_zone_step(const Subject& subject, const Trial& trial) {
  const auto found = std::ranges::find(subject.zone_steps, trial, trial_of);
  return found == subject.zone_steps.end() ? nullptr : &*found;
}

bool applies(const Subject& subject, const Shape& shape, std::string_view kind) {
  if (shape.rounds > 1) return kind == "drop";
  if (kind == "flood") return shape.isolates() && subject.can_flood();
  if (kind == "power" && (!subject.is_testbed || subject.is_in_pods)) return false;
  if (kind == "stall" && !subject.has_disks) return false;
  return step_kind(kind).node_fault.empty() ? !shape.links.empty() : !shape.nodes.empty();
}

std::string name_of(const Trial& trial) {
  std::string name;
  for (const Step& step : trial) {
    if (!name.empty()) name += step.overlaps ? '~' : '+';
    name += fmt::format("{}/{}/{}", step.shape, step.kind, step.length);
  }
  return name.empty() ? "none" : name;
}

Result<Trial> steps_of_trial(std::string_view name) {
  Trial trial;
  if (name == "none") return trial;
  for (const std::string_view together : split(name, '+')) {
    const std::size_t first = trial.size();
    for (const std::string_view text : split(together, '~')) {
      const std::vector<std::string_view> words = split(text, '/');
      if (words.size() != 3 || trial.size() == kMostSteps)
        return invalid_trial(name, "expected 'none', or up to three faults SHAPE/KIND/LENGTH joined by '+' or '~'");
      if (words[2] != Step::kAsInSurvive && std::ranges::count(kKinds, words[1], &StepKind::name) == 0)
        return invalid_trial(name, fmt::format("the kinds are {}", fmt::join(names_of(kKinds), ", ")));
      trial.push_back({std::string(words[0]), std::string(words[1]), std::string(words[2]), trial.size() > first});
    }
  }
  return trial;
}

Result<Trial> parse_trial(const Subject& subject, std::string_view name) {
  ZQ_TRY(Trial trial, steps_of_trial(name));
  if (find_zone_step(subject, trial) != nullptr) return trial;
  for (const Step& step : trial) {
    if (step.length == Step::kAsInSurvive) return invalid_trial(name, "`survive --fault all` has no such test here");
    const std::optional<Shape> shape = find_shape(subject, step.shape);
    if (!shape)
      return invalid_trial(
          name, fmt::format("the shapes of this cluster are {}", fmt::join(names_of(shapes_of(subject)), ", ")));
    if (!applies(subject, *shape, step.kind))
      return invalid_trial(name, "its kind does not apply to its shape on this cluster");
    if (shape->rounds > 1 && (trial.size() > 1 || step.length != "failover"))
      return invalid_trial(name, fmt::format("the only trial with that shape is {}/drop/failover", step.shape));
    if (!step_length(subject, step))
      return invalid_trial(
          name, "a length is brief, long, a duration of at least 2s or, with a leader, election or failover");
  }
  return trial;
}

std::string title_of(const Subject& subject, const Trial& trial) {
  if (const SurviveStep* const step = find_zone_step(subject, trial)) return step->experiment.title;
  std::string title;
  for (const Step& step : trial) {
    const std::string length = step.kind == "flood" ? "until it needs a snapshot"
                               : step.length == "failover"
                                   ? "until there is a new leader"
                                   : fmt::format("for {:.0f} s", to_seconds(length_of(subject, {step})));
    title += title.empty() ? "A" : step.overlaps ? ", then also a" : ", then a";
    title +=
        fmt::format(" {} {} {}", step_kind(step.kind).title, find_shape(subject, step.shape).value().title, length);
  }
  return title.empty() ? "No fault" : title;
}

Nanos length_of(const Subject& subject, const Trial& trial) {
  double seconds = 0;
  if (const SurviveStep* const step = find_zone_step(subject, trial)) {
    for (const Phase& phase : step->experiment.phases) {
      if (!phase.faults.empty()) seconds += evaluate_number(phase.lasts, subject.bounds).value_or(0);
    }
    return from_seconds(seconds);
  }
  for (const Step& step : trial) seconds += rounds_of(subject, step) * seconds_of(subject, *step_length(subject, step));
  return from_seconds(seconds);
}

bool needs_measuring(const Trial& trial) {
  return std::ranges::any_of(trial, [](const Step& step) {
    return impairs(step) || step.kind == "flap" || step.length == Step::kAsInSurvive;
  });
}

std::string trial_file(const Subject& subject, const Trial& trial, Invariant expected, bool faults) {
  const SurviveStep* const zone_step = find_zone_step(subject, trial);
  if (zone_step != nullptr && faults) return step_file(subject, *zone_step);
  if (trial.empty() || zone_step != nullptr) {
    const Step usual{shapes_of(subject).front().name, "drop", subject.is_services() ? "long" : "election"};
    return trial_file(subject, {usual}, expected, false);
  }
  ExperimentDraft draft{.title = title_of(subject, faults ? trial : Trial()), .invariant = expected};
  std::set<std::string> used;
  for (std::size_t i = 0; i < trial.size(); ++i) {
    auto [terms, seconds] = *step_length(subject, trial[i]);
    terms.push_back(short_number(seconds) + "s");
    for (int round = 0; round < rounds_of(subject, trial[i]); ++round) {
      draft.phases.push_back(
          {fmt::format("step-{}", draft.phases.size() + 1), fmt::to_string(fmt::join(terms, " + "))});
      if (faults) add_faults(subject, trial[i], round, draft.phases.back(), used);
    }
    for (std::size_t later = i; later > 0 && trial[later].overlaps; --later) {
      for (FaultDraft& fault : draft.phases[later - 1].faults) fault.through = draft.phases.back().name;
    }
  }
  draft.select = selections_for(subject, used);
  const bool floods = std::ranges::count(trial, "flood", &Step::kind) > 0;
  for (std::size_t i = 0; i < kClientNames.size(); ++i) {
    const auto client = static_cast<ClientKind>(i);
    if (client == ClientKind::kWrites || (client == ClientKind::kFlood && !floods)) continue;
    if (client == ClientKind::kReads && subject.traits.promises.supports(ClientKind::kRegisters)) continue;
    if (subject.traits.promises.supports(client)) draft.clients.push_back(client);
  }
  return experiment_file(subject, draft);
}

}  // namespace zq::explore
