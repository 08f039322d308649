#include "agent/query/client_pod.h"

#include <gmock/gmock.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#include <future>

#include "agent/os/netns.h"
#include "tests/support/netns_fixture.h"

namespace zq::test {
namespace {

class ClientPodTest : public testing::Test {
 protected:
  ~ClientPodTest() override { stop(); }

  void start(IdleTimeouts timeouts) {
    held_ = std::async(std::launch::async, [=, this] {
      return pod_.run([&] { return hold_client_pod(pod_.name(), stop_.get(), timeouts); });
    });
  }
  void stop() const { (void)::eventfd_write(stop_.get(), 1); }
  [[nodiscard]] ClientPod found() const {
    while (true) {
      if (Result<ClientPod> pod = find_client_pod(pod_.name())) return std::move(*pod);
    }
  }
  static bool has_ended(const ClientPod& pod, int wait_ms) {
    pollfd polled{pod.connection.get(), POLLIN, 0};
    return ::poll(&polled, 1, wait_ms) == 1;
  }

  const TestNetns pod_;
  const UniqueFd stop_{::eventfd(0, EFD_CLOEXEC)};
  std::future<Status> held_;
};

TEST_F(ClientPodTest, IsFoundByItsSocketAndSeenToEnd) {
  EXPECT_FALSE(find_client_pod(pod_.name()));
  start({});
  const ClientPod pod = found();
  struct stat seen{}, wanted{};
  ASSERT_EQ(::fstat(pod.netns.get(), &seen) + ::stat(netns_file(pod_.name()).c_str(), &wanted), 0);
  EXPECT_EQ(seen.st_ino, wanted.st_ino);
  EXPECT_FALSE(has_ended(pod, 0));
  stop();
  EXPECT_TRUE(held_.get());
  EXPECT_TRUE(has_ended(pod, 10'000));
}

TEST_F(ClientPodTest, EndsByItselfOnceItsLastClientHasGone) {
  start({.later = Nanos{1}});
  {
    const ClientPod first = found();
    (void)found();
    EXPECT_FALSE(has_ended(first, 50));
  }
  EXPECT_EQ(held_.get().error().code, ErrorCode::kTimeout);
}

TEST_F(ClientPodTest, EndsByItselfIfNoClientComes) {
  start({.at_first = Nanos{1}});
  EXPECT_EQ(held_.get().error().code, ErrorCode::kTimeout);
}

}  // namespace
}  // namespace zq::test
