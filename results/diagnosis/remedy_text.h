// Puts the remedy of a suspect into words: that of its client library if one is known, and otherwise the usual one.
#pragma once

#include <string>

#include "results/diagnosis/diagnosis.h"

namespace zq {

// Each returns nothing if it has nothing to say.

// Returns "It uses pgJDBC 42.7.3 through HikariCP 7.1.0."
[[nodiscard]] std::string describe_libraries(const Suspect& suspect);
// Returns whole sentences, with what the remedy costs. There is one only if what it repairs was observed.
[[nodiscard]] std::string describe_remedy(const Suspect& suspect);
[[nodiscard]] std::string code_of_remedy(const Suspect& suspect);

}  // namespace zq
