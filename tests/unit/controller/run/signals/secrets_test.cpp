#include "controller/run/signals/secrets.h"

#include <gtest/gtest.h>

#include "results/store/redact.h"

namespace zq {
namespace {

TEST(Secrets, ThatWereCutOffAreTakenOutOfTextsToo) {
  ::setenv("ZQ_HOOK_SECRET", "abcdefgh", 1);
  Secrets secrets;
  ASSERT_TRUE(secrets.read({"env:ZQ_HOOK_SECRET"}));
  EXPECT_EQ(redact_line("defgh, abcdefgh and abcde"), "[redacted], [redacted] and [redacted]");
  EXPECT_EQ(redact_line("he said abc"), "he said abc");
  ::unsetenv("ZQ_HOOK_SECRET");
}

TEST(Secrets, ThePasswordOfALoginIsOneToo) {
  ::setenv("ZQ_HOOK_LOGIN", "admin:Jq4vN8zT", 1);
  ASSERT_TRUE(Secrets().read({"env:ZQ_HOOK_LOGIN"}));
  EXPECT_EQ(redact_remembered("admin sent Jq4vN8zT"), "admin sent [redacted]");
  ::unsetenv("ZQ_HOOK_LOGIN");
}

TEST(Secrets, AreTakenOutOfMembers) {
  remember_secret("w7Rk2pXq");
  Member listed;
  listed.name = "db-w7Rk2pXq";
  listed.where.push_back({.by = "label", .zone = "w7Rk2pXq", .region = "east"});
  const Member shown = redact_members({listed}).at(0);
  EXPECT_EQ(shown.name, "db-[redacted]");
  EXPECT_EQ(shown.where.at(0).zone, "[redacted]");
  EXPECT_EQ(shown.where.at(0).region, "east");
}

}  // namespace
}  // namespace zq
