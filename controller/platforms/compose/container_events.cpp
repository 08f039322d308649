#include "controller/platforms/compose/container_events.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/toml/names.h"
#include "results/records/replicas.h"

namespace zq::compose {
namespace {

std::vector<InstanceEvent> events_between(const Container& before, const Container& now, InspectedAt at) {
  std::vector<InstanceEvent> events;
  const std::int64_t finished = at.mono_ns - std::max<std::int64_t>(at.wall_ns - now.finished_wall_ns, 0);
  if (now.has_ended()) {
    events.push_back({.trouble = now.exit_code == 0 ? InstanceTrouble::kExit : InstanceTrouble::kCrash,
                      .first_mono_ns = finished,
                      .last_mono_ns = at.mono_ns,
                      .count = 1,
                      .reason = now.ran_out_of_memory ? "OOMKilled" : fmt::format("the exit code {}", now.exit_code)});
  }
  if (now.restarts > before.restarts) {
    events.push_back({.trouble = InstanceTrouble::kRestart,
                      .first_mono_ns = finished,
                      .last_mono_ns = finished,
                      .count = static_cast<std::uint32_t>(now.restarts - before.restarts)});
  }
  if (!now.has_ended() && now.health == "unhealthy" && before.health != now.health)
    events.push_back({.trouble = InstanceTrouble::kReadiness, .first_mono_ns = at.mono_ns, .last_mono_ns = at.mono_ns});
  return events;
}

}  // namespace

void add_container_events(const std::vector<Container>& before, const std::vector<Container>& now, InspectedAt at,
                          RecordedInstances& records) {
  std::map<std::string, std::vector<std::pair<const Container*, std::vector<InstanceEvent>>>> families;
  for (const Container& earlier : before) {
    const auto later = std::ranges::find(now, earlier.id, &Container::id);
    if (earlier.is_holder || earlier.node.empty() || earlier.has_ended() || later == now.end()) continue;
    families[without_numbers(earlier.service)].emplace_back(&earlier, events_between(earlier, *later, at));
  }
  for (auto& [family, members] : families) {
    if (std::ranges::all_of(members, [](const auto& member) { return member.second.empty(); })) continue;
    for (auto& [container, events] : members) {
      for (InstanceEvent& event : events) {
        event.instance = static_cast<std::uint32_t>(records.all.size());
        records.events.push_back(std::move(event));
      }
      records.all.push_back({.name = container->name(),
                             .workload_kind = "service",
                             .workload = family,
                             .node = container->node,
                             .owner = plain_name(container->service, NameRule::kPlain),
                             .was_ready = true});
    }
  }
}

}  // namespace zq::compose
