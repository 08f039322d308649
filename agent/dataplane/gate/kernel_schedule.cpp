#include "agent/dataplane/gate/kernel_schedule.h"

#include <bpf/bpf.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <numeric>
#include <utility>

#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/kernel_map.h"

namespace zq {
namespace {

static_assert(kMaxSegments == ZQ_MAX_SEGMENTS && kMaxPortRanges == ZQ_MAX_RANGES);
static_assert(kGreatestSizeLimit < ZQ_MAX_SIZE);
static_assert(static_cast<int>(Treatment::kDrop) == ZQ_DROP && static_cast<int>(Treatment::kReject) == ZQ_REJECT &&
              static_cast<int>(Treatment::kImpair) == ZQ_IMPAIR && static_cast<int>(Treatment::kForget) == ZQ_FORGET);
static_assert(static_cast<int>(LossModel::Kind::kRandom) == ZQ_RANDOM &&
              static_cast<int>(LossModel::Kind::kGilbertElliott) == ZQ_GILBERT_ELLIOTT &&
              static_cast<int>(LossModel::Kind::kFourState) == ZQ_FOUR_STATE);

// The time windows of faults are relative to `start` and are truncated at `end`. Those that begin later are omitted.
struct ScheduleSpan {
  MonoTime start;
  MonoTime end;
};

std::uint64_t kernel_time(MonoTime time) { return static_cast<std::uint64_t>(to_ns(time)); }

void put_ports(zq_segment& segment, const std::vector<PortRange>& ranges, zq_side side) {
  for (const PortRange& range : ranges) {
    zq_ports& in_kernel = segment.port[segment.ranges++];
    in_kernel.first = range.first;
    in_kernel.last = range.last;
    in_kernel.side = static_cast<std::uint8_t>(side);
    segment.sides = static_cast<std::uint8_t>(segment.sides | side);
  }
}

void put_scope(zq_segment& segment, const Scope& scope) {
  segment.scoped = scope.everything() ? 0 : 1;
  // The gate uses IPPROTO_ICMP for both ICMP and ICMPv6.
  segment.protocol = scope.protocol;
  if (segment.protocol == IPPROTO_ICMPV6) segment.protocol = IPPROTO_ICMP;
  if (scope.network != 0) segment.networks = static_cast<std::uint8_t>(1U << (scope.network - 1U));
  segment.larger_than = scope.larger_than;
  segment.pod_set = pod_set_bit(scope.pod_set);
  put_ports(segment, scope.ports, ZQ_EITHER);
  put_ports(segment, scope.source_ports, ZQ_SOURCE);
  put_ports(segment, scope.destination_ports, ZQ_DESTINATION);
}

// Sets the intervals in which the gate records the last packet before a drop or reject fault and the first after it.
// They reach only to the adjacent fault windows that select the same traffic; bridge_gaps() fills in the rest.
void put_notes(zq_segment& in_kernel, const FaultSegment& segment, const ScheduleEntry& entry,
               const ScheduleSpan& span) {
  in_kernel.note_from = in_kernel.from;
  in_kernel.note_until = in_kernel.until;
  if (segment.treatment == Treatment::kImpair) return;
  MonoTime before{};
  MonoTime after = MonoTime::max();
  for (const FaultSegment& other : entry.segments) {
    if (other.treatment == Treatment::kImpair || other.scope != segment.scope) continue;
    const MonoTime from = span.start + other.window.from;
    if (other.window.until <= segment.window.from) {
      before = std::max(before, span.start + other.window.until);
    }
    if (other.window.from >= segment.window.until && from < span.end) after = std::min(after, from);
  }
  in_kernel.note_from = kernel_time(before);
  in_kernel.note_until = kernel_time(after);
}

// Converts a fault schedule entry to the BPF layout. `links` has one element per segment (time window of a fault).
// Segment i counts its packets under key evidence_first + i of the evidence map.
zq_schedule_entry kernel_entry(const ScheduleEntry& entry, const std::vector<SegmentLinks>& links,
                               std::uint32_t evidence_slot, std::uint32_t evidence_first, const ScheduleSpan& span) {
  zq_schedule_entry result{};
  result.evidence_slot = evidence_slot;
  for (std::size_t i = 0; i < entry.segments.size(); ++i) {
    const FaultSegment& segment = entry.segments[i];
    const MonoTime from = span.start + segment.window.from;
    if (from >= span.end) continue;
    zq_segment& in_kernel = result.segment[result.segments++];
    in_kernel.from = kernel_time(from);
    in_kernel.until = kernel_time(std::min(span.start + segment.window.until, span.end));
    in_kernel.period = static_cast<std::uint64_t>(segment.period.count());
    in_kernel.on = static_cast<std::uint64_t>(segment.on.count());
    in_kernel.back = kernel_time(from + segment.away);
    in_kernel.resets = segment.resets ? 1 : 0;
    in_kernel.evidence = evidence_first + static_cast<std::uint32_t>(i);
    in_kernel.treatment = static_cast<std::uint8_t>(segment.treatment);
    in_kernel.probability = links[i].probability;
    in_kernel.class_id = links[i].queue;
    in_kernel.to_many = segment.to_many ? 1 : 0;
    put_scope(in_kernel, segment.scope);
    put_notes(in_kernel, segment, entry, span);
    if (in_kernel.scoped != 0) result.scoped = 1;
    if (in_kernel.larger_than != 0) result.sized = 1;
    result.pod_sets |= in_kernel.pod_set;
    if (segment.treatment != Treatment::kImpair) result.noted = 1;
  }
  return result;
}

// Converts an impairment's loss, duplication and gray failure probabilities to thresholds.
zq_probability kernel_probability(const Impairment& impairment) {
  zq_probability probability{};
  probability.loss = static_cast<std::uint32_t>(impairment.loss.kind);
  probability.duplicate = random_threshold(impairment.duplicate);
  probability.gray = random_threshold(impairment.gray);
  std::ranges::transform(impairment.loss.parameters, std::begin(probability.parameter), random_threshold);
  return probability;
}

void add(zq_evidence& sum, const zq_evidence& value) {
#define ZQ_SUM(name) sum.name += value.name;
#define ZQ_FIRST(name) sum.name = together::lower(sum.name, value.name);  // 0 means never
#define ZQ_LAST(name) sum.name = std::max(sum.name, value.name);
  ZQ_EVIDENCE_FIELDS(ZQ_SUM, ZQ_FIRST, ZQ_LAST)
#undef ZQ_SUM
#undef ZQ_FIRST
#undef ZQ_LAST
}

// The gate records a packet's time only for the fault windows just before and after it. If none passed between two,
// this copies the last earlier and the first later timestamp from the neighbouring window.
void bridge_gaps(std::vector<WindowEvidence>& evidence, std::size_t first) {
  std::map<Scope, std::vector<WindowEvidence*>> chains;
  for (std::size_t i = first; i < evidence.size(); ++i) {
    const FaultSegment& planned = evidence[i].planned;
    if (planned.treatment != Treatment::kImpair) chains[planned.scope].push_back(&evidence[i]);
  }
  for (auto& [scope, chain] : chains) {
    std::ranges::stable_sort(chain, {}, [](const WindowEvidence* e) { return e->planned.window.from; });
    for (std::size_t i = 1; i < chain.size(); ++i) {
      if (chain[i]->last_passed_mono_ns == 0) chain[i]->last_passed_mono_ns = chain[i - 1]->last_passed_mono_ns;
    }
    for (std::size_t i = chain.size(); i-- > 1;) {
      if (chain[i - 1]->first_passed_mono_ns == 0) {
        chain[i - 1]->first_passed_mono_ns = chain[i]->first_passed_mono_ns;
      }
    }
  }
}

Status set_inner(int outer_fd, std::uint32_t slot, int inner_fd, const char* what) {
  if (bpf_map_update_elem(outer_fd, &slot, &inner_fd, BPF_ANY) != 0) {
    return fail_errno(errno, fmt::format("cannot switch the packet filter to the new schedule's '{}' BPF map", what));
  }
  return {};
}

}  // namespace

Result<KernelSchedule::LinkedSchedule> KernelSchedule::link(const FaultSchedule& schedule, const QueueIds& queues,
                                                            std::uint32_t slot) const {
  LinkedSchedule linked{.entries = {}, .start = schedule.start, .load = linked_.load + 1};
  std::vector<std::uint32_t> keys;
  std::vector<zq_probability> loss_models;
  for (const ScheduleEntry& entry : schedule.entries) {
    std::map<std::uint32_t, SegmentLinks> known;  // by impairment
    std::vector<SegmentLinks> links;
    for (const FaultSegment& segment : entry.segments) {
      if (segment.treatment != Treatment::kImpair) {
        links.emplace_back();
        continue;
      }
      const auto [found, fresh] = known.try_emplace(segment.impairment);
      const Impairment& impairment = schedule.impairments[segment.impairment];
      const bool probability = impairment.uses(Means::kGate) || impairment.loss.kind != LossModel::Kind::kNone;
      if (fresh && probability) {
        keys.push_back(slot * ZQ_MAX_LOSS_MODELS + static_cast<std::uint32_t>(keys.size()));
        loss_models.push_back(kernel_probability(impairment));
        found->second.probability = keys.back() + 1;
      }
      const auto queue = queues.find({entry.direction, entry.peer, segment.impairment});
      if (queue != queues.end()) found->second.queue = queue->second;
      links.push_back(found->second);
    }
    linked.entries.push_back({entry, std::move(links)});
  }
  if (keys.size() > ZQ_MAX_LOSS_MODELS) {
    return fail(ErrorCode::kInput,
                "cannot load the fault schedule: {} combinations of peer nodes and impairment use loss, "
                "duplication or a gray failure, but the packet filter supports at most {}",
                keys.size(), ZQ_MAX_LOSS_MODELS);
  }
  ZQ_RETURN_IF_ERROR(fill_map(maps_.loss_models_fd, "zq_loss_models", keys, loss_models));
  return linked;
}

Status KernelSchedule::load(const FaultSchedule& schedule, const QueueIds& queues) {
  // Fault schedules alternate between two counter maps. The other is free: the last switch waited for packets using it.
  const std::uint32_t slot = 1 - slot_;
  ZQ_TRY(auto linked, link(schedule, queues, slot));
  ZQ_TRY(const std::size_t cpus, possible_cpus());
  std::size_t segments = 0;
  for (const ScheduleEntry& entry : schedule.entries) segments += entry.segments.size();
  std::vector<std::uint32_t> keys(segments);
  std::iota(keys.begin(), keys.end(), 0U);
  const std::vector<zq_evidence> blank(keys.size() * cpus);
  ZQ_TRY(UniqueFd evidence,
         create_map(BPF_MAP_TYPE_PERCPU_HASH, "zq_evidence", sizeof(keys[0]), sizeof(zq_evidence), keys.size()));
  ZQ_RETURN_IF_ERROR(fill_map(evidence.get(), "zq_evidence", keys, blank));

  ZQ_RETURN_IF_ERROR(set_inner(maps_.evidences_fd, slot, evidence.get(), "evidence"));
  ZQ_RETURN_IF_ERROR(put(linked, slot, MonoTime::max()));
  // No packet uses the old fault schedule any more, so its packet counters are final.
  auto earlier = hand_over(schedule);
  slot_ = slot;
  healed_ = false;
  earlier_ = earlier.value_or(std::vector<zq_evidence>(segments));
  evidence_ = std::move(evidence);
  linked_ = std::move(linked);
  return earlier ? Status{} : std::unexpected(std::move(earlier).error());
}

Status KernelSchedule::heal(MonoTime now) {
  healed_ = true;
  return put(linked_, slot_, now);
}

Result<std::vector<zq_evidence>> KernelSchedule::hand_over(const FaultSchedule& schedule) const {
  const bool revised = schedule.start != MonoTime{} && schedule.start == linked_.start;
  std::vector<WindowEvidence> known;
  if (revised && !healed_) {
    ZQ_TRY(known, evidence());
  }
  std::vector<zq_evidence> result;
  for (const ScheduleEntry& entry : schedule.entries) {
    for (const FaultSegment& segment : entry.segments) {
      // Ignore the end time and the impairment index, because an update of the fault schedule may change them.
      const auto same = std::ranges::find_if(known, [&](const WindowEvidence& evidence) {
        return evidence.direction == entry.direction && evidence.group == entry.peer &&
               evidence.planned.window.from == segment.window.from && evidence.planned.treatment == segment.treatment &&
               evidence.planned.scope == segment.scope && evidence.planned.period == segment.period;
      });
      result.push_back(same == known.end() ? zq_evidence{} : static_cast<zq_evidence>(*same));
    }
  }
  return result;
}

Status KernelSchedule::put(const LinkedSchedule& linked, std::uint32_t slot, MonoTime end) {
  std::vector<zq_schedule_key> keys;
  std::vector<zq_schedule_entry> entries;
  std::array<std::uint8_t, ZQ_SCHEDULE_FLAGS> scheduled{};
  std::uint32_t evidence = 0;
  for (const auto& [entry, links] : linked.entries) {
    const auto direction = static_cast<std::uint32_t>(entry.direction);
    keys.push_back({direction, entry.peer});
    scheduled[(entry.peer * ZQ_DIRECTIONS + direction) % ZQ_SCHEDULE_FLAGS] = 1;
    entries.push_back(kernel_entry(entry, links, slot, evidence, {linked.start, end}));
    entries.back().load = linked.load;
    evidence += static_cast<std::uint32_t>(entry.segments.size());
  }
  ZQ_TRY(const UniqueFd map,
         create_map(BPF_MAP_TYPE_HASH, "zq_schedule", sizeof(zq_schedule_key), sizeof(zq_schedule_entry), keys.size()));
  ZQ_RETURN_IF_ERROR(fill_map(map.get(), "zq_schedule", keys, entries));
  // Keep the old fault schedule's entries marked in `scheduled` until it is replaced: packets may still use them.
  std::transform(scheduled.begin(), scheduled.end(), maps_.scheduled, maps_.scheduled, std::bit_or<std::uint8_t>{});
  ZQ_RETURN_IF_ERROR(set_inner(maps_.schedules_fd, 0, map.get(), "schedule"));
  std::ranges::copy(scheduled, maps_.scheduled);
  return {};
}

Result<std::vector<WindowEvidence>> KernelSchedule::evidence() const {
  std::vector<WindowEvidence> result;
  std::uint32_t key = 0;
  for (const auto& [entry, links] : linked_.entries) {
    const std::size_t first = result.size();
    for (const FaultSegment& segment : entry.segments) {
      WindowEvidence& sum = result.emplace_back();
      sum.direction = entry.direction;
      sum.group = entry.peer;
      sum.planned = segment;
      sum.start = linked_.start;
      sum.segment = static_cast<std::uint32_t>(result.size() - first - 1);
      ZQ_TRY(const auto values, read_per_cpu<zq_evidence>(evidence_.get(), key));
      for (const zq_evidence& value : values) add(sum, value);
      add(sum, earlier_[key]);
      ++key;
    }
    bridge_gaps(result, first);
  }
  return result;
}

}  // namespace zq
