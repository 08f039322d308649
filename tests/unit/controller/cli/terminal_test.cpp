#include "controller/cli/terminal.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cstdlib>
#include <memory>

#include "agent/os/unique_fd.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

Series value_on(const std::string& signal, const std::string& zone, double value) {
  const MonoTime now = mono_now();
  return {.signal = signal,
          .labels = {{"system", "etcd"}, {"zone", zone}, {"node", zone + "1"}},
          .stale_after = 1h,
          .segments = {{now, now, value}}};
}

TEST(PlainProgress, HasALineForEachChangeOfStateAndFewForNumbersThatGrow) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> out(std::tmpfile(), &std::fclose);
  TerminalListener listener(out.get(), "a title");
  listener.phase("split", 7200s);
  const auto tick = [&](Nanos elapsed, const std::string& leader, double written) {
    listener.tick("split", elapsed, 7200s,
                  {value_on("coordinator.leads", leader, 1), value_on("write.acknowledged", "a", written),
                   value_on("shop.ok", "a", static_cast<int>(written) % 2)});
  };
  for (int second = 0; second < 300; ++second) tick(second * 1s, "a", second);
  tick(300s, "b", 300);
  Series unqueried = value_on("app.answers", "b", 1);
  unqueried.labels["source"] = "node";
  listener.tick("split", 301s, 7200s, {value_on("app.answers", "a", 1), unqueried});
  std::rewind(out.get());
  std::string text(4096, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), out.get()));
  EXPECT_EQ(text,
            "split for 2h00m\n"
            "  split   0s/7200s  etcd led by a1 in a; shop.ok for 0 of 1; acknowledged a=0\n"
            "  split 120s/7200s  etcd led by a1 in a; shop.ok for 0 of 1; acknowledged a=120\n"
            "  split 240s/7200s  etcd led by a1 in a; shop.ok for 0 of 1; acknowledged a=240\n"
            "  split 300s/7200s  etcd led by b1 in b; shop.ok for 0 of 1; acknowledged a=300\n"
            "  split 301s/7200s  answering a=1; running b=1\n");
}

// The terminal's width counts, even if stdout goes to a file and only progress is shown there.
TEST(LiveProgress, IsAsWideAsTheTerminalThatItIsWrittenTo) {
  ::unsetenv("COLUMNS");
  const UniqueFd terminal(::posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC));
  ASSERT_EQ(::grantpt(terminal.get()) | ::unlockpt(terminal.get()), 0);
  winsize size{};
  size.ws_row = 24;
  size.ws_col = 50;
  ASSERT_EQ(::ioctl(terminal.get(), TIOCSWINSZ, &size), 0);
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> out(std::fopen(::ptsname(terminal.get()), "w"), &std::fclose);
  ASSERT_NE(out, nullptr);
  TerminalListener listener(out.get(), "a title");
  std::vector<Series> written;
  for (const char* const zone : {"north", "east", "south", "west"}) {
    written.push_back(value_on("write.acknowledged", zone, 1'234'567));
  }
  listener.tick("split", 7s, 60s, written);
  std::string text(1024, '\0');
  text.resize(static_cast<std::size_t>(::read(terminal.get(), text.data(), text.size())));
  constexpr std::string_view kAnew = "\r\x1b[K";
  ASSERT_THAT(text, testing::StartsWith(kAnew));
  EXPECT_EQ(text.size() - kAnew.size(), 49U) << text;
}

}  // namespace
}  // namespace zq
