// ZQ_ASSERT(condition) checks an invariant, in every build. A failure is a bug in zonequake. It throws instead of
// aborting, because a run must still undo its hooks, heal its nodes and record that it is invalid. Do not use it in
// destructors or in code that heals.
#pragma once

#include <fmt/format.h>

#include <stdexcept>

#define ZQ_ASSERT(condition) \
  ((condition)               \
       ? void()              \
       : throw std::logic_error(fmt::format("'{}' is false in {}(); please report this bug", #condition, __func__)))
