#include "agent/api/moved_addresses.h"

#include <google/protobuf/text_format.h>

#include <algorithm>

#include "agent/base/assert.h"
#include "agent/base/list.h"

namespace zq {

std::string with_moved(std::string_view text, const MovedAddresses& moved) {
  std::string result;
  for (std::size_t at = 0; at < text.size();) {
    const auto found = std::ranges::find_if(moved, [&](const auto& entry) {
      if (!text.substr(at).starts_with(entry.first)) return false;
      const std::string_view inside = contains(entry.first, ':') ? "0123456789abcdef:" : "0123456789.";
      const std::size_t end = at + entry.first.size();
      return (at == 0 || !contains(inside, text[at - 1])) && (end == text.size() || !contains(inside, text[end]));
    });
    if (found == moved.end()) {
      result += text[at++];
    } else {
      result += found->second;
      at += found->first.size();
    }
  }
  return result;
}

void redirect(google::protobuf::Message& message, const MovedAddresses& moved) {
  using google::protobuf::TextFormat;
  if (moved.empty()) return;
  std::string text;
  const bool is_done =
      TextFormat::PrintToString(message, &text) && TextFormat::ParseFromString(with_moved(text, moved), &message);
  ZQ_ASSERT(is_done);
}

}  // namespace zq
