// The project's only error type. Functions that can fail return Result<T>, or Status if they have no value. Exceptions
// of third-party libraries are converted at the call site and never leave a module.
//
// This folder has the value types that all programs share: errors, times, addresses, URLs, impairments and schedules.
#pragma once

#include <fmt/format.h>

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace zq {

// Has a code only for errors that some caller branches on. All other detail belongs in the message.
enum class ErrorCode {
  kInput,        // invalid files or arguments: exit code 64, nothing was changed
  kRefused,      // a valid request that violates a limit or a safety rule
  kUnavailable,  // a peer or a system does not respond
  kNotFound,
  kExists,
  kTimeout,
  kCancelled,  // the user requested a stop
  kKernel,     // a system call or netlink request failed; has the kernel's error text
  kInternal,
};

// The rule by which the controller refused an experiment. The enumerators are defined elsewhere, so that a new one does
// not recompile every user of this header.
enum class RefusalCode;

struct [[nodiscard]] Error {
  ErrorCode code = ErrorCode::kInternal;
  std::string message;  // a sentence without a final period: what is wrong, where, what to do
  std::optional<RefusalCode> refusal = {};

  // Prefixes the message with "context: ", so that a caller can add what it was doing.
  [[nodiscard]] Error with_context(std::string_view context) && {
    message = fmt::format("{}: {}", context, message);
    return std::move(*this);
  }
};

// It is an error to drop a Result or a Status; write (void) to ignore one on purpose.
template <class T>
using Result = std::expected<T, Error>;
using Status = Result<void>;

template <class... Args>
[[nodiscard]] std::unexpected<Error> fail(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
  return std::unexpected<Error>(Error{code, fmt::format(format, std::forward<Args>(args)...)});
}

// Returns a kKernel error with errno's text appended: "WHAT: No such device".
[[nodiscard]] std::unexpected<Error> fail_errno(int error_number, std::string_view what);

}  // namespace zq

#define ZQ_CONCAT_INNER(a, b) a##b
#define ZQ_CONCAT(a, b) ZQ_CONCAT_INNER(a, b)

// Evaluates a Status or Result expression and, if it failed, returns its error from the enclosing function.
#define ZQ_RETURN_IF_ERROR(expression)                                                                                \
  do {                                                                                                                \
    if (auto zq_status = (expression); !zq_status) return std::unexpected<::zq::Error>(std::move(zq_status).error()); \
  } while (false)

// ZQ_TRY(auto value, expression): declares `value` from a Result, or returns its error.
#define ZQ_TRY(declaration, expression) ZQ_TRY_IMPL(ZQ_CONCAT(zq_result_, __LINE__), declaration, expression)
#define ZQ_TRY_IMPL(name, declaration, expression)                         \
  auto name = (expression);                                                \
  if (!name) return std::unexpected<::zq::Error>(std::move(name).error()); \
  declaration = std::move(*name)
