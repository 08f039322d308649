#include <gmock/gmock.h>

#include <fstream>

#include "controller/platforms/compose/default_files.h"
#include "controller/platforms/compose/failover/kernel_timers.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::compose {
namespace {

using namespace std::chrono_literals;
using TimerKind = KernelSocket::Timer::Kind;

double seconds_left(KernelSocket::State state, KernelSocket::Timer timer, const TcpSettings& settings = {}) {
  KernelSocket socket;
  socket.state = state;
  socket.timer = timer;
  return to_seconds(time_until_kernel_ends(socket, settings).value_or(-1s));
}

// The totals are those of tcp(7) and of the kernel's ip-sysctl.rst.
TEST(KernelTimers, EndASocketWhenLinuxWould) {
  constexpr auto kOpen = KernelSocket::State::kEstablished;
  EXPECT_NEAR(seconds_left(KernelSocket::State::kConnecting, {TimerKind::kRetransmission, 1s, 1s, 0}), 127, 0.1);
  EXPECT_NEAR(seconds_left(kOpen, {TimerKind::kRetransmission, 200ms, 200ms, 0}), 924.6, 0.1);
  EXPECT_NEAR(seconds_left(kOpen, {TimerKind::kRetransmission, 51200ms, 51200ms, 8}), 924.6 - 51, 0.1);
  EXPECT_NEAR(seconds_left(kOpen, {TimerKind::kRetransmission, 2min, 2min, 15}), 120, 0.1);
  EXPECT_NEAR(seconds_left(kOpen, {TimerKind::kKeepalive, 2h, {}, 0}), 7200 + (9 * 75), 0.1);
  EXPECT_NEAR(seconds_left(kOpen, {TimerKind::kRetransmission, 200ms, 200ms, 0}, {.user_timeout = 90s}), 90, 0.1);
  EXPECT_LT(seconds_left(kOpen, {}), 0) << "an idle socket without keepalive waits forever";
}

TEST(DefaultComposeFiles, AreTheNearestOnesInTheOrderOfCompose) {
  const test::TemporaryDirectory top;
  const std::filesystem::path project = top.file("shop");
  std::filesystem::create_directories(project / "src");
  EXPECT_THAT(find_default_files(project).error().message, testing::HasSubstr("there is no compose.yaml"));
  std::ofstream(project.parent_path() / "compose.yaml").put('\n');
  for (const char* const name : {"docker-compose.yaml", "compose.yml", "docker-compose.override.yml"})
    std::ofstream(project / name).put('\n');
  EXPECT_THAT(find_default_files(project / "src").value(),
              testing::ElementsAre(project / "compose.yml", project / "docker-compose.override.yml"));
  std::filesystem::permissions(project, std::filesystem::perms::all);
  EXPECT_THAT(find_default_files(project).error().message, testing::HasSubstr("other users can write to it"));
}

}  // namespace
}  // namespace zq::compose
