#include "controller/systems/slurm/answers.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "agent/base/text.h"
#include "controller/systems/common/text.h"

namespace zq {
namespace {

// Splits a line at '|' into N fields. The last field holds the rest of the line, including separators.
template <std::size_t N>
std::optional<std::array<std::string_view, N>> fields(std::string_view line) {
  std::array<std::string_view, N> found;
  for (std::size_t i = 0; i + 1 < N; ++i) {
    const auto end = line.find('|');
    if (end == std::string_view::npos) return std::nullopt;
    found[i] = line.substr(0, end);
    line.remove_prefix(end + 1);
  }
  found[N - 1] = line;
  return found;
}

// Parses a node state such as "mixed" or "idle*". sinfo(1) lists the suffixes; "*" means "not responding".
SlurmNode read_node(std::string_view name, std::string_view state) {
  static const std::set<std::string_view> kWorking{"allocated", "completing", "idle", "mixed", "planned", "reserved"};
  const auto flags = std::min(state.find_first_of("*~#!%$@^-+"), state.size());
  const std::string_view base = state.substr(0, flags);
  return {.name = std::string(name),
          .healthy = kWorking.contains(base) && !state.substr(flags).starts_with('*'),
          .down = base == "down"};
}

// Returns the number after "NAME=" in a list such as "a=1,NAME=5,b".
std::optional<double> number_in_list(std::string_view list, std::string_view name) {
  for (const std::string_view item : split(list, ',')) {
    if (item.size() > name.size() && item.starts_with(name) && item[name.size()] == '=') {
      return parse_whole_number(item.substr(name.size() + 1));
    }
  }
  return std::nullopt;
}

// Returns the value from the line "NAME    = VALUE".
std::optional<std::string_view> setting(std::string_view body, std::string_view name) {
  std::optional<std::string_view> value;
  for (const std::string_view line : split(body, '\n')) {
    const auto equals = line.find(" = ");
    if (equals == std::string_view::npos) continue;
    if (line.substr(0, line.find(' ')) == name) value = line.substr(equals + 3);
  }
  return value;
}

// Returns the name and address from each line like "SlurmctldHost[0] = m1(10.66.1.1)". The address is optional.
std::vector<std::pair<std::string, std::string>> controllers_in(std::string_view body) {
  std::vector<std::pair<std::string, std::string>> controllers;
  for (const std::string_view line : split(body, '\n')) {
    const auto equals = line.find(" = ");
    if (!line.starts_with("SlurmctldHost[") || equals == std::string_view::npos) continue;
    const std::string_view host = line.substr(equals + 3);
    const auto open = host.find('(');
    const std::string_view address =
        open == std::string_view::npos ? "" : host.substr(open + 1, host.find(')') - open - 1);
    controllers.emplace_back(host.substr(0, open), address);
  }
  return controllers;
}

}  // namespace

std::optional<SlurmView> parse_slurm_view(const std::string& body) {
  SlurmView view;
  for (const std::string_view line : split(body, '\n')) {
    const auto node = fields<3>(line);
    const auto job = fields<4>(line);
    if (node && (*node)[0] == "node") view.nodes.push_back(read_node((*node)[1], (*node)[2]));
    if (job && (*job)[0] == "job") {
      view.jobs.push_back(
          {.name = std::string((*job)[3]), .state = lower_case((*job)[1]), .node = std::string((*job)[2])});
    }
  }
  if (view.nodes.empty()) return std::nullopt;
  return view;
}

std::optional<std::vector<std::string>> parse_slurm_local_jobs(const std::string& body) {
  constexpr std::string_view kName = "SLURM_JOB_NAME=";
  if (!body.starts_with("jobs\n")) return std::nullopt;
  std::vector<std::string> names;
  for (const std::string_view line : split(body, '\n')) {
    if (line == "unnamed") return std::nullopt;
    if (line.starts_with(kName)) names.emplace_back(line.substr(kName.size()));
  }
  return names;
}

std::optional<SlurmSettings> parse_slurm_config(const std::string& body) {
  const auto seconds = [&](std::string_view name) -> std::optional<double> {
    const std::string_view value = setting(body, name).value_or("");  // such as "300 sec"
    return parse_whole_number(value.substr(0, value.find(' ')));
  };
  const auto controller = seconds("SlurmctldTimeout");
  const auto worker = seconds("SlurmdTimeout");
  const auto message = seconds("MessageTimeout");
  const auto tcp = seconds("TCPTimeout");
  const auto kill = seconds("KillWait");
  const auto version = setting(body, "SLURM_VERSION");
  if (!controller || !worker || !message || !tcp || !kill || !version) return std::nullopt;
  return SlurmSettings{
      .controller_timeout = *controller,
      .worker_timeout = *worker,
      .message_timeout = *message,
      .tcp_timeout = *tcp,
      .kill_wait = *kill,
      .credential_expiry = number_in_list(setting(body, "AuthInfo").value_or(""), "cred_expire"),
      .scheduling_interval = number_in_list(setting(body, "SchedulerParameters").value_or(""), "sched_interval"),
      .version = std::string(*version),
      .controllers = controllers_in(body)};
}

}  // namespace zq
