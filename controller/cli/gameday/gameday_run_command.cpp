// `zonequake gameday run`: runs the experiments of a game day in order.
#include <unistd.h>

#include <filesystem>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/clocks.h"
#include "agent/os/names.h"
#include "controller/campaign/campaign.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/live/web_server.h"
#include "controller/cli/results_access.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/terminal.h"
#include "controller/cli/testbed_arguments.h"
#include "controller/fleet/session.h"
#include "controller/gameday/lock.h"
#include "controller/gameday/notice.h"
#include "controller/gameday/runner.h"
#include "controller/gameday/summary.h"
#include "controller/gameday/windows.h"
#include "controller/platforms/registry.h"
#include "controller/run/abandoned.h"
#include "results/answer/stored_answer.h"
#include "results/report/report.h"
#include "results/report/services/answer_headline.h"
#include "results/report/services/failover_answer.h"
#include "results/report/services/fault_table.h"
#include "results/report/services/survival.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr Nanos kDescribeAgentsTimeout = std::chrono::seconds(5);

struct GameDayRunArguments {
  std::string file, db = default_db();
  TestbedArguments testbed;
  ListenArguments listen;
  SafetyArguments safety;
  bool waits = false, json = false;
};

// Prints what happens between the runs, with the time of day.
class GameDayProgress final : public GameDayListener {
 public:
  GameDayProgress(std::FILE* out, std::string zone) : out_(out), timezone_(std::move(zone)) {}

  void ended(std::size_t /*experiment*/, const GameDayExperimentRecord& record) override {
    const std::string verdict(record.verdict ? verdict_word(*record.verdict, record.reason) : "not run");
    const Style style = record.verdict ? style_of(*record.verdict, record.reason) : Style::kWarning;
    note(fmt::format("{}: {}", styled(verdict, style, wants_color(::fileno(out_))), record.title));
  }
  void waits(const std::string& why, std::int64_t until_wall_ns) override {
    note(fmt::format("waiting until {}: {}", local_moment(timezone_, until_wall_ns).whole, why));
  }
  void note(const std::string& text) override {
    print_now(out_, fmt::format("{}  {}\n", local_moment(timezone_, wall_now_ns()).time, text));
  }

 private:
  std::FILE* const out_;
  const std::string timezone_;
};

ClusterUse query_cluster_use(const Cluster& cluster, const Testbed* testbed) {
  FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "gameday-" + cluster.name);
  const std::vector<NodeDiagnosis> nodes = fleet.describe(kDescribeAgentsTimeout);
  return cluster_use(nodes, wall_now_ns());
}

// Returns who else uses the cluster, after healing the nodes of a run whose controller has died.
ClusterUse current_use(const ClusterTarget& target, const Store& store, const PrintLine& print) {
  const Testbed* const testbed = target.testbed();
  if (target.is_disposable() && testbed == nullptr) return {};
  Cluster known = target.cluster();
  known.inventory.clear();  // only the nodes matter here
  const Cluster cluster = with_updated_nodes(known).value_or(known);
  ClusterUse use = query_cluster_use(cluster, testbed);
  if (!use.holder.empty() && end_abandoned(store, cluster, hosting_of(cluster, testbed), print))
    use = query_cluster_use(cluster, testbed);
  // Another campaign keeps a testbed reserved between its runs.
  const std::optional<int> user = testbed == nullptr ? std::nullopt : testbed->other_user();
  if (user && use.holder.empty()) use.holder = fmt::format("of process {}", *user);
  return use;
}

// Runs the game day. The caller holds the lock that keeps it from running twice at once.
Result<GameDayRecord> run_planned(const GameDayRunArguments& arguments, const PlannedGameDay& planned,
                                  ClusterTarget& target, Store& store, LiveRuns& live, std::FILE* out) {
  const std::stop_token stop = interrupt_token();
  RunOptions options;
  ZQ_TRY(options.deviations, known_deviations());
  options.guards = planned.day.guards;
  options.notices = planned.day.notices;
  options.may_impair = [&planned](Nanos lasts) -> Status {
    ZQ_TRY(const WindowAnswer window, may_run(planned.day, this_second(), lasts));
    if (window.open) return {};
    return fail(ErrorCode::kUnavailable, "the game day's windows do not allow the fault: {}; no fault was injected",
                window.why);
  };
  options.labels["gameday"] = std::filesystem::path(planned.day.path).stem().string();
  GameDayProgress progress(out, planned.day.timezone);
  const PrintLine print = printing_to(out);
  Campaign campaign(store, stop, print, arguments.safety.keep_going);

  std::vector<ExpectedRun> runs;
  for (const CatalogueEntry& experiment : planned.experiments) {
    runs.push_back({experiment.experiment.title, experiment.experiment.caveat, experiment.lasts});
  }
  const auto run = [&](std::size_t i) {
    const Experiment& experiment = planned.experiments[i].experiment;
    TerminalListener printer(out, fmt::format("[{} of {}] {}", i + 1, planned.experiments.size(), experiment.title));
    LiveListener listener(live, experiment, planned.cluster, printer);
    const auto step = std::ranges::find(planned.steps, i, &GameDayStep::experiment);
    options.until_failed = step != planned.steps.end() && !step->outlasts_failure && planned.cluster.is_real();
    Result<RunOutcome> outcome = campaign.run(RunRequest{target, experiment, options}, &listener);
    if (outcome) listener.over(*outcome);
    return outcome;
  };
  const GameDayWorld world{
      .wall_now = wall_now_ns,
      .may_run = [&](std::chrono::sys_seconds now, Nanos lasts) { return may_run(planned.day, now, lasts); },
      .use = [&] { return current_use(target, store, print); },
      .run = run,
      .restore = [&] { return campaign.restore(); },
      .sleep = [&stop](Nanos length) { sleep_unless_stopped(length, stop); },
      .stop = stop};
  return run_game_day(planned.day, planned.cluster.name, runs, arguments.waits, store, world, progress);
}

// Returns the line of a notification that says where to find the details.
std::string more_about(const GameDayRecord& day, const std::string& db) {
  return fmt::format("For details, run on {}: zonequake gameday history {} --db {}", own_host_name(),
                     shell_word(day.path), shell_word(std::filesystem::absolute(db).string()));
}

Status notify_recipients(const GameDay& day, GameDayRecord& record, Store& store, const std::string& db) {
  if (day.notices.empty()) return {};
  const std::vector<std::string> problems = send_notices(day, outcome_of(store, record, more_about(record, db)));
  for (const std::string& problem : problems) {
    fmt::print(stderr, "zonequake: {}\n", problem);
    record.events.push_back({wall_now_ns(), problem});
  }
  return problems.empty() ? Status{} : put_game_day(store, record);
}

Result<int> run_file(const GameDayRunArguments& arguments) {
  ZQ_TRY(const PlannedGameDay planned, plan_game_day(arguments.file, arguments.safety.limits));
  const GameDay& day = planned.day;
  ZQ_RETURN_IF_ERROR(check_notices(day, /*now=*/true));
  ZQ_TRY(const auto target, open_target(arguments.testbed, planned.cluster));
  ZQ_TRY(const UniqueFd lock, lock_game_day(day.path));
  ZQ_TRY(Store store, open_store(arguments.db));
  ZQ_TRY(const std::optional<Interruption> interrupted, interrupted_game_day(store, day, wall_now_ns()));
  const bool matters = interrupted && !interrupted->is_over;
  ZQ_TRY(const WindowAnswer window, may_run(day, this_second()));

  std::FILE* const out = arguments.json ? stderr : stdout;
  const std::size_t width = terminal_width(::fileno(out));
  print_now(out, fold(describe(planned, window), width) + "\n");
  ZQ_TRY(const auto web, WebServer::open_live(arguments.listen, arguments.db, out));
  // If `begins` is false, no experiment starts and the game day's record gives the reason.
  const bool begins = (window.open || arguments.waits || day.missed == MissedStart::kRun) &&
                      !(matters && day.interrupted == AfterInterruption::kStop);
  if (begins) {
    const std::string intent = matters ? "The previous game day was interrupted, and will be continued.\n" : "";
    ZQ_RETURN_IF_ERROR(arguments.safety.obtain_consent(*target, {intent}, out));
  }
  if (interrupted && arguments.testbed.make && check_testbed_unused(planned.cluster.testbed_name())) {
    ZQ_RETURN_IF_ERROR(Testbed::down_by_name(planned.cluster.testbed_name()));  // left by the interruption
  }

  LiveRuns unserved;
  ZQ_TRY(GameDayRecord record, run_planned(arguments, planned, *target, store, web ? web->runs() : unserved, out));
  const Status removed = target->release();
  const bool color = wants_color(::fileno(out));
  const std::vector<SurviveAnswer> answers = read_answers(planned, record, store);
  std::string text = render_game_day(store, record, width, color) + "\n";
  nlohmann::json tables = nlohmann::json::array();
  for (const SurviveAnswer& answer : answers) {
    // A failed store must not keep the recipients from their notice.
    if (const Status stored = put_answer(store, answer); !stored) text += stored.error().message + "\n";
    const Survival survival = Survival::load(store, answer).value_or(Survival());
    SurvivalTable table = answer.spec.failover ? table_of_failovers(survival) : table_of_faults(survival);
    std::ranges::move(describe_doubts(answer), std::back_inserter(table.notes));
    // An earlier step may have moved a leader out of the way of the later ones.
    std::ranges::move(survival.scope().lines(), std::back_inserter(table.notes));
    text += hanging("", table.heading + ":", width) + table.render(width, color) + "\n";
    tables.push_back(table.json());
  }
  print_now(out, "\n" + text + next_steps(record, own_invocation(arguments.db), width));
  ZQ_RETURN_IF_ERROR(notify_recipients(day, record, store, arguments.db));
  nlohmann::json document = game_day_json(store, record);
  document["tables"] = std::move(tables);
  if (arguments.json) fmt::print("{}\n", json_indented(document));
  ZQ_RETURN_IF_ERROR(removed);
  return exit_code_of(record, answers);
}

}  // namespace

void add_gameday_run_command(CLI::App& gameday, int& exit_code) {
  auto arguments = std::make_shared<GameDayRunArguments>();
  CLI::App* run = gameday.add_subcommand("run", "Run the experiments of a game day in order");
  run->footer(fmt::format(
      "Shows the plan, and on a real cluster prompts once. An experiment starts only if the file's time windows allow "
      "it and its guards hold. A violated guard ends the game day, and so do Ctrl-C and 'zonequake "
      "halt'. 'zonequake gameday history' shows the results.\n"
      "If the controller is killed, the nodes heal automatically and the next start reports the interruption. It "
      "continues only if the file has interrupted = \"continue\".\n"
      "Exit code: the worst of the runs (see 'zonequake run'), in the order {}; also 3 if the game day was ended "
      "early, and 2 if it was blocked by a window, a halt or another run on the cluster.\n\n"
      "Example, on this machine:\n"
      "sudo zonequake gameday run first --testbed",
      fmt::join(kWorstFirst, ", ")));
  run->add_option("file", arguments->file, "Game day file, or the name of a built-in one")->required();
  arguments->safety.add_options(*run);
  run->add_flag("--wait", arguments->waits,
                "Wait for the next [[allowed]] time window if none is open; by default the remaining experiments are "
                "skipped, unless the "
                "file has missed = \"run\"");
  arguments->testbed.add_options(*run);
  arguments->listen.add_options(*run);
  run->add_option("--db", arguments->db, kDbHelp);
  run->add_flag("--json", arguments->json, "Print the results as JSON on stdout, progress on stderr");
  // Errors must not exit with 2: the systemd service treats 2 as a run's verdict and sends no failure notification.
  on_call(run, arguments, exit_code, run_file, report_results_error);
}

}  // namespace zq
