// Lists the columns of each table that belongs to a run. Storing, reading and exporting a record are all derived from
// these lists, and a column's name is also its key in an export.
#pragma once

#include <boost/preprocessor/punctuation.hpp>
#include <boost/preprocessor/seq.hpp>
#include <boost/preprocessor/stringize.hpp>
#include <boost/preprocessor/variadic.hpp>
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

#define ZQ_TABLE(Record, name, order, columns)                      \
  template <>                                                       \
  struct RecordTable<Record> {                                      \
    using R = Record;                                               \
    static constexpr std::string_view kName = name, kOrder = order; \
    static constexpr std::tuple kColumns{columns};                  \
  }
// Lists columns by the members of R that have their names. Write any other as `(Column("name", &R::member))`.
#define ZQ_COLUMNS(...) BOOST_PP_SEQ_ENUM(BOOST_PP_SEQ_TRANSFORM(ZQ_COLUMN, , BOOST_PP_VARIADIC_TO_SEQ(__VA_ARGS__)))
#define ZQ_COLUMN(state, data, entry) \
  BOOST_PP_IIF(BOOST_PP_IS_BEGIN_PARENS(entry), entry, Column(BOOST_PP_STRINGIZE(entry), &R::entry))

ZQ_TABLE(NodeRecord, "nodes", "position",
         ZQ_COLUMNS(name, zone, region, roles, addresses, group, kernel, agent_version, boot_id, clock_offset_ns,
                    clock_uncertainty_ns, dump_before, dump_after, capabilities));

ZQ_TABLE(SetupPart, "setup", "kind, name", ZQ_COLUMNS(kind, name, value, text));

ZQ_TABLE(PhaseRecord, "phases", "position",
         ZQ_COLUMNS(name, planned_from_ns, planned_until_ns, from_mono_ns, until_mono_ns));

ZQ_TABLE(Operation, "operations", "system, node, sequence",
         ZQ_COLUMNS(system, node, sequence, (Column("op", &R::kind)), key, value, old, outcome, error, start_mono_ns,
                    end_mono_ns, client, session, revision, lease_ns, uncertainty_ns));

ZQ_TABLE(RequestInterval, "requests", "from_mono_ns, service, node, kept",
         ZQ_COLUMNS(service, node, kept, from_mono_ns, ok, wrong, timed_out, errors, unknown, latencies, ok_by_session,
                    failed_by_session, hanging_ns));

ZQ_TABLE(FailedRequest, "failed_requests", "position",
         ZQ_COLUMNS(service, node, kept, at_mono_ns, cause, status, peer, detail, step));

ZQ_TABLE(ServiceWrite, "service_writes", "from_mono_ns, service, unique_value, step",
         ZQ_COLUMNS(service, node, (Column("unique_value", &R::unique)), step, outcome, from_mono_ns, until_mono_ns,
                    peer, must_be_read, copies, detail, repeats, reach, is_partly_found));

ZQ_TABLE(ConnectionSample, "connection_samples", "position",
         ZQ_COLUMNS(node, at_mono_ns, interval_ns, omitted, missing));

ZQ_TABLE(ConnectionGroup, "connections", "position",
         ZQ_COLUMNS(node, at_mono_ns, owner, program, kind, inbound, address, port, peer_node, dialed_address,
                    dialed_port, established, connecting, closed, stalled, awaiting, opened, sent, received, dropped,
                    attempts));

ZQ_TABLE(ListenerRecord, "listeners", "position",
         ZQ_COLUMNS(node, at_mono_ns, owner, program, kind, addresses, port, queued, backlog, established, unread));

ZQ_TABLE(ServiceEntry, "service_entries", "position", ZQ_COLUMNS(service, address, port, node));

ZQ_TABLE(InstanceRecord, "instances", "position",
         ZQ_COLUMNS(name, scope, workload_kind, workload, apps, node, owner, addresses, services, was_ready, is_new));

ZQ_TABLE(VirtualAddress, "virtual_addresses", "position", ZQ_COLUMNS(name, scope, address));

ZQ_TABLE(InstanceEvent, "instance_events", "position",
         ZQ_COLUMNS(instance, trouble, first_mono_ns, last_mono_ns, count, reason, message, seen_by, remedy));

ZQ_TABLE(LogExcerpt, "log_excerpts", "position", ZQ_COLUMNS(node, source, subject, lines, skipped_bytes, error));

ZQ_TABLE(LogPattern, "log_patterns", "position",
         ZQ_COLUMNS(node, source, subject, owner, pattern, example, first_mono_ns, counts));

ZQ_TABLE(FaultEvidenceRecord, "evidence", "id", ZQ_COLUMNS(node, scope, requested, reported));

ZQ_TABLE(QueueRecord, "queues", "id", ZQ_COLUMNS(node, requested, rate_bps, reported));

ZQ_TABLE(PathRecord, "paths", "id",
         ZQ_COLUMNS(stage, from, to, address, expected_cut, sent, received, sent_in_window, received_in_window,
                    rtt_p50_ns, allowed_loss));

ZQ_TABLE(MeasurementRecord, "measurements", "id",
         ZQ_COLUMNS(stage, from, to, address, quantity, requested, measured, low, high, samples, within));

ZQ_TABLE(ProcessRecord, "process_steps", "planned_mono_ns, step, node, target",
         ZQ_COLUMNS(node, step, target, planned_mono_ns, began_mono_ns, done_mono_ns, by_agent, processes, error,
                    output, undo, heals));

ZQ_TABLE(EventRecord, "events", "at_mono_ns, id", ZQ_COLUMNS(at_mono_ns, kind, node, text, detail, code, phase, fault));

ZQ_TABLE(Check, "verdicts", "position",
         ZQ_COLUMNS(expectation, quote, definition, verdict, unit, evidence, measured, bound, margin, at_mono_ns, title,
                    during, watched, (Column("operator", &R::kind)), rules, code, condition, through, among, violations,
                    violated_seconds, held_in, failed_in, deviation, deciding_series, subject, question));

}  // namespace zq
