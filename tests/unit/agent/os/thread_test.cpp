#include "agent/os/thread.h"

#include <gmock/gmock.h>

#include "agent/os/clocks.h"

namespace zq {
namespace {

TEST(Thread, EveryTrapKeepsTheFirstExceptionOfItsLifetime) {
  const ExceptionTrap outer;
  Thread([] {}).join();
  EXPECT_TRUE(outer.status());
  Thread([] { throw std::runtime_error("first"); }).join();
  const ExceptionTrap inner;
  EXPECT_TRUE(inner.status());
  Thread([](const std::stop_token&) { throw 2; }).join();
  ASSERT_FALSE(outer.status());
  EXPECT_THAT(outer.status().error().message, testing::EndsWith("first"));
  ASSERT_FALSE(inner.status());
  EXPECT_EQ(inner.status().error().code, ErrorCode::kInternal);
}

TEST(Thread, IsStoppedAndJoinedAtTheEndOfItsScope) {
  bool was_stopped = false;
  {
    const Thread thread(
        [&](const std::stop_token& stop) { was_stopped = !sleep_unless_stopped(std::chrono::hours(1), stop); });
  }
  EXPECT_TRUE(was_stopped);
}

TEST(ThreadDeathTest, AnExceptionWithoutATrapEndsTheProcess) {
  {
    const ExceptionTrap earlier;
  }
  const auto throw_on_thread = [] { Thread([] { throw std::runtime_error("untrapped"); }).join(); };
  EXPECT_EXIT(throw_on_thread(), testing::ExitedWithCode(70), "untrapped");
}

}  // namespace
}  // namespace zq
