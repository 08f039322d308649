#include "results/store/redact.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace zq {
namespace {

TEST(Redact, PasswordsInUrls) {
  EXPECT_EQ(redact_urls("http://u:p@h:80/x?y=1 and https://a:b@c"),
            "http://u:[redacted]@h:80/x?y=1 and https://a:[redacted]@c");
  EXPECT_EQ(redact_urls("http://u:p@ss@h/"), "http://u:[redacted]@h/");
  EXPECT_EQ(redact_urls("http://u:pa/ss@h/"), "http://u:[redacted]@h/");
  EXPECT_EQ(redact_urls("https://TOKEN@h/"), "https://[redacted]@h/");
  EXPECT_EQ(redact_urls(R"({"token":"a","url":"zk://u:p@h/?token=x"})"),
            R"({"token":"a","url":"zk://u:[redacted]@h/?token=[redacted]"})");
  EXPECT_EQ(redact_urls("password: http://u:p@h/"), "password: [redacted]");
  for (const char* plain : {"http://h:80/x@y", "http://[::1]/x@y", "postgresql://u@h/", "http://h/a:b@c", "a:b@c",
                            "://", "", "http://u:[redacted]@h/"}) {
    EXPECT_EQ(redact_urls(plain), plain);
  }
}

TEST(Redact, LinesOfPrograms) {
  const std::vector<std::pair<const char*, const char*>> cases{
      {"+ ipmitool -U admin -P x off", "+ ipmitool -U admin -P [redacted] off"},
      {"+ mysql -px --password='y z'", "+ mysql -p[redacted] --password='[redacted]'"},
      {"Authorization: Bearer x", "Authorization: Bearer [redacted]"},
      {"cloud --authToken x --clientSecret=y --pw z",
       "cloud --authToken [redacted] --clientSecret=[redacted] --pw [redacted]"},
      {"Cookie: session=x", "Cookie: [redacted]"},
      {"/etc/dcos-token: Permission denied", "/etc/dcos-token: Permission denied"},
      {R"({"label": "Password:", "token": null})", R"({"label": "Password:", "token": null})"},
      {"Authorization: Bearer {token}", "Authorization: Bearer {token}"},
      {"password: x", "password: [redacted]"},
      {"{\"password\": \"x y\"}", "{\"password\": \"[redacted]\"}"},
      {"asked http://h/?a=1&token=x&b=2 twice", "asked http://h/?a=1&token=[redacted]&b=2 twice"},
  };
  for (const auto& [text, expected] : cases) {
    EXPECT_EQ(redact_line(text), expected);
    EXPECT_EQ(redact_line(expected), expected);
  }
}

TEST(Redact, ASecretHoweverItIsEscaped) {
  const std::string secret = "k7/ä \"<x>+";
  for (const char* const spelling :
       {"k7/ä \"<x>+", "k7%2F%C3%A4%20%22%3Cx%3E%2B", "k7/%c3%a4+%22%3cx%3e%2b", "k7/%C3%A4%20%22%3Cx%3E+",
        "k7/ä &quot;&lt;x&gt;+", "k7&#x2F;ä &#34;&#060;x&gt;&#43;", R"(k7\/ä \"<x>+)", R"(k7/\u00e4 \"\u003cx\u003e+)",
        R"(k7/\xc3\xa4 "<x>+)", R"(k7/\\u00e4 \\\"<x>+)", R"(k7\/%C3%A4%20%22<x>%2B)"})
    EXPECT_EQ(replace_secret(fmt::format("a%20b ({}) c\\n", spelling), secret, "*"), "a%20b (*) c\\n") << spelling;
  EXPECT_EQ(replace_secret("cut at k7%2F%C3%A4%2", secret, "*"), "cut at *");
  EXPECT_EQ(replace_secret("no database", "base64:Xq81", "*"), "no database");
}

TEST(Redact, RememberedSecretsTheLongestFirst) {
  EXPECT_EQ(redact_line("<Qx7k> <Qx7k-Lm2>"), "<Qx7k> <Qx7k-Lm2>");
  remember_secret("Qx7k");
  remember_secret("Qx7k-Lm2");
  EXPECT_EQ(redact_line("<Qx7k> <Qx7k-Lm2>"), "<[redacted]> <[redacted]>");
  EXPECT_EQ(redact_urls("node Qx7k"), "node Qx7k") << "a secret may equal a name in recorded data";
}

}  // namespace
}  // namespace zq
