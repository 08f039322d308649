#include "experiments/format/cluster/secret_reference.h"

#include <algorithm>
#include <cctype>

namespace zq {

bool is_secret_reference(std::string_view text) {
  constexpr std::string_view kEnvironment = "env:";
  if (text.starts_with("file:/")) return true;
  if (!text.starts_with(kEnvironment)) return false;
  text.remove_prefix(kEnvironment.size());
  return !text.empty() && std::isdigit(static_cast<unsigned char>(text.front())) == 0 &&
         std::all_of(text.begin(), text.end(),
                     [](unsigned char letter) { return std::isalnum(letter) != 0 || letter == '_'; });
}

std::string_view secret_reference_in(std::string_view word) {
  const std::size_t equals = word.find('=');
  if (word.starts_with('-') && equals != std::string_view::npos) word.remove_prefix(equals + 1);
  return is_secret_reference(word) && !word.starts_with("file://") ? word : std::string_view{};
}

}  // namespace zq
