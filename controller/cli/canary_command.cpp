#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/inspect/canaries.h"
#include "controller/platforms/kubernetes/pod_canaries.h"
#include "controller/systems/registry.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr Nanos kCanaryPollInterval = std::chrono::seconds(1);
constexpr Nanos kTidyTime = std::chrono::seconds(10);

struct CanaryArguments {
  std::string cluster, app, wait = "120s";
  DeployOptions deploy;
  bool json = false;
};

struct CanaryContext {
  Cluster cluster;
  std::unique_ptr<Testbed> testbed;
  std::unique_ptr<Canaries> canaries;  // null on Kubernetes
};

Result<std::unique_ptr<CanaryContext>> open(const CanaryArguments& arguments, bool to_remove = false) {
  auto opened = std::make_unique<CanaryContext>();
  ZQ_TRY(opened->cluster, find_cluster(arguments.cluster));
  ZQ_TRY(opened->testbed, running_testbed(opened->cluster));
  if (opened->cluster.workload_traits().hosts_agents) {
    if (to_remove) return opened;
    return fail(ErrorCode::kInput,
                "on Kubernetes, `zonequake run` deploys the canaries itself and removes them afterwards");
  }
  ZQ_TRY(opened->canaries, Canaries::make(opened->cluster, hosting_of(opened->cluster, opened->testbed.get()),
                                          arguments.app, interrupt_token()));
  return opened;
}

std::string describe_canary(const CanaryState& state) {
  std::string text = fmt::format("{} ({}): ", state.app, state.system);
  if (state.counted)
    text += fmt::format("{} desired, {} running", state.counted->wanted, state.counted->running);
  else
    text += "not deployed";
  text += fmt::format("; {} of {} respond", state.answering(), state.requested);
  for (const auto& [zone, ids] : state.answers) text += fmt::format(", {} in zone {}", ids.size(), zone);
  if (!state.silent.empty()) text += fmt::format("; unreachable agents: {}", fmt::join(state.silent, ", "));
  return text;
}

nlohmann::json as_json(const CanaryState& state) {
  nlohmann::json document{{"app", state.app},
                          {"system", state.system},
                          {"requested", state.requested},
                          {"deployed", state.counted.has_value()},
                          {"answers", state.answering()},
                          {"answers_by_zone", nlohmann::json::object()},
                          {"silent_agents", state.silent}};
  for (const auto& [zone, ids] : state.answers) document["answers_by_zone"][zone] = ids.size();
  if (state.counted) {
    document["wanted"] = state.counted->wanted;
    document["running"] = state.counted->running;
  }
  return document;
}

bool is_whole(const CanaryState& state) {
  return state.counted && state.counted->wanted == state.requested && state.answering() == state.requested;
}
bool is_gone(const CanaryState& state) { return !state.counted && state.answering() == 0; }

// Polls until every app satisfies `wanted` or the deadline passes, then prints the last state. `not_spread` says by app
// why a zone has too few canaries.
Result<int> wait_for(Canaries& canaries, const CanaryArguments& arguments, MonoTime deadline,
                     const std::function<bool(const CanaryState&)>& wanted,
                     const std::map<std::string, std::string>& not_spread = {}) {
  while (true) {
    std::vector<CanaryState> states;
    for (const AppSpec& app : canaries.apps()) {
      ZQ_TRY(CanaryState state, canaries.inspect(app));
      states.push_back(std::move(state));
    }
    const bool done = std::ranges::all_of(states, wanted);
    if (done || mono_now() + kCanaryPollInterval > deadline) {
      nlohmann::json list = nlohmann::json::array();
      for (const CanaryState& state : states) {
        list.push_back(as_json(state));
        if (not_spread.contains(state.app)) list.back()["not_spread"] = not_spread.at(state.app);
        if (!arguments.json) fmt::print("{}\n", describe_canary(state));
      }
      if (arguments.json) fmt::print("{}\n", json_indented(nlohmann::json{{"apps", list}}));
      return done && not_spread.empty() ? kExitPassed : kExitFailed;
    }
    if (interrupt_token().stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
    std::this_thread::sleep_for(kCanaryPollInterval);
  }
}

Status check_path(const std::string& path) {
  const bool plain = std::ranges::all_of(
      path, [](char letter) { return is_name_character(letter) || letter == '/' || letter == '+'; });
  if (plain && path.starts_with('/') && !path.ends_with('/')) return {};
  return fail(ErrorCode::kInput,
              "--load-program: '{}' must be an absolute path that contains only letters, digits and ._-+", path);
}

void print_canary_note(const std::string& note) {
  fmt::print(stderr, "{}", fold("zonequake: " + note + "\n", terminal_width(::fileno(stderr))));
}

Result<int> deploy(const CanaryArguments& arguments) {
  ZQ_RETURN_IF_ERROR(check_path(arguments.deploy.load_program));
  ZQ_TRY(const Nanos wait, parse_duration_of("--wait", arguments.wait));
  ZQ_TRY(const auto opened, open(arguments));
  DeployOptions options = arguments.deploy;
  ZQ_TRY(options.topology, opened->canaries->topology());
  for (const AppSpec& app : opened->canaries->apps()) {
    ZQ_TRY(const std::string note, opened->canaries->scheduler(app).deploy(app, options));
    if (!note.empty()) print_canary_note(app.name + ": " + note);
  }
  const MonoTime deadline = mono_now() + wait;
  std::map<std::string, std::string> not_spread;
  for (const AppSpec& app : opened->canaries->apps()) {
    if (options.zone_field == "none") break;
    ZQ_TRY(const std::string why_not, opened->canaries->spread(app, deadline));
    if (why_not.empty()) continue;
    not_spread[app.name] = why_not;
    print_canary_note(fmt::format("cannot spread {} over the zones: {}", app.name, why_not));
  }
  return wait_for(*opened->canaries, arguments, deadline, is_whole, not_spread);
}

// Removes the canary image, with retries: containers still use it for a moment after their tasks have ended.
Status tidy(Canaries& canaries) {
  const MonoTime deadline = mono_now() + kTidyTime;
  while (true) {
    ZQ_TRY(const bool gone, canaries.tidy());
    if (gone) return {};
    if (mono_now() > deadline) {
      fmt::print(stderr, "zonequake: the canary image was not removed because other containers use it\n");
      return {};
    }
    std::this_thread::sleep_for(kCanaryPollInterval);
  }
}

Result<int> remove(const CanaryArguments& arguments) {
  ZQ_TRY(const Nanos wait, parse_duration_of("--wait", arguments.wait));
  ZQ_TRY(const auto opened, open(arguments, /*to_remove=*/true));
  if (!opened->canaries) {
    ZQ_TRY(const auto objects, unused_run_objects(opened->cluster, opened->testbed.get(), interrupt_token()));
    ZQ_RETURN_IF_ERROR(objects.remove());
    fmt::print("{}\n", arguments.json ? R"({"apps": []})" : "all canaries are deleted");
    return kExitPassed;
  }
  for (const AppSpec& app : opened->canaries->apps()) {
    ZQ_TRY(const bool was_there, opened->canaries->scheduler(app).remove(app));
    if (!was_there && !arguments.json) fmt::print("{} was not deployed\n", app.name);
  }
  ZQ_TRY(const int code, wait_for(*opened->canaries, arguments, mono_now() + wait, is_gone));
  if (code == kExitPassed) ZQ_RETURN_IF_ERROR(tidy(*opened->canaries));
  return code;
}

Result<int> status(const CanaryArguments& arguments) {
  ZQ_TRY(const auto opened, open(arguments));
  return wait_for(*opened->canaries, arguments, mono_now(), is_whole);
}

}  // namespace

void add_canary_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<CanaryArguments>();
  CLI::App* canary = app.add_subcommand("canary", "Manage canary apps for the [[app]] tables of a cluster file");
  canary->require_subcommand(1);
  canary->footer(
      "Canaries are small servers that report their identity and location. Experiments that test app scheduling "
      "observe them. They are deployed through the scheduler that each [[app]] names. The nodes' agents send all "
      "requests to that scheduler, with its credentials, so this machine only needs to reach the agents. "
      "Canaries carry the label zonequake=canary; an app with the same name but without the label is never "
      "changed or removed.");
  const auto runs = [&](CLI::App* command, Result<int> (*work)(const CanaryArguments&)) {
    command->add_option("--cluster,-c", arguments->cluster, kClusterHelp)->required();
    command->add_option("app", arguments->app, "Only this [[app]] (default: all)");
    command->add_flag("--json", arguments->json, "Print as JSON");
    on_call(command, arguments, exit_code, work);
  };

  CLI::App* make = canary->add_subcommand("deploy", "Deploy the canaries, or update them to match the cluster file");
  std::string places;
  for (const SystemKind* kind : system_kinds()) {
    if (kind->make_scheduler != nullptr) {
      places += fmt::format("{}: {}.\n\n", kind->software, kind->canaries);
    }
  }
  make->footer(places +
               "Every node needs zonequake-load, which runs the canaries and ships with the agent; 'zonequake agents "
               "install' installs it as "
               "/opt/zonequake-agent/bin/zonequake-load.\n\n"
               "Exit code: 0 all canaries respond, 1 timed out or not spread, 2 cluster unreachable, 3 stopped, 64 bad "
               "input, 70 "
               "internal error.");
  make->add_option("--load-program", arguments->deploy.load_program, "Path of zonequake-load on the nodes")
      ->capture_default_str();
  make->add_option("--zone-field", arguments->deploy.zone_field,
                   "What to spread the canaries over: @zone, a node attribute, or none; default: what the nodes have");
  make->add_option("--image", arguments->deploy.image,
                   "Container image for the canaries; the nodes must be able to pull it");
  make->add_option("--wait", arguments->wait, "How long to wait until all canaries respond")->capture_default_str();
  runs(make, deploy);

  CLI::App* gone = canary->add_subcommand("remove", "Remove the apps with the label zonequake=canary");
  gone->footer(
      "Exit code: 0 all canaries are gone, 1 timed out, 2 cluster unreachable, 3 stopped, 64 bad input, 70 "
      "internal error.");
  gone->add_option("--wait", arguments->wait, "How long to wait until all canaries have stopped")
      ->capture_default_str();
  runs(gone, remove);

  CLI::App* inspect =
      canary->add_subcommand("status", "Show the scheduler's instance counts and how many canaries respond");
  inspect->footer(
      "Exit code: 0 all canaries respond, 1 some do not, 2 cluster unreachable, 64 bad input, 70 internal error.");
  runs(inspect, status);
}

}  // namespace zq
