#include "controller/systems/common/zone_labels.h"
#include "controller/systems/mesos/adapter.h"
#include "controller/systems/mesos/launch_workload.h"
#include "controller/systems/zookeeper/settings.h"

namespace zq::mesos {
namespace {

constexpr std::array kOptions =
    join(join(
             std::array{
                 Option{"agent_endpoint", Option::Type::kText, "http://{ip}:5051", "the agents' URL"},
                 Option{"accepts", Option::Type::kBoolean, "true",
                        "measure master.accepts with a no-op write to the registry: POST /api/v1 "
                        "UPDATE_WEIGHTS with no weights, every 3 s. Like any write, it makes a leader that "
                        "has lost the log's quorum exit after --registry_store_timeout"},
                 Option{"poll", Option::Type::kBoolean, "false",
                        "poll all tasks every 2 s instead of using the event stream (SUBSCRIBE)"},
                 Option{"registration_pause_ms", Option::Type::kMilliseconds, "60000",
                        "the longest pause between an agent's attempts to register, a constant of "
                        "mesos-agent (REGISTER_RETRY_INTERVAL_MAX)"},
                 Option{"start_ms", Option::Type::kMilliseconds, "15000",
                        "how long a killed master or agent may take to start"},
             },
             kZoneLabelOptions),
         kZooKeeperOptions);

constexpr std::array kPorts{PeerPort{"master", 5050}, PeerPort{"agent", 5051}};
constexpr std::array<std::string_view, 3> kMemberProbes{"agents", "master-flags", "agent-flags"};
constexpr std::array<std::string_view, 2> kLivenessProbes{"health", "state"};

}  // namespace

extern const SystemKind kKind{
    .name = "mesos",
    .software = "Apache Mesos 1.12",
    .traits = {.masters = true, .voters = Voters::kMasters, .promises = {.exits_by_design = true}},
    .endpoint =
        "the masters' URL, \"http://{ip}:5050\". It may have a path, as in \"https://{ip}/mesos\" "
        "for the DC/OS Admin Router; that forwards every request to the leading master, so only "
        "the leader can be observed",
    .notes =
        "Nodes with the role master run mesos-master, and nodes with the role agent run "
        "mesos-agent. The apps are those of the cluster's Marathon systems. With more than 500 "
        "agents, the masters' lists are polled less often. If a list exceeds 8 MiB, or the event "
        "stream's first event exceeds 16 MiB, the signals from it are unknown; the tasks that "
        "each Mesos agent reports are not affected",
    .options = kOptions,
    .ports = kPorts,
    .all_answer_endpoint = false,
    .servers_know_each_other = false,
    .member_probes = kMemberProbes,
    .liveness_probes = kLivenessProbes,
    .make_adapter = make_adapter,
    .make_launches = make_launches,
};

}  // namespace zq::mesos
