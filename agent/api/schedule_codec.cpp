#include "agent/api/schedule_codec.h"

#include <algorithm>
#include <utility>

namespace zq {
namespace {

using PortRanges = google::protobuf::RepeatedPtrField<zonequake::PortRange>;

static_assert(static_cast<int>(Direction::kEgress) == zonequake::EGRESS &&
              static_cast<int>(Direction::kIngress) == zonequake::INGRESS);
static_assert(static_cast<int>(Treatment::kDrop) == zonequake::DROP &&
              static_cast<int>(Treatment::kReject) == zonequake::REJECT &&
              static_cast<int>(Treatment::kImpair) == zonequake::IMPAIR &&
              static_cast<int>(Treatment::kForget) == zonequake::FORGET);

void write_ports(const std::vector<PortRange>& ranges, PortRanges& messages) {
  for (const PortRange& range : ranges) {
    zonequake::PortRange& message = *messages.Add();
    message.set_first(range.first);
    message.set_last(range.last);
  }
}

Result<std::vector<PortRange>> read_ports(const PortRanges& messages, const std::string& where) {
  std::vector<PortRange> ranges;
  for (const auto& message : messages) {
    if (message.first() > message.last() || message.last() > 65'535) {
      return fail(ErrorCode::kInput, "{}: ports {}-{} are not a range within 0-65535", where, message.first(),
                  message.last());
    }
    ranges.push_back({static_cast<std::uint16_t>(message.first()), static_cast<std::uint16_t>(message.last())});
  }
  return ranges;
}

void write_scope(const Scope& scope, zonequake::Scope& message) {
  message.set_protocol(scope.protocol);
  write_ports(scope.ports, *message.mutable_ports());
  write_ports(scope.source_ports, *message.mutable_source_ports());
  write_ports(scope.destination_ports, *message.mutable_destination_ports());
  message.set_network(scope.network);
  message.set_larger_than(scope.larger_than);
  message.set_pod_set(scope.pod_set);
  message.set_pods(scope.pods);
}

Result<Scope> read_scope(const zonequake::Scope& message, const std::string& where) {
  Scope scope;
  if (message.protocol() > 255) {
    return fail(ErrorCode::kInput, "{}: IP protocol {} is above 255", where, message.protocol());
  }
  scope.protocol = static_cast<std::uint8_t>(message.protocol());
  ZQ_TRY(scope.ports, read_ports(message.ports(), where));
  ZQ_TRY(scope.source_ports, read_ports(message.source_ports(), where));
  ZQ_TRY(scope.destination_ports, read_ports(message.destination_ports(), where));
  if (message.network() > kMaxNetworks) {
    return fail(ErrorCode::kInput, "{}: network {} is above {}", where, message.network(), kMaxNetworks);
  }
  scope.network = static_cast<std::uint8_t>(message.network());
  if (message.larger_than() > kGreatestSizeLimit) {
    return fail(ErrorCode::kInput, "{}: packet size {} is above {}", where, message.larger_than(), kGreatestSizeLimit);
  }
  scope.larger_than = static_cast<std::uint16_t>(message.larger_than());
  if (message.pod_set() > kMaxPodSets) {
    return fail(ErrorCode::kInput, "{}: pod set {} is above {}", where, message.pod_set(), kMaxPodSets);
  }
  scope.pod_set = static_cast<std::uint8_t>(message.pod_set());
  scope.pods = message.pods();
  return scope;
}

void write_impairment(const Impairment& impairment, zonequake::Impairment& message) {
  for_each_field([&](const auto& field) {
    if (!field.set_in(impairment)) return;
    (*message.mutable_values())[std::string(field.name)] = static_cast<double>(to_number(impairment.*field.member));
  });
  message.set_distribution(static_cast<std::uint32_t>(impairment.distribution));
  message.mutable_table()->Add(impairment.table.begin(), impairment.table.end());
  message.set_loss_kind(static_cast<std::uint32_t>(impairment.loss.kind));
  const auto& parameters = impairment.loss.parameters;
  message.mutable_loss_parameters()->Add(parameters.begin(), parameters.end());
}

// Reads the impairment's numeric fields. Rejects unknown fields, because ignoring one would silently skip a fault.
Status read_values(const zonequake::Impairment& message, const std::string& where, Impairment& impairment) {
  Status status;
  int known = 0;
  for_each_field([&](const auto& field) {
    const auto found = message.values().find(std::string(field.name));
    if (found == message.values().end()) return;
    ++known;
    const double value = found->second;
    if (value >= 0 && value <= static_cast<double>(to_number(field.most))) {
      using Number = decltype(to_number(field.most));
      impairment.*field.member = decltype(field.most){static_cast<Number>(value)};
    } else if (status) {  // NaN too
      status = fail(ErrorCode::kInput, "{}: {} {} is outside 0..{}", where, field.name, value, to_number(field.most));
    }
  });
  ZQ_RETURN_IF_ERROR(std::move(status));
  if (known == static_cast<int>(message.values().size())) return {};
  std::string names;
  for (const auto& [name, value] : message.values()) names += " " + name;
  return fail(ErrorCode::kInput, "{}: this agent does not support at least one of these fields:{}", where, names);
}

Result<Impairment> read_impairment(const zonequake::Impairment& message, const std::string& where) {
  Impairment impairment;
  if (message.distribution() > static_cast<std::uint32_t>(Distribution::kCustom)) {
    return fail(ErrorCode::kInput, "{}: distribution {} is unknown", where, message.distribution());
  }
  if (message.loss_kind() > static_cast<std::uint32_t>(LossModel::Kind::kFourState)) {
    return fail(ErrorCode::kInput, "{}: loss model {} is unknown", where, message.loss_kind());
  }
  auto& parameters = impairment.loss.parameters;
  if (static_cast<std::size_t>(message.loss_parameters_size()) > parameters.size()) {
    return fail(ErrorCode::kInput, "{}: {} loss parameters exceed the limit of {}", where,
                message.loss_parameters_size(), parameters.size());
  }
  if (static_cast<std::size_t>(message.table_size()) > kMaxTable) {
    return fail(ErrorCode::kInput, "{}: {} table values exceed the limit of {} for a custom delay distribution", where,
                message.table_size(), kMaxTable);
  }
  for (const auto value : message.table()) {
    if (value < INT16_MIN || value > INT16_MAX) {
      return fail(ErrorCode::kInput, "{}: the delay distribution's table value {} does not fit 16 bits", where, value);
    }
    impairment.table.push_back(static_cast<std::int16_t>(value));
  }
  ZQ_RETURN_IF_ERROR(read_values(message, where, impairment));
  impairment.distribution = static_cast<Distribution>(message.distribution());
  impairment.loss.kind = static_cast<LossModel::Kind>(message.loss_kind());
  std::copy(message.loss_parameters().begin(), message.loss_parameters().end(), parameters.begin());
  return impairment;
}

void write_segment(const FaultSegment& segment, zonequake::Segment& message) {
  message.set_from_ns(segment.window.from.count());
  message.set_until_ns(segment.window.until.count());
  message.set_period_ns(segment.period.count());
  message.set_on_ns(segment.on.count());
  if (!segment.scope.everything()) write_scope(segment.scope, *message.mutable_scope());
  message.set_treatment(static_cast<zonequake::Treatment>(segment.treatment));
  message.set_impairment(segment.impairment);
  message.set_to_many(segment.to_many);
  message.set_away_ns(segment.away.count());
  message.set_resets(segment.resets);
}

Result<FaultSegment> read_segment(const zonequake::Segment& message, const std::string& where) {
  if (message.until_ns() <= message.from_ns()) {
    return fail(ErrorCode::kInput, "{}: window [{}, {}) is empty", where, message.from_ns(), message.until_ns());
  }
  if (!zonequake::Treatment_IsValid(message.treatment())) {
    return fail(ErrorCode::kInput, "{}: treatment {} is unknown", where, static_cast<int>(message.treatment()));
  }
  FaultSegment segment;
  segment.window = {Nanos{message.from_ns()}, Nanos{message.until_ns()}};
  segment.period = Nanos{message.period_ns()};
  segment.on = Nanos{message.on_ns()};
  ZQ_TRY(segment.scope, read_scope(message.scope(), where));
  segment.treatment = static_cast<Treatment>(message.treatment());
  segment.impairment = message.impairment();
  segment.to_many = message.to_many();
  segment.away = Nanos{message.away_ns()};
  segment.resets = message.resets();
  return segment;
}

Result<ScheduleEntry> read_entry(const zonequake::ScheduleEntry& message, std::uint32_t groups) {
  if (!zonequake::FlowDirection_IsValid(message.direction())) {
    return fail(ErrorCode::kInput, "fault schedule: direction {} is unknown", static_cast<int>(message.direction()));
  }
  ScheduleEntry entry;
  entry.direction = static_cast<Direction>(message.direction());
  entry.peer = message.peer();
  const std::string where = fmt::format("fault schedule, {} group {}", to_string(entry.direction), entry.peer);
  if (entry.peer >= groups) {
    return fail(ErrorCode::kInput, "{}: the run has only {} groups of nodes, numbered from 0", where, groups);
  }
  if (static_cast<std::size_t>(message.segments_size()) > kMaxSegments) {
    return fail(ErrorCode::kInput, "{}: {} segments (time windows of faults) exceed the limit of {}", where,
                message.segments_size(), kMaxSegments);
  }
  for (const auto& encoded : message.segments()) {
    ZQ_TRY(auto segment, read_segment(encoded, where));
    entry.segments.push_back(std::move(segment));
  }
  return entry;
}

}  // namespace

zonequake::FaultSchedule to_wire(const FaultSchedule& schedule) {
  zonequake::FaultSchedule message;
  message.set_start_mono_ns(to_ns(schedule.start));
  for (const Impairment& impairment : schedule.impairments) {
    write_impairment(impairment, *message.add_impairments());
  }
  for (const ScheduleEntry& entry : schedule.entries) {
    zonequake::ScheduleEntry& out = *message.add_entries();
    out.set_direction(static_cast<zonequake::FlowDirection>(entry.direction));
    out.set_peer(entry.peer);
    for (const FaultSegment& segment : entry.segments) write_segment(segment, *out.add_segments());
  }
  return message;
}

Result<FaultSchedule> read_schedule(const zonequake::FaultSchedule& message, std::uint32_t groups) {
  FaultSchedule schedule;
  schedule.start = mono_from_ns(message.start_mono_ns());
  if (static_cast<std::size_t>(message.impairments_size()) > kMaxQueues) {
    return fail(ErrorCode::kInput, "impairments: {} entries exceed the limit of {}", message.impairments_size(),
                kMaxQueues);
  }
  for (int i = 0; i < message.impairments_size(); ++i) {
    ZQ_TRY(auto impairment, read_impairment(message.impairments(i), fmt::format("impairment {}", i)));
    schedule.impairments.push_back(std::move(impairment));
  }
  for (const auto& encoded : message.entries()) {
    ZQ_TRY(auto entry, read_entry(encoded, groups));
    schedule.entries.push_back(std::move(entry));
  }
  return schedule;
}

}  // namespace zq
