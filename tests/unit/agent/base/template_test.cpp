#include "agent/base/template.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

std::string with_values(std::string_view text, TemplatePass pass = TemplatePass::kMain) {
  return expand_template(text, {{"name", "m1"}, {"ip", "fd66::1"}, {"ip4", "10.0.0.1"}, {"again", "{name}"}}, pass);
}

TEST(ExpandTemplate, ReplacesEachKnownPlaceholderOnce) {
  EXPECT_EQ(with_values("{name}{name} {again} {other} {other:{name}} {name"), "m1m1 {name} {other} {other:m1} {name");
}

TEST(ExpandTemplate, LeavesJsonAndShellSyntaxAlone) {
  EXPECT_EQ(with_values(R"({"a":{"b":"{name}"}} {"c":{name}})"), R"({"a":{"b":"m1"}} {"c":m1})");
  for (const char* text : {"${name}", "f() { name; }", "{}", "}{", "a{2}", ""}) EXPECT_EQ(with_values(text), text);
}

TEST(ExpandTemplate, LeavesGoTemplatesAlone) {
  const std::string text = "{{.ID}} {{json .}} {{range .items}}{{name}}{{end}}";
  EXPECT_EQ(expand_template(text + "{name}", [](const Placeholder&) { return "m1"; }), text + "m1");
}

TEST(ExpandTemplate, OnlyTheMainPassWritesLiteralBraces) {
  const std::string text = "{braces:name} up{braces:node={name}}";
  EXPECT_EQ(with_values(text), "{name} up{node=m1}");
  EXPECT_EQ(with_values(with_values(text, TemplatePass::kPartial)), with_values(text));
}

TEST(ExpandTemplate, BracketsAnIpv6AddressOnlyAsTheHostOfAUrlOrBeforeAPort) {
  EXPECT_EQ(with_values("https://{ip}/x {ip}:80"), "https://[fd66::1]/x [fd66::1]:80");
  EXPECT_EQ(with_values("--bind={ip} http://[{ip}]:80"), "--bind=fd66::1 http://[fd66::1]:80");
  EXPECT_EQ(with_values("http://{ip4}:80 {name}:80"), "http://10.0.0.1:80 m1:80");
}

}  // namespace
}  // namespace zq
