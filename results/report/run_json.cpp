#include "results/report/run_json.h"

#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "results/report/masked_records.h"
#include "results/report/report_model.h"
#include "results/report/run_report.h"
#include "results/report/services/answer_headline.h"
#include "results/store/columns.h"
#include "results/store/message_json.h"
#include "results/store/migrations.h"

namespace zq {

namespace {

using nlohmann::json;

template <class T>
json value_json(const T& value) {
  if constexpr (std::is_enum_v<T>) {
    return json(to_string(value));
  } else {
    return json(value);
  }
}

template <class T>
json value_json(const std::optional<T>& value) {
  return value ? value_json(*value) : json(nullptr);
}

template <class Record, class Value>
void add_column(json& object, const Record& record, const Column<Record, Value>& column) {
  const Value& value = record.*column.member;
  if constexpr (std::is_base_of_v<google::protobuf::Message, Value>) {
    object.update(message_json(value));
  } else {
    object[std::string(column.name)] = value_json(value);
  }
}

template <class Record>
json record_json(const Record& record) {
  json object = json::object();
  std::apply([&](const auto&... column) { (add_column(object, record, column), ...); }, RecordTable<Record>::kColumns);
  return object;
}

json node_json(const NodeRecord& node, bool dumps) {
  json object = record_json(node);
  object["dumps_taken"] = !node.dump_before.empty() && !node.dump_after.empty();
  object["dumps_equal"] = node.dump_before == node.dump_after;
  object["agentless"] = node.agentless();
  json capabilities = parse_json(node.capabilities);
  object["capabilities"] = capabilities.is_discarded() ? json::array() : std::move(capabilities);
  if (!dumps) {
    object.erase("dump_before");
    object.erase("dump_after");
  }
  return object;
}

json setup_part_json(const SetupPart& part, bool with_text) {
  json object = record_json(part);
  if (!with_text) object.erase("text");
  return object;
}

// Each segment (time range with one value) is [from, last, value], in monotonic nanoseconds. A null value is unknown.
json series_json(const Series& series) {
  json segments = json::array();
  for (const Segment& segment : series.segments) {
    segments.push_back({to_ns(segment.from), to_ns(segment.last), value_json(segment.value)});
  }
  return {{"signal", series.signal},
          {"labels", series.labels},
          {"stale_after_ns", series.stale_after.count()},
          {"segments", std::move(segments)}};
}

template <class Records, class Make>
json list(const Records& records, Make&& make) {
  json result = json::array();
  for (const auto& record : records) result.push_back(make(record));
  return result;
}

// Invalid UTF-8 becomes U+FFFD.
std::string dump_json(const json& document) { return json_indented(document) + "\n"; }

}  // namespace

json run_header(const RunRecord& run) {
  return {{"id", run.id},
          {"title", run.title},
          {"caveat", run.caveat},
          {"experiment_path", run.experiment_path},
          {"cluster_name", run.cluster_name},
          {"cluster_path", run.cluster_path},
          {"labels", run.labels},
          {"variables", run.variables},
          {"versions", run.versions},
          {"started", format_wall(run.started_wall_ns)},
          {"started_wall_ns", run.started_wall_ns},
          {"started_mono_ns", run.started_mono_ns},
          {"ended_wall_ns", value_json(run.ended_wall_ns)},
          {"fault_mono_ns", value_json(run.fault_mono_ns)},
          {"uncertainty_ns", run.uncertainty_ns},
          {"verdict", to_string(run.verdict)},
          {"reason", run.reason},
          {"end_cause", value_json(run.end_cause)},
          {"session", run.session},
          {"setup_hash", run.setup_hash},
          {"controller",
           {{"pid", run.controller_pid}, {"start_ticks", run.controller_start_ticks}, {"boot_id", run.boot_id}}}};
}

Result<RunRecord> parse_run_header(std::string_view text) {
  RunRecord run;
  try {
    const json header = parse_json(text);
    const auto read = [&](const char* key, auto& value) { header.at(key).get_to(value); };
    const auto read_instant = [&](const char* key, std::optional<std::int64_t>& value) {
      if (!header.at(key).is_null()) read(key, value.emplace());
    };
    read("id", run.id);
    read("title", run.title);
    read("caveat", run.caveat);
    read("experiment_path", run.experiment_path);
    read("cluster_name", run.cluster_name);
    read("cluster_path", run.cluster_path);
    read("labels", run.labels);
    read("variables", run.variables);
    read("versions", run.versions);
    read("started_wall_ns", run.started_wall_ns);
    read("started_mono_ns", run.started_mono_ns);
    read_instant("ended_wall_ns", run.ended_wall_ns);
    read_instant("fault_mono_ns", run.fault_mono_ns);
    read("uncertainty_ns", run.uncertainty_ns);
    run.verdict = parse_run_verdict(header.at("verdict").get<std::string>()).value_or(RunVerdict::kInvalid);
    read("reason", run.reason);
    // A results server may hold runs from older versions, which lack the following keys.
    run.setup_hash = header.value("setup_hash", "");
    run.session = header.value("session", "");
    if (const json cause = header.value("end_cause", json()); cause.is_string()) {
      run.end_cause = parse_finding_code(cause.get<std::string>());
    }
    const json& controller = header.at("controller");
    controller.at("pid").get_to(run.controller_pid);
    controller.at("start_ticks").get_to(run.controller_start_ticks);
    controller.at("boot_id").get_to(run.boot_id);
  } catch (const json::exception& error) {
    return fail(ErrorCode::kInput, "cannot parse a run's header: {}", error.what());
  }
  return run;
}

json run_document(const RunReport& all, const ReportModel& model, bool texts) {
  json document = {{"format", "zonequake-run"},
                   {"schema_version", migrations().size()},
                   {"zonequake_version", ZQ_VERSION},
                   {"run", run_header(all.run)},
                   {"report", model_json(model)},
                   {"setup", list(all.run.setup, [&](const SetupPart& part) { return setup_part_json(part, texts); })},
                   {"phases", list(all.phases, record_json<PhaseRecord>)},
                   {"nodes", list(all.nodes, [&](const NodeRecord& node) { return node_json(node, texts); })},
                   {"verdicts", list(all.verdicts, record_json<Check>)},
                   {"evidence", list(all.evidence, record_json<FaultEvidenceRecord>)},
                   {"paths", list(all.paths, record_json<PathRecord>)},
                   {"measurements", list(all.measurements, record_json<MeasurementRecord>)},
                   {"queues", list(all.queues, record_json<QueueRecord>)},
                   {"processes", list(all.processes, record_json<ProcessRecord>)},
                   {"events", list(all.events, record_json<EventRecord>)}};
  if (all.answer) {
    document["answer"] = {{"verdict", to_string(all.answer->verdict())},
                          {"headline", headline_of(*all.answer)},
                          {"accepted", all.answer->is_accepted()}};
  }
  if (texts) {
    document["run"]["experiment_text"] = all.run.experiment_text;
    document["run"]["cluster_text"] = all.run.cluster_text;
    json plan = parse_json(all.run.plan_json);
    document["plan"] = plan.is_discarded() ? json(nullptr) : std::move(plan);
  }
  return document;
}

json logs_json(const RecordedLogs& logs) {
  return {{"log_patterns", list(logs.patterns, record_json<LogPattern>)},
          {"log_excerpts", list(logs.excerpts, record_json<LogExcerpt>)}};
}

Result<std::string> export_json(const Store& store, RunId run, LogDetail detail) {
  ZQ_TRY(RunReport all, RunReport::load(store, run, detail));
  const ReportModel model = make_report_model(all);
  withhold_logs(all, model);
  json document = run_document(all, model, /*texts=*/true);
  ZQ_TRY(const auto series, store.series(run));
  document["series"] = list(series, series_json);
  document.update(logs_json(all.logs));
  document["connections"] = {{"samples", list(all.connections.samples, record_json<ConnectionSample>)},
                             {"groups", list(all.connections.groups, record_json<ConnectionGroup>)},
                             {"listeners", list(all.connections.listeners, record_json<ListenerRecord>)},
                             {"entries", list(all.connections.entries, record_json<ServiceEntry>)}};
  document["instances"] = list(all.instances.all, record_json<InstanceRecord>);
  document["virtual_addresses"] = list(all.instances.addresses, record_json<VirtualAddress>);
  document["instance_events"] = list(all.instances.events, record_json<InstanceEvent>);
  document["operations"] = list(all.operations, record_json<Operation>);
  document["requests"] = list(all.requests, record_json<RequestInterval>);
  document["failed_requests"] = list(all.failed_requests, record_json<FailedRequest>);
  document["service_writes"] = list(all.service_writes, record_json<ServiceWrite>);
  return dump_json(document);
}

Result<std::string> run_json(const Store& store, RunId run, LogDetail detail) {
  ZQ_TRY(const RunReport all, RunReport::load(store, run, detail));
  json document = run_document(all, make_report_model(all), /*texts=*/false);
  if (detail == LogDetail::kWhole) document.update(logs_json(all.logs));
  return dump_json(document);
}

std::string runs_json(std::span<const RunRecord> runs) { return dump_json(list(runs, run_header)); }

}  // namespace zq
