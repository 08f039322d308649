#include "controller/run/services/service_clients.h"

#include <algorithm>
#include <iterator>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/plan/services.h"
#include "controller/run/services/journey_query.h"
#include "controller/systems/common/request_query.h"
#include "results/store/redact.h"

namespace zq {
namespace {

// The least time between two stored examples of the same failure of a client.
constexpr Nanos kBetweenExamples = std::chrono::seconds(5);

// A client gets its stages again if its clock has moved by more than this, as after a reboot.
constexpr Nanos kClockStep = std::chrono::milliseconds(100);

// All clients have reported a write this long after it.
constexpr Nanos kTimeToReportWrite = std::chrono::seconds(3);

// Returns whether the URL's host is a placeholder, such as {ip}.
bool names_node(const std::string& url) { return url.find("//{") != std::string::npos; }

zonequake::ServiceClient::Protocol wire_protocol(ServiceSpec::Protocol protocol) {
  switch (protocol) {
    case ServiceSpec::Protocol::kHttp2:
      return zonequake::ServiceClient::HTTP2;
    case ServiceSpec::Protocol::kGrpcHealth:
      return zonequake::ServiceClient::GRPC_HEALTH;
    case ServiceSpec::Protocol::kProgram:
      return zonequake::ServiceClient::PROGRAM;
    case ServiceSpec::Protocol::kPlain:
      break;
  }
  return zonequake::ServiceClient::PLAIN;
}

PlaceholderValues placeholders_of(const Cluster& cluster, const PlannedClient& client) {
  const Node* const node = cluster.find_node(client.node);
  return node == nullptr ? PlaceholderValues{} : node->placeholders();
}

// A node that stays apart after the heal still has the writes that it accepted, so they are read on another. That is
// the next one if all clients are in one zone.
const PlannedClient& client_in_next_zone(const std::vector<PlannedClient>& clients, const PlannedClient& own) {
  const auto at =
      static_cast<std::size_t>(std::ranges::find(clients, own.node, &PlannedClient::node) - clients.begin());
  for (std::size_t step = 1; step < clients.size(); ++step) {
    if (const PlannedClient& other = clients[(at + step) % clients.size()]; other.zone != own.zone) return other;
  }
  return clients[(at + 1) % clients.size()];
}

// Says where redirects may lead.
void describe_hosts(const Cluster& cluster, zonequake::ServiceClient& service) {
  const auto declare = [&](const std::vector<IpPrefix>& prefixes) {
    for (const IpPrefix& prefix : prefixes) service.add_declared(prefix.to_string());
  };
  for (const Zone& zone : cluster.zones) declare(zone.subnets);
  for (const External& external : cluster.externals) declare(external.addresses);
  for (const Node& node : cluster.nodes) {
    declare(node.addresses);
    service.add_members(node.name);
    for (const IpPrefix& prefix : node.addresses) service.add_members(prefix.address().to_string());
  }
  for (const auto& [name, callers] : cluster.callers) service.add_members(name);
}

// It redacts first, because a secret is harder to recognise in an excerpt. An error page rarely says why in its first
// line.
std::string redacted_excerpt(const std::string& text) {
  std::string line = redact_line(text);
  std::ranges::replace_if(line, [](char letter) { return letter == '\n' || letter == '\r' || letter == '\t'; }, ' ');
  while (line.ends_with(' ')) line.pop_back();
  return printable_excerpt(line);
}

// Returns the observation's report. A client that cannot run has none, and its error becomes a request that was not
// sent.
zonequake::ServiceReport service_report_in(const zonequake::Observation& seen) {
  zonequake::ServiceReport report = seen.service();
  if (seen.outcome() != zonequake::Observation::FAILED) return report;
  zonequake::ServiceReport::Failure& failure = *report.add_failures();
  failure.set_at_mono_ns(seen.at_mono_ns());
  failure.set_cause(zonequake::ServiceReport::NOT_SENT);
  failure.set_detail(seen.error());
  return report;
}

}  // namespace

RequestInterval recorded_interval(const std::string& service, const std::string& node,
                                  const zonequake::ServiceReport::Interval& interval, Nanos shift) {
  return {.service = service,
          .node = node,
          .kept = interval.kept(),
          .from_mono_ns = interval.from_mono_ns() + shift.count(),
          .ok = interval.ok(),
          .wrong = interval.wrong(),
          .timed_out = interval.timed_out(),
          .errors = interval.errors(),
          .unknown = interval.unknown(),
          .latencies = {interval.latencies().begin(), interval.latencies().end()},
          .ok_by_session = {interval.ok_by_session().begin(), interval.ok_by_session().end()},
          .failed_by_session = {interval.failed_by_session().begin(), interval.failed_by_session().end()},
          .hanging_ns = interval.hanging_ns()};
}

ServiceClients::ServiceClients(const Cluster& cluster, ServiceSpec spec, ClientLog* log, bool proves_failure)
    : cluster_(cluster),
      spec_(std::move(spec)),
      log_(log),
      proves_failure_(proves_failure),
      planned_(place_clients(cluster, spec_)) {
  for (const PlannedClient& planned : planned_) {
    const Node* const node = cluster.find_node(planned.node);
    const NodeId id = node == nullptr ? kController : static_cast<NodeId>(node - cluster.nodes.data());
    clients_.emplace(
        id, Client{planned, RequestWindow(spec_.name, request_labels(cluster, id), planned, spec_.deadline())});
  }
}

std::vector<NodeQuery> ServiceClients::queries() const {
  std::vector<NodeQuery> all;
  for (const auto& [node, client] : clients_) {
    // A client ignores the query's interval, but that decides when its signals are stale.
    const Nanos every = std::max(request_spacing(client.planned), kRequestInterval) + kRequestInterval;
    all.push_back({.node = node, .query = request_query(cluster_, spec_, node, every)});
    zonequake::Query& query = all.back().query;
    query.set_id("[[service]]/" + spec_.name);  // no system's query ids have this prefix
    if (query.has_exec()) query.mutable_exec()->set_unprivileged(node != kController);
    if (spec_.cluster_ip && query.has_tcp()) query.mutable_tcp()->set_host(spec_.cluster_ip->to_string());
    if (spec_.cluster_ip && query.has_http()) aim_at_cluster_ip(*spec_.cluster_ip, *query.mutable_http());
    if (spec_.is_discovered_entry && spec_.http.starts_with("https:") && spec_.headers.contains("Host"))
      query.mutable_http()->set_server_name(spec_.headers.at("Host"));
    if (spec_.is_probe && query.has_http()) query.mutable_http()->set_follow_redirects(false);
    if (log_ == nullptr) continue;
    describe_client(client, *query.mutable_service());
    if (auto journey = journey_of(spec_, placeholders_of(cluster_, client.planned),
                                  placeholders_of(cluster_, client_in_next_zone(planned_, client.planned)))) {
      if (are_writes_abandoned_) journey->set_settle_ms(0);  // see make_journey_driver()
      *query.mutable_service()->mutable_journey() = std::move(*journey);
      query.set_timeout_ms(
          static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(spec_.deadline()).count()));
    }
    if (query.http().follow_redirects()) describe_hosts(cluster_, *query.mutable_service());
  }
  return all;
}

void ServiceClients::describe_client(const Client& client, zonequake::ServiceClient& service) const {
  service.set_protocol(wire_protocol(spec_.protocol));
  service.set_fresh_rate(client.planned.fresh_rate);
  service.set_kept_rate(client.planned.kept_rate);
  service.set_sessions(client.planned.sessions);
  service.set_status(spec_.status);
  service.set_is_probe(spec_.is_probe);
  service.set_proves_failure(proves_failure_ && !spec_.command.empty());
  service.set_waits_forever(spec_.waits_forever);
  service.set_reads_back(reads_back_);
  if (turn_) service.set_turn(client.planned.node == planned_.front().node ? *turn_ : 0);
  if (spec_.client_pods && !client.planned.node.empty())
    service.set_pod(spec_.client_pods->socket_on(client.planned.node));
  service.set_names_member(names_node(spec_.http));
  service.set_varies_source(client.planned.zone == kNeverLostZone && spec_.from.empty());
  for (ServiceStage stage : stages_) {
    stage.lost.insert(departed_.begin(), departed_.end());
    const PlannedClient then = client_in_stage(spec_, client.planned, planned_, stage.lost, stage.degraded);
    zonequake::ServiceClient::Stage& added = *service.add_stages();
    added.set_from_mono_ns(to_ns(stage.from - client.shift));
    added.set_fresh_rate(then.fresh_rate);
    added.set_kept_rate(then.kept_rate);
    added.set_counts(stage.counts(client.planned.node));
  }
  // The clocks are uncertain, and a client must not take the first effects of a fault for its baseline.
  if (!stages_.empty())
    service.mutable_stages(0)->set_from_mono_ns(service.stages(0).from_mono_ns() - 2 * kClockStep.count());
  describe_earlier_writes(client, service);
}

const ServiceStage* ServiceClients::first_fault() const {
  const auto fault = std::ranges::find_if(stages_, &ServiceStage::has_fault);
  return fault == stages_.end() ? nullptr : &*fault;
}

// The survivors must have what was acknowledged until then. The clocks are uncertain.
MonoTime ServiceClients::cutoff_for(MonoTime fault) const {
  return fault - spec_.allowed_loss.value_or(Nanos{}) - kClockStep;
}

void ServiceClients::describe_earlier_writes(const Client& client, zonequake::ServiceClient& service) const {
  const auto fault = std::ranges::find_if(stages_, &ServiceStage::tests_survival);
  if (!earlier_.are_chosen() || fault == stages_.end()) return;
  const auto reader = std::ranges::find_if(planned_, [&](const PlannedClient& of) { return fault->counts(of.node); });
  if (reader == planned_.end() || reader->node != client.planned.node) return;
  zonequake::ServiceClient::EarlierWrites& earlier = *service.mutable_earlier();
  earlier.set_from_mono_ns(to_ns(fault->from + std::max(recover_within_, spec_.settle) - client.shift));
  earlier.set_until_mono_ns(to_ns(fault->until - 2 * kClockStep - client.shift));
  earlier_.describe(earlier);
}

void ServiceClients::expect_stages(std::vector<ServiceStage> stages, Nanos recover_within) {
  stages_ = std::move(stages);
  recover_within_ = recover_within;
  has_changed_ = true;
}

std::vector<NodeQuery> ServiceClients::take_changed_queries() {
  if (!reads_back_ && log_ != nullptr && log_->reads_back() && spec_.checks_writes()) reads_back_ = has_changed_ = true;
  // Any other client that may write stops too, because the run goes on while the writes are removed.
  if (!are_writes_abandoned_ && log_ != nullptr && log_->are_writes_abandoned() && spec_.may_act())
    are_writes_abandoned_ = reads_back_ = has_changed_ = true;
  if (const ClientLog::Turn turn = log_ != nullptr ? log_->turn() : ClientLog::Turn(); turn.number > 0) {
    const std::uint32_t own = turn.service == spec_.name ? turn.number : turn_.value_or(0);
    has_changed_ |= std::exchange(turn_, own) != own;
  }
  if (log_ != nullptr && log_->departed() != departed_) {
    departed_ = log_->departed();
    has_changed_ = true;
  }
  return std::exchange(has_changed_, false) ? queries() : std::vector<NodeQuery>();
}

std::vector<Sample> ServiceClients::interpret(const Answer& answer) {
  Client& client = clients_.at(answer.node);
  const zonequake::Observation& seen = answer.observation;
  // The answer with which the hub starts every series has no time of an agent.
  if (log_ == nullptr || seen.at_mono_ns() == 0) return client.window.unknown(answer.at);
  const Nanos shift = answer.at - mono_from_ns(seen.at_mono_ns());
  const zonequake::ServiceReport report = service_report_in(seen);
  if (std::chrono::abs(shift - client.shift) > kClockStep) {
    client.shift = shift;
    has_changed_ = !stages_.empty();
  }
  RequestBatch batch;
  if (!report.other_page().empty())
    log_->add_other_page(spec_.name, {redacted_excerpt(report.other_page()), report.ends_on_login()}, answer.at);
  for (const auto& interval : report.intervals()) {
    batch.intervals.push_back(recorded_interval(spec_.name, client.planned.node, interval, shift));
  }
  std::ranges::stable_sort(batch.intervals, {}, &RequestInterval::from_mono_ns);
  std::vector<Sample> samples;
  for (auto first = batch.intervals.begin(); first != batch.intervals.end();) {
    const auto last =
        std::ranges::upper_bound(batch.intervals, first->from_mono_ns, {}, &RequestInterval::from_mono_ns);
    std::ranges::move(client.window.add({first, last}), std::back_inserter(samples));
    first = last;
  }
  if (!samples.empty()) client.is_sending = true;
  for (const auto& failure : report.failures()) add_failure(client, failure, shift, batch);
  add_writes(client, report, shift, batch);
  if (const ServiceStage* const fault = first_fault(); spec_.checks_writes() && !earlier_.are_chosen() &&
                                                       fault != nullptr &&
                                                       answer.at >= fault->from + kTimeToReportWrite) {
    earlier_.choose(cutoff_for(fault->from), batch.writes);
    has_changed_ = true;
  }
  log_->add(std::move(batch));
  if (const auto& turn = report.turn(); report.has_turn())
    log_->end_turn(turn.number(), turn.has_failure() ? recorded_failure(client, turn.failure(), shift).text() : "");
  if (seen.outcome() == zonequake::Observation::FAILED) return client.window.unknown(answer.at);
  return samples;
}

FailedRequest ServiceClients::recorded_failure(const Client& client, const zonequake::ServiceReport::Failure& reported,
                                               Nanos shift) const {
  return {.service = spec_.name,
          .node = client.planned.node,
          .kept = reported.kept(),
          .at_mono_ns = reported.at_mono_ns() + shift.count(),
          .cause = static_cast<FailureCause>(reported.cause()),
          .status = reported.status(),
          .peer = printable_excerpt(reported.peer()),
          .detail = redacted_excerpt(reported.detail()),
          .step = printable_excerpt(reported.step())};
}

void ServiceClients::add_failure(Client& client, const zonequake::ServiceReport::Failure& reported, Nanos shift,
                                 RequestBatch& batch) const {
  if (!zonequake::ServiceReport::Cause_IsValid(reported.cause())) return;
  FailedRequest failure = recorded_failure(client, reported, shift);
  const MonoTime at = mono_from_ns(failure.at_mono_ns);
  if (failure.cause == FailureCause::kNotSent) client.is_sending = false;
  client.last_failure = failure.text();
  MonoTime& next = client.next_example[{failure.cause, failure.status}];
  if (at < next) return;
  next = at + kBetweenExamples;
  batch.failures.push_back(std::move(failure));
}

void ServiceClients::add_writes(const Client& client, const zonequake::ServiceReport& report, Nanos shift,
                                RequestBatch& batch) {
  const ServiceStage* const fault = first_fault();
  for (const zonequake::ServiceReport::Write& reported : report.writes()) {
    if (!zonequake::ServiceReport::Write::Outcome_IsValid(reported.outcome())) continue;
    ServiceWrite write{.service = spec_.name,
                       .node = client.planned.node,
                       .unique = printable_excerpt(reported.unique()),
                       .step = printable_excerpt(reported.step()),
                       .outcome = static_cast<WriteOutcome>(reported.outcome()),
                       .from_mono_ns = reported.from_mono_ns() + shift.count(),
                       .until_mono_ns = reported.until_mono_ns() + shift.count(),
                       .peer = printable_excerpt(reported.peer()),
                       .must_be_read = reported.must_be_read(),
                       .copies = reported.has_copies() ? std::optional(reported.copies()) : std::nullopt,
                       .detail = redacted_excerpt(reported.detail()),
                       .is_partly_found = reported.is_partly_found()};
    for (const std::string& value : reported.unique_values()) {
      if (unique_values_.insert(write.step + " " + value).second) continue;
      repeats_[{write.unique, write.step}] = redacted_excerpt(value);
      if (stages_.empty()) repeat_in_baseline_ = redacted_excerpt(value);
    }
    if (const auto repeat = repeats_.find({write.unique, write.step}); repeat != repeats_.end())
      write.repeats = repeat->second;
    const MonoTime at = mono_from_ns(write.until_mono_ns);
    earlier_.offer(write, reported, cutoff_for(fault == nullptr ? at : fault->from));
    earlier_.replace(write);
    batch.writes.push_back(std::move(write));
  }
  earlier_.follow(report.read_back(), batch.writes);
  if (!spec_.checks_writes() || report.intervals().empty()) return;
  const zonequake::ServiceReport::ReadBack& reported = report.read_back();
  ReadBackState state{.is_proven = !report.has_read_back() || reported.is_proven(),
                      .problem = redacted_excerpt(reported.problem()),
                      .pending = reported.pending(),
                      .has_begun = !report.has_read_back() || reported.has_pending(),
                      .not_removed = reported.not_removed(),
                      .reads_earlier = reported.reads_earlier()};
  if (!repeat_in_baseline_.empty()) {
    state.is_proven = false;
    state.problem = fmt::format("got {} for two writes, although that must be unique", repeat_in_baseline_);
  }
  batch.read_backs[{spec_.name, client.planned.node}] = std::move(state);
}

std::string ServiceClients::trouble(NodeId node) const {
  const Client& client = clients_.at(node);
  if (client.is_sending && !client.window.has_failure()) return "";
  return fmt::format("{}{}: {}", spec_.name, node == kController ? "" : " from " + client.planned.node,
                     client.last_failure);
}

}  // namespace zq
