// The part of the expression language that names signals and their labels. Private to
// expression.cpp.
#pragma once

#include <optional>
#include <string_view>

#include "agent/base/error.h"
#include "experiments/format/expression/expression.h"
#include "experiments/format/expression/expression_scanner.h"

namespace zq {

// < <= == != >= >, if one stands next.
std::optional<CompareOp> accept_comparator(ExpressionScanner& scan);

// What follows "sum(", "min(", "max(" or "count(", with the closing parenthesis.
Result<AggregateExpr> read_aggregate(ExpressionScanner& scan, AggregateOp op);

// Returns the function of a series that has this name, if there is one.
[[nodiscard]] std::optional<SeriesFunction> find_series_function(std::string_view name);

}  // namespace zq
