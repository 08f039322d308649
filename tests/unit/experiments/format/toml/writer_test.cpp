#include <gtest/gtest.h>

#include "agent/toml/toml_writer.h"

namespace zq {
namespace {

TEST(TomlWriter, PrintsEveryKindOfValueAsItWasRead) {
  const std::string text = R"(text = "a \"b\" \\ \u000a \u007f “c”"
"a.b" = [1, true, 2.5000000000000000e-01, [], { c = "d" }]

[table]

[[table."e f"]]
g = -1

[[table."e f"]]

[table."e f".inner]
h = []
)";
  EXPECT_EQ(toml_text(parse_toml(text, "x").value()), text);
}

TEST(TomlWriter, PrintsPlainKeysBeforeTables) {
  EXPECT_EQ(toml_text(parse_toml("a = { b = 1 }\nc = 2", "x").value()), "c = 2\n\n[a]\nb = 1\n");
}

}  // namespace
}  // namespace zq
