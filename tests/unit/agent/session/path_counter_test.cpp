#include "agent/session/path_counter.h"

#include <gtest/gtest.h>

#include <semaphore>

#include "agent/base/time.h"

namespace zq {
namespace {

TEST(PathCounter, PushesEachReadingOnceAndNoneWhileTheNodeIsNotArmed) {
  using namespace std::chrono_literals;
  std::counting_semaphore<> measuring(0);
  int calls = 0;
  PathCounter counter([&](const zonequake::PathsRequest& request) -> Result<zonequake::PathsReply> {
    EXPECT_EQ(request.run().run(), "run");
    measuring.release();
    if (++calls != 2) return fail(ErrorCode::kRefused, "not armed");
    zonequake::PathsReply reply;
    reply.set_at_mono_ns(to_ns(mono_now()));
    reply.add_sent()->mutable_stage_rtt()->set_count(1);
    return reply;
  });
  zonequake::Beat beat;
  beat.mutable_run()->set_run("run");
  beat.set_count_from_mono_ns(to_ns(mono_now() - 7900ms));
  zonequake::BeatReply reply;
  counter.answer(beat, reply);
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(measuring.try_acquire_for(30s));
  counter.answer(beat, reply);
  counter.answer(beat, reply);

  ASSERT_EQ(reply.paths_size(), 1);
  const zonequake::PathsReply& paths = reply.paths(0);
  EXPECT_GE(Nanos{paths.due_ns()}, 9s);
  EXPECT_EQ(Nanos{paths.due_ns()} % 1s, 0s);
  EXPECT_GE(paths.at_mono_ns(), beat.count_from_mono_ns() + paths.due_ns());
  EXPECT_FALSE(paths.sent(0).has_stage_rtt());
}

}  // namespace
}  // namespace zq
