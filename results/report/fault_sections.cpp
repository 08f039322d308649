#include "results/report/fault_sections.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <tuple>

#include "agent/base/json.h"
#include "results/records/digest.h"
#include "results/records/gate_records.h"
#include "results/records/queue_balance.h"
#include "results/report/table.h"

namespace zq {

namespace {

using Align = Table::Align;

bool is_share(const std::string& quantity) {
  return quantity == "loss" || quantity == "duplicate" || quantity == "reorder";
}

std::string amount(const std::string& quantity, double value) {
  if (is_share(quantity)) return fmt::format("{:.2f} %", value * 100);
  return fmt::format("{:.3f} {}", value, quantity == "rate_mbps" ? "Mbit/s" : "ms");
}

std::string tolerance(const MeasurementRecord& measurement) {
  if (is_share(measurement.quantity))
    return fmt::format("{:.2f} .. {:.2f} %", measurement.low * 100, measurement.high * 100);
  return fmt::format("{:.3f} .. {:.3f}", measurement.low, measurement.high);
}

// Returns PHASE if a measurement was taken "during:PHASE". Returns "before" and "after" (the faults) unchanged.
std::string phase_of(const std::string& stage) {
  constexpr std::string_view kDuring = "during:";
  return stage.starts_with(kDuring) ? stage.substr(kDuring.size()) : stage;
}

std::string name_of(const std::string& quantity) {
  if (quantity == "rate_mbps") return "throughput";
  return quantity.substr(0, quantity.find('_'));
}

// The measurements from one set of nodes to another. The node pair farthest from the requested value is shown.
struct MeasurementGroup {
  const MeasurementRecord* worst = nullptr;
  double badness = -1;
  std::size_t pairs = 0, within = 0;
};

// Returns the deviation from the requested value, scaled so that 1 is the edge of the tolerance.
double badness_of(const MeasurementRecord& measurement) {
  if (!measurement.measured) return 0;
  const double room = *measurement.measured < measurement.requested ? measurement.requested - measurement.low
                                                                    : measurement.high - measurement.requested;
  const double off = std::abs(*measurement.measured - measurement.requested);
  return (measurement.within == "no" ? 1e6 : 0) + (room > 0 ? off / room : off);
}

}  // namespace

std::string render_measurements(const RunReport& report) {
  if (report.measurements.empty()) return "";
  std::vector<std::string> stages;  // in the order of time
  std::map<std::tuple<std::size_t, std::string, std::string, std::string, double>, MeasurementGroup> boundaries;
  for (const MeasurementRecord& measurement : report.measurements) {
    auto stage = std::find(stages.begin(), stages.end(), measurement.stage);
    if (stage == stages.end()) stage = stages.insert(stages.end(), measurement.stage);
    MeasurementGroup& boundary =
        boundaries[{static_cast<std::size_t>(stage - stages.begin()), report.group_of(measurement.from),
                    report.group_of(measurement.to), measurement.quantity, measurement.requested}];
    ++boundary.pairs;
    if (measurement.within == "yes") ++boundary.within;
    if (const double badness = badness_of(measurement); badness > boundary.badness) {
      boundary.badness = badness;
      boundary.worst = &measurement;
    }
  }
  Table table;
  std::size_t untouched = 0;  // measurements without a requested impairment, all within tolerance
  for (const auto& [key, boundary] : boundaries) {
    const auto& [stage, from, to, quantity, requested] = key;
    const MeasurementRecord& worst = *boundary.worst;
    const bool all = boundary.within == boundary.pairs;
    if (all && requested == 0) {
      untouched += boundary.pairs;
      continue;
    }
    table.add(
        {{"Stage", phase_of(stages[stage])},
         {"From", from},
         {"To", to},
         {"Quantity", name_of(quantity)},
         {"Requested", amount(quantity, requested), Style::kPlain, Align::kRight},
         {"Measured", worst.measured ? amount(quantity, *worst.measured) : "no data", Style::kPlain, Align::kRight},
         {"Tolerance", tolerance(worst), Style::kPlain, Align::kRight},
         {"Samples", worst.samples},
         {"Within", some_of(boundary.within, boundary.pairs),
          all                    ? Style::kGood
          : worst.within == "no" ? Style::kBad
                                 : Style::kWarning},
         {"Worst pair", fmt::format("{} -> {}", worst.from, worst.to)}});
  }
  std::string text =
      report.heading(
          "Requested and measured delay, loss and rate: the worst node pair between any two sides of a fault") +
      table.render(report.width, report.color);
  if (untouched > 0) {
    text += hanging("  ",
                    fmt::format("{} of {} measurements were taken where no impairment was requested; all "
                                "were within tolerance",
                                untouched, report.measurements.size()),
                    report.width);
  }
  return text;
}

std::string render_queues(const RunReport& report) {
  if (report.queues.empty()) return "";
  struct Sum {
    std::size_t nodes = 0;
    std::uint64_t limit = 0, burst = 0, sent = 0, dropped = 0, excess = 0, discarded = 0;
    std::int64_t drain = 0;
  };
  std::map<std::tuple<BoundaryName, std::string, std::string>, Sum> queues;
  for (const QueueRecord& queue : report.queues) {
    const zonequake::QueueEvidence& reported = queue.reported;
    Sum& sum = queues[{boundary_name(report, queue.node, reported.group(), queue.egress()), queue.requested,
                       reported.shaping_device() + (queue.egress() ? ", egress" : ", ingress")}];
    ++sum.nodes;
    sum.limit = std::max(sum.limit, reported.limit_packets());
    if (queue.rate_bps > 0) sum.burst = std::max(sum.burst, reported.burst_bytes());
    sum.drain = std::max(sum.drain, reported.drain_ns());
    sum.sent += reported.sent_packets();
    sum.dropped += reported.dropped_packets();
    sum.excess += reported.excess_packets();
    sum.discarded += reported.discarded_packets();
  }
  Table table;
  for (const auto& [key, sum] : queues) {
    const auto& [boundary, requested, shaping_device] = key;
    table.add({{"From", boundary.from},
               {"To", boundary.to},
               {"Impairment", requested},
               {"Shaping device", shaping_device},
               {"Nodes", sum.nodes},
               {"Limit", sum.limit},
               {"Burst", sum.burst},
               {"Drains in", format_duration(Nanos{sum.drain}), Style::kPlain, Align::kRight},
               {"Sent", sum.sent},
               {"Over rate", sum.excess},
               {"Overflowed", sum.dropped, sum.dropped == 0 ? Style::kPlain : Style::kWarning},
               {"Discarded", sum.discarded}});
  }
  std::string text = report.heading("Delay queues: largest limit (packets) and burst (bytes); packet totals") +
                     table.render(report.width, report.color);
  const auto balances = balance_queues(report.evidence, report.queues);
  std::uint64_t given = 0;
  std::vector<NodeMessage> unaccounted;
  for (const QueueBalance& balance : balances) {
    given += balance.given;
    if (!balance.balances()) unaccounted.push_back({"unaccounted packets: " + balance.to_string()});
  }
  for (const std::string& line : Digest(report.nodes).texts(unaccounted))
    text += "  " + styled(line, Style::kBad, report.color) + "\n";
  if (std::ranges::all_of(balances, &QueueBalance::balances) && !balances.empty()) {
    text += hanging("  ", fmt::format("all {} enqueued packets are accounted for", given), report.width);
  }
  return text;
}

std::string render_processes(const RunReport& report) {
  if (report.processes.empty()) return "";
  Table table;
  const auto describe = [](const ProcessRecord& process) {
    const Nanos delay{process.done_mono_ns.value_or(0) - process.planned_mono_ns};
    // Steps that were not done, or much slower than the others, keep their own rows.
    const auto slowness = process.done_mono_ns ? delay / std::chrono::seconds(5) : -1;
    return NodeMessage{fmt::format("{} {} {}", process.target, process.error, process.output), process.node,
                       fmt::format("{} {} {}", process.step, process.planned_mono_ns / 1'000'000'000, slowness)};
  };
  for (const ProcessRecord& process : Digest(report.nodes).merge(report.processes, describe, &ProcessRecord::node)) {
    std::string result = process.error.empty() ? (process.done_mono_ns ? "done" : "not done") : process.error;
    if (!process.output.empty()) result += ": " + process.output;
    table.add({{"Planned", report.instant(process.planned_mono_ns)},
               {"Node", process.node},
               {"Action", process.step},
               {"Target", process.target},
               {"By", process.by_agent ? "agent" : "controller"},
               {"Began", report.instant_or_never(process.began_mono_ns)},
               {"Done", report.instant_or_never(process.done_mono_ns)},
               {"Processes", process.by_agent ? std::to_string(process.processes) : "", Style::kPlain, Align::kRight},
               {"Result", result, process.error.empty() && process.done_mono_ns ? Style::kPlain : Style::kBad}});
  }
  return report.heading("Process actions") + table.render(report.width, report.color);
}

std::string render_capabilities(const RunReport& report) {
  std::map<std::string, std::vector<std::string>> nodes_by_text;
  std::map<std::string, std::set<std::string>> shaping_devices;
  for (const QueueRecord& queue : report.queues) shaping_devices[queue.node].insert(queue.reported.shaping_device());
  std::vector<std::string> agentless;
  for (const NodeRecord& node : report.nodes) {
    if (node.agentless()) agentless.push_back(node.name);
    const auto list = parse_json(node.capabilities);
    if (!list.is_array() || list.empty()) continue;
    std::vector<std::string> present, missing;
    for (const auto& entry : list) {
      if (!entry.is_object()) continue;
      (entry.value("present", false) ? present : missing).push_back(entry.value("name", ""));
    }
    std::string text = fmt::format("has {}", fmt::join(present, ", "));
    if (!missing.empty()) text += fmt::format("; lacks {}", fmt::join(missing, ", "));
    if (!shaping_devices[node.name].empty()) {
      text += fmt::format("; packets were queued by {}", fmt::join(shaping_devices[node.name], ", "));
    }
    nodes_by_text[text].push_back(node.name);
  }
  if (nodes_by_text.empty() && agentless.empty()) return "";
  std::string text = report.heading("Node capabilities");
  const Digest digest(report.nodes);
  const auto put = [&](const std::vector<std::string>& nodes, const std::string& what) {
    text += hanging("  ", fmt::format("{}: {}", digest.list(nodes, " "), what), report.width);
  };
  for (const auto& [what, nodes] : nodes_by_text) put(nodes, what);
  if (!agentless.empty()) put(agentless, "no agent; its peers apply the faults");
  return text;
}

}  // namespace zq
