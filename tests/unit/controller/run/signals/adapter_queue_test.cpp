#include "controller/run/signals/adapter_queue.h"

#include <gmock/gmock.h>

#include <latch>

#include "agent/base/assert.h"

namespace zq {
namespace {

TEST(AdapterQueue, KeepsTheOrderAndAcceptsNoObservationAfterAGap) {
  Mutex adapters;
  std::vector<int> done, published;
  std::latch release(1);
  AdapterQueue queue(adapters, [&] { published = done; });
  std::thread([&] { queue.post([&] { release.wait(); }); }).join();
  queue.post([&] { done.push_back(1); }, AdapterQueue::kMostBytes - 1);
  queue.post([&] { done.push_back(2); }, 1);
  EXPECT_FALSE(queue.has_overflowed());
  queue.post([&] { done.push_back(3); }, 1);
  EXPECT_TRUE(queue.has_overflowed());
  release.count_down();
  queue.catch_up();
  std::thread([&] { queue.post([&] { done.push_back(4); }, 1); }).join();
  queue.catch_up();
  EXPECT_THAT(published, testing::ElementsAre(1, 2));
  EXPECT_EQ(queue.lag(), Nanos{0});
}

TEST(AdapterQueue, TrapsExceptionsAndContinuesOnEitherThread) {
  for (const bool is_queued : {false, true}) {
    for (const bool in_publish : {false, true}) {
      const ExceptionTrap trap;
      Mutex adapters;
      AdapterQueue queue(adapters, [&] { ZQ_ASSERT(!in_publish); });
      if (is_queued) std::thread([&] { queue.post([] {}); }).join();
      queue.post([&] { ZQ_ASSERT(in_publish); });
      queue.catch_up();
      EXPECT_FALSE(trap.status());
      std::optional<bool> was_queued;
      queue.post([&, caller = std::this_thread::get_id()] { was_queued = std::this_thread::get_id() != caller; });
      queue.catch_up();
      EXPECT_EQ(was_queued, is_queued);
    }
  }
}

}  // namespace
}  // namespace zq
