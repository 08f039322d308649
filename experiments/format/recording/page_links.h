// Finds the row or link in a recorded page that stands for the record with the mark, the text that the user has typed.
//
// Each function returns nothing if the page has none, or only a link to another server than `base`. Expressions are in
// jq.
#pragma once

#include <optional>
#include <string>

#include "experiments/format/recording/recording.h"

namespace zq::recording {

struct LinkAroundMark {
  std::string target;      // the recorded path, with its query and fragment
  std::string expression;  // for its like in later responses
};
// Returns the first link that has the mark in its text.
[[nodiscard]] std::optional<LinkAroundMark> link_around_mark(const Response& response, const std::string& base,
                                                             const std::string& mark);

// For a page of search results. Returns an expression that counts the rows, or else the links, that show the mark.
[[nodiscard]] std::optional<std::string> expression_for_results(const Response& response, const std::string& mark);

struct LinkOfEntry {
  std::string target;      // the recorded path, with its query
  std::string id;          // exactly one of its segments or parameters
  std::string expression;  // for the ID in later responses
};
// For a redirect to an entry of a list, such as "#comment-7". Returns a link of that entry that opens record 7 alone.
[[nodiscard]] std::optional<LinkOfEntry> link_of_entry(const Response& response, const std::string& base,
                                                       const std::string& mark);

// Returns an expression for the permanent link to the revision that the page shows, which no later write changes.
[[nodiscard]] std::optional<std::string> expression_for_revision(const Response& response, const std::string& base,
                                                                 const std::string& mark);

}  // namespace zq::recording
