// Finds a value in a recorded response, and writes the jq expression that will find its like in later responses.
#pragma once

#include <optional>

#include "experiments/format/recording/recording.h"

namespace zq::recording {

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
// For the path of a link around the mark.
[[nodiscard]] std::optional<std::string> expression_for_link(const Response& response, const std::string& base,
                                                             const std::string& mark);
// For the number of JSON records that have the mark in the same member as the recorded one.
[[nodiscard]] std::optional<std::string> expression_for_count(const Response& response, const std::string& mark);

// Returns the ID of the record that is the whole JSON response, or that it wraps.
[[nodiscard]] std::optional<std::string> id_of_record(const Response& response);

}  // namespace zq::recording
