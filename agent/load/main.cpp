// The zonequake-load command.
#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>
#include <sys/prctl.h>

#include <CLI/CLI.hpp>
#include <iostream>
#include <string>
#include <vector>

#include "agent/load/bulk.h"
#include "agent/load/canary.h"
#include "agent/load/mesos.h"
#include "agent/load/read_only/old_primary.h"
#include "agent/load/running_client.h"
#include "agent/load/service/client.h"
#include "agent/load/write.h"
#include "agent/query/client_pod.h"

namespace {

using namespace zq;

constexpr int kUsage = 64;
constexpr int kInternal = 70;

int finish(const Status& status) {
  if (status) return 0;
  fmt::print(stderr, "zonequake-load: {}\n", status.error().message);
  return status.error().code == ErrorCode::kInput ? kUsage : kInternal;
}

struct Pace {
  unsigned interval_ms = 1000;
  void add_to(CLI::App& command, const char* what) {
    command.add_option("--interval-ms", interval_ms, what)->check(CLI::PositiveNumber)->capture_default_str();
  }
  [[nodiscard]] Nanos interval() const { return std::chrono::milliseconds(interval_ms); }
};

// Reads the line of JSON with the HTTP requests (LoadClient.requests) that the agent writes to standard input.
Result<zonequake::LoadClient> read_requests(std::size_t at_least, const char* which) {
  std::string line;
  std::getline(std::cin, line);
  zonequake::LoadClient given;
  if (google::protobuf::util::JsonStringToMessage(line, &given).ok() &&
      static_cast<std::size_t>(given.requests_size()) >= at_least) {
    return given;
  }
  return fail(ErrorCode::kInput,
              "expected a line of JSON on standard input: {{\"requests\":[{{\"url\":...}}, ...]}}, {}", which);
}

Status run_writes(WriteOptions options, bool reads_access) {
  if (reads_access) {
    ZQ_TRY(options.given, read_requests(0, "or with a \"client\""));
  }
  return run_client([&] { return start_write(options); });
}

void add_write(CLI::App& app, const PinnedNames& names, int& exit_code) {
  struct Arguments {
    WriteOptions options;
    Pace pace;
    unsigned timeout_ms = 1000;
    bool reads_access = false;
  };
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command =
      app.add_subcommand("write",
                         "Writes unique values to a store until standard input ends, then reads them back and deletes "
                         "them");
  command->add_option("STORE", arguments->options.store, write_stores())->required();
  command->add_option("ENDPOINT", arguments->options.endpoint, "Address of the store")->required();
  command->add_option("--prefix", arguments->options.prefix, "Prefix of all keys, like /A/B/")->required();
  arguments->pace.add_to(*command, "Interval between the starts of two writes");
  command->add_option("--timeout-ms", arguments->timeout_ms, "Timeout of one write")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  CLI::Option* shared =
      command->add_option("--shared-prefix", arguments->options.shared_prefix, "Prefix of the keys that all nodes use");
  command
      ->add_option_function<std::vector<std::string>>(
          "--client",
          [arguments](const std::vector<std::string>& clients) {
            for (const std::string& name : clients) read_stored(name, arguments->options.clients.emplace_back());
          },
          "A further client; may be repeated")
      ->check(CLI::IsMember(std::vector<std::string>(kClientNames.begin() + 1, kClientNames.end())))
      ->needs(shared);
  command->add_flag("--read-access", arguments->reads_access,
                    "First read the certificates for HTTPS, or the client of a system file, from standard input");
  command->callback([arguments, &names, &exit_code] {
    arguments->options.names = names;
    arguments->options.interval = arguments->pace.interval();
    arguments->options.timeout = std::chrono::milliseconds(arguments->timeout_ms);
    exit_code = finish(run_writes(arguments->options, arguments->reads_access));
  });
}

void add_sweep(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<WriteOptions>();
  options->prefix = "/zonequake/";
  options->timeout = std::chrono::seconds(10);
  CLI::App* command = app.add_subcommand(
      "sweep",
      "Deletes keys that killed write clients left in one of the listed stores. Use it only while no run is "
      "active. The next run on the same nodes also deletes them");
  command->add_option("STORE", options->store, write_stores())->required();
  command->add_option("ENDPOINT", options->endpoint, "Address of the store")->required();
  command->callback([options, &exit_code] {
    const auto swept = sweep_writes(*options);
    for (const std::string& prefix : swept.value_or(std::vector<std::string>())) fmt::print("{}\n", prefix);
    exit_code = finish(swept.transform([](const auto&) {}));
  });
}

Status run_bulk(BulkOptions options, const std::string& from, const std::string& to) {
  ZQ_TRY(options.from, IpAddress::parse(from));
  ZQ_TRY(options.to, IpAddress::parse(to));
  return run_client([&] { return start_bulk(options); });
}

void add_bulk(CLI::App& app, int& exit_code) {
  struct Arguments {
    BulkOptions options;
    std::string from, to;
  };
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app.add_subcommand("bulk", "Sends TCP data continuously to another agent of the run");
  command->add_option("--run", arguments->options.run, "The run's id")->required();
  command->add_option("--from", arguments->from, "Address of this node")->required();
  command->add_option("--to", arguments->to, "Address of the agent's node")->required();
  command->add_option("--port", arguments->options.port, "The run's probe port")->required();
  command->add_option("--streams", arguments->options.streams, "Number of TCP connections")->capture_default_str();
  command->add_option("--rate-bps", arguments->options.rate_bps, "Total rate limit in bits per second; 0 = no limit")
      ->capture_default_str();
  command->callback(
      [arguments, &exit_code] { exit_code = finish(run_bulk(arguments->options, arguments->from, arguments->to)); });
}

// Standard input holds one HTTP request per Mesos agent, in the order of `agents`, then one per Mesos master.
Status run_launches(LaunchOptions options, const std::vector<std::string>& agents,
                    const std::vector<std::string>& masters) {
  ZQ_TRY(const auto given,
         read_requests(agents.size(), "with one HTTP request for each --agent and for each Mesos master"));
  auto request = given.requests().begin();
  for (const std::string& hosts : agents) options.agents.push_back({CLI::detail::split(hosts, ','), *request++});
  for (std::size_t i = 0; request != given.requests().end(); ++i, ++request) {
    const std::string hosts = i < masters.size() ? masters[i] : std::string();
    options.masters.push_back({CLI::detail::split(hosts, ','), *request});
  }
  return run_client([&] { return start_launches(std::move(options)); });
}

void add_launch(CLI::App& app, const PinnedNames& names, int& exit_code) {
  struct Arguments {
    LaunchOptions options;
    Pace pace;
    std::vector<std::string> agents, masters;
  };
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command =
      app.add_subcommand("launch", "Launches small Mesos tasks; reads URLs and credentials from standard input");
  command->add_option("--name", arguments->options.name, "Name of the framework")->required();
  command
      ->add_option("--agent", arguments->agents,
                   "Names and addresses of a Mesos agent to launch tasks on: HOST,HOST...")
      ->required();
  command->add_option("--master", arguments->masters,
                      "Names and addresses that a master advertises; repeat for each master, in the order of their "
                      "URLs on standard input");
  command->add_option("--task-seconds", arguments->options.task_seconds, "How long a task runs")->capture_default_str();
  arguments->pace.add_to(*command, "Interval between two launches");
  command->callback([arguments, &names, &exit_code] {
    arguments->options.names = names;
    arguments->options.interval = arguments->pace.interval();
    exit_code = finish(run_launches(arguments->options, arguments->agents, arguments->masters));
  });
}

void add_canary(CLI::App& app, int& exit_code) {
  auto canary = std::make_shared<CanaryOptions>();
  CLI::App* command =
      app.add_subcommand("canary", "Runs a test app that serves its name and location on GET /whoami until SIGTERM");
  command->add_option("--app", canary->app, "Name of the app; default $ZQ_APP, else canary");
  command->add_option("--instance", canary->instance, "Instance name; default $ZQ_INSTANCE, else HOST-PID");
  command->add_option("--bind", canary->bind, "Address to listen on")->capture_default_str();
  command->add_option("--port-first", canary->port_first, "First port to try")->capture_default_str();
  command->add_option("--port-last", canary->port_last, "Last port to try")->capture_default_str();
  command->add_option("--zone", canary->zone, "Zone to report; default $ZQ_ZONE");
  command->callback([canary, &exit_code] { exit_code = run_canary(*canary); });
}

Status run_pod(const std::string& socket_name) {
  ZQ_TRY(const UniqueFd stop, catch_stop_signals());
  return hold_client_pod(socket_name, stop.get());
}

void add_pod(CLI::App& app, int& exit_code) {
  auto name = std::make_shared<std::string>();
  CLI::App* command = app.add_subcommand("pod", "Keeps a pod running while the agent runs clients in its network");
  command->add_option("SOCKET", *name, "The name by which the agent finds it")->required();
  command->callback([name, &exit_code] { exit_code = finish(run_pod(*name)); });
}

Status run_relay(OldPrimaryOptions options, const std::string& server) {
  ZQ_TRY(options.server, IpAddress::parse(server));
  options.keys.assign(std::istreambuf_iterator<char>(std::cin), {});
  return run_old_primary(options);
}

void add_old_primary(CLI::App& app, int& exit_code) {
  struct Arguments {
    OldPrimaryOptions options;
    std::string protocol, server;
  };
  auto arguments = std::make_shared<Arguments>();
  std::map<std::string, StoreProtocol> protocols;
  for (StoreProtocol each{}; has_read_only_form(each); each = StoreProtocol{std::to_underlying(each) + 1})
    protocols.emplace(to_string(each), each);
  CLI::App* command = app.add_subcommand(
      "old-primary", "Relays to a store in read-only sessions; reads the store's private keys from standard input");
  command->add_option("PROTOCOL", arguments->protocol, "What the store speaks")
      ->check(CLI::IsMember(protocols))
      ->required();
  command->add_option("SERVER", arguments->server, "The store's address")->required();
  command->add_option("--listener", arguments->options.listener, "Descriptor of a listening socket")->required();
  command->add_flag("--close-after-refusal", arguments->options.closes_after_refusal,
                    "Ends a session after a refused write");
  command->callback([arguments, protocols, &exit_code] {
    arguments->options.protocol = protocols.at(arguments->protocol);
    exit_code = finish(run_relay(arguments->options, arguments->server));
  });
}

int run(int argc, char** argv) {
  int exit_code = 0;
  CLI::App app(
      "Generates the traffic that zonequake experiments observe. zonequake-agent starts it without "
      "privileges. Clients print one line per second: CLOCK_MONOTONIC in ns, a space, JSON.",
      "zonequake-load");
  app.set_version_flag("--version", "zonequake-load " ZQ_VERSION);
  app.require_subcommand(1);
  PinnedNames names;
  app.add_option_function<std::vector<std::string>>(
         "--pin",
         [&names](const std::vector<std::string>& pins) {
           for (const std::string& pin : pins) {
             if (const Status pinned = names.pin(pin); !pinned)
               throw CLI::ValidationError("--pin", pinned.error().message);
           }
         },
         "NAME=ADDRESS,ADDRESS: use these addresses instead of resolving NAME")
      ->allow_extra_args(false);
  add_write(app, names, exit_code);
  add_sweep(app, exit_code);
  add_launch(app, names, exit_code);
  add_bulk(app, exit_code);
  add_canary(app, exit_code);
  add_pod(app, exit_code);
  add_old_primary(app, exit_code);
  app.add_subcommand("service", "Sends the requests of a service, which it reads from standard input")
      ->callback([&exit_code] { exit_code = finish(run_service_client()); });
  app.add_subcommand("version", "Reports the version, which shows that the program can run here")->callback([] {
    fmt::print("{} {}\n", to_ns(mono_now()), ZQ_VERSION);
  });
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kUsage;
  }
  return exit_code;
}

}  // namespace

int main(int argc, char** argv) {
  // Queries and client programs run as the same user. They must not read this process's secrets or change its reports.
  if (::prctl(PR_SET_DUMPABLE, 0) != 0) return kInternal;
  // The agent executes this program by file descriptor, which would name the process after the descriptor's number.
  (void)::prctl(PR_SET_NAME, "zonequake-load");
  try {
    return run(argc, argv);
  } catch (const std::exception& error) {
    fmt::print(stderr, "zonequake-load: internal error: {}\n", error.what());
    return kInternal;
  }
}
