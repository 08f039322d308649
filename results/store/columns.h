// Lists the columns of each table that belongs to a run. Storing, reading and exporting a record are all derived from
// these lists, and a column's name is also its key in an export.
#pragma once

#include <string>
#include <string_view>
#include <tuple>

#include "agent/base/operation.h"
#include "results/records/connections.h"
#include "results/records/gate_records.h"
#include "results/records/instances.h"
#include "results/records/logs.h"
#include "results/records/records.h"
#include "results/records/requests.h"
#include "results/store/store.h"

namespace zq {

template <class Record, class Value>
struct Column {
  constexpr Column(std::string_view column, Value Record::* value) : name(column), member(value) {}

  std::string_view name;
  Value Record::* member;
};

// Each specialisation has the table's kName, its kColumns, and kOrder to sort rows by ("position" is insertion order).
template <class Record>
struct RecordTable;

template <>
struct RecordTable<NodeRecord> {
  using R = NodeRecord;
  static constexpr std::string_view kName = "nodes", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"name", &R::name},
                                       Column{"zone", &R::zone},
                                       Column{"region", &R::region},
                                       Column{"roles", &R::roles},
                                       Column{"addresses", &R::addresses},
                                       Column{"group", &R::group},
                                       Column{"kernel", &R::kernel},
                                       Column{"agent_version", &R::agent_version},
                                       Column{"boot_id", &R::boot_id},
                                       Column{"clock_offset_ns", &R::clock_offset_ns},
                                       Column{"clock_uncertainty_ns", &R::clock_uncertainty_ns},
                                       Column{"dump_before", &R::dump_before},
                                       Column{"dump_after", &R::dump_after},
                                       Column{"capabilities", &R::capabilities}};
};

template <>
struct RecordTable<SetupPart> {
  using R = SetupPart;
  static constexpr std::string_view kName = "setup", kOrder = "kind, name";
  static constexpr std::tuple kColumns{Column{"kind", &R::kind}, Column{"name", &R::name}, Column{"value", &R::value},
                                       Column{"text", &R::text}};
};

template <>
struct RecordTable<PhaseRecord> {
  using R = PhaseRecord;
  static constexpr std::string_view kName = "phases", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"name", &R::name}, Column{"planned_from_ns", &R::planned_from_ns},
                                       Column{"planned_until_ns", &R::planned_until_ns},
                                       Column{"from_mono_ns", &R::from_mono_ns},
                                       Column{"until_mono_ns", &R::until_mono_ns}};
};

template <>
struct RecordTable<Operation> {
  using R = Operation;
  static constexpr std::string_view kName = "operations", kOrder = "system, node, sequence";
  static constexpr std::tuple kColumns{Column{"system", &R::system},
                                       Column{"node", &R::node},
                                       Column{"sequence", &R::sequence},
                                       Column{"op", &R::kind},
                                       Column{"key", &R::key},
                                       Column{"value", &R::value},
                                       Column{"old", &R::old},
                                       Column{"outcome", &R::outcome},
                                       Column{"error", &R::error},
                                       Column{"start_mono_ns", &R::start_mono_ns},
                                       Column{"end_mono_ns", &R::end_mono_ns},
                                       Column{"client", &R::client},
                                       Column{"session", &R::session},
                                       Column{"revision", &R::revision},
                                       Column{"lease_ns", &R::lease_ns},
                                       Column{"uncertainty_ns", &R::uncertainty_ns}};
};

template <>
struct RecordTable<RequestInterval> {
  using R = RequestInterval;
  static constexpr std::string_view kName = "requests", kOrder = "from_mono_ns, service, node, kept";
  static constexpr std::tuple kColumns{Column{"service", &R::service},
                                       Column{"node", &R::node},
                                       Column{"kept", &R::kept},
                                       Column{"from_mono_ns", &R::from_mono_ns},
                                       Column{"ok", &R::ok},
                                       Column{"wrong", &R::wrong},
                                       Column{"timed_out", &R::timed_out},
                                       Column{"errors", &R::errors},
                                       Column{"unknown", &R::unknown},
                                       Column{"latencies", &R::latencies},
                                       Column{"ok_by_session", &R::ok_by_session},
                                       Column{"failed_by_session", &R::failed_by_session},
                                       Column{"hanging_ns", &R::hanging_ns}};
};

template <>
struct RecordTable<FailedRequest> {
  using R = FailedRequest;
  static constexpr std::string_view kName = "failed_requests", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"service", &R::service}, Column{"node", &R::node},
                                       Column{"kept", &R::kept},       Column{"at_mono_ns", &R::at_mono_ns},
                                       Column{"cause", &R::cause},     Column{"status", &R::status},
                                       Column{"peer", &R::peer},       Column{"detail", &R::detail}};
};

template <>
struct RecordTable<ConnectionSample> {
  using R = ConnectionSample;
  static constexpr std::string_view kName = "connection_samples", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"node", &R::node}, Column{"at_mono_ns", &R::at_mono_ns},
                                       Column{"interval_ns", &R::interval_ns}, Column{"omitted", &R::omitted},
                                       Column{"missing", &R::missing}};
};

template <>
struct RecordTable<ConnectionGroup> {
  using R = ConnectionGroup;
  static constexpr std::string_view kName = "connections", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"node", &R::node},
                                       Column{"at_mono_ns", &R::at_mono_ns},
                                       Column{"owner", &R::owner},
                                       Column{"program", &R::program},
                                       Column{"kind", &R::kind},
                                       Column{"inbound", &R::inbound},
                                       Column{"address", &R::address},
                                       Column{"port", &R::port},
                                       Column{"peer_node", &R::peer_node},
                                       Column{"dialed_address", &R::dialed_address},
                                       Column{"dialed_port", &R::dialed_port},
                                       Column{"established", &R::established},
                                       Column{"connecting", &R::connecting},
                                       Column{"closed", &R::closed},
                                       Column{"stalled", &R::stalled},
                                       Column{"awaiting", &R::awaiting},
                                       Column{"opened", &R::opened},
                                       Column{"sent", &R::sent},
                                       Column{"received", &R::received},
                                       Column{"dropped", &R::dropped},
                                       Column{"attempts", &R::attempts}};
};

template <>
struct RecordTable<ListenerRecord> {
  using R = ListenerRecord;
  static constexpr std::string_view kName = "listeners", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"node", &R::node},       Column{"at_mono_ns", &R::at_mono_ns},
                                       Column{"owner", &R::owner},     Column{"program", &R::program},
                                       Column{"kind", &R::kind},       Column{"addresses", &R::addresses},
                                       Column{"port", &R::port},       Column{"queued", &R::queued},
                                       Column{"backlog", &R::backlog}, Column{"established", &R::established},
                                       Column{"unread", &R::unread}};
};

template <>
struct RecordTable<ServiceEntry> {
  using R = ServiceEntry;
  static constexpr std::string_view kName = "service_entries", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"service", &R::service}, Column{"address", &R::address},
                                       Column{"port", &R::port}, Column{"node", &R::node}};
};

template <>
struct RecordTable<InstanceRecord> {
  using R = InstanceRecord;
  static constexpr std::string_view kName = "instances", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"name", &R::name},
                                       Column{"scope", &R::scope},
                                       Column{"workload_kind", &R::workload_kind},
                                       Column{"workload", &R::workload},
                                       Column{"apps", &R::apps},
                                       Column{"node", &R::node},
                                       Column{"owner", &R::owner},
                                       Column{"addresses", &R::addresses},
                                       Column{"services", &R::services},
                                       Column{"was_ready", &R::was_ready},
                                       Column{"is_new", &R::is_new}};
};

template <>
struct RecordTable<VirtualAddress> {
  using R = VirtualAddress;
  static constexpr std::string_view kName = "virtual_addresses", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"name", &R::name}, Column{"scope", &R::scope},
                                       Column{"address", &R::address}};
};

template <>
struct RecordTable<InstanceEvent> {
  using R = InstanceEvent;
  static constexpr std::string_view kName = "instance_events", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"instance", &R::instance},
                                       Column{"trouble", &R::trouble},
                                       Column{"first_mono_ns", &R::first_mono_ns},
                                       Column{"last_mono_ns", &R::last_mono_ns},
                                       Column{"count", &R::count},
                                       Column{"reason", &R::reason},
                                       Column{"message", &R::message},
                                       Column{"seen_by", &R::seen_by},
                                       Column{"remedy", &R::remedy}};
};

template <>
struct RecordTable<LogExcerpt> {
  using R = LogExcerpt;
  static constexpr std::string_view kName = "log_excerpts", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"node", &R::node},
                                       Column{"source", &R::source},
                                       Column{"subject", &R::subject},
                                       Column{"lines", &R::lines},
                                       Column{"skipped_bytes", &R::skipped_bytes},
                                       Column{"error", &R::error}};
};

template <>
struct RecordTable<LogPattern> {
  using R = LogPattern;
  static constexpr std::string_view kName = "log_patterns", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"node", &R::node},
                                       Column{"source", &R::source},
                                       Column{"subject", &R::subject},
                                       Column{"owner", &R::owner},
                                       Column{"pattern", &R::pattern},
                                       Column{"example", &R::example},
                                       Column{"first_mono_ns", &R::first_mono_ns},
                                       Column{"counts", &R::counts}};
};

template <>
struct RecordTable<FaultEvidenceRecord> {
  using R = FaultEvidenceRecord;
  static constexpr std::string_view kName = "evidence", kOrder = "id";
  static constexpr std::tuple kColumns{Column{"node", &R::node}, Column{"scope", &R::scope},
                                       Column{"requested", &R::requested}, Column{"reported", &R::reported}};
};

template <>
struct RecordTable<QueueRecord> {
  using R = QueueRecord;
  static constexpr std::string_view kName = "queues", kOrder = "id";
  static constexpr std::tuple kColumns{Column{"node", &R::node}, Column{"requested", &R::requested},
                                       Column{"rate_bps", &R::rate_bps}, Column{"reported", &R::reported}};
};

template <>
struct RecordTable<PathRecord> {
  using R = PathRecord;
  static constexpr std::string_view kName = "paths", kOrder = "id";
  static constexpr std::tuple kColumns{Column{"stage", &R::stage},
                                       Column{"from", &R::from},
                                       Column{"to", &R::to},
                                       Column{"address", &R::address},
                                       Column{"expected_cut", &R::expected_cut},
                                       Column{"sent", &R::sent},
                                       Column{"received", &R::received},
                                       Column{"sent_in_window", &R::sent_in_window},
                                       Column{"received_in_window", &R::received_in_window},
                                       Column{"rtt_p50_ns", &R::rtt_p50_ns},
                                       Column{"allowed_loss", &R::allowed_loss}};
};

template <>
struct RecordTable<MeasurementRecord> {
  using R = MeasurementRecord;
  static constexpr std::string_view kName = "measurements", kOrder = "id";
  static constexpr std::tuple kColumns{
      Column{"stage", &R::stage},       Column{"from", &R::from},         Column{"to", &R::to},
      Column{"address", &R::address},   Column{"quantity", &R::quantity}, Column{"requested", &R::requested},
      Column{"measured", &R::measured}, Column{"low", &R::low},           Column{"high", &R::high},
      Column{"samples", &R::samples},   Column{"within", &R::within}};
};

template <>
struct RecordTable<ProcessRecord> {
  using R = ProcessRecord;
  static constexpr std::string_view kName = "process_steps", kOrder = "planned_mono_ns, step, node, target";
  static constexpr std::tuple kColumns{Column{"node", &R::node},
                                       Column{"step", &R::step},
                                       Column{"target", &R::target},
                                       Column{"planned_mono_ns", &R::planned_mono_ns},
                                       Column{"began_mono_ns", &R::began_mono_ns},
                                       Column{"done_mono_ns", &R::done_mono_ns},
                                       Column{"by_agent", &R::by_agent},
                                       Column{"processes", &R::processes},
                                       Column{"error", &R::error},
                                       Column{"output", &R::output},
                                       Column{"undo", &R::undo},
                                       Column{"heals", &R::heals}};
};

template <>
struct RecordTable<EventRecord> {
  using R = EventRecord;
  static constexpr std::string_view kName = "events", kOrder = "at_mono_ns, id";
  static constexpr std::tuple kColumns{Column{"at_mono_ns", &R::at_mono_ns},
                                       Column{"kind", &R::kind},
                                       Column{"node", &R::node},
                                       Column{"text", &R::text},
                                       Column{"detail", &R::detail},
                                       Column{"code", &R::code},
                                       Column{"phase", &R::phase},
                                       Column{"fault", &R::fault}};
};

template <>
struct RecordTable<VerdictRecord> {
  using R = VerdictRecord;
  static constexpr std::string_view kName = "verdicts", kOrder = "position";
  static constexpr std::tuple kColumns{Column{"expectation", &R::expectation},
                                       Column{"quote", &R::quote},
                                       Column{"definition", &R::definition},
                                       Column{"verdict", &R::verdict},
                                       Column{"unit", &R::unit},
                                       Column{"evidence", &R::evidence},
                                       Column{"measured", &R::measured},
                                       Column{"bound", &R::bound},
                                       Column{"margin", &R::margin},
                                       Column{"at_mono_ns", &R::at_mono_ns},
                                       Column{"title", &R::title},
                                       Column{"during", &R::during},
                                       Column{"watched", &R::watched},
                                       Column{"operator", &R::temporal},
                                       Column{"rules", &R::rules},
                                       Column{"code", &R::code},
                                       Column{"condition", &R::condition},
                                       Column{"through", &R::through},
                                       Column{"among", &R::among},
                                       Column{"violations", &R::violations},
                                       Column{"violated_seconds", &R::violated_seconds},
                                       Column{"held_in", &R::held_in},
                                       Column{"failed_in", &R::failed_in},
                                       Column{"deviation", &R::deviation},
                                       Column{"deciding_series", &R::deciding_series}};
};

}  // namespace zq
