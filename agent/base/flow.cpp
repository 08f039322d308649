#include "agent/base/flow.h"

#include <array>
#include <bit>

#include "agent/base/flow_hash.h"
#include "agent/base/loss_model.h"

namespace zq {
namespace {

std::uint32_t number_of(const Flow::End& end, std::uint32_t seed) {
  const auto words = std::bit_cast<std::array<std::uint32_t, 4>>(end.address.bytes());
  return zq_end_hash(seed, words.data(), end.port);
}

}  // namespace

std::uint32_t flow_number(const Flow& flow, std::uint32_t seed) {
  return zq_flow_hash(seed, flow.protocol, number_of(flow.first, seed), number_of(flow.second, seed));
}

bool is_gray(std::uint32_t flow_number, double share) { return share > 0 && flow_number <= random_threshold(share); }

}  // namespace zq
