#include "agent/api/identity.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

TEST(Identity, IsReadAsItIsWritten) {
  for (const std::string_view role : kRoles) {
    const Identity identity{*find_role(role), "alice@console-1.example"};
    EXPECT_EQ(read_identity(to_uri(identity)), identity);
  }
}

TEST(Identity, TakesNoForeignUri) {
  for (const char* uri : {"", "zonequake:", "zonequake:operator", "zonequake:operator/", "zonequake:root/alice",
                          "https://operator/alice", "zonequake:operator/Alice", "zonequake:operator/a,DNS:b",
                          "zonequake:operator/../agent/m1", "zonequake:operator/a/b"}) {
    EXPECT_FALSE(read_identity(uri)) << uri;
  }
  EXPECT_FALSE(check_identity_name(std::string(64, 'a')));
}

TEST(Identity, RefusesAFileWithoutACertificate) {
  EXPECT_FALSE(read_certificate(""));
  EXPECT_FALSE(read_certificate("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"));
}

}  // namespace
}  // namespace zq
