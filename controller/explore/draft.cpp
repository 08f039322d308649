#include "controller/explore/draft.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "agent/toml/toml_edit.h"
#include "agent/toml/toml_writer.h"
#include "controller/systems/common/write_clients.h"
#include "experiments/format/expression/bound.h"

namespace zq::explore {
namespace {

constexpr const char* kWriteEvery = "400ms";
constexpr int kTimeToShowDamage = 10;  // seconds

std::string fault_table(const FaultDraft& fault) {
  std::string text = fmt::format("[[phase.fault]]\nkind    = \"{}\"\n", fault.kind);
  if (fault.sides.size() == 1) {
    text += fmt::format("nodes   = \"{}\"\n", fault.sides[0]);
  } else if (fault.one_way) {
    text += fmt::format("from    = \"{}\"\nto      = \"{}\"\n", fault.sides[0], fault.sides[1]);
  } else {
    text += fmt::format("between = [\"{}\"]\n", fmt::join(fault.sides, "\", \""));
  }
  if (fault.port != 0) {
    text += "protocol = \"tcp\"\n";
    text += fault.has_remote_port ? fmt::format("ports   = \"{}\"\n", fault.port)
                                  : fmt::format("side_ports = [\"{}\", \"\"]\n", fault.port);
  }
  if (!fault.through.empty()) text += fmt::format("through = \"{}\"\n", fault.through);
  if (!fault.externals.empty()) text += fmt::format("externals = \"{}\"\n", fault.externals);
  if (!fault.system.empty()) text += fmt::format("system  = \"{}\"\n", fault.system);
  if (fault.reject) text += "reject  = true\n";
  for (const auto& [key, value] : fault.impairments) text += fmt::format("{:7} = \"{}\"\n", key, value);
  if (fault.flap_period > Nanos{})
    text +=
        fmt::format("flap    = {{ period = \"{:.0f}ms\", duty = \"65%\" }}\n", to_seconds(fault.flap_period) * 1000);
  return text;
}

std::string phase_table(const PhaseDraft& phase) {
  std::string text = fmt::format("[[phase]]\nname  = \"{}\"\nlasts = \"{}\"\n", phase.name, phase.lasts);
  if (!phase.until.empty()) text += fmt::format("until = {}\n", toml_string(phase.until));
  for (const FaultDraft& fault : phase.faults) text += fault_table(fault);
  return text + "\n";
}

// Returns the bounds of the subject that a recovery may take, one after another.
std::vector<std::string> bounds_of_recovery(const Subject& subject) {
  std::vector<std::string> names{"reregister_max", "election_max", "start_max", "reschedule_max", kRecoverMax};
  std::erase_if(names, [&](const std::string& name) { return !subject.bounds.contains(name); });
  return names;
}

}  // namespace

std::string steady_table(const Subject& subject) {
  double seconds = kTimeToShowDamage + to_seconds(subject.steady_for);
  for (const std::string& name : bounds_of_recovery(subject)) seconds += subject.bounds.at(name);
  std::string text = "[steady]\nholds = [\n";
  for (const std::string& condition : subject.steady) text += fmt::format("  {},\n", toml_string(condition));
  return text + fmt::format("]\nfor     = \"{}\"\ntimeout = \"{}s\"\n\n", format_duration(subject.steady_for),
                            std::ceil(seconds));
}

std::string experiment_file(const Subject& subject, const ExperimentDraft& draft) {
  // The recovery ends when the cluster is steady. Its full length must show that a cluster stays damaged.
  std::vector<std::string> recovery = bounds_of_recovery(subject);
  recovery.push_back(fmt::format("{}s", kTimeToShowDamage));
  std::string text = fmt::format("title = {}\n\n", toml_string(draft.title));
  // The faults for a system are too short to judge a service, and may rightly take its quorum away.
  if (subject.has_services && !subject.is_services()) text += "expects_outage = true\n\n";
  if (!draft.select.empty()) {
    text += "[select]\n";
    for (const auto& [name, selector] : draft.select) text += fmt::format("{:9} = \"{}\"\n", name, selector);
    text += "\n";
  }
  text += "[limits]\nquorum_loss = true  # if the cluster's limits allow it\n\n";
  text += steady_table(subject);
  if (subject.traits.writes) {
    std::vector<std::string> clients;
    for (const ClientKind client : draft.clients) clients.push_back(fmt::format("\"{}\"", to_string(client)));
    text += fmt::format("[[client]]\nsystem  = \"{}\"\nalso    = [{}]\nevery   = \"{}\"\ntimeout = \"{}\"\n\n",
                        subject.system, fmt::join(clients, ", "), kWriteEvery, format_duration(subject.client_timeout));
  }
  text += phase_table({"baseline", "500ms"});
  for (const PhaseDraft& phase : draft.phases) text += phase_table(phase);
  text += phase_table({.name = "recovery", .lasts = fmt::to_string(fmt::join(recovery, " + ")), .until = "steady"});
  for (const ExpectationDraft& expected : draft.expectations) {
    text += fmt::format("[[expect]]\nid       = \"{}\"\nduring   = \"{}\"\nalways   = {}\ntolerate = \"{}%\"\n\n",
                        expected.id, expected.during, toml_string(expected.always), expected.tolerated_percent);
  }
  // Every run judges the services and their writes. Without a system nothing decides kNotRecovered.
  if (draft.invariant == Invariant::kServiceOutage ||
      (!subject.traits.writes && draft.invariant == Invariant::kWritesLost) ||
      (subject.is_services() && draft.invariant == Invariant::kNotRecovered))
    return text;
  return text + fmt::format("[[expect]]\ninvariant = \"{}\"\n", to_string(draft.invariant));
}

std::string step_file(const Subject& subject, const SurviveStep& step) {
  TomlValue document = parse_toml(step.experiment.text, step.experiment.path).value();
  overlay(document, parse_toml(steady_table(subject), "steady").value());
  return toml_text(document);
}

std::string describe_writes(const Subject& subject) {
  if (!subject.traits.writes) return "";
  return fmt::format(
      "Writes: several clients on each node write to {} about every {}{}, under {}. --no-writes turns them off.\n",
      subject.system, kWriteEvery, subject.can_flood() ? " (in a flood, up to 200 times a second)" : "",
      key_prefix("NODE", "RUN"));
}

std::string survey_file() {
  return R"toml(title = "Survey of the cluster's timeouts and signals"
phase  = [{ name = "baseline", lasts = "2s" }, { name = "recovery", lasts = "3s" }]
expect = [{ id = "network-works", during = "recovery", always = "min(net.reachable) == 1" }]
)toml";
}

}  // namespace zq::explore
