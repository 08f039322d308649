#include "tests/vm/places/matrix_document.h"

#include <gtest/gtest.h>

#include "tests/support/document.h"

namespace zq::test {
namespace {

TEST(MatrixDocument, IsWhatTheTestsMeasure) {
  expect_document_has("docs/testing.md", kMatrixBegin, kMatrixEnd, matrix_document());
}

}  // namespace
}  // namespace zq::test
