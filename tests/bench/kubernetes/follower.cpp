// The measured process of tests/bench/kubernetes.py. It observes the cluster of ./cluster.toml as a run does, without
// contacting its agents, and records into ./results.db. It prints a line when the adapter is ready, and ends with its
// input.
#include <poll.h>

#include <iostream>

#include "controller/platforms/registry.h"
#include "controller/run/own_machine.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

void print_agents_work(const SignalHub& hub) {
  int watches = 0, most_pods = 0, pods = 0;
  for (const zonequake::QuerySet& set : hub.query_sets({})) {
    for (const zonequake::Query& query : set.queries()) {
      watches += query.has_stream() ? 1 : 0;
      if (query.id() != "k8s/answers/web") continue;
      pods += query.instances().instances_size();
      most_pods = std::max(most_pods, query.instances().instances_size());
    }
  }
  fmt::print("the agents get {} watches and {} pods to query, at most {} each\n", watches, pods, most_pods);
}

Status follow() {
  constexpr int kTickMs = 250;
  ZQ_TRY(const Cluster cluster, load_cluster("cluster.toml"));
  ZQ_TRY(Store store, Store::open("results.db"));
  ZQ_TRY(const RunId run, store.begin_run({}));
  Recorder recorder(store, run, Recorder::kTimeLimit);
  ZQ_TRY(const auto hub, SignalHub::make(cluster, {}, "bench", hosting_of(cluster, nullptr)));
  hub->seed(mono_now());
  OwnMachine machine(hub->own_queries(), [&](const auto& batch) { hub->on_batch(kController, batch, {}); });
  const MonoTime deadline = mono_now() + std::chrono::minutes(3);
  bool is_ready = false;
  for (pollfd input{.fd = 0, .events = POLLIN, .revents = 0}; ::poll(&input, 1, kTickMs) == 0;) {
    recorder.add_samples(hub->series().take_samples());
    if (std::ranges::count(hub->take_changed_queries(), kController, &NodeQuery::node) > 0) {
      std::cerr << "a read failed, so the adapter lists all objects again\n";
      machine.update(hub->own_queries());
    }
    if (is_ready) continue;
    const std::vector<std::string> missing = hub->not_ready();
    is_ready = missing.empty();
    if (is_ready) std::cout << "ready" << std::endl;
    if (!is_ready && mono_now() > deadline) return fail(ErrorCode::kTimeout, "{}", missing.front());
  }
  print_agents_work(*hub);
  return {};
}

}  // namespace
}  // namespace zq

int main() {
  const zq::Status status = zq::follow();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
