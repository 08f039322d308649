#include "controller/run/causes/log_collection.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "agent/api/log_pattern.h"
#include "agent/base/list.h"
#include "agent/base/template.h"
#include "agent/base/text.h"
#include "agent/os/cgroup.h"
#include "results/store/redact.h"

namespace zq {
namespace {

constexpr Nanos kLogsTimeout = std::chrono::seconds(3);
// The logs of all nodes share this. With 5,000 logs, each still has room for its most frequent patterns.
constexpr std::size_t kLogBytesOfRun = std::size_t{8} << 20;

std::size_t count_logs(const WantedLogs& wanted) {
  std::size_t count = 0;
  for (const std::vector<WantedLog>& logs : wanted) count += logs.size();
  return count;
}

void want_log(WantedLog log, std::vector<WantedLog>& logs) {
  if (!contains(names_of(logs), log.name)) logs.push_back(std::move(log));
}

}  // namespace

std::string safe_log_text(std::string_view text) {
  std::string safe = to_plain_text(redact_line(text));
  for (const char space : {'\t', '\r', '\n'}) std::ranges::replace(safe, space, ' ');
  return safe;
}

void add_log_report(const NodeRecord& node, const WantedLog& log, const zonequake::LogReport& report,
                    RecordedLogs& records) {
  // Docker names a log after the container's ID, which tells a reader nothing.
  const bool is_of_container = !log.owner.empty() && !container_id_in(log.name).empty();
  LogExcerpt excerpt{.node = node.name,
                     .source = safe_log_text(is_of_container ? log.owner : report.source()),
                     .subject = log.subject,
                     .skipped_bytes = report.skipped_bytes(),
                     .error = safe_log_text(report.error())};
  for (const std::string& line : report.excerpt()) excerpt.lines.push_back(safe_log_text(line));
  for (const zonequake::SimilarLines& similar : report.patterns()) {
    // The agent's pattern would not do: a secret whose digits are masked cannot be recognised.
    const std::string example(without_timestamp(safe_log_text(similar.example())));
    records.patterns.push_back({.node = node.name,
                                .source = excerpt.source,
                                .subject = log.subject,
                                .owner = log.owner,
                                .pattern = log_pattern_of(example),
                                .example = example,
                                .first_mono_ns = similar.first_mono_ns() - node.clock_offset_ns,
                                .counts = {similar.counts().begin(), similar.counts().end()}});
  }
  if (!excerpt.lines.empty() || !excerpt.error.empty() || excerpt.skipped_bytes > 0) {
    records.excerpts.push_back(std::move(excerpt));
  }
}

WantedLogs wanted_logs(const Cluster& cluster, const std::vector<Site::ProcessInfo>& processes) {
  WantedLogs wanted(cluster.nodes.size());
  for (const Site::ProcessInfo& process : processes) {
    const Node* const node = cluster.find_node(process.node);
    if (node == nullptr || !node->agent.empty()) continue;  // only the testbed's own agents see its files
    const auto index = static_cast<std::size_t>(node - cluster.nodes.data());
    // A recipe has the name or the kind of the system.
    auto system = std::ranges::find(cluster.systems, process.system, &SystemSpec::name);
    if (system == cluster.systems.end()) system = std::ranges::find(cluster.systems, process.system, &SystemSpec::kind);
    const std::string& subject = system == cluster.systems.end() ? process.system : system->name;
    for (const std::string& path : process.logs) want_log({path, path, subject, process.name}, wanted[index]);
  }
  const auto add = [&](std::size_t index, const std::string& subject, const std::vector<std::string>& logs) {
    const Node& node = cluster.nodes[index];
    if (!node.has_agent()) return;
    for (const std::string& log : logs) {
      const std::string unit = log.starts_with('/') ? "" : log;
      want_log({expand_template(log, node.placeholders()), log, subject, unit}, wanted[index]);
    }
  };
  for (const SystemSpec& system : cluster.systems) {
    for (const std::size_t index : system.nodes.resolve(cluster, {}, nullptr).value_or(NodeSet())) {
      add(index, system.name, system.logs);
    }
  }
  for (const ServiceSpec& service : cluster.services) {
    for (std::size_t index = 0; index < wanted.size(); ++index) add(index, service.name, service.logs);
  }
  return wanted;
}

RecordedLogs log_records(const std::vector<NodeRecord>& nodes, const WantedLogs& wanted,
                         const PerAgent<zonequake::LogsReply>& replies) {
  RecordedLogs records;
  std::map<std::string, LogExcerpt> missing;  // by declared name, as is `found`
  std::set<std::string> found;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    for (int position = 0; const WantedLog& log : wanted[i]) {
      const auto unread = [&](std::string_view why) {
        return LogExcerpt{
            .node = nodes[i].name, .source = log.name, .subject = log.subject, .error = safe_log_text(why)};
      };
      if (!replies[i] || position >= replies[i]->names_size()) {
        records.excerpts.push_back(unread(replies[i] ? "its agent has restarted" : replies[i].error().message));
        continue;
      }
      const auto& reports = replies[i]->names(position++).logs();
      if (reports.empty()) missing.try_emplace(log.declared, unread("no node has such a file"));
      for (const zonequake::LogReport& report : reports) {
        found.insert(log.declared);
        add_log_report(nodes[i], log, report, records);
      }
    }
  }
  for (const auto& [declared, excerpt] : missing) {
    if (!found.contains(declared)) records.excerpts.push_back(excerpt);
  }
  return records;
}

FollowedLogs follow_logs(const RunContext& run) {
  FollowedLogs followed{wanted_logs(run.cluster, run.site.status().value_or(std::vector<Site::ProcessInfo>()))};
  if (count_logs(followed.wanted) == 0) return followed;
  std::vector<std::vector<std::string>> names;
  for (const std::vector<WantedLog>& logs : followed.wanted) names.push_back(names_of(logs));
  followed.started = run.fleet.meters().follow_logs(names, kLogsTimeout, run.stop);
  return followed;
}

void record_logs(const RunContext& run, const Watch& watch, const FollowedLogs& followed, MonoTime fault_at) {
  const std::size_t count = count_logs(followed.wanted);
  if (count == 0 || run.stop.stop_requested() || run.fleet.faults().may_be_faulty()) return;
  const std::vector<NodeRecord>& nodes = run.records.nodes();
  std::map<std::size_t, zonequake::LogsRequest> requests;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!followed.started[i] || watch.has_lost(nodes[i].name)) continue;
    *requests[i].mutable_run() = run.fleet.run();
    requests[i].set_new_from_mono_ns(to_ns(fault_at) + nodes[i].clock_offset_ns);
    requests[i].set_most_bytes(kLogBytesOfRun / count);
  }
  PerAgent<zonequake::LogsReply> replies = run.fleet.meters().read_logs(requests, kLogsTimeout, run.stop);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!followed.started[i]) replies[i] = std::unexpected(followed.started[i].error());
  }
  run.recorder.add_logs(log_records(nodes, followed.wanted, replies));
}

}  // namespace zq
