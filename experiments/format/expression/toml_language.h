// Reads selectors, expressions and enumerated values from TOML strings. Errors point to their position inside the
// string.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agent/toml/toml_reader.h"
#include "experiments/format/expression/expression.h"
#include "experiments/format/expression/selector.h"

namespace zq {

// Returns whether the value is one of `choices`. If not, reports an error that suggests the nearest one.
bool check_choice(const TomlString& word, const std::vector<std::string>& choices, std::string_view what,
                  TomlReport& report);

// Parses a selector, which may refer to `selections`, the names from [select].
std::optional<Selector> read_selector(const TomlString& text, const std::set<std::string>& selections,
                                      TomlReport& report);

// Reads the required selector at `key`. Returns an empty selector after reporting an error.
Selector read_selector(TomlTable& table, std::string_view key, const std::set<std::string>& selections);

// Reads a condition about one instant, for the steady state, `abort_if` or a game day's guard.
std::optional<Expression> read_condition(const TomlString& text, TomlReport& report);

// Reads the condition of an expectation, which may also use changes() and increase().
std::optional<Expression> read_phase_condition(const TomlString& text, TomlReport& report);

// Parses a duration in seconds, which must not use signals or the baseline. `key` names it in messages.
std::optional<Expression> read_seconds(const TomlString& text, std::string_view key, TomlReport& report);

// Removes a suffix like " for 10s" from a condition and returns its duration, or zero if there is none.
Nanos take_for(TomlString& text, TomlReport& report);

}  // namespace zq
