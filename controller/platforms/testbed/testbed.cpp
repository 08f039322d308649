#include "controller/platforms/testbed/testbed.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>

#include "agent/base/list.h"
#include "agent/os/disk.h"
#include "controller/platforms/compose/sandbox/exposure.h"
#include "controller/platforms/testbed/address_plan.h"
#include "controller/platforms/testbed/cpu_wait.h"
#include "controller/platforms/testbed/disks.h"
#include "controller/platforms/testbed/environment.h"
#include "controller/platforms/testbed/network.h"
#include "controller/platforms/testbed/program.h"
#include "controller/platforms/testbed/project.h"
#include "controller/platforms/testbed/readiness.h"
#include "controller/platforms/testbed/recipe.h"
#include "controller/platforms/testbed/setup.h"
#include "controller/platforms/testbed/state.h"
#include "controller/platforms/testbed/steps.h"
#include "controller/site/cgroups.h"
#include "controller/site/files.h"
#include "controller/site/layout.h"
#include "controller/site/spawn.h"

extern char** environ;

namespace zq {
namespace {

using testbed::Launch;
using testbed::Layout;
using testbed::StartedProcess;
using testbed::State;

constexpr auto kDeathTimeout = std::chrono::seconds(10);

void report_progress(const TestbedOptions& options, const std::string& line) {
  if (options.progress) options.progress(line);
}

testbed::TemplateContext context_of(const Cluster& cluster, const TestbedOptions& options) {
  testbed::TemplateContext context;
  context.cluster = &cluster;
  context.agent_binary = options.agent_binary;
  if (!options.bin_dir.empty()) context.bin_dir = std::filesystem::absolute(options.bin_dir);
  return context;
}

// Everything that is planned and validated before the machine is changed.
struct Startup {
  testbed::Recipe recipe;
  std::vector<testbed::ZoneAddresses> addresses;
  State state;
};

Result<Startup> plan_startup(const Cluster& cluster, const testbed::TemplateContext& context) {
  if (!cluster.testbed) {
    return fail(ErrorCode::kInput, "{} has no [testbed] with a recipe, so it cannot be built on this machine",
                cluster.path);
  }
  ZQ_RETURN_IF_ERROR(testbed::check_names(cluster));
  if (!context.agent_binary.starts_with('/') || !testbed::path_exists(context.agent_binary)) {
    return fail(ErrorCode::kInput, "the agent binary '{}' does not exist; build zonequake-agent", context.agent_binary);
  }
  for (const Node& node : cluster.nodes) {
    if (node.agent.empty() || !node.has_agent()) continue;
    return fail(ErrorCode::kInput,
                "{}: node {} sets the agent address {}, but a testbed starts its own agents; "
                "remove 'agent' or set it to \"none\"",
                node.position.to_string(), node.name, node.agent);
  }
  Startup startup;
  if (cluster.compose() != nullptr) {
    if (!context.bin_dir.empty() || !cluster.testbed->parameters.empty())
      return fail(
          ErrorCode::kInput,
          "cannot use --set or --bin-dir: a Compose project has no recipe; set its variables in the environment");
    ZQ_TRY(startup.state, testbed::plan_project(cluster));
    startup.state.agents = testbed::plan_agents(cluster, context.agent_binary);
    return startup;
  }
  ZQ_TRY(startup.addresses, testbed::plan_addresses(cluster));
  ZQ_TRY(startup.recipe, testbed::load_recipe(cluster.testbed->recipe, cluster.testbed->parameters));
  ZQ_RETURN_IF_ERROR(testbed::check_families(startup.recipe, *context.cluster));
  ZQ_RETURN_IF_ERROR(testbed::check_needs(startup.recipe, context.bin_dir));
  ZQ_RETURN_IF_ERROR(testbed::check_bin_dir(startup.recipe, context));
  ZQ_TRY(startup.state.setup, testbed::setup_of(startup.recipe, context));
  const Layout layout{cluster.testbed_name()};
  startup.state.cluster = layout.cluster;
  startup.state.bin_dir = context.bin_dir;
  startup.state.parameters = cluster.testbed->parameters;
  for (const auto& [name, text] : startup.recipe.env) {
    ZQ_TRY(const std::string value, testbed::expand(text, context));
    startup.state.env.push_back(name.value + "=" + value);
  }
  startup.state.netns = testbed::netns_names(layout, startup.addresses);
  ZQ_TRY(const auto environment, testbed::plan_environment(cluster, startup.addresses));
  if (environment) {
    startup.state.environment = testbed::plan_environment_process(*environment, layout, context.agent_binary);
  }
  startup.state.agents = testbed::plan_agents(cluster, context.agent_binary);
  ZQ_TRY(startup.state.launches, testbed::plan_launches(startup.recipe, context));
  return startup;
}

// Also checks for a namespace, because the state file can outlive the namespaces after a reboot.
bool is_up(const State& state) {
  return state.complete && !state.netns.empty() && testbed::netns_exists(state.netns.front());
}

Result<StartedProcess> start(const Launch& launch, const Layout& layout) {
  for (const auto& [path, content] : launch.files) ZQ_RETURN_IF_ERROR(testbed::write_file(path, content));
  auto child = testbed::spawn(launch.request);
  if (!child) {
    return std::unexpected(
        std::move(child).error().with_context(fmt::format("starting {} on {}", launch.name, launch.node)));
  }
  const testbed::Identity identity = testbed::detach(std::move(*child));
  ZQ_RETURN_IF_ERROR(testbed::write_identity(launch.pid_file(layout), identity));
  return StartedProcess{&launch, identity};
}

Status start_all(const std::vector<Launch>& launches, const Layout& layout, const TestbedOptions& options) {
  if (launches.empty()) return {};
  const MonoTime begin = mono_now();
  std::vector<StartedProcess> started;
  std::set<std::string> names;
  for (const Launch& launch : launches) {
    if (options.stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
    ZQ_TRY(StartedProcess process, start(launch, layout));
    started.push_back(process);
    names.insert(launch.name);
  }
  ZQ_RETURN_IF_ERROR(testbed::wait_ready(started, layout, options.stop));
  report_progress(options, fmt::format("{}: {} ready in {}", fmt::join(names, ", "), started.size(),
                                       format_duration(mono_now() - begin)));
  return {};
}

Status build(Startup& startup, const testbed::TemplateContext& context, const TestbedOptions& options) {
  const MonoTime begin = mono_now();
  const Cluster& cluster = *context.cluster;
  State& state = startup.state;
  const Layout layout{state.cluster};
  std::vector<std::string> directories{layout.steps_dir(), layout.shared_dir(), layout.node_dir(testbed::kCoreNode)};
  for (const Node& node : cluster.nodes) {
    directories.push_back(layout.node_dir(node.name));
    directories.push_back(layout.node_data_dir(node.name));
  }
  for (const std::string& path : directories) ZQ_RETURN_IF_ERROR(testbed::make_directories(path));
  if (testbed::has_disks(state.setup)) {
    ZQ_RETURN_IF_ERROR(testbed::create_disks(cluster));
  } else if (startup.recipe.has_disk) {
    report_progress(options, "note: the nodes get no disks, which need loop devices and mkfs.ext4");
  }
  if (state.project) {
    report_progress(
        options, fmt::format("{} the Compose project {}",
                             state.project->is_attached ? "attaching to" : "starting a copy as", state.project->name));
    ZQ_RETURN_IF_ERROR(testbed::enter_project(cluster, state, options));
  } else {
    ZQ_RETURN_IF_ERROR(testbed::write_file(layout.etc_dir() + "/hosts", testbed::hosts_text(cluster)));
    ZQ_RETURN_IF_ERROR(testbed::build_network(layout, startup.addresses, startup.recipe.sysctls, options.progress));
    report_progress(options,
                    fmt::format("network: {} nodes in {} zones", cluster.nodes.size(), startup.addresses.size()));
  }
  if (state.environment) {  // start the WAN emulator before any process that uses the network
    ZQ_RETURN_IF_ERROR(start_all({*state.environment}, layout, options));
    for (const TestbedLink& link : cluster.testbed->links) {
      report_progress(options, "environment: " + describe_link(link.a, link.b, link.impairment));
    }
  }
  ZQ_RETURN_IF_ERROR(start_all(state.agents, layout, options));
  ZQ_RETURN_IF_ERROR(testbed::run_steps(startup.recipe.before_start, context, options.stop, options.progress));
  ZQ_RETURN_IF_ERROR(start_all(state.launches, layout, options));
  ZQ_RETURN_IF_ERROR(testbed::run_steps(startup.recipe.steps, context, options.stop, options.progress));
  if (options.stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
  ZQ_RETURN_IF_ERROR(testbed::sync_disks(layout));
  state.complete = true;
  ZQ_RETURN_IF_ERROR(testbed::save_state(state));
  report_progress(options,
                  fmt::format("the testbed {} is up after {}", state.cluster, format_duration(mono_now() - begin)));
  return {};
}

// Copies the logs to a new private directory below `parent`, and names it in the error.
void keep_logs(const Layout& layout, const std::string& parent, Error& error) {
  if (parent.empty() || error.code == ErrorCode::kCancelled) return;
  std::string folder = fmt::format("{}/zonequake-logs-XXXXXX", parent);
  if (::mkdtemp(folder.data()) == nullptr) return;
  if (testbed::copy_logs(layout.run_dir(), folder)) error.message += "; the testbed's logs are in " + folder;
  testbed::remove_if_empty(folder);
}

// Locks the testbed's name, removes leftovers of an interrupted testbed, and saves the planned state.
Result<UniqueFd> claim(const Startup& startup, const TestbedOptions& options) {
  const State& state = startup.state;
  const Layout layout{state.cluster};
  for (;;) {
    ZQ_TRY(UniqueFd lock, testbed::lock_testbed(state.cluster, true));
    ZQ_TRY(const State earlier, testbed::load_state(state.cluster));
    if (is_up(earlier)) {
      const std::optional<int> user = testbed::user_of_testbed(state.cluster);
      return fail(ErrorCode::kExists,
                  "the testbed {0} is up already{1}; choose another name (run --testbed-name) or "
                  "remove it: zonequake testbed down --name {0}",
                  state.cluster, user ? fmt::format(", and process {} is using it", *user) : std::string());
    }
    if (testbed::list_directory(layout.run_dir()).empty() && !testbed::path_exists(layout.data_dir())) {
      const auto taken = std::ranges::find_if(state.netns, testbed::netns_exists);
      if (taken != state.netns.end()) {
        testbed::remove_if_empty(layout.run_dir());
        return fail(ErrorCode::kExists,
                    "cannot start the testbed: the network namespace {} already exists; remove it "
                    "or rename the cluster",
                    *taken);
      }
      ZQ_RETURN_IF_ERROR(testbed::save_state(state));
      return lock;
    }
    report_progress(options, "removing what is left of an interrupted testbed");
    ZQ_RETURN_IF_ERROR(testbed::tear_down(earlier));  // also deletes the directory we locked
  }
}

}  // namespace

struct Testbed::Impl {
  Layout layout;
  State state;
  UniqueFd used = {};  // lock that keeps other runs off the testbed; see prepare_run()
  std::optional<testbed::ProjectControl> project = {};
  bool ends_with_object = false;
  testbed::OutsideCpuWait cpu_wait = {};

  [[nodiscard]] ProcessInfo info_of(const Launch& launch) const {
    ProcessInfo info{.node = launch.node, .name = launch.name, .system = launch.system, .logs = launch.logs};
    if (const auto identity = testbed::read_identity(launch.pid_file(layout))) {
      info.pid = identity->pid;
      info.alive = testbed::is_alive(*identity);
    }
    return info;
  }
  // For a node without a disk, the result is never off, and thawing it does nothing.
  [[nodiscard]] Disk disk_of(const std::string& node) const { return Disk(layout.node_data_dir(node)); }
  // Returns kInput if the testbed has no node with this name.
  Status check_node(const std::string& node) const {
    // Not every node has an agent, but each has a namespace.
    if (contains(state.netns, layout.node_netns(node))) return {};
    return fail(ErrorCode::kInput, "the testbed {} has no node '{}'", layout.cluster, node);
  }
};

Testbed::Testbed(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {
  if (impl_->state.project) impl_->project.emplace(*impl_->state.project);
}
Testbed::Testbed(Testbed&&) noexcept = default;
Testbed& Testbed::operator=(Testbed&&) noexcept = default;
Testbed::~Testbed() {
  // After a failure the state remains, for remove_abandoned_testbeds().
  if (impl_ && impl_->ends_with_object) (void)down();
}

Result<RunSetup> Testbed::check(const Cluster& cluster, const TestbedOptions& options) {
  ZQ_TRY(const Startup startup, plan_startup(cluster, context_of(cluster, options)));
  return startup.state.setup;
}

Result<Testbed> Testbed::up(const Cluster& cluster, const TestbedOptions& options) {
  const testbed::TemplateContext context = context_of(cluster, options);
  ZQ_TRY(Startup startup, plan_startup(cluster, context));
  const bool starts_copy = startup.state.project && !startup.state.project->is_attached;
  if (starts_copy && !options.has_consent && !compose::describe_exposure(cluster).empty())
    return fail(ErrorCode::kInternal, "cannot start a copy of {}: the command has not asked the user", cluster.path);
  const bool is_temporary = options.is_temporary && startup.state.project;
  if (is_temporary) startup.state.project->command = testbed::identity_of(::getpid());
  ZQ_TRY(const UniqueFd lock, claim(startup, options));
  Status built = build(startup, context, options);
  if (!built) {
    report_progress(options, fmt::format("the testbed {} did not start; taking it down again", cluster.testbed_name()));
    keep_logs(Layout{cluster.testbed_name()}, options.failure_logs, built.error());
    const Status removed = testbed::tear_down(startup.state);
    if (!removed) built.error().message += "; and " + removed.error().message;
    return std::unexpected(std::move(built).error());
  }
  return Testbed(std::make_unique<Impl>(
      Impl{.layout = {cluster.testbed_name()}, .state = std::move(startup.state), .ends_with_object = is_temporary}));
}

Result<Testbed> Testbed::open(const Cluster& cluster) { return open(cluster.testbed_name()); }

Result<Testbed> Testbed::open(const std::string& name) {
  ZQ_RETURN_IF_ERROR(testbed::check_name("testbed", name, Position{}));
  ZQ_TRY(State state, testbed::load_state(name));
  if (!is_up(state)) {
    return fail(ErrorCode::kRefused, "the testbed {0} is only partly up; remove it: zonequake testbed down --name {0}",
                name);
  }
  auto impl = std::make_unique<Impl>(Impl{Layout{name}, std::move(state)});
  for (const Launch& agent : impl->state.agents) {
    // Its guardian may have died too. A command that only reads works without root, so an error does not stop it.
    if (!impl->info_of(agent).alive) (void)impl->disk_of(agent.node).thaw();
  }
  return Testbed(std::move(impl));
}

Status Testbed::prepare_run(const Cluster& cluster, const TestbedOptions& options) {
  if (!impl_->used) {
    ZQ_TRY(impl_->used, testbed::use_testbed(impl_->layout.cluster));
  }
  if (impl_->project) return impl_->project->prepare_run();
  // A controller that was killed during a run may have left disks stalled or off, and processes dead.
  for (const Node& node : cluster.nodes) {
    ZQ_RETURN_IF_ERROR(power_on(node.name));
    ZQ_RETURN_IF_ERROR(impl_->disk_of(node.name).thaw());
  }
  for (const Launch& launch : impl_->state.launches) {
    if (impl_->info_of(launch).alive) continue;
    report_progress(options, fmt::format("{} on {} is not running; restarting it", launch.name, launch.node));
    ZQ_RETURN_IF_ERROR(restart({launch.node}));
  }
  ZQ_TRY(const testbed::Recipe recipe, testbed::load_recipe(cluster.testbed->recipe, impl_->state.parameters));
  testbed::TemplateContext context = context_of(cluster, options);
  context.bin_dir = bin_dir();
  ZQ_RETURN_IF_ERROR(testbed::run_steps(recipe.before_run, context, options.stop, options.progress));
  return testbed::sync_disks(impl_->layout);
}

std::vector<std::string> testbed_names() {
  std::set<std::string> names;
  for (const char* root : {testbed::kRunRoot, testbed::kDataRoot}) {
    const auto found = testbed::list_directory(root);
    names.insert(found.begin(), found.end());
  }
  return {names.begin(), names.end()};
}

std::vector<std::string> remove_abandoned_testbeds() {
  std::vector<std::string> lines;
  for (const std::string& name : testbed::list_directory(testbed::kRunRoot)) {
    const auto is_abandoned = [&] {
      const Result<State> state = testbed::load_state(name);
      return state && state->project && state->project->command.pid != 0 && !testbed::is_alive(state->project->command);
    };
    if (!is_abandoned()) continue;
    // Another command may have replaced it meanwhile.
    const auto lock = testbed::lock_testbed(name, false);
    if (!lock || !is_abandoned()) continue;
    const Status removed =
        testbed::load_state(name).and_then([](const State& state) { return testbed::tear_down(state); });
    lines.push_back(removed ? "removed what a killed command had started for " + name : removed.error().message);
  }
  return lines;
}

const RunSetup& Testbed::setup() const { return impl_->state.setup; }
const std::string& Testbed::bin_dir() const { return impl_->state.bin_dir; }
std::string Testbed::agent_endpoint(const std::string& node) const { return "unix:" + node_dir(node) + "/agent.sock"; }
std::string Testbed::node_dir(const std::string& node) const { return impl_->layout.node_dir(node); }
std::string Testbed::cluster_data() const { return impl_->layout.shared_dir(); }

std::string Testbed::disk(const std::string& node) const {
  return testbed::has_disks(setup()) ? impl_->layout.node_data_dir(node) : std::string();
}

std::string Testbed::netns(const std::string& node) const { return impl_->layout.node_netns(node); }

Status Testbed::kill(const std::vector<std::string>& nodes) {
  if (impl_->project) return fail(ErrorCode::kRefused, "only an agent with cgroup v2 can kill a container");
  std::vector<std::string> cgroups;
  for (const std::string& node : nodes) {
    ZQ_RETURN_IF_ERROR(impl_->check_node(node));
    ZQ_RETURN_IF_ERROR(impl_->disk_of(node).thaw());
    cgroups.push_back(impl_->layout.node_cgroup(node));
  }
  ZQ_RETURN_IF_ERROR(testbed::kill_cgroups(cgroups, kDeathTimeout));
  for (const Launch& launch : impl_->state.launches) {
    if (!contains(nodes, launch.node)) continue;
    const auto identity = testbed::read_identity(launch.pid_file(impl_->layout));
    if (identity) ZQ_RETURN_IF_ERROR(testbed::await_death(*identity, kDeathTimeout));
  }
  return {};
}

void Testbed::expect_kill(const std::vector<std::string>& nodes) {
  if (impl_->project) impl_->project->expect_kill(nodes);
}

Result<bool> Testbed::power_on(const std::string& node) {
  if (!impl_->disk_of(node).is_off()) return true;
  ZQ_TRY(const bool is_proven, impl_->disk_of(node).power_on());
  ZQ_RETURN_IF_ERROR(kill({node}));  // a survivor would keep the dead file system
  return is_proven;
}

Status Testbed::restart(const std::vector<std::string>& nodes) {
  for (const std::string& node : nodes) ZQ_RETURN_IF_ERROR(impl_->check_node(node));
  ZQ_TRY(const UniqueFd lock, testbed::lock_testbed(impl_->layout.cluster, false));
  if (impl_->project) impl_->project->restart(nodes);
  std::vector<std::string> unproven;
  for (const std::string& node : nodes) {
    ZQ_TRY(const bool is_proven, power_on(node));
    if (!is_proven) unproven.push_back(node);
  }
  for (const Launch& launch : impl_->state.launches) {
    if (!contains(nodes, launch.node) || impl_->info_of(launch).alive) continue;
    ZQ_RETURN_IF_ERROR(start(launch, impl_->layout));
  }
  if (unproven.empty()) return {};
  return fail(ErrorCode::kUnavailable,
              "cannot prove the power failure of {}: its disk kept an unsynced write or lost a synced one; "
              "repeat the run while no program calls sync",
              fmt::join(unproven, ", "));
}

Result<std::vector<Testbed::ProcessInfo>> Testbed::status() const {
  std::vector<ProcessInfo> infos;
  if (impl_->project) infos = impl_->project->status();
  if (impl_->state.environment) infos.push_back(impl_->info_of(*impl_->state.environment));
  for (const auto* launches : {&impl_->state.agents, &impl_->state.launches}) {
    for (const Launch& launch : *launches) infos.push_back(impl_->info_of(launch));
  }
  return infos;
}

Result<std::vector<std::string>> Testbed::environment() const {
  std::vector<std::string> lines;
  if (!impl_->state.environment) return lines;
  ZQ_TRY(const WanConfig config, testbed::environment_of(*impl_->state.environment));
  for (const WanLink& link : config.links) {
    lines.push_back(describe_link(link.a, link.b, link.impairment));
  }
  return lines;
}

Status Testbed::check_environment(const Cluster& cluster) const {
  if (impl_->project || cluster.compose() != nullptr) {
    if (cluster.compose() != nullptr && setup().contains(testbed::model_part(*cluster.compose())) &&
        environment_alive())
      return {};
    return fail(ErrorCode::kRefused,
                "cannot use the running testbed {0}: it has other containers than {1} has now; remove it: zonequake "
                "testbed down --name {0}",
                cluster.testbed_name(), cluster.path);
  }
  ZQ_TRY(const auto addresses, testbed::plan_addresses(cluster));
  ZQ_TRY(const auto stated, testbed::plan_environment(cluster, addresses));
  std::optional<WanConfig> built;
  if (impl_->state.environment) {
    ZQ_TRY(built, testbed::environment_of(*impl_->state.environment));
  }
  if (stated != built) {
    return fail(ErrorCode::kRefused,
                "the links of the running testbed {0} differ from those in {1}; recreate it: "
                "zonequake testbed down --name {0}, then zonequake testbed up --cluster {1}",
                cluster.testbed_name(), cluster.path);
  }
  return environment_alive();
}

std::optional<Nanos> Testbed::cpu_wait() const {
  const auto& project = impl_->state.project;
  if (!project) return testbed::cgroup_cpu_wait(impl_->layout.nodes_cgroup());
  const auto waited = project->cpu_cgroup.empty() ? std::nullopt : testbed::cgroup_cpu_wait(project->cpu_cgroup);
  if (!waited) return std::nullopt;
  std::map<std::string, Nanos> throttled;
  for (const auto& container : project->containers)
    throttled[container.cgroup] = testbed::cgroup_throttled_time(container.cgroup);
  return impl_->cpu_wait.add(*waited, throttled);
}

Status Testbed::environment_alive() const {
  if (impl_->project) return impl_->project->check();
  const auto& environment = impl_->state.environment;
  if (!environment || impl_->info_of(*environment).alive) return {};
  const std::string& log = environment->request.output;
  return fail(ErrorCode::kUnavailable,
              "the WAN emulator of the testbed {0} has exited, so the links between its zones "
              "are no longer impaired; {1} says: {2}; recreate the testbed, starting with: "
              "zonequake testbed down --name {0}",
              impl_->layout.cluster, log, testbed::excerpt_of(log));
}

Result<int> Testbed::exec(const std::string& node, const std::vector<std::string>& argv) const {
  ZQ_RETURN_IF_ERROR(impl_->check_node(node));
  if (argv.empty()) return fail(ErrorCode::kInput, "no command to run on {}", node);
  testbed::SpawnRequest request;
  // /usr/bin/env searches PATH for the command.
  request.argv = {"/usr/bin/env", "ZQ_NODE=" + node, "ZQ_DIR=" + node_dir(node)};
  if (const char* const path = std::getenv("PATH")) {
    request.argv.push_back(fmt::format("PATH={}/bin:{}", cluster_data(), path));
  }
  request.argv.insert(request.argv.end(), impl_->state.env.begin(), impl_->state.env.end());
  request.argv.insert(request.argv.end(), argv.begin(), argv.end());
  for (char** entry = environ; *entry != nullptr; ++entry) request.env.emplace_back(*entry);
  request.netns = netns(node);
  request.etc = impl_->project ? impl_->layout.node_etc_dir(node) : impl_->layout.etc_dir();
  request.cgroup = impl_->layout.exec_cgroup();
  // The terminal sends SIGINT and SIGQUIT to both processes, but only the command should react.
  struct sigaction ignore{};
  ignore.sa_handler = SIG_IGN;
  struct sigaction old_interrupt{};
  struct sigaction old_quit{};
  ::sigaction(SIGINT, &ignore, &old_interrupt);
  ::sigaction(SIGQUIT, &ignore, &old_quit);
  auto code = testbed::spawn(request).transform([](Subprocess child) { return child.wait(); });
  ::sigaction(SIGINT, &old_interrupt, nullptr);
  ::sigaction(SIGQUIT, &old_quit, nullptr);
  return code;
}

std::optional<int> Testbed::other_user() const {
  return impl_->used ? std::nullopt : testbed::user_of_testbed(impl_->layout.cluster);
}

Status check_testbed_unused(const std::string& name) {
  ZQ_RETURN_IF_ERROR(testbed::check_name("testbed", name, Position{}));
  const std::optional<int> user = testbed::user_of_testbed(name);
  if (!user) return {};
  return fail(ErrorCode::kRefused,
              "process {} is running an experiment on the testbed {}, and this would invalidate its result; wait until "
              "it ends, or add --force",
              *user, name);
}

Status Testbed::down() {
  impl_->ends_with_object = false;
  impl_->project.reset();  // waits for its commands
  return down_by_name(impl_->layout.cluster);
}

Status Testbed::down_by_name(const std::string& name) {
  ZQ_RETURN_IF_ERROR(testbed::check_name("testbed", name, Position{}));
  const auto lock = testbed::lock_testbed(name, false);
  State state;
  state.cluster = name;
  if (lock) {
    ZQ_TRY(state, testbed::load_state(name));
  } else if (lock.error().code != ErrorCode::kNotFound) {  // no lock after a reboot; files remain
    return std::unexpected(lock.error());
  }
  return testbed::tear_down(state);
}

}  // namespace zq
