#include "agent/session/permissions.h"

#include <fmt/ranges.h>
#include <fnmatch.h>
#include <grpc/grpc_security_constants.h>

#include <algorithm>
#include <array>
#include <optional>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "agent/query/cloud_secrets.h"
#include "agent/query/engine.h"

namespace zq {
namespace {

bool matches(const std::vector<std::string>& patterns, const std::string& name, int flags = 0) {
  return std::ranges::any_of(
      patterns, [&](const std::string& pattern) { return ::fnmatch(pattern.c_str(), name.c_str(), flags) == 0; });
}

bool covers(const IpPrefix& outer, const IpPrefix& inner) {
  return outer.mapped_length() <= inner.mapped_length() && outer.contains(inner.address());
}

bool is_exempt(const IpPrefix& address, const std::vector<GateExemption>& exemptions) {
  return std::ranges::any_of(exemptions, [&](const GateExemption& exemption) {
    return !exemption.any_address && exemption.protocol == 0 && exemption.port == 0 &&
           covers(exemption.prefix, address);
  });
}

// A GET on Docker's socket can read any container's files. These paths only return the state of a cluster.
bool queries_state(const zonequake::HttpQuery& request) {
  constexpr std::array<std::string_view, 9> kPaths{"/_ping", "/containers/json", "/health", "/info",   "/metrics",
                                                   "/nodes", "/services",        "/tasks",  "/version"};
  return contains(kPaths, parse_url(request.url()).path);
}

// These headers could smuggle a second request into the body, or override the method on some servers.
bool has_misleading_header(const zonequake::HttpQuery& request) {
  constexpr std::array kHeaders{"content-length", "transfer-encoding", "x-http-method", "x-http-method-override",
                                "x-method-override"};
  return std::ranges::any_of(kHeaders, [&](const char* name) { return has_header(request, name); });
}

// Returns whether the request is read-only.
bool is_reading(const zonequake::HttpQuery& request) {
  return (request.method().empty() || request.method() == "GET" || request.method() == "HEAD") &&
         request.body().empty() && !has_misleading_header(request) &&
         (request.unix_socket().empty() || queries_state(request));
}

// Returns what the `commands` allowlist must contain for the request, or an empty string if nothing. Unix sockets
// often grant root access and reveal secrets, and observers must not change anything.
std::string command_of(const zonequake::HttpQuery& request, Role role) {
  const bool is_observer = role < Role::kOperator;
  if (!request.unix_socket().empty()) {
    return is_observer || !is_reading(request) ? request.unix_socket() : "";
  }
  return is_observer && !is_reading(request) ? request.url() : "";
}

// One of the node's allowlists, with its key under [limits].
struct Allowlist {
  const char* key;
  std::vector<std::string> NodeLimits::* entries;
};
constexpr Allowlist kCommandList{"commands", &NodeLimits::commands};
constexpr Allowlist kRootCommandList{"root_commands", &NodeLimits::root_commands};
constexpr Allowlist kSecretFileList{"secret_files", &NodeLimits::secret_files};

// A program, file, socket, URL or address that an allowlist must contain.
struct NeededEntry {
  std::string name;
  Allowlist list = kCommandList;

  // Returns why the node refuses its use, or an empty string.
  [[nodiscard]] std::string refusal(const NodeLimits& limits) const {
    if (contains(limits.*list.entries, name)) return "";
    return fmt::format("this node does not let controllers use {}: add it to '{}' under [limits] in its {}", name,
                       list.key, kConfigurationPath);
  }
};

// Returns whether a ZooKeeper four-letter command only reads the server's state.
bool is_harmless(const std::string& word) {
  constexpr std::array<std::string_view, 10> kWords{"conf", "cons", "dump", "envi", "isro",
                                                    "mntr", "ruok", "srvr", "stat", "wchs"};
  return contains(kWords, word);
}

std::vector<NeededEntry> entries_needed_by(const zonequake::Query& query, Role role) {
  std::vector<NeededEntry> needed;
  switch (query.what_case()) {
    case zonequake::Query::kExec:
      if (query.exec().argv().empty()) break;
      needed.push_back({query.exec().argv(0), query.exec().unprivileged() ? kCommandList : kRootCommandList});
      break;
    case zonequake::Query::kHttp:
      needed.push_back({command_of(query.http(), role)});
      break;
    case zonequake::Query::kStream:
      needed.push_back({command_of(query.stream().request(), role)});
      break;
    case zonequake::Query::kLoad:
      for (const auto& request : query.load().requests()) needed.push_back({command_of(request, role)});
      for (const auto& [variable, path] : query.load().secret_files()) needed.push_back({path, kSecretFileList});
      if (const auto& program = query.load().client().command(); !program.empty()) needed.push_back({program[0]});
      break;
    case zonequake::Query::kFourLetter:
      if (!is_harmless(query.four_letter().word())) needed.push_back({query.four_letter().word()});
      break;
    default:
      break;
  }
  for (const auto& step : query.service().journey().steps()) {
    for (const auto* const part : {&step, &step.read_back(), &step.remove()})
      needed.push_back({command_of(part->http(), role)});
  }
  std::erase_if(needed, [](const NeededEntry& entry) { return entry.name.empty(); });
  return needed;
}

const zonequake::HttpQuery& request_of(const zonequake::Query& query) {
  return query.has_stream() ? query.stream().request() : query.http();
}

// Returns what the query does that only operators may do, or an empty string. Programs get the caller's arguments.
std::string_view operator_only_action(const zonequake::Query& query) {
  if (query.has_load()) return "run the client of an experiment";
  if (query.has_exec()) return "run a program";
  if (query.has_service()) return "run the client of a service";
  for (const auto& instance : query.instances().instances()) {
    if (!instance.headers().empty()) return "send headers to an app's instances";
  }
  const zonequake::HttpQuery& request = request_of(query);
  if (is_reading(request)) return "";
  if (!request.unix_socket().empty())
    return "send a Unix socket anything but the known read-only queries of cluster state";
  if (has_misleading_header(request)) return "override an HTTP request's body length or method by a header";
  if (request.follow_redirects()) return "follow redirects with methods other than GET and HEAD";
  // The caller controls name resolution, so an allowed name could point to any host.
  return IpAddress::parse(parse_url(request.url()).host)
             ? ""
             : "send methods other than GET and HEAD to a host name; write the host's address in the URL";
}

// Formats a request for the audit log: "POST http://db.example/put at 10.0.0.1".
std::string describe_request(const zonequake::HttpQuery& request, const PinnedNames& names) {
  const Url target = parse_url(request.url());
  std::string activity =
      fmt::format("{} {}{}", request.method().empty() ? "GET" : request.method(), target.server, target.path);
  if (!request.unix_socket().empty() || IpAddress::parse(target.host)) return activity;
  for (const IpAddress& address : names.addresses_of(target.host)) activity += " at " + address.to_string();
  return activity;
}

// Returns the caller's role under the node's configuration, or nullopt if that lists controllers but not the caller.
std::optional<Role> role_of(const Identity& caller, const NodeLimits& limits) {
  if (limits.controllers.empty()) return caller.role;
  const auto listed = std::ranges::find(limits.controllers, caller.name, &Identity::name);
  if (listed == limits.controllers.end()) return std::nullopt;
  return std::min(caller.role, listed->role);
}

// Returns the times of the first and the last planned fault event, if there are any.
std::optional<std::pair<MonoTime, MonoTime>> span_of(const FaultSchedule& schedule,
                                                     const std::vector<ProcessAction>& actions) {
  std::vector<MonoTime> instants;
  for (const ScheduleEntry& entry : schedule.entries) {
    for (const FaultSegment& segment : entry.segments) {
      instants.push_back(schedule.start + segment.window.from);
      instants.push_back(schedule.start + segment.window.until);
    }
  }
  for (const ProcessAction& action : actions) {
    if (action.at != MonoTime{}) instants.push_back(action.at);
  }
  if (instants.empty()) return std::nullopt;
  const auto [first, last] = std::ranges::minmax(instants);
  return std::pair(first, last);
}

}  // namespace

std::vector<std::string> audit_entries_of(const zonequake::QuerySet& queries) {
  std::vector<std::string> entries;
  const PinnedNames names = names_of(queries);
  for (const zonequake::Query& query : queries.queries()) {
    if (query.has_load()) {
      const auto& arguments = query.load().arguments();  // they hold no secrets
      add_once(entries, fmt::format("client {}", fmt::join(arguments, " ")));
    }
    const zonequake::HttpQuery& request = request_of(query);
    if (query.has_service()) {
      const double rate = query.service().fresh_rate() + query.service().kept_rate();
      add_once(entries, fmt::format("{:g} requests a second for {}", rate, query.id()));
    }
    for (const auto& step : query.service().journey().steps()) {
      for (const auto* const sent : {&step.http(), &step.remove().http()}) {
        if (!is_reading(*sent)) add_once(entries, describe_request(*sent, PinnedNames()));
      }
    }
    if (!is_reading(request)) add_once(entries, describe_request(request, query.as_client() ? PinnedNames() : names));
    if (!request.unix_socket().empty()) add_once(entries, request.unix_socket());
    for (const NeededEntry& entry : entries_needed_by(query, Role::kOperator)) add_once(entries, entry.name);
  }
  return entries;
}

std::string Caller::to_string() const {
  return is_local ? identity.name : fmt::format("{} at {}", identity.name, address);
}

void Permissions::replace(NodeLimits limits) {
  const MutexLock lock(mutex_);
  limits_ = std::make_shared<const NodeLimits>(std::move(limits));
  replaced_.notify_all();
}

std::shared_ptr<const NodeLimits> Permissions::await_limits(const std::shared_ptr<const NodeLimits>& known,
                                                            Nanos timeout, const std::stop_token& stop) const {
  MutexLock lock(mutex_);
  replaced_.wait_for(lock, stop, timeout, [&]() ZQ_REQUIRES(mutex_) { return limits_ != known; });
  return limits_;
}

std::shared_ptr<const NodeLimits> Permissions::limits() const {
  const MutexLock lock(mutex_);
  return limits_;
}

Result<Caller> Caller::of(const grpc::ServerContextBase& context) {
  Caller caller{.identity = {Role::kOperator, "root"}, .is_local = true, .address = context.peer()};
  // Only root can connect to the sockets of listener.h.
  if (caller.address.starts_with("unix:")) return caller;
  caller.is_local = false;
  std::optional<Identity> shown;
  for (const grpc::string_ref& uri : context.auth_context()->FindPropertyValues(GRPC_PEER_URI_PROPERTY_NAME)) {
    if (!shown) shown = read_identity({uri.data(), uri.size()});
  }
  if (!shown) {
    return fail(ErrorCode::kRefused, "{} presented no controller certificate", caller.address);
  }
  caller.identity = std::move(*shown);
  return caller;
}

Result<Caller> Permissions::admit(const grpc::ServerContextBase& context, Role least) const {
  ZQ_TRY(Caller caller, Caller::of(context));
  if (caller.is_local) return caller;
  const auto role = role_of(caller.identity, *limits());
  if (!role) {
    return fail(ErrorCode::kRefused, "{} is not an authorised controller of this node; add a [[controller]] to its {}",
                caller.identity.name, kConfigurationPath);
  }
  caller.identity.role = *role;
  if (caller.identity.role >= least) return caller;
  return fail(ErrorCode::kRefused, "permission denied for {}: this requires an {}, and {} is an {}",
              caller.identity.name, zq::to_string(least), caller.identity.name, zq::to_string(caller.identity.role));
}

bool Permissions::is_still_operator(const std::string& name) const {
  return name.empty() || role_of({Role::kOperator, name}, *limits()) == Role::kOperator;
}

Status Permissions::check(const Caller& caller, const zonequake::QuerySet& queries) const {
  if (caller.is_local) return {};
  const auto limits = this->limits();
  for (const zonequake::Query& query : queries.queries()) {
    if (const std::string_view activity = operator_only_action(query); !activity.empty() && !caller.is_operator()) {
      return fail(ErrorCode::kRefused,
                  "permission denied: {} has the read-only role 'observer', and the agent requires an operator to {}",
                  caller.identity.name, activity);
    }
    for (const NeededEntry& entry : entries_needed_by(query, caller.identity.role)) {
      if (const std::string why = entry.refusal(*limits); !why.empty()) return fail(ErrorCode::kRefused, "{}", why);
    }
  }
  return {};
}

ConnectRule Permissions::connect_rule(const Caller& caller) const {
  if (caller.is_local) return {};
  const bool is_observer = !caller.is_operator();
  return [this, is_observer](const IpAddress& address) -> std::string {
    if (!is_cloud_metadata_address(address) && !(is_observer && address.means_this_machine())) return {};
    return NeededEntry{address.to_string()}.refusal(*limits());
  };
}

Status Permissions::check(const ArmOrder& order) const {
  const auto limits = this->limits();
  for (const IpPrefix& spared : limits->spared) {
    if (is_exempt(spared, order.exempt)) continue;
    const auto meant = std::ranges::find_if(order.address_map,
                                            [&](const MappedPrefix& entry) { return entry.prefix.overlaps(spared); });
    if (meant == order.address_map.end() && order.external.outside == 0) continue;
    return fail(ErrorCode::kRefused,
                "this node protects {} ('spare' under [limits]), which the run could affect; add [[exempt]] "
                "with prefix = \"{}\" to the cluster file",
                spared.to_string(), spared.to_string());
  }
  return {};
}

Status Permissions::check(const FaultSchedule& schedule, const std::vector<ProcessAction>& actions,
                          bool power_is_lost) const {
  const auto limits = this->limits();
  const auto span = span_of(schedule, actions);
  if (const Nanos length = span ? span->second - span->first : Nanos{0};
      limits->longest_fault && length > *limits->longest_fault) {
    return fail(ErrorCode::kRefused,
                "faults would last {}, and this node allows {} at most ('longest_fault' in its {})",
                format_duration(length), format_duration(*limits->longest_fault), kConfigurationPath);
  }
  if (limits->units.empty()) return {};
  for (const ProcessAction& action : actions) {
    const bool on_node = power_is_lost || !action.disk.empty();
    if (!action.pod.empty() && !on_node) continue;  // unit_rule() checks the pod's cgroup
    const std::string name = on_node ? "" : action.unit.empty() ? action.cgroup : action.unit;
    if (matches(limits->units, name)) continue;
    return fail(ErrorCode::kRefused, "this node does not allow {}; 'units' under [limits] in its {} must list {}",
                to_string(action), kConfigurationPath,
                name.empty() ? "\"*\", because the whole node is affected" : name);
  }
  return {};
}

UnitRule Permissions::unit_rule() const {
  return [limits = limits()](const ProcessAction& action, const std::string& unit) -> Status {
    if (limits->units.empty() || matches(limits->units, unit)) return {};
    return fail(ErrorCode::kRefused,
                "this node does not allow {}, which would also affect {}; add that unit to 'units' under "
                "[limits] in its {}",
                to_string(action), unit, kConfigurationPath);
  };
}

Status Permissions::check_log(const Caller& caller, const std::vector<std::string>& requested,
                              const std::string& name) const {
  const auto permitted = limits()->logs.value_or(caller.is_local ? requested : std::vector<std::string>());
  if (matches(permitted, name, FNM_PATHNAME | FNM_PERIOD | FNM_NOESCAPE)) return {};
  return fail(ErrorCode::kRefused, "this node does not let runs read {}; 'logs' under [limits] in its {} must list it",
              name, kConfigurationPath);
}

Status Permissions::check_disconnection(const FaultSchedule& schedule, MonoTime until) const {
  const Nanos most = limits()->longest_fault.value_or(kLongestDisconnection);
  const auto faults = span_of(schedule, {});
  const Nanos length = until - (faults ? faults->first : mono_now());
  if (length <= most) return {};
  return fail(ErrorCode::kRefused,
              "the faults would disconnect this node from the controller for {}, and it allows {} at most; "
              "shorten them, or raise 'longest_fault' in its {}",
              format_duration(length), format_duration(most), kConfigurationPath);
}

std::optional<Nanos> Permissions::longest_fault() const { return limits()->longest_fault; }

}  // namespace zq
