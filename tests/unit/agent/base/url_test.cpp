#include "agent/base/url.h"

#include <gtest/gtest.h>

#include <string>

namespace zq {
namespace {

TEST(Url, HostAndPortOfHttpUrls) {
  const auto parts = [](const char* text) {
    const Url url = parse_http_url(text);
    return url.host + " " + std::to_string(url.port);
  };
  EXPECT_EQ(parts("http://db.example/a:b@c"), "db.example 80");
  EXPECT_EQ(parts("HTTPS://db.example"), "db.example 443");
  EXPECT_EQ(parts("https://me:secret@db.example:8443/x?y"), "db.example 8443");
  EXPECT_EQ(parts("http://[fd66::1]:2379/"), "fd66::1 2379");
  EXPECT_EQ(parts("http://[fd66::1]"), "fd66::1 80");
  for (const char* wrong : {"", "db.example:2181", "ftp://db.example", "http://", "http:///x", "http://x:70000"}) {
    EXPECT_EQ(parts(wrong), " 0") << wrong;
  }
}

TEST(Url, ServerAndPathHaveNoUserAndNoQuery) {
  const Url url = parse_url("https://me:secret@[fd66::1]:8443/a/../b?token=x");
  EXPECT_EQ(url.server, "https://[fd66::1]:8443");
  EXPECT_EQ(url.path, "/b");
  EXPECT_EQ(parse_url("db.example/x").server, "http://db.example");
}

TEST(Url, PercentEncodingKeepsOnlyUnreservedCharacters) {
  EXPECT_EQ(percent_encoded("up{a=\"b c\"}&-._~\xff"), "up%7Ba%3D%22b%20c%22%7D%26-._~%FF");
}

TEST(Url, EndpointsNeedAHostAndAPort) {
  EXPECT_EQ(split_host_port("10.66.1.1:2181"), (HostPort{"10.66.1.1", 2181}));
  EXPECT_EQ(split_host_port("[fd66::1]:65535"), (HostPort{"fd66::1", 65535}));
  EXPECT_EQ(split_host_port("db.example:1"), (HostPort{"db.example", 1}));
  for (const char* wrong : {"", "db", "db:", ":1", "db:0", "db:65536", "db:1/x", "fd66::1:2181", "[fd66::1]", "[db]:1",
                            "[]:1", "[10.66.1.1]:1", "http://db:1"}) {
    EXPECT_FALSE(split_host_port(wrong)) << wrong;
  }
}

TEST(Url, AnOptionalPortIsZeroIfMissing) {
  for (const char* text : {"::1", "[::1]", "[::1]:0"}) {
    EXPECT_EQ(split_host_port(text, PortRule::kOptional), (HostPort{"::1", 0})) << text;
  }
  EXPECT_FALSE(split_host_port("db:x", PortRule::kOptional));
}

}  // namespace
}  // namespace zq
