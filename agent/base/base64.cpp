#include "agent/base/base64.h"

#include <absl/strings/escaping.h>

#include <boost/beast/core/detail/base64.hpp>

namespace zq {

std::string to_base64(const std::string& bytes) { return absl::Base64Escape(bytes); }

std::string from_base64(const std::string& encoded) {
  namespace base64 = boost::beast::detail::base64;
  // Boost's decoded_size() is too small for input without padding.
  std::string bytes(encoded.size(), '\0');
  bytes.resize(base64::decode(bytes.data(), encoded.data(), encoded.size()).first);
  return bytes;
}

}  // namespace zq
