// Game days that a real systemd starts.
#include <gmock/gmock.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>

#include "results/store/game_day_starts.h"
#include "tests/support/private_systemd.h"
#include "tests/support/zonequake.h"

namespace zq::test {
namespace {

using e2e::Finished;
using std::chrono::days;
using std::chrono::seconds;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr const char* kTarget = "[Unit]\nDefaultDependencies=no\n";

class ScheduledGameDay : public testing::Test {
 protected:
  // Due every second, and without a cluster that would answer. `more`: lines of the file.
  void write_day(const std::string& more, const std::string& cluster = "bare-3x2") const {
    std::filesystem::create_directories(folder_);
    std::ofstream(file_) << fmt::format(
        "title = \"Day\"\ncluster = \"{}\"\ntimezone = \"UTC\"\nschedule = \"*:*:*\"\n{}"
        "[[experiment]]\nrun = \"{}/experiments/examples/reject.toml\"\n",
        cluster, more, e2e::source_dir());
  }
  [[nodiscard]] Finished call(const std::vector<std::string>& command) const {
    std::vector<std::string> words{"env", "XDG_STATE_HOME=" + dir_.path()};
    words.insert(words.end(), command.begin(), command.end());
    return e2e::run_to_end(systemd_.around(words), seconds(60));
  }
  [[nodiscard]] Finished schedule(const std::vector<std::string>& more) const {
    std::vector<std::string> words{e2e::zonequake(), "gameday", "schedule", file_};
    words.insert(words.end(), more.begin(), more.end());
    return call(words);
  }
  [[nodiscard]] nlohmann::json listed() const {
    const Finished list = call({e2e::zonequake(), "gameday", "schedule", "--json"});
    return list.exit_code == 0 ? nlohmann::json::parse(list.out) : nlohmann::json(list.err);
  }
  [[nodiscard]] std::ptrdiff_t count_in_log(StartEvent event) const {
    const auto records = recorded_starts(dir_.path() + "/results.db", file_);
    return records ? std::ranges::count(*records, event, &StartRecord::event) : 0;
  }

  const TempDir dir_;
  const std::string folder_ = dir_.path() + "/days", file_ = folder_ + "/day.toml";
  // Units that services and timers depend on.
  const PrivateSystemd systemd_{{{"basic.target", kTarget}, {"timers.target", kTarget}}};
};

TEST_F(ScheduledGameDay, BeginsOnlyInItsWindows) {
  const auto today = std::chrono::floor<days>(std::chrono::system_clock::now());
  const auto date = [](std::chrono::sys_days day) {
    const std::chrono::year_month_day parts(day);
    return fmt::format("{:04}-{:02}-{:02}", static_cast<int>(parts.year()), static_cast<unsigned>(parts.month()),
                       static_cast<unsigned>(parts.day()));
  };
  write_day(fmt::format("missed = \"run\"\n[[blocked]]\nfirst = {}\nlast = {}\nreason = \"holidays\"\n",
                        date(today - days(1)), date(today + days(2))));
  const Finished scheduled = schedule({"--db", dir_.path() + "/results.db"});
  ASSERT_EQ(scheduled.exit_code, 0) << scheduled.out << scheduled.err;
  // The second start shows that systemd has finished the first one.
  ASSERT_TRUE(wait_until([&] { return count_in_log(StartEvent::kPutOff) >= 2; }, seconds(60)))
      << listed() << systemd_.output();
  const std::string unit = listed().at(0).at("timer").get<std::string>();
  const std::string service = unit.substr(0, unit.rfind('.')) + ".service";
  const auto main_process = [&] {
    return call({"systemctl", "show", "--value", "--property=ExecMainPID", service}).out;
  };
  EXPECT_EQ(main_process(), "0\n") << "systemd has begun what was put off: "
                                   << call({"systemctl", "status", service}).out;

  write_day("");
  EXPECT_TRUE(wait_until([&] { return count_in_log(StartEvent::kStarted) > 0; }, seconds(60)))
      << listed() << systemd_.output();
  EXPECT_TRUE(wait_until([&] { return main_process() != "0\n"; }, seconds(60)));

  const Finished removed = schedule({"--remove"});
  EXPECT_EQ(removed.exit_code, 0) << removed.err;
  EXPECT_THAT(listed(), IsEmpty());
  EXPECT_THAT(call({"systemctl", "list-timers", "--all"}).out, HasSubstr("0 timers listed"));
}

// systemd takes a condition that it cannot run in its folder for a plain no.
TEST_F(ScheduledGameDay, RecordsThatItsFolderIsGone) {
  write_day("");
  const Finished scheduled = schedule({"--db", dir_.path() + "/results.db"});
  ASSERT_EQ(scheduled.exit_code, 0) << scheduled.out << scheduled.err;
  std::filesystem::remove_all(folder_);
  EXPECT_TRUE(wait_until([&] { return count_in_log(StartEvent::kSkipped) > 0; }, seconds(60)))
      << listed() << systemd_.output();
}

TEST_F(ScheduledGameDay, IsRefusedIfItsServiceWouldNotReachTheAgents) {
  write_day("", "./real.toml");
  std::string cluster = "name = 'real'\nlimits.max_zones_cut = 2\n[[region]]\nname = 'r'\n";
  for (const char zone : {'a', 'b', 'c'}) {
    cluster += fmt::format(
        "[[region.zone]]\nname = '{0}'\n"
        "node = [{{ name = '{0}1', addresses = ['fd66::{0}'], agent = '[fd66::{0}]:7667' }}]\n",
        zone);
  }
  std::ofstream(folder_ + "/real.toml") << cluster;
  std::ofstream(folder_ + "/environment") << "ZONEQUAKE_IDENTITY=\"/of-the-service.pem\"\n";
  const Finished refused =
      schedule({"--db", dir_.path() + "/results.db", "--environment-file", folder_ + "/environment"});
  EXPECT_EQ(refused.exit_code, 2) << refused.err;
  EXPECT_THAT(refused.err, HasSubstr("/of-the-service.pem"));
  EXPECT_THAT(listed(), IsEmpty());
}

}  // namespace
}  // namespace zq::test
