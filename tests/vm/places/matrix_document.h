// The matrix as docs/testing.md has it, between two marks. Where a test finds it outdated,
// `ZQ_WRITE=1 build/dev/tests/vm_places_test --gtest_filter='MatrixDocument.*'` writes it anew.
#pragma once

#include <string>

namespace zq::test {

inline constexpr const char* kMatrixBegin = "<!-- matrix, written by tests/vm/places -->\n";
inline constexpr const char* kMatrixEnd = "<!-- end of the matrix -->\n";

[[nodiscard]] std::string matrix_document();

}  // namespace zq::test
