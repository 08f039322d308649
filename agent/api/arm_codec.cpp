#include "agent/api/arm_codec.h"

#include <google/protobuf/io/gzip_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "agent/api/address_codec.h"
#include "agent/api/address_map_codec.h"
#include "agent/api/protocol.h"

namespace zq {
namespace {

constexpr std::uint32_t kMaxGroups = 1U << 16;
constexpr int kMaxTargets = 1024;
constexpr double kMaxProbeRate = 20'000;       // probes per second to each probed address
constexpr double kMaxNodeProbeRate = 200'000;  // all targets together
constexpr std::size_t kMaxName = 128;
constexpr int kMaxAddressMapBytes = 64 << 20;
constexpr Nanos kDefaultLease = std::chrono::seconds(3);
constexpr Nanos kDefaultOrphan = std::chrono::seconds(10);

static_assert(kMaxGroups <= 1U << 24, "hash_address_map() stores the network in the byte above the group");

Result<std::vector<GateExemption>> read_exemptions(const zonequake::ArmRequest& request) {
  std::vector<GateExemption> exemptions;
  for (const auto& entry : request.exempt()) {
    GateExemption exemption;
    exemption.any_address = entry.address().empty();
    if (!exemption.any_address) {
      ZQ_TRY(exemption.prefix, read_prefix(entry.address(), entry.length(), "exempt"));
    }
    if (entry.protocol() > 255) {
      return fail(ErrorCode::kInput, "exempt: IP protocol {} is above 255", entry.protocol());
    }
    if (entry.port() > 65'535) {
      return fail(ErrorCode::kInput, "exempt: port {} is above 65535", entry.port());
    }
    exemption.protocol = static_cast<std::uint8_t>(entry.protocol());
    exemption.port = static_cast<std::uint16_t>(entry.port());
    exemptions.push_back(exemption);
  }
  if (exemptions.size() > kMaxExemptions) {
    return fail(ErrorCode::kInput, "exempt: {} entries exceed the limit of {} rules that exempt traffic from faults",
                exemptions.size(), kMaxExemptions);
  }
  return exemptions;
}

Status read_probes(const zonequake::ArmRequest& request, ArmOrder& order) {
  order.probe_rate = request.probe_rate();
  if (!(order.probe_rate >= 0) || order.probe_rate > kMaxProbeRate) {
    return fail(ErrorCode::kInput, "probe_rate {} is outside 0..{} probes per second to each target node",
                order.probe_rate, kMaxProbeRate);
  }
  if (request.probe_port() > 65'535) {
    return fail(ErrorCode::kInput, "probe_port {} is above 65535", request.probe_port());
  }
  order.probe_port = static_cast<std::uint16_t>(request.probe_port());
  if (request.targets_size() > kMaxTargets) {
    return fail(ErrorCode::kInput, "targets: {} entries exceed the limit of {} addresses that one node can probe",
                request.targets_size(), kMaxTargets);
  }
  if (const double all = order.probe_rate * request.targets_size(); all > kMaxNodeProbeRate) {
    return fail(ErrorCode::kInput,
                "probe_rate {} with {} targets is {:.0f} probes per second, above the limit of "
                "{:.0f}; lower the rate",
                order.probe_rate, request.targets_size(), all, kMaxNodeProbeRate);
  }
  for (const auto& bytes : request.own()) {
    ZQ_TRY(const IpAddress address, read_address(bytes, "own"));
    order.own.push_back(address);
  }
  for (const auto& target : request.targets()) {
    ZQ_TRY(const IpAddress address, read_address(target.address(), "target " + target.node()));
    if (target.group() >= request.groups()) {
      return fail(ErrorCode::kInput, "target {}: group {} does not exist; the run has {} groups of nodes",
                  target.node(), target.group(), request.groups());
    }
    if (target.tcp_port() > 65'535 || (target.tcp_port() != 0 && !target.agentless())) {
      return fail(ErrorCode::kInput,
                  "target {}: TCP port {} is above 65535, or is set for a node with an agent; only nodes without an "
                  "agent are probed over TCP",
                  target.node(), target.tcp_port());
    }
    order.targets.push_back({.node = target.node(),
                             .address = address,
                             .group = target.group(),
                             .agentless = target.agentless(),
                             .tcp_port = static_cast<std::uint16_t>(target.tcp_port())});
  }
  if (!order.targets.empty() && order.probe_port == 0) {
    return fail(ErrorCode::kInput,
                "probe_port is missing: the request lists target nodes to probe, but no UDP port for the probes");
  }
  return {};
}

Result<Nanos> read_duration(std::uint32_t ms, Nanos fallback, Nanos most, std::string_view what) {
  const Nanos value = ms == 0 ? fallback : std::chrono::milliseconds(ms);
  if (value < kShortestLease || value > most) {
    return fail(ErrorCode::kInput, "{} {} is outside {}..{}", what, format_duration(value),
                format_duration(kShortestLease), format_duration(most));
  }
  return value;
}

std::uint32_t to_ms(Nanos duration) {
  return static_cast<std::uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

Result<std::vector<MappedPrefix>> read_either_address_map(const zonequake::ArmRequest& request) {
  const std::string& bytes = request.compressed_address_map();
  if (bytes.empty()) return read_address_map(request.address_map(), request.groups());
  google::protobuf::io::ArrayInputStream compressed(bytes.data(), static_cast<int>(bytes.size()));
  google::protobuf::io::GzipInputStream plain(&compressed);
  google::protobuf::io::LimitingInputStream limited(&plain, kMaxAddressMapBytes);
  zonequake::ArmRequest part;
  // Damage may look like the end of the data, and then only the hash reveals it.
  if (request.address_map_hash().empty() || !part.ParseFromZeroCopyStream(&limited))
    return fail(ErrorCode::kInput, "compressed_address_map is damaged, or has no address_map_hash");
  return read_address_map(part.address_map(), request.groups());
}

}  // namespace

void compress_address_map(zonequake::ArmRequest& request) {
  zonequake::ArmRequest part;
  part.mutable_address_map()->Swap(request.mutable_address_map());
  google::protobuf::io::StringOutputStream compressed(request.mutable_compressed_address_map());
  google::protobuf::io::GzipOutputStream plain(&compressed);
  part.SerializeToZeroCopyStream(&plain);
}

zonequake::ArmRequest to_wire(const ArmOrder& order) {
  zonequake::ArmRequest request;
  if (!order.run.empty()) {
    request.mutable_run()->set_run(order.run);
    request.mutable_run()->set_epoch(order.epoch);
  }
  request.set_groups(order.groups);
  request.set_first_external_group(order.external.first);
  request.set_outside_group(order.external.outside);
  request.set_forwarded_group(order.external.forwarded);
  for (const MappedPrefix& entry : order.address_map) *request.add_address_map() = to_wire(entry);
  if (!order.address_map.empty()) request.set_address_map_hash(hash_address_map(order.address_map));
  for (const GateExemption& exemption : order.exempt) {
    zonequake::Exempt& message = *request.add_exempt();
    if (!exemption.any_address) {
      message.set_address(to_wire(exemption.prefix.address()));
      message.set_length(exemption.prefix.mapped_length());
    }
    message.set_protocol(exemption.protocol);
    message.set_port(exemption.port);
  }
  request.set_probe_rate(order.probe_rate);
  request.set_probe_port(order.probe_port);
  request.set_flow_seed(order.flow_seed);
  request.set_rejoins(order.rejoins);
  request.set_lease_ms(to_ms(order.lease));
  request.set_orphan_ms(to_ms(order.orphan));
  request.set_group(order.group);
  for (const IpAddress& address : order.own) request.add_own(to_wire(address));
  for (const PathTarget& target : order.targets) {
    zonequake::PathTarget& message = *request.add_targets();
    message.set_node(target.node);
    message.set_address(to_wire(target.address));
    message.set_group(target.group);
    message.set_agentless(target.agentless);
    message.set_tcp_port(target.tcp_port);
  }
  return request;
}

Result<ArmOrder> read_arm(const zonequake::ArmRequest& request) {
  ArmOrder order;
  order.run = request.run().run();
  order.epoch = request.run().epoch();
  if (order.run.empty() || order.run.size() > kMaxName) {
    return fail(ErrorCode::kInput, "run: the run id must have 1 to {} bytes", kMaxName);
  }
  if (request.groups() == 0 || request.groups() > kMaxGroups) {
    return fail(ErrorCode::kInput, "groups {} is outside 1..{}", request.groups(), kMaxGroups);
  }
  if (request.group() >= request.groups()) {
    return fail(ErrorCode::kInput, "group {} does not exist; the run has {} groups of nodes", request.group(),
                request.groups());
  }
  order.groups = request.groups();
  order.group = request.group();
  order.external = {.first = request.first_external_group(),
                    .outside = request.outside_group(),
                    .forwarded = request.forwarded_group()};
  for (const std::uint32_t group : {order.external.first, order.external.outside, order.external.forwarded}) {
    if (group == 0 || (group < order.groups && order.external.contains(group))) continue;
    return fail(ErrorCode::kInput, "external group {} is outside {}..{}", group, order.external.first,
                order.groups - 1);
  }
  order.flow_seed = request.flow_seed();
  order.rejoins = request.rejoins();
  ZQ_TRY(order.address_map, read_either_address_map(request));
  ZQ_TRY(order.exempt, read_exemptions(request));
  ZQ_RETURN_IF_ERROR(read_probes(request, order));
  ZQ_TRY(order.lease, read_duration(request.lease_ms(), kDefaultLease, kLongestLease, "lease_ms"));
  ZQ_TRY(order.orphan, read_duration(request.orphan_ms(), kDefaultOrphan, kLongestOrphan, "orphan_ms"));
  if (const std::string hash = hash_address_map(order.address_map);
      !request.address_map_hash().empty() && request.address_map_hash() != hash) {
    return fail(ErrorCode::kInput, "address_map_hash is {}, but the received address map hashes to {}",
                request.address_map_hash(), hash);
  }
  return order;
}

}  // namespace zq
