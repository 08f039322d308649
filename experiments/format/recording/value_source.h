// Finds a value in a recorded response, and writes the jq expression that will find its like in later responses.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "experiments/format/recording/recording.h"

namespace zq::recording {

// Like text.find(), but it finds no empty part.
[[nodiscard]] std::size_t find_fast(std::string_view text, std::string_view part, std::size_t from = 0);
// Returns a regular expression that matches the text.
[[nodiscard]] std::string regex_of_literal(std::string_view text);
// Cuts a context off where it has a line break, or something that changes, such as a number or another token.
[[nodiscard]] std::string_view steady_part(std::string_view text, bool precedes_value);

[[nodiscard]] bool is_uuid(std::string_view text);
// Returns whether the text looks random, as tokens and the IDs of many databases do.
[[nodiscard]] bool looks_random(std::string_view text);

// Returns how often the body has the text, which it may have escaped as JSON or HTML.
[[nodiscard]] std::size_t times_shown(const Response& response, const std::string& text);

struct WantedValue {
  std::string name, value;  // as in Slot
  // The text that the user has typed. In a response that lists many records, the value is from the one that has it.
  std::string mark = {};
};

// Each returns nothing if the response does not have the value in that way.

// For a token, which may stand anywhere.
[[nodiscard]] std::optional<std::string> expression_for_token(const Response& response, const WantedValue& wanted);
// For the value of a hidden field of that name.
[[nodiscard]] std::optional<std::string> expression_for_field(const Response& response, const WantedValue& wanted);
// For the name of a record, such as its number, which is too short to be recognised just anywhere.
[[nodiscard]] std::optional<std::string> expression_for_id(const Response& response, const WantedValue& wanted);
// For the number of JSON records that have the mark in the same member as the recorded one.
[[nodiscard]] std::optional<std::string> expression_for_count(const Response& response, const std::string& mark);

// Returns the ID of the record that is the whole JSON response, or that it wraps.
[[nodiscard]] std::optional<std::string> id_of_record(const Response& response);

}  // namespace zq::recording
