#include "controller/explore/trial.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/explore/draft.h"
#include "controller/plan/safety/severity.h"
#include "experiments/format/experiment/survive_spec.h"
#include "experiments/format/expression/bound.h"

namespace zq::explore {
namespace {

constexpr double kSlowestFlood = 50;    // writes per second
constexpr double kFloodMargin = 1.3;    // a log is truncated only from time to time
constexpr double kZoneFlapPeriod = 10;  // seconds; long enough for usual health checks to notice each change

std::string voter(std::size_t index) { return index == 0 ? "lead" : fmt::format("follower{}", index); }

Shape::Sides voters_from(std::size_t first, std::size_t end) {
  Shape::Sides all;
  while (first < end) all.push_back(voter(first++));
  return all;
}

Shape::Sides isolating(const std::string& nodes) { return {nodes, "!" + nodes}; }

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
  for (const std::string& zone : zones) all.push_back({"zone-" + zone, "zone " + zone, {isolating("zone:" + zone)}});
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

Shape shape_of(const Subject& subject, const Step& step) {
  const std::vector<Shape> shapes = shapes_of(subject);
  return *std::ranges::find(shapes, step.shape, &Shape::name);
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
  if (step.length == "election" || step.length == "failover")
    return subject.is_services() ? std::nullopt : std::optional(StepLength{{"election_max"}, 3});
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

FaultDraft fault_on(const Subject& subject, const Step& step, const Shape& shape, const Shape::Sides& sides) {
  if (step.kind == "pause" || step.kind == "kill")
    return {.kind = step.kind, .sides = {sides.front()}, .system = subject.is_in_pods ? subject.system : ""};
  FaultDraft fault{.kind = shape.one_way ? "one-way" : "partition",
                   .sides = sides,
                   .one_way = shape.one_way,
                   .port = shape.port,
                   .reject = step.kind == "reject"};
  if (subject.is_services()) fault.externals = shape.isolates() ? sides.back() : "reachable";
  const double period = subject.is_services() ? kZoneFlapPeriod : subject.bounds.at("election_max");
  if (impairs({step})) fault.kind = "impair";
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

// Adds the step's faults and the condition for their end to its phase, and the names that they refer to to `used`.
void add_faults(const Subject& subject, const Step& step, PhaseDraft& phase, std::set<std::string>& used) {
  const Shape shape = shape_of(subject, step);
  for (const Shape::Sides& sides : shape.links) {
    phase.faults.push_back(fault_on(subject, step, shape, sides));
    for (const std::string& side : sides) add_names(side, used);
  }
  if (step.kind == "flood") {
    phase.until =
        fmt::format("sum(write.flooded) >= baseline + {:.0f}", kFloodMargin * subject.traits.promises.log_entries);
  } else if (step.length == "failover" && step.kind != "pause" && step.kind != "kill") {
    phase.until = fmt::format("count({} == 1) == 1 and max({}) == 0", subject.leads(), subject.leads("node=lead"));
    used.insert("lead");
  }
}

// Defines the names in `used`, and those that they depend on.
ExperimentDraft::Selections selections_for(const Subject& subject, std::set<std::string> used) {
  const std::string leader = fmt::format("node_of(leader({}))", subject.system);
  ExperimentDraft::Selections all{{"voters", fmt::format("majority({0}) | minority({0})", subject.system)},
                                  {"lead", leader},
                                  {"successor", leader},
                                  {"worker", "one(!voters)"}};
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
  std::vector<Shape> all{{"leader", "the leader", {isolating("lead")}},
                         {"follower", "a follower", {isolating("follower1")}}};
  const auto add = [&all](bool fits, Shape shape, std::vector<std::string> simpler = {}) {
    shape.simpler = std::move(simpler);
    if (fits) all.push_back(std::move(shape));
  };
  add(voters > 2, {"bridge", "the link between the leader and a follower", {{"lead", "follower1"}}});
  add(subject.has_shared_zones, {"leader-zone", "the leader's zone", {isolating("zone_of(lead)")}}, {"leader"});
  add(subject.has_shared_zones,
      {"other-zone", "a zone without the leader", {isolating("zone_of(one(!zone_of(lead)))")}}, {"follower", "worker"});
  add(subject.has_workers, {"worker", "a node that does not vote", {isolating("worker")}});
  add(subject.has_workers,
      {"worker-bridge", "the link between the leader and a node that does not vote", {{"lead", "worker"}}});
  const std::string minority = fmt::format("({})", fmt::join(voters_from(0, (voters - 1) / 2), " | "));
  add(voters > 4, {"halves", "a minority that has the leader", {isolating(minority)}}, {"leader"});
  Shape::Sides spokes = voters_from(2, voters);
  add(voters > 4,
      {"star-without-leader", "the leader, and all links but those of one follower", {isolating("lead"), spokes}},
      {"leader", "star"});
  spokes.emplace_back("lead");
  add(voters > 3, {"star", "all links but those of one follower", {spokes}}, {"bridge"});
  add(voters > 2, {"leader-star", "all links between followers", {voters_from(1, voters)}});
  add(voters > 3, {"ring", "all links but those of a ring of majorities", ring_links(voters)}, {"bridge"});
  for (const auto& [name, title, node] :
       {std::array<std::string, 3>{"leader", "the leader", "lead"}, {"follower", "a follower", "follower1"}}) {
    add(true, {"to-" + name, "the packets to " + title, {{"!" + node, node}}, true});
    add(true, {"from-" + name, "the packets from " + title, {isolating(node)}, true});
    add(subject.peer_port != 0, {name + "-port",
                                 fmt::format("port {} of {}", subject.peer_port, title),
                                 {isolating(node)},
                                 false,
                                 subject.peer_port});
  }
  add(true, {"all", "all links between the voters", {voters_from(0, voters)}}, {"leader", "follower"});
  add(true, {"successor", "the new leader", {isolating("successor")}});
  return all;
}

bool applies(const Subject& subject, const Shape& shape, std::string_view kind) {
  if (kind == "flood") return shape.isolates() && subject.can_flood();
  return shape.isolates() || (kind != "pause" && kind != "kill");
}

std::string name_of(const Trial& trial) {
  std::vector<std::string> steps;
  for (const Step& step : trial) steps.push_back(fmt::format("{}/{}/{}", step.shape, step.kind, step.length));
  return steps.empty() ? "none" : fmt::to_string(fmt::join(steps, "+"));
}

Result<Trial> parse_trial(const Subject& subject, std::string_view name) {
  Trial trial;
  if (name == "none") return trial;
  const std::vector<Shape> shapes = shapes_of(subject);
  const auto invalid = [name](const std::string& cause) {
    return fail(ErrorCode::kInput, "cannot run the trial '{}': {}", name, cause);
  };
  for (const std::string_view text : split(name, '+')) {
    const std::vector<std::string_view> words = split(text, '/');
    if (words.size() != 3 || trial.size() == kMostSteps)
      return invalid("expected 'none', or up to three steps SHAPE/KIND/LENGTH joined by '+'");
    const Step step{std::string(words[0]), std::string(words[1]), std::string(words[2])};
    const auto shape = std::ranges::find(shapes, step.shape, &Shape::name);
    if (shape == shapes.end())
      return invalid(fmt::format("the shapes of this cluster are {}", fmt::join(names_of(shapes), ", ")));
    if (!contains(kKinds, step.kind)) return invalid(fmt::format("the kinds are {}", fmt::join(kKinds, ", ")));
    if (!applies(subject, *shape, step.kind)) return invalid("its kind does not apply to its shape on this system");
    if (!step_length(subject, step))
      return invalid("a length is brief, long, a duration of at least 2s or, with a leader, election or failover");
    trial.push_back(step);
  }
  return trial;
}

std::string title_of(const Subject& subject, const Trial& trial) {
  static constexpr std::array<const char*, kKinds.size()> kWords{"partition of",
                                                                 "rejecting partition of",
                                                                 "flapping partition of",
                                                                 "delay of",
                                                                 "packet loss on",
                                                                 "rate limit on",
                                                                 "gray failure of",
                                                                 "pause of",
                                                                 "kill of",
                                                                 "partition of"};
  std::vector<std::string> steps;
  for (const Step& step : trial) {
    const std::string length = step.kind == "flood" ? "until it needs a snapshot"
                               : step.length == "failover"
                                   ? "until there is a new leader"
                                   : fmt::format("for {:.0f} s", to_seconds(length_of(subject, {step})));
    steps.push_back(fmt::format("{} {} {}", *(kWords.begin() + (std::ranges::find(kKinds, step.kind) - kKinds.begin())),
                                shape_of(subject, step).title, length));
  }
  return steps.empty() ? "No fault" : fmt::format("A {}", fmt::join(steps, ", then a "));
}

Nanos length_of(const Subject& subject, const Trial& trial) {
  double seconds = 0;
  for (const Step& step : trial) seconds += seconds_of(subject, *step_length(subject, step));
  return from_seconds(seconds);
}

bool impairs(const Trial& trial) {
  return std::ranges::any_of(
      trial, [](const Step& step) { return contains(std::array{"delay", "loss", "rate", "gray"}, step.kind); });
}

std::string trial_file(const Subject& subject, const Trial& trial, Invariant expected, bool faults) {
  if (trial.empty()) {
    const Step usual{shapes_of(subject).front().name, "drop", subject.is_services() ? "long" : "election"};
    return trial_file(subject, {usual}, expected, false);
  }
  ExperimentDraft draft{.title = title_of(subject, faults ? trial : Trial()), .invariant = expected};
  std::set<std::string> used;
  for (std::size_t i = 0; i < trial.size(); ++i) {
    auto [terms, seconds] = *step_length(subject, trial[i]);
    terms.push_back(short_number(seconds) + "s");
    draft.phases.push_back({fmt::format("step-{}", i + 1), fmt::to_string(fmt::join(terms, " + "))});
    if (faults) add_faults(subject, trial[i], draft.phases.back(), used);
  }
  draft.select = selections_for(subject, used);
  for (const ClientKind client : {ClientKind::kRegisters, ClientKind::kWatches, ClientKind::kLocks}) {
    if (subject.traits.promises.supports(client)) draft.clients.push_back(client);
  }
  if (std::ranges::count(trial, "flood", &Step::kind) > 0) draft.clients.push_back(ClientKind::kFlood);
  return experiment_file(subject, draft);
}

}  // namespace zq::explore
