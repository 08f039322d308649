#include "agent/api/address_codec.h"

#include <algorithm>
#include <array>

namespace zq {

std::string to_wire(const IpAddress& address) { return {address.bytes().begin(), address.bytes().end()}; }

Result<IpAddress> read_address(const std::string& bytes, std::string_view what) {
  std::array<std::uint8_t, 16> raw{};
  if (bytes.size() != raw.size()) {
    return fail(ErrorCode::kInput, "{}: an address has {} bytes instead of 16", what, bytes.size());
  }
  std::copy(bytes.begin(), bytes.end(), raw.begin());
  return IpAddress::from_bytes(raw);
}

Result<IpPrefix> read_prefix(const std::string& bytes, std::uint32_t length, std::string_view what) {
  ZQ_TRY(const IpAddress address, read_address(bytes, what));
  const std::uint32_t skip = address.is_v4() ? 96 : 0;
  if (length < skip || length > 128) {
    return fail(ErrorCode::kInput, "{} {}: prefix length {} is outside {}..128", what, address.to_string(), length,
                skip);
  }
  auto prefix = IpPrefix::parse(fmt::format("{}/{}", address.to_string(), length - skip));
  if (!prefix) return std::unexpected(std::move(prefix).error().with_context(what));
  return prefix;
}

}  // namespace zq
