// Finds the mark of a write, which is its {unique}, in the response to its read.
#pragma once

#include <string>
#include <vector>

namespace zq {

// Returns whether the body has the mark, in either letter case. All marks have one length, so none contains another.
[[nodiscard]] bool shows_mark(const std::string& body, const std::string& mark);

// Returns whether a JSON body has each of the values in the record with the mark: as a member of an object that
// encloses the mark, or as the key that leads to it. Those of a list's other records do not count.
[[nodiscard]] bool shows_beside_mark(const std::string& body, const std::string& mark,
                                     const std::vector<std::string>& values);

}  // namespace zq
