#include "controller/systems/described/adapter.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/plan/evaluate.h"
#include "controller/systems/common/bounds.h"
#include "controller/systems/common/json.h"

namespace zq::described {
namespace {

using nlohmann::json;
using zonequake::Observation;
using Use = Reading::Use;

// A longer timeout is in the wrong unit, and would make a fault last for days.
constexpr double kLongestTimeout = 24 * 3600;

std::unexpected<Error> wrong_form(const json& result, std::string_view expected) {
  return fail(ErrorCode::kInput, "the result is {:.100}; expected {}", result.dump(), expected);
}

// Converts a result to the value of a signal. No signal is negative.
Result<std::optional<double>> signal_value(const json& result, const SignalInfo& signal) {
  if (result.is_null()) return std::nullopt;
  if (result == true || result == 1) return 1;
  if (result == false || result == 0) return 0;
  if (signal.most == 1) return wrong_form(result, "true or false");
  if (result.is_number() && result > 0) return result.get<double>();
  return wrong_form(result, "a number, 0 or more");
}

// Returns the hosts in a name, an address, HOST:PORT or a URL, or in an array of them.
std::vector<std::string> hosts_in(const json& entry, const char* key) {
  std::vector<std::string> hosts;
  for (const json& element : entry.contains(key) ? entry[key] : json()) {  // a string iterates as itself
    if (!element.is_string()) continue;
    const auto text = element.get<std::string>();
    hosts.push_back(IpAddress::parse(text) ? text : host_of_address(text));
  }
  return hosts;
}

std::string id_in(const json& entry) { return entry.contains("id") ? entry["id"].dump() : ""; }

// Returns the labels that an entry of a list must give. If one were missing, the entry would belong to a series that
// no expectation selects.
Result<Labels> labels_in(const json& entry, const SignalInfo& signal) {
  Labels labels;
  for (const std::string_view label : signal.labels) {
    if (label == "node" || label == "zone" || label == "system" || label == "seen_by") continue;
    const std::optional<std::string> text = json_string(entry, {label});
    if (!text) return wrong_form(entry, fmt::format("objects with a string '{}'", label));
    labels.emplace(label, *text);
  }
  return labels;
}

bool is_zero_in_silence(const Reading& reading) {
  return signals::is_liveness(reading.name) || signals::is_service(reading.name);
}

bool is_success(const QuerySpec& query, int status) { return query.http.empty() ? status == 0 : status / 100 == 2; }

// Returns the server's or the command's own words for a query that went wrong. Returns an empty string after a success,
// and after silence, which is a fact about the server.
std::string error_in(const Observation& seen, const QuerySpec& query) {
  const bool is_from_agent = seen.at_mono_ns() != 0;  // unlike the answer with which a run begins
  if (seen.outcome() == Observation::FAILED && is_from_agent) return seen.error();
  if (seen.outcome() != Observation::ANSWER || is_success(query, seen.status())) return "";
  const std::string text(first_line(seen.error().empty() ? seen.body() : seen.error()));
  return fmt::format("{} {}: {:.200}", query.http.empty() ? "exit code" : "HTTP", seen.status(), to_plain_text(text));
}

// An error's body lacks the fields that an expression compares, which would turn "unknown" into "false". Rejected
// credentials say nothing about the system at all.
bool reads_status(const Reading& reading, const QuerySpec& query, int status) {
  if (is_success(query, status)) return true;
  if (status == 401 || status == 403) return false;
  return is_zero_in_silence(reading) || signals::is_acceptance(reading.name);
}

}  // namespace

Result<std::unique_ptr<DescribedAdapter>> DescribedAdapter::make(const Cluster& cluster, const SystemSpec& system) {
  ZQ_TRY(Evaluator evaluator, Evaluator::make(cluster, system));
  if (!evaluator.file.has_tls) ZQ_RETURN_IF_ERROR(refuse_tls(system));
  std::unique_ptr<DescribedAdapter> adapter(new DescribedAdapter(std::move(evaluator), apps_of(cluster, system)));
  for (const SystemNode& node : adapter->nodes_) ZQ_RETURN_IF_ERROR(adapter->add_queries_on(node));
  return adapter;
}

DescribedAdapter::DescribedAdapter(Evaluator evaluator, std::vector<std::string> apps)
    : SystemAdapter(evaluator.system.name, evaluator.nodes),
      evaluator_(std::move(evaluator)),
      apps_(std::move(apps)),
      member_nodes_(nodes_) {
  for (const BoundSpec& bound : evaluator_.file.bounds) needs_rto_ |= contains(bound.time.variables(), kTcpRtoMaxName);
  if (needs_rto_) add_tcp_rto_queries(evaluator_.system, nodes_);
}

Status DescribedAdapter::add_queries_on(const SystemNode& node) {
  std::set<std::string> signals;
  for (const QuerySpec& spec : evaluator_.file.queries) {
    if (!spec.role.empty() && !node.has_role(spec.role)) continue;
    for (const Reading& reading : spec.readings) {
      progress_[&reading].query = &spec;
      if (reading.use == Use::kMode) modes_.try_emplace(reading.name);
      if (reading.use != Use::kSignal || signals.insert(reading.name).second) continue;
      if (contains(find_signal(reading.name)->labels, "component")) continue;
      return fail(ErrorCode::kInput, "{}: two queries on node {} give {}; combine their answers with 'keep'",
                  reading.value.position.to_string(), node.name, reading.name);
    }
    zonequake::Query& query = add(new_query(node, system_ + "/" + spec.name, spec.every, spec.timeout),
                                  [this, &spec, &node](const Answer& answer) { return read({answer, spec, node}); });
    query.set_timed(spec.uses_kept);  // an unchanged answer may then have another meaning
    // A pause after a slow failure would count as a part of the outage.
    query.set_backs_off(std::ranges::none_of(spec.readings, signals::is_service, &Reading::name));
    const auto connect = [&](auto& message, const std::string& endpoint) -> Status {
      ZQ_TRY(const HostPort target, parse_host_port(evaluator_.system, evaluator_.expand(endpoint, node)));
      message.set_host(target.host);
      message.set_port(target.port);
      return {};
    };
    if (!spec.tcp.empty()) {
      ZQ_RETURN_IF_ERROR(connect(*query.mutable_tcp(), spec.tcp));
    } else if (spec.command.empty()) {
      ZQ_TRY(*query.mutable_http(), evaluator_.request(spec, node, evaluator_.context(node)));
    } else {
      for (const std::string& word : spec.command) query.mutable_exec()->add_argv(evaluator_.expand(word, node));
      query.mutable_exec()->set_unprivileged(!spec.as_root);
      if (!spec.as_root || !spec.env.empty()) *query.mutable_exec()->mutable_login() = evaluator_.login(spec.env, node);
      if (!spec.endpoint.empty()) ZQ_RETURN_IF_ERROR(connect(*query.mutable_exec(), spec.endpoint));
    }
  }
  return {};
}

void DescribedAdapter::stop_writing() {
  SystemAdapter::stop_writing();
  std::erase_if(progress_, [](const auto& entry) { return entry.second.query->name == kUpdateQuery; });
}

std::vector<Sample> DescribedAdapter::read(Turn turn) {
  const Observation& seen = turn.answer.observation;
  const bool is_answer = seen.outcome() == Observation::ANSWER;
  json context = evaluator_.context(turn.node);
  if (is_answer) context.update(jq_input(seen));
  if (turn.query.uses_kept) context["kept"] = kept_;
  const std::string input = context.dump();
  const JqText& when = turn.query.when;
  Result<json> usable = is_answer && !when.value.empty() ? evaluate(when, input) : json(true);
  if (usable && *usable != true) usable = fail(ErrorCode::kInput, "'when' is {:.100}", usable->dump());
  trace_.clear();
  const std::string error = error_in(seen, turn.query);
  bool gave_signal = false;
  for (const Reading& reading : turn.query.readings) {
    Result<json> result = usable ? result_of(reading, turn, input) : usable;
    if (const Status taken = take(reading, result.value_or(json()), turn); !taken) {
      result = std::unexpected(taken.error());
      (void)take(reading, json(), turn);
    }
    if (result && result->is_null()) result = fail(ErrorCode::kInput, "the result is null");
    Progress& progress = progress_.at(&reading);
    progress.has_value |= is_answer && result;
    progress.was_answered |= is_answer;
    if (is_answer == progress.was_answered && !progress.has_value) {
      const std::string& cause = result ? seen.error() : result.error().message;
      progress.why_not = turn.node.name + ": " + (error.empty() ? cause : error);
    }
    gave_signal |= reading.use == Use::kSignal && result;
    trace_.emplace_back(reading.name, std::move(result));
  }
  note_error(turn, gave_signal);
  requested_[{turn.node.id, &turn.query}] = turn.answer.at - Nanos{seen.took_ns()};
  return series_.settle(turn.answer, turn.values);
}

void DescribedAdapter::note_error(const Turn& turn, bool gave_signal) {
  const bool owes_signal = std::ranges::any_of(
      turn.query.readings, [](const Reading& reading) { return reading.use == Use::kSignal && !reading.optional; });
  const NodeQueryKey key{turn.node.id, &turn.query};
  errors_.erase(key);
  if (gave_signal || !owes_signal) return;
  if (std::string error = error_in(turn.answer.observation, turn.query); !error.empty())
    errors_[key] = std::move(error);
}

// A server that is down, or whose role is not to serve clients, cannot answer every query.
std::vector<ObserverProblem> DescribedAdapter::failing_queries() const {
  if (errors_.empty()) return {};
  std::set<std::optional<NodeId>> excused;
  for (const Member& member : members()) {
    if (!member.serves) excused.insert(member.node);
  }
  std::vector<ObserverProblem> all;
  for (const auto& [key, error] : errors_) {
    const auto& [node, query] = key;
    if (is_down(node) || excused.contains(node)) continue;
    all.push_back({fmt::format("the query '{}' of {} fails on {}: {}", query->name, system_,
                               find_node(nodes_, node)->name, error)});
  }
  return all;
}

Result<json> DescribedAdapter::evaluate(const JqText& expression, const std::string& input) {
  Result<json> result = evaluator_.evaluate(expression, input);
  if (!result && result.error().code != ErrorCode::kInput) exceeded_.insert(result.error().message);
  return result;
}

Result<json> DescribedAdapter::result_of(const Reading& reading, const Turn& turn, const std::string& input) {
  const Observation& seen = turn.answer.observation;
  if (seen.outcome() == Observation::ANSWER) {
    if (!turn.query.when.value.empty() || reads_status(reading, turn.query, seen.status()))
      return evaluate(reading.value, input);
    return fail(ErrorCode::kInput, "the status is {}, which only a query with 'when' reads", seen.status());
  }
  const bool refused = seen.outcome() == Observation::REFUSED;
  if (refused || seen.outcome() == Observation::TIMED_OUT) {
    const JqText& own = refused ? reading.refused : reading.timed_out;
    if (!own.value.empty()) return evaluate(own, input);
    const std::optional<double> value = reading.name == signals::kProcessUp ? listens(turn.node, seen) : 0;
    if (value && is_zero_in_silence(reading)) return json(*value > 0);
  }
  return fail(ErrorCode::kUnavailable, "no answer: {}", first_line(seen.error()));
}

Status DescribedAdapter::take(const Reading& reading, const json& result, Turn& turn) {
  if (reading.per_node && turn.answer.observation.outcome() == Observation::ANSWER)
    (reading.use == Use::kMode ? modes_ : timeouts_)[reading.name].expected.insert(turn.node.id);
  // The other facts change rarely, so they keep their last known value.
  if (result.is_null() && reading.use != Use::kSignal && reading.use != Use::kKeep) return {};
  switch (reading.use) {
    case Use::kSignal:
      return take_signal(*find_signal(reading.name), result, turn);
    case Use::kMembers:
      return take_members(result, turn);
    case Use::kKeep:
      kept_[turn.query.name][turn.node.name] = result;
      break;
    case Use::kVersion:
      if (!result.is_string()) return wrong_form(result, "a string");
      versions_.insert(result.get<std::string>());
      break;
    case Use::kProcessId:
      identify_process(turn.node, result.dump());
      break;
    case Use::kMemberId:
      member_nodes_.learn(result.dump(), turn.node);
      break;
    case Use::kTimeout:
      if (!result.is_number() || result < 0 || result > kLongestTimeout)
        return wrong_form(result, "a number of seconds, up to one day");
      timeouts_[reading.name].values[turn.node.id] = result.get<double>();
      break;
    case Use::kMode:
      if (!result.is_boolean()) return wrong_form(result, "true or false");
      modes_[reading.name].values[turn.node.id] = result.get<bool>() ? 1 : 0;
      break;
    case Use::kDataBytes:
      if (!result.is_number()) return wrong_form(result, "a number");
      data_bytes_ = result.get<double>();
      break;
    case Use::kContacts:
      if (!result.is_array()) return wrong_form(result, "[{node, seconds_ago}, ...]");
      take_contacts(result, turn);
  }
  return {};
}

Status DescribedAdapter::take_signal(const SignalInfo& signal, const json& result, Turn& turn) {
  if (contains(signal.labels, "seen_by")) return take_list(signal, result, turn);
  ZQ_TRY(const std::optional<double> value, signal_value(result, signal));
  SeriesId id = node_series(std::string(signal.name), turn.node, system_);
  if (contains(signal.labels, "component")) id.second["component"] = turn.query.name;
  turn.values[id] = value;
  if (signal.name == signals::kProcessUp) turn.values.merge(process_series(turn.node, value));
  const SystemTraits& traits = evaluator_.file.kind.traits;
  if (signal.name == (traits.masters     ? signals::kMasterLeads
                      : traits.scheduler ? signals::kSchedulerLeads
                                         : signals::kCoordinatorLeads))
    leads_[turn.node.id] = value;
  return {};
}

Status DescribedAdapter::take_list(const SignalInfo& signal, const json& list, Turn& turn) {
  const auto series = [&](const SystemNode& node, Labels labels) {
    labels.merge(member_series("", node, turn.node).second);
    SeriesId id{signal.name, Labels()};
    for (const std::string_view label : signal.labels) id.second.emplace(label, labels[std::string(label)]);
    return id;
  };
  const bool is_count = signal.most > 1, of_apps = contains(signal.labels, "app");
  SeriesValues& previous = lists_[{turn.node.id, signal.name}];
  SeriesValues values = previous;
  // These series always exist, so that an aggregate does not take missing data for zero.
  for (const SystemNode& node : nodes_) {
    for (const std::string& app : of_apps ? apps_ : std::vector<std::string>{""})
      values[series(node, {{"app", app}, {"state", "running"}, {"source", "scheduler"}})];
  }
  for (auto& [id, value] : values) value = zero_if(is_count && list.is_array());
  if (!list.is_null() && !list.is_array()) return wrong_form(list, "an array");
  bool names_a_node = false;
  for (const json& entry : list) {
    if (!entry.contains("value")) return wrong_form(entry, "objects with labels and a 'value'");
    ZQ_TRY(const std::optional<double> value, signal_value(entry["value"], signal));
    ZQ_TRY(Labels labels, labels_in(entry, signal));
    if (of_apps && !contains(apps_, labels["app"])) continue;
    const SystemNode* const node = contains(signal.labels, "zone") ? node_in(entry) : &turn.node;
    names_a_node = names_a_node || node != nullptr;
    if (is_count) {
      labels["zone"] = zone_of(node);
      add_count(values, series(node != nullptr ? *node : turn.node, labels), value);
    } else if (node != nullptr) {
      values[series(*node, labels)] = value;
    }
  }
  if (list.is_array() && !of_apps && !names_a_node) return wrong_form(list, "a 'node' that is in the cluster file");
  previous = values;
  turn.values.merge(values);
  return {};
}

const SystemNode* DescribedAdapter::node_in(const json& entry) const {
  if (const SystemNode* const node = member_nodes_.of(id_in(entry))) return node;
  const std::optional<NodeId> id = member_nodes_.member(hosts_in(entry, "node"), {}).node;
  return id ? find_node(nodes_, *id) : nullptr;
}

Status DescribedAdapter::take_members(const json& list, const Turn& turn) {
  if (!list.is_array()) return wrong_form(list, "[{node, ...}, ...]");
  std::vector<ListedMember> all;
  for (const json& entry : list) {
    const std::vector<std::string> hosts = hosts_in(entry, "node");
    if (hosts.empty()) return wrong_form(entry, "objects with a 'node'");
    Member member = member_nodes_.member(hosts, {});
    for (const json& role : json_list(entry, {"roles"})) {
      if (role.is_string()) member.roles.push_back(role);
    }
    if (member.roles.empty()) member.roles = {"coordinator"};
    const TopologyLabels where{"label", text_at(entry, {"zone"}), text_at(entry, {"region"})};
    if (!where.zone.empty() || !where.region.empty()) member.where = {where};
    member.id = id_in(entry);
    member.serves = json_bool(entry, {"serves"}).value_or(true);
    constexpr double kLargestQuorum = 1e6;  // keeps the conversion defined
    member.quorum =
        static_cast<std::size_t>(std::clamp(json_number(entry, {"quorum"}).value_or(0), 0.0, kLargestQuorum));
    all.push_back({std::move(member), json_bool(entry, {"votes"}), turn.answer.at,
                   member_nodes_.member(hosts_in(entry, "advertises"), {}).addresses});
  }
  listed_[{turn.node.id, &turn.query}] = std::move(all);
  return {};
}

void DescribedAdapter::take_contacts(const json& list, const Turn& turn) {
  const auto previous = requested_.find({turn.node.id, &turn.query});
  for (const json& entry : list) {
    const SystemNode* const sender = node_in(entry);
    if (sender == nullptr) continue;
    if (const auto age = json_number(entry, {"seconds_ago"}); age >= 0 && age < kLongestTimeout) {
      const MonoTime latest = turn.answer.at - from_seconds(*age);
      note_contact({sender->id, turn.node.id, latest - Nanos{turn.answer.observation.took_ns()}, latest});
    } else if (!entry.contains("seconds_ago") && previous != requested_.end()) {
      note_contact({sender->id, turn.node.id, previous->second, turn.answer.at});
    }
  }
}

std::vector<DescribedAdapter::ListedMember> DescribedAdapter::listed_members() const {
  std::vector<ListedMember> all;
  for (const auto& [source, list] : listed_) all.insert(all.end(), list.begin(), list.end());
  std::ranges::stable_sort(all, {}, &ListedMember::at);
  for (ListedMember& listed : all) {
    const SystemNode* const node = member_nodes_.of(listed.member.id);
    listed.member.is_queried = node != nullptr;
    if (node != nullptr) listed.member.node = node->id;
  }
  return all;
}

std::vector<Member> DescribedAdapter::members() const {
  std::vector<Member> all;
  using Place = std::tuple<std::optional<NodeId>, std::string, std::vector<IpAddress>>;
  std::map<Place, std::size_t> by_place;
  std::map<std::string, std::size_t> by_id;
  for (const ListedMember& listed : listed_members()) {
    const Member& member = listed.member;
    const Place place = member.node ? Place{member.node, {}, {}} : Place{{}, member.name, member.addresses};
    // Entries for the same place are one member, unless their IDs differ.
    std::size_t index = by_place.contains(place) ? by_place.at(place) : all.size();
    if (!member.id.empty()) {
      if (index < all.size() && !all[index].id.empty()) index = all.size();
      index = by_id.emplace(member.id, index).first->second;
    }
    by_place.emplace(place, index);
    Member& merged = index == all.size() ? all.emplace_back(member) : all[index];
    for (const std::string& role : member.roles) add_once(merged.roles, role);
    merged.quorum = std::max(merged.quorum, member.quorum);
    // The newest list counts, since a member may have moved or been promoted.
    if (!member.id.empty()) {
      merged.id = member.id;
      merged.node = member.node;
      merged.is_queried = member.is_queried;
    }
    if (listed.votes) {
      merged.votes = *listed.votes;
      merged.serves = member.serves;
    }
  }
  return all;
}

std::vector<VoterFacts> DescribedAdapter::voters() const {
  const Voters rule = evaluator_.file.kind.traits.voters;
  const std::vector<ListedMember> entries = listed_members();
  std::vector<VoterFacts> all;
  for (const SystemNode& node : nodes_) {
    bool votes = rule == Voters::kAll || (rule == Voters::kMasters && node.has_role("master"));
    if (!votes) continue;
    VoterFacts voter;
    voter.system = system_;
    voter.node = node.id;
    for (const ListedMember& listed : entries) {
      if (listed.member.node != node.id) continue;
      votes = listed.votes.value_or(votes);
      for (const IpAddress& address : listed.advertised) add_once(voter.advertised, address);
    }
    if (votes) all.push_back(std::move(voter));
  }
  return all;
}

std::optional<NodeId> DescribedAdapter::leader() const {
  std::vector<NodeId> claims;
  std::size_t known = 0;
  for (const auto& [node, leads] : leads_) {
    if (leads) ++known;
    if (leads == 1) claims.push_back(node);
  }
  if (claims.size() != 1) return std::nullopt;
  // This is called often, and voters() copies all member lists.
  const bool all_vote = evaluator_.file.kind.traits.voters == Voters::kAll;
  const std::size_t most_voters = all_vote ? nodes_.size() : count_of(nodes_, "master");
  if (2 * known <= most_voters && 2 * known <= voters().size()) return std::nullopt;
  return claims.front();
}

bool DescribedAdapter::Reported::is_complete() const {
  return !values.empty() && std::ranges::all_of(expected, [this](NodeId node) { return values.contains(node); });
}

SystemModes DescribedAdapter::modes() const {
  SystemModes all;
  for (const Option& option : evaluator_.file.options) {
    const std::string key(option.key);
    SystemMode mode{evaluator_.options.flag(key), evaluator_.options.origin(key)};
    if (const auto reported = modes_.find(key); reported != modes_.end()) {
      const std::map<NodeId, double>& values = reported->second.values;
      if (reported->second.is_complete()) mode = {values.begin()->second > 0, SettingOrigin::kLive};
      const auto agrees = [&](const auto& entry) { return (entry.second > 0) == mode.enabled; };
      if (std::ranges::all_of(values, agrees)) all[key] = mode;
    } else if (option.type == Option::Type::kBoolean && mode.origin == SettingOrigin::kUser) {
      all[key] = mode;
    }
  }
  return all;
}

Bounds DescribedAdapter::timeouts() const {
  Bounds all;
  for (const auto& [name, reported] : timeouts_) {
    for (const auto& [node, seconds] : reported.values)
      merge_cautiously(all, {{name, Bound{seconds, describe_origin(SettingOrigin::kLive, system_, "")}}});
  }
  for (const Option& option : evaluator_.file.options) {
    const std::string name = timeout_name(option), key(option.key);
    if (name.empty()) continue;
    if (timeouts_.contains(name) && timeouts_.at(name).is_complete()) {
      all.at(name).origins[key] = SettingOrigin::kLive;
      continue;
    }
    Bound stated = from_option(name, evaluator_.options, key);
    stated.derivation = describe_origin(evaluator_.options.origin(key), system_, key);
    merge_cautiously(all, {{name, stated}});
  }
  return all;
}

Bounds DescribedAdapter::bounds() const {
  Bounds all = timeouts();
  std::map<std::string, double> times{{kPollingDelay, kQueryDelay}};
  if (const auto rto = rto_max()) times[kTcpRtoMaxName] = *rto;
  for (const auto& [name, bound] : all) times[name] = bound.seconds;
  for (const BoundSpec& spec : evaluator_.file.bounds) {
    const auto seconds = evaluate_number(spec.time, times);
    if (!seconds || *seconds < 0) continue;  // a timeout has not been reported yet
    std::vector<std::string> parts{spec.time.text()};
    SettingOrigins origins;
    std::map<std::string, double> maxima = times;
    for (const std::string& name : spec.time.variables()) {
      add_once(parts, fmt::format("{} = {}", name, seconds_text(times.at(name))));
      if (!all.contains(name)) continue;
      origins.insert(all.at(name).origins.begin(), all.at(name).origins.end());
      maxima[name] = all.at(name).maximum();
    }
    times[spec.name] = *seconds;
    all[spec.name] = {*seconds,
                      fmt::format("{}{}{}", spec.reason, spec.reason.empty() ? "" : ": ", fmt::join(parts, "; ")),
                      origins, evaluate_number(spec.time, maxima).value_or(0) - *seconds};
  }
  return all;
}

bool DescribedAdapter::ready() const {
  return (!needs_rto_ || rto_max()) && std::ranges::all_of(progress_, [](const auto& entry) {
           const auto& [reading, progress] = entry;
           const bool is_awaited =
               reading->use == Use::kVersion || reading->use == Use::kTimeout || reading->use == Use::kMode;
           return !is_awaited || progress.has_value || (reading->optional && progress.was_answered);
         });
}

std::vector<ObserverProblem> DescribedAdapter::problems() const {
  std::vector<ObserverProblem> all;
  for (const std::string& error : exceeded_) all.push_back({error, true});
  std::ranges::move(failing_queries(), std::back_inserter(all));
  for (const QuerySpec& query : evaluator_.file.queries) {
    for (const Reading& reading : query.readings) {
      const auto found = progress_.find(&reading);
      if (found == progress_.end() || found->second.has_value || reading.optional) continue;
      const std::string position = reading.value.position.to_string() + ": ";
      std::string why = found->second.why_not;
      replace_all(why, position, "");
      all.push_back({fmt::format("{}{} has no value on any node ({})", position, reading.name, why)});
    }
  }
  return all;
}

void DescribedAdapter::add_facts(Facts& facts) const {
  if (listed_.empty() && !evaluator_.file.kind.member_queries.empty())
    facts.missing.push_back(system_ + ": no member returned the member list");
  add_bounds(facts);
  const Bounds all = bounds();
  for (VoterFacts& voter : voters()) {
    if (all.contains("heartbeat_period")) voter.heartbeat_s = all.at("heartbeat_period").seconds;
    if (all.contains("election_timeout")) voter.election_timeout_s = all.at("election_timeout").seconds;
    facts.voters.push_back(std::move(voter));
  }
  if (data_bytes_) facts.snapshot_bytes[system_] = *data_bytes_;
}

Result<std::unique_ptr<Adapter>> make_described_adapter(const Cluster& cluster, const SystemSpec& system,
                                                        const Options& /*options*/) {
  return DescribedAdapter::make(cluster, system);
}

}  // namespace zq::described
