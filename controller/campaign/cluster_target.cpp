#include "controller/campaign/cluster_target.h"

#include <fmt/ranges.h>

#include <filesystem>
#include <ranges>

#include "controller/inspect/canaries.h"
#include "controller/platforms/registry.h"
#include "controller/platforms/testbed/arrangement.h"
#include "controller/platforms/testbed/setup.h"
#include "controller/run/abandoned.h"
#include "controller/run/live_reading.h"
#include "controller/run/processes/process_steps.h"
#include "controller/site/files.h"
#include "controller/site/layout.h"
#include "controller/site/spawn.h"
#include "controller/systems/described/system_file.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

// Adds a command's program and its first argument, which may be a script, if they are readable files on this machine.
void add_programs(const std::vector<std::string>& command, RunSetup& setup) {
  for (const std::string& word : command | std::views::take(2)) {
    const std::string path = testbed::find_program(word, "").value_or(word);
    if (std::error_code missing; !std::filesystem::is_regular_file(path, missing)) continue;
    if (const auto part = testbed::identify_file(path)) setup.insert(*part);
  }
}

Result<RunSetup> setup_without_testbed(const Cluster& cluster) {
  ZQ_TRY(SetupPart controller, testbed::identify_file("/proc/self/exe"));
  controller.name = "zonequake";
  RunSetup setup{controller, {SetupKind::kCluster, cluster.name, digest_of(cluster.text)}};
  // In the portable archive, the program is a launcher that hardly changes.
  setup.insert({SetupKind::kVersion, "zonequake", ZQ_VERSION});
  for (const HookSpec& hook : cluster.hooks) {
    for (const auto* command : {&hook.run, &hook.undo, &hook.witness}) add_programs(*command, setup);
  }
  add_programs(cluster.inventory, setup);
  for (const ServiceSpec& service : cluster.services) {
    add_programs(service.command, setup);
    if (service.position.file.empty() || service.position.file == cluster.path) continue;
    if (const auto file = testbed::identify_file(service.position.file)) setup.insert(*file);
  }
  for (const SignalSpec& signal : cluster.signals) add_programs(signal.command, setup);
  for (const SystemSpec& system : cluster.systems) {
    if (!system.namespaces.empty())
      setup.insert({SetupKind::kOption, kNamespaceOption, fmt::to_string(fmt::join(system.namespaces, " "))});
    if (!system.groups.empty())
      setup.insert({SetupKind::kOption, kGroupOption, fmt::to_string(fmt::join(system.groups, " "))});
    ZQ_TRY(const SystemKind* kind, require_kind(system.kind));
    if (kind->file == nullptr) continue;
    setup.insert({SetupKind::kSystem, system.kind + ".toml", digest_of(kind->file->text), kind->file->text});
  }
  return setup;
}

}  // namespace

Result<std::unique_ptr<ClusterTarget>> ClusterTarget::open(Cluster cluster, Lifetime lifetime, TestbedOptions options,
                                                           std::unique_ptr<Testbed> running) {
  std::unique_ptr<ClusterTarget> target(new ClusterTarget());
  ZQ_TRY(target->own_setup_, setup_without_testbed(cluster));
  if (lifetime != Lifetime::kExisting) {
    ZQ_TRY(target->planned_setup_, Testbed::check(cluster, options));
  }
  target->current_ = cluster;
  target->configured_ = std::move(cluster);
  target->lifetime_ = lifetime;
  target->options_ = std::move(options);
  target->testbed_ = std::move(running);
  return target;
}

ClusterTarget::~ClusterTarget() {
  if (const Status removed = release(); !removed) fmt::print(stderr, "zonequake: {}\n", removed.error().message);
}

RunSetup ClusterTarget::setup() const {
  RunSetup setup = testbed_ ? testbed_->setup() : planned_setup_;
  setup.insert(own_setup_.begin(), own_setup_.end());
  return setup;
}

Result<RunTarget::Versions> ClusterTarget::live_versions(const CampaignContext& context, const Experiment& experiment) {
  if (current_.testbed || current_.systems.empty()) return Versions();
  ZQ_TRY(const LiveReading reading, read(context, experiment));
  return reading.versions;
}

Result<LiveReading> ClusterTarget::read(const CampaignContext& context, const Experiment& experiment) {
  // An interrupted run may still hold the agents.
  ZQ_RETURN_IF_ERROR(start(context));
  RunListener silent;
  return read_live(experiment, current_, platforms_of(current_), testbed_.get(), silent, context.stop);
}

void ClusterTarget::set_recovery_times(const std::string& service, const Objective& objective) {
  for (ServiceSpec& spec : configured_.services) {
    if (spec.name != service) continue;
    spec.recover_within = objective.recover_within;
    spec.rejoin_within = objective.rejoin_within;
  }
}

void ClusterTarget::publish_no_ports() {
  for (Cluster* const cluster : {&configured_, &current_}) {
    if (cluster->testbed) cluster->testbed->publishes_ports = false;
  }
}

Status ClusterTarget::bring_up(const PrintLine& print, const std::stop_token& stop) {
  if (std::exchange(has_failed_over_, false)) ZQ_RETURN_IF_ERROR(discard());
  // A container that has restarted needs a new agent.
  if (testbed_ && !configured_.has_recipe() && !testbed_->environment_alive()) ZQ_RETURN_IF_ERROR(discard());
  if (is_disposable() && !testbed_) {
    ZQ_TRY(Testbed created, Testbed::up(configured_, options_with(print, stop)));
    testbed_ = std::make_unique<Testbed>(std::move(created));
  }
  for (const Platform* const platform : is_disposable() ? Platforms() : platforms_of(configured_))
    ZQ_RETURN_IF_ERROR(platform->allow_declared_hosts(configured_));
  ZQ_TRY(current_, with_updated_nodes(configured_));
  return {};
}

Result<std::unique_ptr<ClusterTarget>> ClusterTarget::copy(std::size_t number) const {
  Cluster renamed = configured_;
  renamed.testbed->name = fmt::format("{}-{}", configured_.testbed_name(), number);
  return open(std::move(renamed), Lifetime::kTemporary, options_, nullptr);
}

Status ClusterTarget::start(const CampaignContext& context) {
  // A zone that a hook still keeps away would be a second lost one.
  ZQ_RETURN_IF_ERROR(complete_undos(configured_, Nanos{}, context.print));
  ZQ_RETURN_IF_ERROR(bring_up(context.print, context.stop));
  end_abandoned(context.store, current_, hosting_of(current_, testbed_.get()), context.print);
  return {};
}

Status ClusterTarget::prepare(const CampaignContext& context, const Experiment& experiment) {
  if (!testbed_) return {};
  const bool arranges = experiment.arrangement != Arrangement::kSpread && is_disposable() && configured_.has_recipe();
  if (arranges) {
    const TestbedSpec& spec = *configured_.testbed;
    ZQ_TRY(const testbed::Recipe recipe, testbed::load_recipe(spec.recipe, spec.parameters));
    current_.apps = testbed::arrange_apps(configured_, recipe, experiment.arrangement);
  }
  ZQ_RETURN_IF_ERROR(
      testbed_->prepare_run(arranges ? current_ : configured_, options_with(context.print, context.stop)));
  if (!arranges)
    spread_testbed_canaries(configured_, hosting_of(configured_, testbed_.get()), context.stop, context.print);
  return {};
}

Result<RunOutcome> ClusterTarget::run(const CampaignContext& context, const Experiment& experiment,
                                      const RunOptions& options, RunListener& listener) {
  has_failed_over_ = !experiment.failovers().empty();
  RunOptions own = options;
  own.is_data_discarded = is_replaceable() && current_.externals.empty();  // those outlive the testbed
  return run_experiment(experiment, current_, platforms_of(current_), testbed_.get(), context.store, own, listener,
                        context.stop);
}

void ClusterTarget::save_logs(const std::string& folder) const {
  if (testbed_) testbed::copy_logs(testbed::Layout{configured_.testbed_name()}.run_dir(), folder);
}

Status ClusterTarget::discard() {
  return is_disposable() && testbed_ ? std::exchange(testbed_, nullptr)->down() : Status();
}

}  // namespace zq
