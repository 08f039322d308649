#include "tests/e2e/crash/cell.h"

#include <gtest/gtest.h>

#include "tests/support/document.h"

namespace zq::e2e {
namespace {

TEST(CrashDocument, IsWhatTheTestsTry) {
  test::expect_document_has("docs/testing.md", kCrashesBegin, kCrashesEnd, crash_document());
}

}  // namespace
}  // namespace zq::e2e
