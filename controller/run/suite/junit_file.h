// Reads the results that a test runner has written.
#pragma once

#include <string>
#include <vector>

namespace zq {

// Returns the names of the test cases with a failure or an error, or none if the text is not JUnit's XML.
[[nodiscard]] std::vector<std::string> failed_tests_in(const std::string& xml);

}  // namespace zq
