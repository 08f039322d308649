// Threads, and what happens to an exception that reaches the top of one. Such an exception is a bug in zonequake. It
// ends the process, unless an ExceptionTrap exists. The controller has one during a run, because it must still heal the
// nodes. The agent and zonequake-load have none: faults expire without them, and the controller notices their end.
#pragma once

#include <functional>
#include <stop_token>
#include <thread>
#include <type_traits>
#include <utility>

#include "agent/base/error.h"

namespace zq {

// Returns the result of `work`, which is a Result or a Status, or kInternal if it throws.
template <class Work>
std::invoke_result_t<Work> catch_exceptions(const Work& work) {
  try {
    return work();
  } catch (const std::exception& exception) {
    return fail(ErrorCode::kInternal, "internal error: {}", exception.what());
  } catch (...) {
    return fail(ErrorCode::kInternal, "internal error: an exception of unknown type");
  }
}

// Calls `work`, and passes its exception to all traps. Without a trap, it prints the exception and exits with code 70.
// Use it for a callback on a library's thread, and for each job of a thread that others wait for.
void trap_exceptions(const std::function<void()>& work);

// Receives the exceptions of all threads of the process for as long as it exists. Thread-safe.
class ExceptionTrap {
 public:
  ExceptionTrap();
  ~ExceptionTrap();
  ExceptionTrap(const ExceptionTrap&) = delete;
  ExceptionTrap& operator=(const ExceptionTrap&) = delete;

  // Fails with kInternal and the text of the first exception, if there was one.
  Status status() const;
};

// A std::jthread whose function runs inside trap_exceptions(). For work that has a result, use std::async(), whose
// future passes an exception to the caller.
class Thread : public std::jthread {
 public:
  Thread() = default;
  // `work` takes a std::stop_token or nothing.
  template <class Work>
  explicit Thread(Work work)
      : std::jthread([body = std::move(work)]([[maybe_unused]] const std::stop_token& stop) mutable {
          if constexpr (std::is_invocable_v<Work, std::stop_token>) {
            trap_exceptions([&] { body(stop); });
          } else {
            trap_exceptions(std::ref(body));
          }
        }) {}
};

}  // namespace zq
