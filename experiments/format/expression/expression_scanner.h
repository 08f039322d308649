// Splits an expression into names, numbers and symbols, and makes errors with a column. Private to expression.cpp.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "agent/base/error.h"
#include "agent/toml/position.h"
#include "experiments/format/expression/expression.h"

namespace zq {

class ExpressionScanner {
 public:
  // `text` and `position` are kept by reference and must outlive the scanner.
  ExpressionScanner(std::string_view text, const Position& position) : text_(text), position_(position) {}

  // Skips whitespace and returns the offset of the next character. Every function that reads starts there.
  std::size_t mark();
  [[nodiscard]] bool at_end() { return mark() == text_.size(); }
  // Returns the next character, or '\0' at the end.
  [[nodiscard]] char peek();
  [[nodiscard]] bool looks_at(std::string_view symbol);
  bool accept(std::string_view symbol);
  Status expect(std::string_view symbol, std::string_view why);

  // Both return the next name (letters, digits, '_' and '.', starting with a letter or '_'), or an empty string.
  [[nodiscard]] std::string_view peek_word();
  std::string_view take_word();
  // Consumes an unquoted label value (letters, digits and "_-.:/"). Returns an empty string if there is none.
  std::string_view take_bare_value();
  // Consumes a number or a duration, such as 12, 0.5, 10s or 250ms.
  Result<NumberExpr> take_number();
  // Consumes a string in " or '. A backslash escapes the quote; other backslashes are kept for regular expressions.
  Result<std::string> take_quoted();

  // Describes the next token for an "expected X, found ..." message.
  [[nodiscard]] std::string found();

  template <class... Args>
  [[nodiscard]] std::unexpected<Error> fail_at(std::size_t offset, fmt::format_string<Args...> format,
                                               Args&&... args) const {
    return fail(ErrorCode::kInput, "{}: {}", place(offset), fmt::format(format, std::forward<Args>(args)...));
  }

 private:
  [[nodiscard]] std::string place(std::size_t offset) const;
  std::string_view take_while(bool (*belongs)(char));

  std::string_view text_;
  const Position& position_;
  std::size_t next_ = 0;
};

}  // namespace zq
