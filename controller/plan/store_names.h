// Recognizes common databases and brokers, so that no fault takes them for stateless.
#pragma once

#include <string_view>

namespace zq {

// Returns whether the text, such as the name of a program or an image, contains that of a store.
[[nodiscard]] bool names_a_store(std::string_view text);

}  // namespace zq
