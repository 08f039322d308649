#include "controller/cli/live/screen.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <optional>

#include "controller/cli/terminal.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr int kPaintEachMs = 250;
constexpr std::size_t kExpectationsShown = 8;
constexpr std::size_t kUnknownHeight = 24;  // rows, if the terminal reports no size
// Line wrapping is off while painting, because clear() counts on one terminal row for each line.
constexpr std::string_view kCutLines = "\x1b[?7l", kWrapLines = "\x1b[?7h";

// Returns whether this process is in the terminal's foreground. A background process that used it would be stopped.
bool is_in_front(int fd) { return ::isatty(fd) == 1 && ::tcgetpgrp(fd) == ::getpgrp(); }

// Switches the terminal to unbuffered input without echo, and restores it on destruction.
class Keyboard {
 public:
  Keyboard() = default;
  Keyboard(const Keyboard&) = delete;
  Keyboard& operator=(const Keyboard&) = delete;
  ~Keyboard() {
    if (changed_ && is_in_front(STDIN_FILENO)) (void)::tcsetattr(STDIN_FILENO, TCSANOW, &before_);
  }

  // Returns the next key press, or nothing after the timeout.
  [[nodiscard]] std::optional<char> wait(int milliseconds) {
    pollfd input{.fd = gives_keys() ? STDIN_FILENO : -1, .events = POLLIN, .revents = 0};
    char key = 0;
    if (::poll(&input, 1, milliseconds) < 1 || !is_in_front(STDIN_FILENO) || ::read(STDIN_FILENO, &key, 1) != 1) {
      // poll() on a closed terminal returns immediately, so sleep to avoid a busy loop.
      if ((input.revents & (POLLHUP | POLLERR)) != 0) (void)::poll(nullptr, 0, milliseconds);
      return std::nullopt;
    }
    return key;
  }

 private:
  // Enables unbuffered input. Checks on every call, because the shell restores line mode after Ctrl-Z and `fg`.
  bool gives_keys() {
    termios mode{};
    if (!is_in_front(STDIN_FILENO) || ::tcgetattr(STDIN_FILENO, &mode) != 0) return false;
    constexpr tcflag_t kWholeLines = ICANON | ECHO;
    if ((mode.c_lflag & kWholeLines) == 0) return true;
    before_ = mode;
    mode.c_lflag &= ~kWholeLines;
    changed_ = ::tcsetattr(STDIN_FILENO, TCSANOW, &mode) == 0;
    return changed_;
  }

  termios before_{};
  bool changed_ = false;
};

std::size_t terminal_height(std::FILE* out) {
  winsize size{};
  const bool known = ::ioctl(::fileno(out), TIOCGWINSZ, &size) == 0 && size.ws_row > 1;
  return known ? size.ws_row : kUnknownHeight;
}

struct StandingMark {
  std::string_view mark;
  Style style = Style::kPlain;
  int rank = 0;  // expectations with a lower rank are shown first
};

StandingMark standing_mark_of(Standing standing) {
  switch (standing) {
    case Standing::kFailed:
      return {"FAIL", Style::kBad, 0};
    case Standing::kKnownToFail:
      return {"bug", Style::kWarning, 1};
    case Standing::kOpen:
      return {"..", Style::kPlain, 2};
    case Standing::kHolds:
      return {"ok", Style::kPlain, 3};  // so far
    case Standing::kCameTrue:
      return {"ok", Style::kGood, 4};
    case Standing::kLater:
      break;
  }
  return {"", Style::kFaint, 5};
}

std::string fact(std::string_view name, const std::string& text) { return fmt::format("  {:<10}{}", name, text); }

void add_signals(const LiveMoment& moment, std::vector<std::string>& lines) {
  const SignalCounts counts = count_signals(moment.series, moment.at);
  std::vector<std::string> leaders, answers, own;
  for (const auto& [system, nodes] : counts.leaders) {
    leaders.push_back(fmt::format("{} {}", system, fmt::join(nodes, "+")));
  }
  for (const auto& [zone, count] : counts.answers) {
    answers.push_back(fmt::format("{} {}{}", zone, count.sum, count.unknown ? "?" : ""));
  }
  for (const auto& [signal, count] : counts.own) {
    own.push_back(fmt::format("{} {} of {}", signal, count.first, count.second));
  }
  for (const auto& [name, parts] : {std::pair("leaders", &leaders), {"instances", &answers}, {"signals", &own}}) {
    if (!parts->empty()) lines.push_back(fact(name, fmt::format("{}", fmt::join(*parts, ", "))));
  }
}

void add_expectations(const LiveView& view, bool color, std::vector<std::string>& lines) {
  const std::vector<Expectation>& expectations = view.moment->experiment->expectations;
  std::vector<std::size_t> order;
  for (std::size_t i = 0; i < view.standings.size(); ++i) order.push_back(i);
  std::ranges::stable_sort(order, {}, [&](std::size_t i) { return standing_mark_of(view.standings[i]).rank; });
  const std::size_t shown = std::min(order.size(), kExpectationsShown);
  for (std::size_t i = 0; i < shown; ++i) {
    const StandingMark status = standing_mark_of(view.standings[order[i]]);
    lines.push_back(
        fmt::format("  {}{}  {}", std::string(4 - status.mark.size(), ' '), styled(status.mark, status.style, color),
                    styled(expectations[order[i]].title, status.mark.empty() ? status.style : Style::kPlain, color)));
  }
  if (shown < order.size()) lines.push_back(fmt::format("        {} more", order.size() - shown));
}

}  // namespace

bool can_paint(std::FILE* out) { return is_in_front(::fileno(out)); }

std::vector<std::string> live_lines(const LiveView& view, MonoTime now, bool color) {
  const LiveMoment& moment = *view.moment;
  std::vector<std::string> lines;
  if (moment.phase.empty() || !moment.step.empty()) lines.push_back("  " + moment.step);
  if (!moment.phase.empty()) {
    const Nanos left = std::clamp(moment.phase_from + moment.phase_planned - now, Nanos{0}, moment.phase_planned);
    lines.push_back(fmt::format("  {}: {} left of {}", styled(moment.phase, Style::kStrong, color),
                                format_duration(std::chrono::ceil<std::chrono::seconds>(left)),
                                format_duration(moment.phase_planned)));
  }
  for (const std::string& fault : moment.faults) {
    lines.push_back(fact("fault", styled(fault, Style::kWarning, color)));
  }
  add_signals(moment, lines);
  if (!moment.troubles.empty()) {
    lines.push_back(fact("problem", styled(moment.troubles.back(), Style::kBad, color)));
  }
  add_expectations(view, color, lines);
  return lines;
}

std::vector<std::string> fit(std::vector<std::string> lines, std::size_t height) {
  const std::size_t room = std::max<std::size_t>(height, 2) - 1;  // the cursor has a line of its own
  if (lines.size() > room) {
    lines.erase(lines.begin() + static_cast<std::ptrdiff_t>(room) - 1, lines.end() - 1);
  }
  return lines;
}

LiveScreen::LiveScreen(std::FILE* out, std::function<std::vector<std::string>()> lines)
    : out_(out), lines_(std::move(lines)), thread_([this](const std::stop_token& stop) {
        Keyboard keyboard;
        while (!stop.stop_requested()) {
          paint();
          if (keyboard.wait(kPaintEachMs) == 'h') (void)::kill(::getpid(), SIGINT);
        }
      }) {}

LiveScreen::~LiveScreen() {
  thread_.request_stop();
  thread_.join();
  clear();
  std::fflush(out_);
}

void LiveScreen::clear() {
  if (painted_ > 0) std::fputs(fmt::format("\x1b[{}A\r\x1b[J", painted_).c_str(), out_);
  painted_ = 0;
}

void LiveScreen::paint() {
  const std::vector<std::string> lines = fit(lines_(), terminal_height(out_));
  std::string text(kCutLines);
  for (const std::string& line : lines) text += line + "\n";
  text += kWrapLines;
  const MutexLock lock(mutex_);
  if (!can_paint(out_)) {
    painted_ = 0;  // in the background now: erasing the old lines would hit the shell's output
    return;
  }
  clear();
  print_now(out_, text);
  painted_ = lines.size();
}

void LiveScreen::print(std::string_view text) {
  const MutexLock lock(mutex_);
  clear();
  std::fwrite(text.data(), 1, text.size(), out_);
  std::fflush(out_);
}

}  // namespace zq
