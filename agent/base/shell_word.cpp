#include "agent/base/shell_word.h"

#include <algorithm>

#include "agent/base/text.h"

namespace zq {

std::string shell_word(std::string_view text) {
  const bool is_plain = !text.empty() && std::ranges::all_of(text, [](char c) {
    return is_name_character(c) || std::string_view("/:=@%+,").find(c) != std::string_view::npos;
  });
  std::string word(text);
  if (is_plain) return word;
  replace_all(word, "'", R"('\'')");
  return "'" + word + "'";
}

}  // namespace zq
