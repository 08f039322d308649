#include "tests/calibration/scheduler/options.h"

#include <CLI/CLI.hpp>
#include <charconv>

namespace zq::scheduler {

namespace {

constexpr int kUsage = 64;

// A plain number is in `unit`, as Marathon's flags and /v2/info have it; "10s" says its own.
Nanos parse_time(const std::string& text, Nanos unit) {
  long number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error == std::errc{} && end == text.data() + text.size() && number >= 0) return unit * number;
  const auto time = parse_duration(text);
  if (!time) throw CLI::ValidationError(time.error().message);
  return *time;
}

template <class T>
T value_or_refuse(Result<T> result) {
  if (!result) throw CLI::ValidationError(result.error().message);
  return std::move(*result);
}

}  // namespace

std::optional<int> parse_options(const std::vector<const char*>& arguments, Options& options) {
  About& about = options.about;
  Settings& settings = options.settings;
  CLI::App app("A Mesos framework that presents Marathon's REST interface, for calibration");
  const auto add_time = [&](const char* name, Nanos& value, const char* what,
                            Nanos unit = std::chrono::milliseconds(1)) {
    app.add_option_function<std::string>(
           name, [&value, unit](const std::string& text) { value = parse_time(text, unit); }, what)
        ->default_str(format_duration(value));
  };
  const auto add_zookeeper = [&](const char* name, ZooKeeperUrl& url, const char* what) {
    app.add_option_function<std::string>(
           name, [&url](const std::string& text) { url = value_or_refuse(parse_zookeeper_url(text)); }, what)
        ->required();
  };
  app.add_option("--http_address", options.ip, "Address to listen on")->capture_default_str();
  app.add_option("--http_port", about.port, "Port to listen on")->capture_default_str();
  app.add_option("--hostname", about.hostname, "Address that others reach us at")->required();
  add_zookeeper("--zk", options.zk, "zk://HOST:PORT,.../marathon");
  add_zookeeper("--master", options.master, "zk://HOST:PORT,.../mesos");
  add_time("--zk_session_timeout", about.zk_session_timeout, "Session asked of ZooKeeper");
  add_time("--zk_connection_timeout", about.zk_connection_timeout, "Wait for ZooKeeper at start");
  add_time("--failover_timeout", about.failover_timeout, "Time a new leader has, plain: seconds",
           std::chrono::seconds(1));
  add_time("--on_elected_prepare_timeout", about.elected_prepare_timeout, "Time to read what is stored, once elected");
  add_time("--reconciliation_interval", settings.reconciliation_interval, "Between reconciliations");
  add_time("--reconciliation_initial_delay", settings.reconciliation_initial_delay, "Of the first");
  add_time("--scale_apps_interval", settings.scale_apps_interval, "Between checks of all targets");
  add_time("--scale_apps_initial_delay", settings.scale_apps_initial_delay, "Of the first");
  add_time("--task_lost_expunge_interval", settings.expunge_interval,
           "Between looks for unreachable instances to forget");
  add_time("--task_lost_expunge_initial_delay", settings.expunge_initial_delay, "Of the first");
  add_time("--min_revive_offers_interval", settings.min_revive_interval, "Between REVIVE calls");
  add_time("--decline_offer_duration", settings.decline_duration, "How long an offer is refused");
  add_time("--kill_retry_timeout", settings.kill_retry, "Until a kill is repeated");
  add_time("--task_launch_timeout", settings.launch_timeout, "Until a start that takes is killed");
  app.add_option("--max_instances_per_offer", settings.max_instances_per_offer,
                 "What one offer may take; 1 spreads an app over the agents that offer")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option_function<std::string>(
      "--defect", [&](const std::string& text) { options.defects = value_or_refuse(Defects::parse(text)); },
      "NAME[,NAME]: misbehave, see docs/testing.md");
  std::string release = "1.8";
  app.add_option("--release", release, "Version of Marathon to imitate")->check(CLI::IsMember({"1.8", "1.11"}));
  app.add_option("--forgotten_replacement", settings.forgotten_replacement, "on, as in Marathon, or off");
  try {
    app.parse(static_cast<int>(arguments.size()), arguments.data());
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kUsage;
  }
  about.zk = "zk://" + options.zk.hosts + options.zk.path;
  about.master = "zk://" + options.master.hosts + options.master.path;
  if (release == "1.11") {
    settings.release = Release::k1_11;
    if (app.count("--min_revive_offers_interval") == 0) settings.min_revive_interval = std::chrono::seconds(5);
  }
  return std::nullopt;
}

}  // namespace zq::scheduler
