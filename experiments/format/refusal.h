// A refusal is the error that says why a valid experiment does not run on a cluster. Callers and tests look at its
// code, never at its text. The codes are listed in refusal_codes.inc. Include this header only in source files, so that
// a new code recompiles little.
//
// This folder and its subfolders have the parsers of cluster, experiment and game day files, and of expressions.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

enum class RefusalCode {
#define ZQ_REFUSAL(name, code, error, cause, remedy) name,
#include "experiments/format/refusal_codes.inc"
#undef ZQ_REFUSAL
};

// One row of the table.
struct RefusalType {
  std::string_view code;  // "quorum-at-risk"
  ErrorCode error;
  std::string_view cause, remedy;
};
[[nodiscard]] std::span<const RefusalType> refusal_types();
[[nodiscard]] const RefusalType& type_of(RefusalCode code);

// Returns an error that has the refusal's code, and the ErrorCode of its row.
template <class... Args>
[[nodiscard]] std::unexpected<Error> fail(RefusalCode code, fmt::format_string<Args...> format, Args&&... args) {
  return std::unexpected<Error>(Error{type_of(code).error, fmt::format(format, std::forward<Args>(args)...), code});
}

// Returns the text for users: "MESSAGE [CODE]" for a refusal, and otherwise the message.
[[nodiscard]] std::string message_with_code(const Error& error);

}  // namespace zq
