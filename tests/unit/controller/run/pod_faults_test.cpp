// Faults on pods and components, from the experiment to the agents' steps and address lists.
#include <gmock/gmock.h>
#include <netinet/in.h>

#include "controller/plan/addresses/pod_tracker.h"
#include "controller/run/processes/process_schedule.h"
#include "controller/systems/registry.h"
#include "tests/support/refusal.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

// Real nodes, with one pod of the namespace shop on c2.
class PodFaults : public testing::Test {
 protected:
  static constexpr NodeId kC2 = 5;

  PodFaults() {
    cluster_.testbed.reset();
    cluster_.limits = {.max_zones_cut = 3U, .node_kills = true};
    test::add_system(cluster_, "kubernetes", "all");
    cluster_.systems[0].traits = known_kinds().at("kubernetes");
    cut_.pods = kill_.pods = shop_;
    pods().push_back({.name = "shop/web", .uid = "u1", .node = "c2", .addresses = {address_}});
  }

  std::vector<SelectedPod>& pods() { return reading_.pods[shop_]; }
  Result<Plan> planned(std::vector<Fault> faults) {
    Experiment whole = test::experiment({test::phase("fault", "10s", std::move(faults))});
    whole.limits.quorum_loss = false;
    return make_plan({.cluster = cluster_,
                      .experiment = whole,
                      .variables = {},
                      .capabilities = std::vector(cluster_.nodes.size(), able_),
                      .pods = reading_});
  }
  std::optional<RefusalCode> refusal(std::vector<Fault> faults) {
    const auto made = planned(std::move(faults));
    return made ? std::nullopt : std::optional(made.error().refusal.value());
  }
  std::string steps_for(const Fault& fault) {
    const auto all = schedule_processes(cluster_, planned({fault}).value(), false, targets_of_systems(cluster_));
    std::string text;
    for (const AgentStep& each : all.value().agents) {
      text += fmt::format("{} {} {}{}; ", cluster_.nodes[each.node].name, to_string(each.verb), each.target.unit,
                          each.target.cgroup);
    }
    return text;
  }
  static Fault stop_of(const char* component, const char* where) {
    Fault fault = test::fault(ProcessVerb::kStop, where);
    fault.component = component;
    return fault;
  }
  // Takes a listing while the container with this network namespace, if any, has the pod's address.
  Result<PodAddresses> track(std::optional<std::uint64_t> netns) {
    ZQ_RETURN_IF_ERROR(tracker_.take(cluster_, {shop_}, reading_.pods));
    Inventory found;
    if (netns) found.containers.push_back({*netns, {{address_, "cni0"}}});
    Inventories all(cluster_.nodes.size());
    all[kC2] = std::make_shared<Inventory>(found);
    return tracker_.addresses(all);
  }

  const PodSelector shop_{"shop"};
  const IpAddress address_ = *IpAddress::parse("10.98.0.7");
  const PodAddresses selected_{{address_, 1}}, doubtful_{{address_, 0}};
  Cluster cluster_ = test::three_zones();
  Fault cut_ = test::fault(FaultKind::kPartition, "zone:c", "zone:a");
  Fault kill_ = test::fault(ProcessVerb::kKill, "all");
  std::set<std::string> able_{"gate", "systemd", "pod-network", "pod-processes", "host"};
  PodReading reading_;
  PodTracker tracker_;
};

TEST_F(PodFaults, APartitionOfPodsRisksNoQuorum) {
  cut_.more.push_back(test::selector("zone:b"));
  EXPECT_EQ(planned({cut_}).value().segments().front()->scope.pod_set, 1);
  cut_.pods = {};
  EXPECT_EQ(refusal({cut_}), RefusalCode::kQuorumAtRisk);
}

TEST_F(PodFaults, OnlyMastersCountTowardsTheQuorum) {
  EXPECT_EQ(refusal({stop_of("etcd", "all")}), RefusalCode::kQuorumAtRisk);
  for (Node& node : cluster_.nodes) node.roles = {"agent"};
  EXPECT_EQ(refusal({test::fault(ProcessVerb::kStop, "all")}), std::nullopt);
}

TEST_F(PodFaults, AServicePortMeansItsTargetPorts) {
  reading_.services = {{"shop", IPPROTO_TCP, 80, 8080},
                       {"shop", IPPROTO_UDP, 80, 8081},
                       {"blog", IPPROTO_TCP, 80, 8082},
                       {"shop", IPPROTO_TCP, 8080, 8083}};
  cut_.scope.protocol = IPPROTO_TCP;
  cut_.scope.ports = {{80, 80}};
  EXPECT_EQ(planned({cut_}).value().segments().front()->scope.ports, (std::vector<PortRange>{{80, 80}, {8080, 8080}}));
}

TEST_F(PodFaults, PodsThatCannotBeHitAloneAreRefused) {
  pods()[0].host_network = true;
  EXPECT_EQ(refusal({cut_}), RefusalCode::kPodProtected);
  EXPECT_FALSE(track(1));
  EXPECT_EQ(refusal({kill_}), std::nullopt);
  for (const auto flag : {&SelectedPod::is_ours, &SelectedPod::control_plane}) {
    pods()[0].*flag = true;
    EXPECT_EQ(refusal({kill_}), RefusalCode::kPodProtected);
    pods()[0].*flag = false;
  }
  pods().clear();
  EXPECT_EQ(refusal({cut_}), RefusalCode::kWrongSelection);
  EXPECT_EQ(refusal({kill_}), RefusalCode::kWrongSelection);
}

TEST_F(PodFaults, EachNeedsItsCapability) {
  for (const auto& [name, variant] : {std::pair<const char*, Fault>("pod-network", cut_),
                                      {"pod-processes", kill_},
                                      {"host", stop_of("kubelet", "all")},
                                      {"host", test::fault(FaultKind::kZoneDown, "zone:c")}}) {
    EXPECT_EQ(refusal({variant}), std::nullopt) << name;
    able_.erase(name);
    EXPECT_EQ(refusal({variant}), RefusalCode::kCapabilityMissing) << name;
    able_.insert(name);
  }
}

TEST_F(PodFaults, ATargetIsAPodOrElseAUnit) {
  EXPECT_EQ(steps_for(kill_), "c2 kill u1; c2 resume u1; ");
  EXPECT_EQ(steps_for(stop_of("kubelet", "node:c2")), "c2 stop kubelet.service; c2 start kubelet.service; ");
  reading_.pods[{"kube-system", "component=kube-scheduler"}] = {{"kube-system/scheduler", "u2", "c1"}};
  EXPECT_EQ(steps_for(stop_of("kube-scheduler", "zone:c")), "c1 stop u2; c1 resume u2; ");
  EXPECT_EQ(refusal({stop_of("kube-scheduler", "all")}), RefusalCode::kQuorumAtRisk) << "quorum";
  EXPECT_EQ(planned({stop_of("kublet", "all")}).error().code, ErrorCode::kInput);
}

TEST_F(PodFaults, OnlyFaultsOnTheSamePodConflict) {
  EXPECT_EQ(refusal({kill_, stop_of("kubelet", "all")}), std::nullopt);
  Fault other = test::fault(ProcessVerb::kPause, "all");
  other.pods.labels = "app=web";
  reading_.pods[other.pods] = pods();
  EXPECT_EQ(refusal({kill_, other}), RefusalCode::kFaultsConflict);
}

TEST_F(PodFaults, AnAddressCountsWhileTheSameContainerHasIt) {
  EXPECT_EQ(track({}).value(), doubtful_);
  EXPECT_EQ(track(1).value(), selected_);
  EXPECT_EQ(track({}).value(), PodAddresses());
  EXPECT_EQ(track(2).value(), doubtful_) << "the API still names it";
  pods()[0].ends = true;
  EXPECT_EQ(track(2).value(), PodAddresses());
}

TEST_F(PodFaults, AnAddressThatMovesAtOnceEndsTheRun) {
  EXPECT_EQ(track(1).value(), selected_);
  EXPECT_FALSE(track(2));
}

TEST_F(PodFaults, TheAddressOfAFinishedPodDoesNotCount) {
  pods()[0].runs = false;
  pods()[0].ends = true;
  EXPECT_EQ(track(1).value(), PodAddresses());
}

TEST_F(PodFaults, AContainerThatOutlivesItsPodBecomesDoubtful) {
  EXPECT_EQ(track(1).value(), selected_);
  pods().clear();
  for (const PodAddresses& wanted : {selected_, selected_, doubtful_}) EXPECT_EQ(track(1).value(), wanted);
}

TEST_F(PodFaults, EveryFaultOnTheMembersOfASystemCountsTowardsItsQuorum) {
  test::add_system(cluster_, "etcd", "all");
  SystemSpec& store = cluster_.systems.back();
  store.name_space = "shop";
  store.selector = "app=store";
  store.members = {{"other", 0}, {"third", 2}, {"web", kC2}};
  reading_.pods[{"shop", "app=store"}] = pods();
  Fault by_system = test::fault(ProcessVerb::kKill, "node:c2"), by_need = by_system;
  by_system.system = by_need.needed_system = "coordinator";
  for (const Fault& fault : {by_system, by_need}) EXPECT_EQ(steps_for(fault), steps_for(kill_));
  EXPECT_EQ(refusal({cut_}), std::nullopt);
  store.members.erase(store.members.begin() + 1);
  for (const Fault& fault : {by_system, by_need, kill_, cut_}) EXPECT_EQ(refusal({fault}), RefusalCode::kQuorumAtRisk);
}

}  // namespace
}  // namespace zq
