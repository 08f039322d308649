// Endpoints by host name, whose only name server is in the zone that is cut off.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sched.h>
#include <sys/mount.h>

#include <optional>
#include <thread>

#include "tests/support/netns_fixture.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;

// Replaces /etc/resolv.conf for this process and its children while the object lives.
class OwnResolver {
 public:
  OwnResolver(const Workspace& work, const std::string& server)
      : before_(::open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC)) {
    const std::string file = work.file("resolv.conf", "nameserver " + server + "\n");
    if (!before_ || ::unshare(CLONE_NEWNS) != 0 || ::mount("", "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0 ||
        ::mount(file.c_str(), "/etc/resolv.conf", nullptr, MS_BIND, nullptr) != 0) {
      throw std::runtime_error(std::string("an own resolv.conf: ") + std::strerror(errno));
    }
  }
  OwnResolver(const OwnResolver&) = delete;
  OwnResolver& operator=(const OwnResolver&) = delete;
  ~OwnResolver() { EXPECT_EQ(::setns(before_.get(), CLONE_NEWNS), 0); }

 private:
  UniqueFd before_;
};

// Knows "eN.example" as 10.66.N.1, and nothing else.
class NameServer {
 public:
  NameServer(const Workspace& work, const std::string& node, const std::string& address)
      : socket_(test::TestNetns(work.netns(node)), address, 53), thread_([this](const std::stop_token& stop) {
          pollfd polled{socket_.fd(), POLLIN, 0};
          while (!stop.stop_requested()) {
            if (::poll(&polled, 1, 100) > 0) answer();
          }
        }) {}

 private:
  void answer() const {
    std::string message(512, '\0');
    sockaddr_storage from{};
    socklen_t length = sizeof from;
    const ssize_t got = ::recvfrom(socket_.fd(), message.data(), message.size(), MSG_DONTWAIT,
                                   reinterpret_cast<sockaddr*>(&from), &length);
    // A header of 12 bytes, then the name as labels with their lengths, type and class.
    const auto end = got < 18 ? std::string::npos : message.find('\0', 12);
    if (end == std::string::npos || end + 5 > static_cast<std::size_t>(got)) return;
    message.resize(end + 5);
    const bool known = message.substr(12, end - 12).ends_with(std::string("\x07") + "example") && message[12] == 2 &&
                       message[13] == 'e';
    const bool is_a = message[end + 2] == 1;  // not AAAA
    message[2] = '\x81';                      // an answer, as asked
    message[3] = known ? '\x80' : '\x83';     // or: no such name
    message.replace(6, 6, std::string(known && is_a ? "\0\1\0\0\0\0" : "\0\0\0\0\0\0", 6));
    if (known && is_a) {
      // The name as above; type, class, a minute, an address.
      message += std::string("\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4\x0a\x42", 14);
      message += static_cast<char>(message[14] - '0');
      message += '\1';
    }
    (void)::sendto(socket_.fd(), message.data(), message.size(), 0, reinterpret_cast<const sockaddr*>(&from), length);
  }

  const test::UdpSocket socket_;
  const std::jthread thread_;
};

TEST(Names, ArePinnedBeforeTheirServerIsCutOff) {
  Workspace work("etcd-3.toml", [](std::string& text) {
    const std::string by_address = "http://{ip}:2379";
    text.replace(text.find(by_address), by_address.size(), "http://{name}.example:2379");
  });
  const OwnResolver resolver(work, "10.66.3.1");
  const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(90));
  ASSERT_EQ(up.exit_code, 0) << up.out << up.err;
  const std::string text = R"toml(title  = "The zone with the name server is cut off"
caveat = "T2-C5"
[select]
cut = "zone:c"
[[phase]]
name  = "baseline"
lasts = "4s"
[[phase]]
name  = "cut"
lasts = "20s"
[[phase.fault]]
kind    = "partition"
between = ["cut", "!cut"]
[[phase]]
name  = "recovery"
lasts = "5s"
[[expect]]
id     = "the-others-serve"
during = "cut"
always = "min(coordinator.serves{zone!=cut}) == 1"
tolerate = "5s"
)toml";
  const std::vector<std::string> run{zonequake(), "run",    work.file("e.toml", text), "--cluster", work.cluster_file(),
                                     "--db",      work.db()};

  // The server is silent yet: refused, soon and by name.
  auto silent = std::make_optional<test::UdpSocket>(test::TestNetns(work.netns("e3")), "10.66.3.1", 53);
  const auto begun = std::chrono::steady_clock::now();
  const auto refused = run_to_end(run, seconds(100));
  const auto took = std::chrono::steady_clock::now() - begun;
  silent.reset();
  EXPECT_EQ(refused.exit_code, 2) << refused.out << refused.err;
  EXPECT_LT(took, seconds(40));
  EXPECT_THAT(
      value_of(work.store().run(1)).reason,
      AllOf(HasSubstr("cluster.toml:27:"), HasSubstr("system 'etcd' with endpoint 'http://{name}.example:2379'"),
            HasSubstr("'e1.example'"), HasSubstr("on e1"), HasSubstr("no fault was injected")));

  const NameServer server(work, "e3", "10.66.3.1");
  const auto done = run_to_end(run, seconds(120));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  std::vector<std::string> said;
  for (const EventRecord& event : value_of(work.store().events(2))) said.push_back(event.text);
  EXPECT_THAT(said, Contains("e1.example resolves to 10.66.1.1 on e1"));
  std::printf("%s\n", value_of(work.store().run(1)).reason.c_str());
  // The testbed's namespaces are mounted in this mount namespace only.
  run_to_end({zonequake(), "testbed", "down", "--name", work.name()}, seconds(60));
}

}  // namespace
}  // namespace zq::e2e
