#include "controller/explore/space.h"

#include <algorithm>
#include <cmath>
#include <random>

#include "agent/base/list.h"

namespace zq::explore {
namespace {

constexpr std::size_t kSequences = 3000;  // more than a day of trials

std::vector<Step> single_steps(const Subject& subject) {
  std::vector<Step> steps;
  for (const Shape& shape : shapes_of(subject)) {
    for (const std::string& kind : names_of(kKinds)) {
      if (shape.name == "successor" || !applies(subject, shape, kind)) continue;
      for (const std::string length : {"brief", "election", "long"}) {
        const Step step{shape.name, kind, length};
        // A brief impairment has too few probes to be verified.
        if (length == "brief" && (impairs({step}) || kind == "flap")) continue;
        if (kind != "flood" || length == "long") steps.push_back(step);
      }
    }
  }
  return steps;
}

// Only long steps can judge a service. So few fit into a search that it needs no random sequences.
std::vector<Trial> order_for_services(const Subject& subject) {
  const std::vector<Shape> shapes = shapes_of(subject);
  std::vector<Trial> order;
  for (const std::string& kind : names_of(kKinds)) {
    for (const Shape& shape : shapes) {
      if (applies(subject, shape, kind)) order.push_back({Step{shape.name, kind, "long"}});
    }
  }
  return order;
}

}  // namespace

std::vector<Trial> search_order(const Subject& subject, std::uint32_t seed) {
  if (subject.is_services()) return order_for_services(subject);
  const std::vector<Step> steps = single_steps(subject);
  const std::vector<Shape> shapes = shapes_of(subject);
  std::vector<Trial> order;
  std::set<std::string> taken;
  const auto add = [&](const Trial& trial) {
    if (taken.insert(name_of(trial)).second) order.push_back(trial);
  };
  for (const Step& step : steps) {
    if (step.kind == "drop" && step.length == "election") add({step});
  }
  // 88 % of partition failures need only one isolated node (Alquraan et al., OSDI 2018).
  for (const auto& [kind, length] :
       {std::pair{"drop", "long"}, {"flap", "long"}, {"pause", "election"}, {"kill", "election"}, {"flood", "long"}}) {
    for (const char* shape : {"leader", "follower", "worker"}) {
      if (contains(steps, Step{shape, kind, length})) add({{shape, kind, length}});
    }
  }
  // Whether an election succeeds under a partial partition depends on which logs are complete.
  for (const Shape& shape : shapes) {
    if (!shape.isolates() && !shape.one_way && shape.port == 0)
      add({{"follower", "drop", "brief"}, {shape.name, "drop", "long"}});
  }
  const Step failover{"leader", "drop", "failover"};
  for (const char* kind : {"drop", "kill", "pause"}) add({failover, {"successor", kind, "election"}});

  // The standard's distributions differ between libraries, but its engines do not.
  std::mt19937 random(seed);
  std::vector<Step> unused = steps;
  for (std::size_t i = 0; i < kSequences; ++i) {
    if (!unused.empty()) {
      std::swap(unused[random() % unused.size()], unused.back());
      add({unused.back()});
      unused.pop_back();
    }
    Trial sequence;
    if (random() % 4 == 0) sequence.push_back(failover);
    for (const std::size_t length = 2 + random() % 2; sequence.size() < length;) {
      const Step& step = steps[random() % steps.size()];
      if (step.length != "long" || sequence.size() + 1 == length) sequence.push_back(step);
    }
    add(sequence);
  }
  return order;
}

std::vector<Trial> smaller_than(const Subject& subject, const Trial& trial) {
  std::vector<Trial> all;
  for (std::size_t i = 0; i < trial.size() && trial.size() > 1; ++i) {
    Trial& fewer = all.emplace_back(trial);
    fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(i));
    if (fewer.front().shape == "successor") fewer.front().shape = "leader";
  }
  const auto replace = [&](std::size_t index, std::string Step::* member, const std::string& value) {
    Trial changed = trial;
    changed[index].*member = value;
    if (changed != trial && parse_trial(subject, name_of(changed))) add_once(all, changed);
  };
  const std::vector<Shape> shapes = shapes_of(subject);
  for (std::size_t i = 0; i < trial.size(); ++i) {
    for (const std::string& simpler : std::ranges::find(shapes, trial[i].shape, &Shape::name)->simpler)
      replace(i, &Step::shape, simpler);
  }
  for (std::size_t i = 0; i < trial.size(); ++i) replace(i, &Step::kind, "drop");
  for (std::size_t i = 0; i < trial.size(); ++i) {
    if (trial[i].kind == "flood" || trial[i].length == "failover") continue;
    replace(i, &Step::length, fmt::format("{}s", std::ceil(to_seconds(length_of(subject, {trial[i]})) / 2)));
  }
  return all;
}

}  // namespace zq::explore
