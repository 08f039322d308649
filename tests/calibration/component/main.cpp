// zq-calibration-component: Mesos-DNS, Admin Router or the health API of one master node, with
// defects on request.
#include <spdlog/spdlog.h>

#include <csignal>
#include <cstdlib>

#include "tests/calibration/component/component.h"
#include "tests/calibration/mesos/flags.h"

namespace zq::calibration {
namespace {

constexpr int kUsage = 64;

template <class Component>
Status serve(ComponentOptions options) {
  Component component(std::move(options));
  ZQ_RETURN_IF_ERROR(component.start());
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  int signal = 0;
  sigwait(&signals, &signal);
  spdlog::info("ended by a signal");
  spdlog::shutdown();
  std::_Exit(0);  // other threads are at work
}

Status run(const std::string& name, ComponentOptions options) {
  if (name == "dns") return serve<Dns>(std::move(options));
  if (name == "router") return serve<Router>(std::move(options));
  return serve<Health>(std::move(options));
}

int start(int argc, char** argv) {
  ComponentOptions options;
  CLI::App app("A component of DC/OS on a master node of the calibration cluster");
  Flags flags(app);
  std::string name;
  std::string zk;
  std::string defects;
  app.add_option("component", name, "dns, router or health")
      ->required()
      ->check(CLI::IsMember({"dns", "router", "health"}));
  flags.add("ip", options.ip, "The node's address");
  flags.add("zk", zk, "zk://HOST:PORT,.../mesos");
  flags.add_time("zk_session_timeout", options.session_timeout, "10secs", "Session at ZooKeeper");
  flags.add_time("refresh", options.refresh, "30secs", "Mesos-DNS: RefreshSeconds");
  flags.add_time("state_timeout", options.state_timeout, "5mins", "Mesos-DNS: StateTimeoutSeconds");
  app.add_option("--defect", defects, "NAME[,NAME]: misbehave, see docs/testing.md");
  CLI11_PARSE(app, argc, argv);
  const auto url = scheduler::parse_zookeeper_url(zk);
  const auto parsed = Defects::parse(defects);
  if (!url || !parsed) {
    fmt::print(stderr, "zq-calibration-component: {}\n", url ? parsed.error().message : url.error().message);
    return kUsage;
  }
  options.zk = *url;
  options.defects = *parsed;
  prepare_process(name);
  if (const auto ended = run(name, std::move(options)); !ended) {
    fmt::print(stderr, "zq-calibration-component: {}\n", ended.error().message);
    return 1;
  }
  return 0;
}

}  // namespace
}  // namespace zq::calibration

int main(int argc, char** argv) { return zq::calibration::start(argc, argv); }
