// Interval arithmetic and three-valued comparisons, for values that are only partly known.
#pragma once

#include <cstdint>
#include <span>

#include "experiments/format/expression/expression.h"

namespace zq {

// The order makes "and" the minimum and "or" the maximum of two values.
enum class Truth : std::uint8_t { kFalse, kUnknown, kTrue };

// A closed interval whose ends may be infinite. A completely unknown value is everything().
struct Interval {
  double low = 0;
  double high = 0;

  static Interval point(double value);
  static Interval everything();
  // Returns [low, high], or everything() if an end is NaN or has overflowed.
  static Interval between(double low, double high);

  [[nodiscard]] bool is_point() const { return low == high; }
};

// Returns the range of the operation's result. Division by an interval that contains zero gives everything().
[[nodiscard]] Interval calculate(ArithmeticOp op, std::span<const Interval> operands);

// Returns true or false only if the comparison has that result for all values of both intervals.
[[nodiscard]] Truth compare(CompareOp op, Interval left, Interval right);
[[nodiscard]] bool compare(CompareOp op, double left, double right);

}  // namespace zq
