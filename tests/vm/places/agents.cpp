#include "tests/vm/places/agents.h"

#include <sched.h>

#include "agent/api/arm_codec.h"
#include "agent/api/schedule_codec.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;

// Lease and orphan time that outlast all measurements, since no controller sends heartbeats.
constexpr Nanos kTimeLimit = 50min;
// Time for enough path probes to show whether each meets the gate once.
constexpr Nanos kProbing = 1s;

// Lowers the priority of this thread and those that it starts. On the test VM's only processor the
// kernel's own threads, WireGuard's among them, would wait for the agents, and packets with them.
void let_others_go_first() {
  const sched_param none{};
  if (::sched_setscheduler(0, SCHED_IDLE, &none) != 0) throw std::runtime_error("SCHED_IDLE");
}

}  // namespace

Agents::Agents(const Place& place, bool both) : cluster_(empty_testbed("places")) {
  let_others_go_first();
  run_.set_run("places");
  run_.set_epoch(1);
  for (const char* zone : {"a", "b"}) add_zone(cluster_, zone);
  add_node(cluster_, "a1", "a", {"agent"}, place.addresses_a);
  add_node(cluster_, "b1", "b", {"agent"}, place.addresses_b);
  if (!both) cluster_.nodes[1].agent = kNoAgent;
  const Plan first = plan(fault(FaultKind::kPartition, "zone:a", "zone:b"));
  for (NodeId node = 0; node < (both ? 2U : 1U); ++node) {
    Member& member = *members_.emplace_back(std::make_unique<Member>());
    member.where = node == 0 ? &place.a : &place.b;
    member.node = node;
    member.where->run([&] {
      member.session = value_of(Session::open(cluster_.nodes[node].name, member.state.path()));
      (void)value_of(member.session->arm(arm_request(first, node), std::nullopt));
    });
  }
  std::this_thread::sleep_for(kProbing);
}

zonequake::ArmRequest Agents::arm_request(const Plan& plan, NodeId node) const {
  const Node& other = cluster_.nodes[1 - node];
  ArmOrder order{.run = run_.run(),
                 .epoch = run_.epoch(),
                 .groups = static_cast<std::uint32_t>(plan.groups.size()),
                 .address_map = plan.address_map,
                 .exempt = {},
                 .probe_rate = 50,
                 .probe_port = 5799,
                 .flow_seed = 1,
                 .lease = {},
                 .orphan = kTimeLimit,
                 .group = plan.schedules[node].group,
                 .own = {*cluster_.nodes[node].host(true)},
                 .targets = {}};
  // A node without an agent is probed by echo requests, which would be counted with those of ping.
  if (other.has_agent()) {
    order.targets.push_back(
        {.node = other.name, .address = *other.host(true), .group = plan.schedules[1 - node].group});
  }
  return to_wire(order);
}

Agents::~Agents() {
  for (const auto& member : members_) {
    member->where->run([&] { member->session.reset(); });
  }
}

Plan Agents::plan(const Fault& fault) const {
  return value_of(plan_of(cluster_, experiment({phase("fault", "3000s", {fault})})));
}

void Agents::begin(const Fault& fault) {
  const Plan planned = plan(fault);
  const MonoTime now = mono_now();
  for (const auto& member : members_) {
    load(*member,
         {.entries = planned.schedules[member->node].entries, .impairments = planned.impairments, .start = now});
  }
}

void Agents::end() {
  for (const auto& member : members_) load(*member, {});
}

void Agents::load(const Member& member, const FaultSchedule& schedule) {
  zonequake::LoadRequest request;
  *request.mutable_run() = run_;
  *request.mutable_schedule() = to_wire(schedule);
  member.where->run([&] { (void)value_of(member.session->load(request)); });
}

std::string Agents::violations() {
  std::string all;
  for (const auto& member : members_) {
    zonequake::Beat beat;
    *beat.mutable_run() = run_;
    const auto reply = value_of(member->session->beat(beat, mono_now()));
    all += fmt::format("{}", fmt::join(reply.violations(), "\n"));
  }
  return all;
}

}  // namespace zq::test
