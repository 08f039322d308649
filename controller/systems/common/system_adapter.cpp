#include "controller/systems/common/system_adapter.h"

#include <algorithm>

#include "agent/base/assert.h"
#include "controller/systems/common/bounds.h"
#include "controller/systems/common/text.h"

namespace zq {
namespace {

using Outcome = zonequake::Observation;

}  // namespace

std::vector<Sample> SystemAdapter::interpret(const Answer& answer) {
  const auto handler = handlers_.find({answer.node, answer.query});
  return handler == handlers_.end() ? std::vector<Sample>() : handler->second(answer);
}

std::string SystemAdapter::version() const { return fmt::format("{}", fmt::join(versions_, ", ")); }

void SystemAdapter::add_bounds(Facts& facts) const {
  for (const auto& [name, bound] : bounds()) facts.bounds[{system_, name}] = bound.seconds;
}

zonequake::Query& SystemAdapter::add(NodeQuery query, Handler take) {
  handlers_[{query.node, query.query.id()}] = std::move(take);
  query.query.set_backs_off(true);
  return queries_.emplace_back(std::move(query)).query;
}

zonequake::Query& SystemAdapter::change_query(NodeId node, std::string_view name) {
  for (std::size_t i = positions_.size(); i < queries_.size(); ++i)
    positions_[{queries_[i].node, queries_[i].query.id()}] = i;
  const std::size_t position = positions_.at({node, fmt::format("{}/{}", system_, name)});
  changed_.insert(position);
  return queries_[position].query;
}

std::vector<NodeQuery> SystemAdapter::take_changed_queries() {
  std::vector<NodeQuery> changed;
  for (const std::size_t position : std::exchange(changed_, {})) changed.push_back(queries_[position]);
  return changed;
}

void SystemAdapter::note_contact(const Contact& contact) {
  if (contact.from == contact.to) return;
  const auto [last, is_first] = last_contact_.try_emplace({contact.from, contact.to}, contact.after);
  if (!is_first && contact.after < last->second + std::chrono::seconds(1)) return;
  last->second = contact.after;
  contacts_.push_back(contact);
}

void SystemAdapter::leave_out(std::string_view name) {
  ZQ_ASSERT(positions_.empty());
  const std::string id = fmt::format("{}/{}", system_, name);
  std::erase_if(queries_, [&](const NodeQuery& query) { return query.query.id() == id; });
}

void SystemAdapter::add_tcp_rto_queries(const SystemSpec& system, const std::vector<SystemNode>& nodes) {
  for (const SystemNode& node : nodes) {
    if (system.is_in_pods()) {
      rto_max_[node.id] = kTcpRtoMax;
      continue;
    }
    zonequake::Query& query =
        add_query(node, "tcp", std::chrono::seconds(30), std::chrono::seconds(3), &SystemAdapter::tcp);
    set_command(query, {"/bin/cat", "/proc/sys/net/ipv4/tcp_rto_max_ms"});
    query.mutable_exec()->set_unprivileged(true);
  }
}

std::vector<Sample> SystemAdapter::tcp(const Answer& answer, const SystemNode& node) {
  if (answer.observation.outcome() != Outcome::ANSWER) return {};
  // Kernels without this sysctl use the constant TCP_RTO_MAX.
  const auto milliseconds = read_answer(answer, parse_whole_number, 0);
  rto_max_[node.id] = milliseconds ? *milliseconds / 1000 : kTcpRtoMax;
  return {};
}

std::optional<double> SystemAdapter::rto_max() const {
  std::optional<double> longest;
  for (const auto& [node, seconds] : rto_max_) {
    longest = std::max(longest.value_or(0), seconds);
  }
  return longest;
}

std::vector<Sample> SystemAdapter::make_samples(
    const Answer& answer, const SystemNode& node,
    std::initializer_list<std::pair<const char*, std::optional<double>>> signals, SeriesValues others,
    Unnamed unnamed) {
  for (const auto& [signal, value] : signals) others[node_series(signal, node, system_)] = value;
  return series_.settle(answer, others, unnamed);
}

std::optional<double> SystemAdapter::listens(const SystemNode& node, const zonequake::Observation& seen) {
  if (seen.was_accepted()) return processes_[node.id].is_down ? std::optional(1.0) : std::nullopt;
  return seen.outcome() == Outcome::TIMED_OUT ? std::nullopt : answers(seen);
}

SeriesValues SystemAdapter::process_series(const SystemNode& node, std::optional<double> up) {
  ServerProcess& process = processes_[node.id];
  if (up == 1 && process.is_down) ++process.restarts;
  if (up == 0) process.identity.clear();  // or identify_process() counts the same restart again
  if (up) process.is_down = *up == 0;
  return {{node_series(signals::kProcessUp, node, system_), up},
          {node_series(signals::kProcessRestarts, node, system_), up ? std::optional(process.restarts) : std::nullopt}};
}

void SystemAdapter::identify_process(const SystemNode& node, const std::string& identity) {
  if (identity.empty()) return;
  ServerProcess& process = processes_[node.id];
  if (!process.identity.empty() && process.identity != identity) ++process.restarts;
  process.identity = identity;
}

SeriesId SystemAdapter::member_series(const std::string& signal, const SystemNode& member,
                                      const SystemNode& seen_by) const {
  SeriesId id = node_series(signal, member, system_);
  id.second["seen_by"] = seen_by.name;
  return id;
}

SeriesId SystemAdapter::instance_series(const std::string& app, const std::string& zone, const std::string& state,
                                        const std::string& source, const SystemNode& seen_by) const {
  return {signals::kAppInstances, Labels{{"app", app},
                                         {"zone", zone},
                                         {"state", state},
                                         {"source", source},
                                         {"system", system_},
                                         {"seen_by", seen_by.name}}};
}

SeriesId SystemAdapter::waiting_series(const std::string& app, const SystemNode& seen_by) const {
  return {signals::kAppWaiting, Labels{{"app", app}, {"system", system_}, {"seen_by", seen_by.name}}};
}

zonequake::HttpQuery& address_to(zonequake::HttpQuery& request, const HttpEndpoint& endpoint, std::string_view path) {
  request.set_url(endpoint.base + std::string(path));
  request.set_unix_socket(endpoint.unix_socket);
  return request;
}

zonequake::HttpQuery& set_http_request(zonequake::Query& query, const HttpEndpoint& endpoint, std::string_view path) {
  return address_to(*query.mutable_http(), endpoint, path);
}

void set_command(zonequake::Query& query, const std::vector<std::string>& arguments) {
  for (const std::string& word : arguments) query.mutable_exec()->add_argv(word);
}

void post_json(zonequake::HttpQuery& request, std::string_view body) {
  request.set_method("POST");
  request.set_body(std::string(body));
  (*request.mutable_headers())["Content-Type"] = "application/json";
  (*request.mutable_headers())["Accept"] = "application/json";
}

bool is_ok(const zonequake::Observation& seen) { return seen.outcome() == Outcome::ANSWER && seen.status() == 200; }

std::optional<double> answers(const zonequake::Observation& seen) {
  switch (seen.outcome()) {
    case Outcome::ANSWER:
      return 1;
    case Outcome::REFUSED:
    case Outcome::TIMED_OUT:
      return 0;
    default:
      return std::nullopt;
  }
}

std::optional<double> succeeds(const zonequake::Observation& seen) {
  if (seen.outcome() == Outcome::TIMED_OUT) return 0;
  if (seen.outcome() != Outcome::ANSWER) return std::nullopt;
  return seen.status() == 0 ? 1 : 0;
}

}  // namespace zq
