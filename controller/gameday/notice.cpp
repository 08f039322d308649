#include "controller/gameday/notice.h"

#include <exception>
#include <filesystem>
#include <future>

#include "agent/toml/toml_reader.h"

namespace zq {

Status check_notices(const GameDay& day, bool now) {
  TomlReport report(day.text);
  for (const NoticeSpec& notice : day.notices) {
    if (const Status possible = check_notice(notice, now); !possible)
      report.add(notice.position, "{}", cannot_notify(notice, possible.error().message));
  }
  return report.status();
}

std::vector<std::string> send_notices(const GameDay& day, const Outcome& outcome, Nanos time_limit) {
  const MonoTime deadline = mono_now() + time_limit;
  const nlohmann::json message = notice_message({{"event", "gameday"},
                                                 {"gameday", day.title},
                                                 {"file", std::filesystem::absolute(day.path).string()},
                                                 {"owners", day.owners}},
                                                outcome);
  const auto send = [&](const NoticeSpec& notice) -> std::string {
    try {
      const Status sent = send_message(notice, message, deadline);
      return sent ? "" : cannot_notify(notice, sent.error().message);
    } catch (const std::exception& error) {
      return cannot_notify(notice, error.what());
    }
  };
  std::vector<std::future<std::string>> answers;
  for (const NoticeSpec& notice : day.notices) {
    if (notice.takes_messages()) answers.push_back(std::async(std::launch::async, send, notice));
  }
  std::vector<std::string> problems;
  for (std::future<std::string>& answer : answers) {
    if (std::string problem = answer.get(); !problem.empty()) problems.push_back(std::move(problem));
  }
  return problems;
}

}  // namespace zq
