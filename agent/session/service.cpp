#include "agent/session/service.h"

#include <fmt/ranges.h>
#include <grpc/grpc_security_constants.h>
#include <netinet/in.h>

#include "agent.grpc.pb.h"
#include "agent/api/address_codec.h"
#include "agent/api/identity.h"
#include "agent/api/process_codec.h"
#include "agent/api/protocol.h"
#include "agent/api/tls.h"
#include "agent/base/list.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/clocks.h"
#include "agent/os/file.h"
#include "agent/os/names.h"
#include "agent/os/proc.h"
#include "agent/os/thread.h"
#include "agent/query/engine.h"
#include "agent/session/allowance.h"
#include "agent/session/describe.h"
#include "agent/session/observer.h"
#include "agent/session/path_counter.h"

namespace zq {
namespace {

constexpr Nanos kBatchEach = std::chrono::milliseconds(50);
constexpr Nanos kVerifyEach = std::chrono::seconds(5);  // recheck of a client's certificate
constexpr int kMostNames = 1'000;                       // per LookUp request
constexpr std::uint32_t kLongestLookUpMs = 60'000;

grpc::StatusCode status_code(ErrorCode code) {
  switch (code) {
    case ErrorCode::kInput:
      return grpc::StatusCode::INVALID_ARGUMENT;
    case ErrorCode::kRefused:
    case ErrorCode::kNotFound:
    case ErrorCode::kExists:
      return grpc::StatusCode::FAILED_PRECONDITION;
    case ErrorCode::kUnavailable:
      return grpc::StatusCode::UNAVAILABLE;
    case ErrorCode::kTimeout:
      return grpc::StatusCode::DEADLINE_EXCEEDED;
    case ErrorCode::kCancelled:
      return grpc::StatusCode::ABORTED;  // not CANCELLED: gRPC uses that for an agent's exit
    case ErrorCode::kKernel:
    case ErrorCode::kInternal:
      break;
  }
  return grpc::StatusCode::INTERNAL;
}

grpc::Status to_status(const Error& error) { return {status_code(error.code), error.message}; }

template <class T>
grpc::Status answer(Result<T> result, T* reply) {
  if (!result) return to_status(result.error());
  *reply = std::move(*result);
  return grpc::Status::OK;
}

zonequake::LookUpReply look_up(const zonequake::LookUpRequest& request) {
  zonequake::LookUpReply reply;
  for (const FoundName& found : look_up_names({request.names().begin(), request.names().end()},
                                              std::chrono::milliseconds(request.timeout_ms()))) {
    zonequake::HostName& name = *reply.add_names();
    name.set_name(found.name);
    name.set_error(found.error);
    for (const IpAddress& address : found.addresses) name.add_addresses(address.to_string());
  }
  return reply;
}

// Converts user input to one line without terminal control sequences.
std::string in_one_line(std::string text) {
  replace_all(text, "\n", " ");
  return to_plain_text(text);
}

// Formats a command for the audit log: "load faults: 2 packet faults, stop of unit web.service".
std::string with_faults(std::string_view command, int entries, const auto& actions) {
  std::vector<std::string> faults;
  if (entries > 0) faults.push_back(fmt::format("{} packet faults", entries));
  for (const ProcessAction& action : read_process_actions(actions).value_or(std::vector<ProcessAction>{})) {
    add_once(faults, to_string(action));
  }
  return fmt::format("{}{}{}", command, faults.empty() ? "" : ": ", fmt::join(faults, ", "));
}

// The effect of a command on the node, which decides who may send it.
enum class Effect {
  kHarms,     // only the run's controller, with a certificate that is still valid
  kHarmless,  // only the run's controller; no certificate check, so healing needs no disk
  kEndsRun,   // any operator; the run's controller is notified
};

class AgentService final : public zonequake::Agent::Service {
 public:
  AgentService(Session& session, ServiceSettings settings) : session_(session), settings_(std::move(settings)) {}

  grpc::Status Describe(grpc::ServerContext* context, const zonequake::DescribeRequest* request,
                        zonequake::DescribeReply* reply) override {
    // A newer controller gets a reply, so that it can name this agent's version when it refuses it.
    if (request->protocol() < kProtocol) {
      return {grpc::StatusCode::INVALID_ARGUMENT, fmt::format("cannot serve a controller of protocol {}: this agent "
                                                              "(version {}) uses protocol {}; upgrade the controller",
                                                              request->protocol(), ZQ_VERSION, kProtocol)};
    }
    std::vector<IpAddress> peers;
    for (const auto& bytes : request->peers()) {
      const auto peer = read_address(bytes, "peers");
      if (!peer) return to_status(peer.error());
      peers.push_back(*peer);
    }
    const std::chrono::milliseconds listen(request->listen_ms());
    std::set<std::uint32_t> exempt_ports(request->exempt_ports().begin(), request->exempt_ports().end());
    exempt_ports.insert(static_cast<std::uint32_t>(*settings_.control_port));
    const auto describe = [&]() -> Result<zonequake::DescribeReply> {
      if (!request->brief()) return describe_node(peers, settings_.load_program, listen, exempt_ports);
      zonequake::DescribeReply brief;
      brief.set_boot_id(current_boot_id().value_or(""));
      return brief;
    };
    if (auto status = read_only(*context, describe, reply); !status.ok()) return status;
    if (const Status here = session_.network().check(); !here) {
      reply->add_missing(here.error().message);
    }
    describe_units(*request, *reply);
    reply->set_protocol(kProtocol);
    reply->set_node(settings_.node);
    reply->set_read_only(!settings_.permissions->admit(*context, Role::kOperator));
    session_.name_holder(*reply);
    if (const auto halt = session_.last_halt()) {
      if (!halt->is_lifted) reply->set_halted(halt->to_string());
      reply->mutable_last_halt()->set_why(halt->why);
      reply->mutable_last_halt()->set_by(halt->by);
      reply->mutable_last_halt()->set_ago_ns(wall_now_ns() - halt->at_wall_ns);
    }
    if (const auto pem = read_file(settings_.identity)) {
      if (const auto own = read_certificate(*pem)) reply->set_certificate_days(own->days_left());
    }
    return grpc::Status::OK;
  }
  grpc::Status LookUp(grpc::ServerContext* context, const zonequake::LookUpRequest* request,
                      zonequake::LookUpReply* reply) override {
    if (request->names_size() > kMostNames || request->timeout_ms() > kLongestLookUpMs) {
      return {grpc::StatusCode::INVALID_ARGUMENT,
              fmt::format("cannot resolve {} names within {} ms: a request may have {} names, {} ms",
                          request->names_size(), request->timeout_ms(), kMostNames, kLongestLookUpMs)};
    }
    return read_only(*context, [&] { return look_up(*request); }, reply);
  }
  grpc::Status MeasurePaths(grpc::ServerContext* context, const zonequake::PathsRequest* request,
                            zonequake::PathsReply* reply) override {
    const auto caller = admit(*context, request->run().run(), Effect::kHarmless);
    return caller ? answer(session_.measure_paths(*request), reply) : to_status(caller.error());
  }
  grpc::Status ReadConnections(grpc::ServerContext* context, const zonequake::ConnectionsRequest* request,
                               zonequake::ConnectionsReply* reply) override {
    const auto sample = [&] { return session_.read_connections(*request, [&] { return context->IsCancelled(); }); };
    if (request->step() == zonequake::ConnectionsRequest::WATCH) return read_only(*context, sample, reply);
    const auto caller = admit(*context, request->run().run(), Effect::kHarmless);
    return caller ? answer(sample(), reply) : to_status(caller.error());
  }
  grpc::Status ReadEvidence(grpc::ServerContext* context, const zonequake::EvidenceRequest* request,
                            zonequake::EvidenceReply* reply) override {
    return read_only(*context, [&] { return session_.read_evidence(*request); }, reply);
  }

  grpc::Status Arm(grpc::ServerContext* context, const zonequake::ArmRequest* request,
                   zonequake::ArmReply* reply) override {
    const auto arm = [&](const Caller& caller) {
      return session_.arm(
          *request,
          request->control_is_cut() ? std::nullopt : control_exemption(context->peer(), *settings_.control_port),
          caller.is_local ? "" : caller.to_string(), caller.is_local ? "" : caller.identity.name);
    };
    return command(*context, "arm", request->run().run(), arm, reply);
  }
  grpc::Status ChangeAddressMap(grpc::ServerContext* context, const zonequake::AddressMapRequest* request,
                                zonequake::AddressMapReply* reply) override {
    const auto change = [&](const Caller&) { return session_.change_address_map(*request); };
    return command(*context, "change the address map", request->run().run(), change, reply);
  }
  grpc::Status Load(grpc::ServerContext* context, const zonequake::LoadRequest* request,
                    zonequake::LoadReply* reply) override {
    const auto load = [&](const Caller&) { return session_.load(*request); };
    return command(*context, with_faults("load faults", request->schedule().entries_size(), request->processes()),
                   request->run().run(), load, reply);
  }
  grpc::Status Heal(grpc::ServerContext* context, const zonequake::HealRequest* request,
                    zonequake::HealReply* reply) override {
    const auto heal = [&](const Caller&) { return session_.heal(*request); };
    return command(*context, "heal", request->run().run(), heal, reply, Effect::kHarmless);
  }
  grpc::Status Disarm(grpc::ServerContext* context, const zonequake::DisarmRequest* request,
                      zonequake::DisarmReply* reply) override {
    const auto disarm = [&](const Caller&) {
      postpone_capability_tests();
      return session_.disarm(*request);
    };
    return command(*context, "disarm", request->run().run(), disarm, reply, Effect::kEndsRun);
  }
  grpc::Status MeasureThroughput(grpc::ServerContext* context, const zonequake::ThroughputRequest* request,
                                 zonequake::ThroughputReply* reply) override {
    const auto measure = [&](const Caller&) { return session_.measure_throughput(*request); };
    return command(*context, "measure throughput", request->run().run(), measure, reply);
  }
  grpc::Status ControlProcesses(grpc::ServerContext* context, const zonequake::ProcessRequest* request,
                                zonequake::ProcessReply* reply) override {
    const auto control = [&](const Caller&) { return session_.control_processes(*request); };
    if (request->actions().empty()) {
      return read_only(*context, [&] { return session_.control_processes(*request); }, reply);
    }
    return command(*context, with_faults("control processes", 0, request->actions()), request->run().run(), control,
                   reply);
  }
  grpc::Status FollowLogs(grpc::ServerContext* context, const zonequake::FollowLogsRequest* request,
                          zonequake::FollowLogsReply* reply) override {
    const std::vector<std::string> names(request->names().begin(), request->names().end());
    const auto follow = [&](const Caller& caller) -> Result<zonequake::FollowLogsReply> {
      ZQ_TRY(const auto logs, session_.logs_of(request->run()));
      const LogRule rule = std::bind_front(&Permissions::check_log, settings_.permissions, caller, names);
      ZQ_RETURN_IF_ERROR(logs->follow(names, rule));
      return zonequake::FollowLogsReply();
    };
    return command(*context, fmt::format("follow logs: {}", fmt::join(names, ", ")), request->run().run(), follow,
                   reply);
  }
  grpc::Status ReadLogs(grpc::ServerContext* context, const zonequake::LogsRequest* request,
                        zonequake::LogsReply* reply) override {
    const auto report = [&](const Caller&) -> Result<zonequake::LogsReply> {
      ZQ_TRY(const auto logs, session_.logs_of(request->run()));
      return logs->report(*request);
    };
    return command(*context, "read logs", request->run().run(), report, reply);
  }
  grpc::Status Halt(grpc::ServerContext* context, const zonequake::HaltRequest* request,
                    zonequake::HaltReply* reply) override {
    const auto halt = [&](const Caller& caller) {
      return session_.halt(in_one_line(request->why()), caller.to_string());
    };
    return command(*context, "halt: " + request->why(), "", halt, reply, Effect::kEndsRun);
  }
  grpc::Status Resume(grpc::ServerContext* context, const zonequake::ResumeRequest* request,
                      zonequake::ResumeReply* reply) override {
    const auto resume = [&](const Caller&) { return session_.resume(); };
    return command(*context, "resume: " + request->why(), "", resume, reply);
  }

  grpc::Status Heartbeat(grpc::ServerContext* context,
                         grpc::ServerReaderWriter<zonequake::BeatReply, zonequake::Beat>* stream) override {
    Allowance::Share share(of_observers_);
    if (const auto caller = admit_to_read(*context, share); !caller) return to_status(caller.error());
    zonequake::Beat beat;
    PathCounter paths(std::bind_front(&Session::measure_paths, &session_));
    while (stream->Read(&beat)) {
      // Authorise every heartbeat, so that a controller that loses its authorisation cannot keep its run alive.
      const auto caller = admit_to_read(*context, share);
      if (!caller) return to_status(caller.error());
      const bool may_hold = caller->is_operator() && check_owner(*caller, beat.run().run());
      auto reply = session_.beat(beat, mono_now(), may_hold);
      if (!reply) return to_status(reply.error());
      if (may_hold) paths.answer(beat, *reply);
      reply->set_sent_mono_ns(to_ns(mono_now()));
      if (!stream->Write(*reply)) break;
    }
    return grpc::Status::OK;
  }

  grpc::Status Observe(grpc::ServerContext* context,
                       grpc::ServerReaderWriter<zonequake::ObservationBatch, zonequake::QuerySet>* stream) override {
    Allowance::Share share(of_observers_);
    const auto limits = settings_.permissions->limits();
    const auto caller = admit_to_read(*context, share);
    if (!caller) {
      audit(*context, "query", "", to_status(caller.error()));
      return to_status(caller.error());
    }
    zonequake::QuerySet set;
    if (!stream->Read(&set)) return grpc::Status::OK;
    auto query_session = take_query_session(*context, set, share);
    std::vector<std::string> audited;  // audit entries already written, so as not to repeat them
    const auto audit_queries = [&](const Status& outcome) {
      std::vector<std::string> entries = audit_entries_of(set);
      std::erase_if(entries, [&](const std::string& activity) { return contains(audited, activity); });
      if (entries.empty()) return;
      audited.insert(audited.end(), entries.begin(), entries.end());
      audit(*context, fmt::format("query: {}", fmt::join(entries, ", ")), set.run().run(),
            outcome ? grpc::Status::OK : to_status(outcome.error()));
    };
    if (!query_session) {
      audit_queries(std::unexpected(query_session.error()));
      return to_status(query_session.error());
    }
    Observer& observer = (*query_session)->observer;
    std::stop_source ended;
    Status refused;  // why the request-reading thread ended; set before it exits
    struct {
      Mutex mutex;
      zonequake::QuerySet queries ZQ_GUARDED_BY(mutex);
    } running;
    Thread reader([&] {
      do {
        const MutexLock lock(running.mutex);
        refused = may_observe(*context, set, share).transform([](const Caller&) {});
        audit_queries(refused);
        if (!refused || set.hangs_up()) break;
        running.queries = set;
        observer.keep_only(set);
        (*query_session)->engine.set_queries(set);
      } while (stream->Read(&set));
      ended.request_stop();
    });
    // Rechecking permissions needs its own thread, because a client that does not read blocks this one in Write().
    const Thread warden([&] {
      watch_rights(*context, limits, ended.get_token(), [&](const Caller& now) {
        const MutexLock lock(running.mutex);
        return now.identity == caller->identity && settings_.permissions->check(now, running.queries);
      });
    });
    while (!ended.stop_requested()) {
      const auto batch = observer.take(ended.get_token());
      // Always send query results once they are dequeued: a disconnecting controller reads until the stream ends.
      if (batch.ByteSizeLong() == 0 || !stream->Write(batch)) break;
      if (!observer.keeps_all()) sleep_unless_stopped(kBatchEach, ended.get_token());
    }
    // A controller that no longer reads may still keep its side of the stream open.
    if (!ended.stop_requested()) context->TryCancel();
    reader.join();
    if (refused && set.hangs_up()) refused = session_.begin_disconnection(set.run(), std::move(*query_session));
    return refused ? grpc::Status::OK : to_status(refused.error());
  }

 private:
  // Returns a new QuerySession, or the existing one if the controller reconnects after a planned disconnection.
  Result<std::shared_ptr<QuerySession>> take_query_session(const grpc::ServerContext& context,
                                                           const zonequake::QuerySet& set, Allowance::Share& share) {
    ZQ_TRY(const Caller caller, may_observe(context, set, share));
    if (set.resumes()) return session_.end_disconnection(set.run());
    auto query_session =
        std::make_shared<QuerySession>(settings_.load_program, settings_.permissions->connect_rule(caller));
    session_.track_clients(set.run(), query_session);
    return query_session;
  }
  Result<Caller> may_observe(const grpc::ServerContext& context, const zonequake::QuerySet& set,
                             Allowance::Share& share) {
    // Disconnecting and reconnecting control the node's faults, so they require the run's operator.
    const Role least = set.hangs_up() || set.resumes() ? Role::kOperator : Role::kObserver;
    ZQ_TRY(Caller caller, settings_.permissions->admit(context, least));
    if (!caller.is_operator()) ZQ_RETURN_IF_ERROR(share.cover(set));
    ZQ_RETURN_IF_ERROR(check_trust(context));
    ZQ_RETURN_IF_ERROR(session_.may_observe(set.run()));
    if (least == Role::kOperator) ZQ_RETURN_IF_ERROR(check_owner(caller, set.run().run()));
    ZQ_RETURN_IF_ERROR(settings_.permissions->check(caller, set));
    return caller;
  }
  // Cancels the call when its certificate becomes invalid, or when reloaded limits no longer allow it.
  void watch_rights(grpc::ServerContext& context, std::shared_ptr<const NodeLimits> limits,
                    const std::stop_token& ended, const auto& is_allowed) const {
    while (true) {
      limits = settings_.permissions->await_limits(limits, kVerifyEach, ended);
      if (ended.stop_requested()) return;
      const auto caller = settings_.permissions->admit(context, Role::kObserver);
      if (!caller || !check_trust(context) || !is_allowed(*caller)) return context.TryCancel();
    }
  }
  // TLS verifies a certificate only in the handshake, but a connection may outlive the certificate or its CA.
  [[nodiscard]] Status check_trust(const grpc::ServerContext& context) const {
    std::string shown;
    for (const char* name : {GRPC_X509_PEM_CERT_PROPERTY_NAME, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME}) {
      const auto peer = context.auth_context();
      if (!peer) break;
      for (const grpc::string_ref& pem : peer->FindPropertyValues(name)) shown.append(pem.data(), pem.size());
    }
    if (shown.empty()) return {};  // a unix socket
    // Like gRPC, keep trusting the peer while the identity file cannot be read.
    const auto own = read_file(settings_.identity);
    return own && read_certificate(*own) ? verify_certificate(shown, *own) : Status{};
  }
  // Only the run's operator may change its faults, or its result would be wrong. Local root cannot be prevented
  // anyway.
  Status check_owner(const Caller& caller, const std::string& run) {
    const auto by = session_.armed_by(run);
    if (!by || caller.is_local || *by == caller.identity.name) return {};
    return fail(ErrorCode::kRefused, "run {} does not belong to {}; 'zonequake halt' ends it", run,
                caller.identity.name);
  }
  Result<Caller> admit_to_read(const grpc::ServerContext& context, Allowance::Share& share) {
    ZQ_TRY(Caller caller, settings_.permissions->admit(context, Role::kObserver));
    if (!caller.is_operator()) ZQ_RETURN_IF_ERROR(share.cover());
    return caller;
  }
  Result<Caller> admit(const grpc::ServerContext& context, const std::string& run, Effect effect) {
    ZQ_TRY(Caller caller, settings_.permissions->admit(context, Role::kOperator));
    if (effect != Effect::kEndsRun) ZQ_RETURN_IF_ERROR(check_owner(caller, run));
    if (effect == Effect::kHarms) ZQ_RETURN_IF_ERROR(check_trust(context));
    return caller;
  }
  void audit(const grpc::ServerContext& context, std::string_view what, const std::string& run,
             const grpc::Status& outcome) const {
    const auto caller = Caller::of(context);
    const std::string who = caller ? caller->to_string() : context.peer();
    const std::string came_of_it = outcome.ok() ? "done" : outcome.error_message();
    if (settings_.permissions->admit(context, Role::kOperator)) {
      session_.audit().add({who, what, run, came_of_it});
    } else {
      session_.audit().add_sparingly({who, what, run, came_of_it});
    }
  }
  // Handles a read-only request.
  template <class Reply>
  grpc::Status read_only(const grpc::ServerContext& context, const auto& answer_it, Reply* reply) {
    Allowance::Share share(of_observers_);
    const auto caller = admit_to_read(context, share);
    return caller ? answer(Result<Reply>(answer_it()), reply) : to_status(caller.error());
  }
  // Handles a request that requires an operator, and records it in the audit log.
  template <class Reply>
  grpc::Status command(const grpc::ServerContext& context, std::string_view what, const std::string& run,
                       const auto& obey, Reply* reply, Effect effect = Effect::kHarms) {
    const auto caller = admit(context, run, effect);
    grpc::Status status = caller ? answer(obey(*caller), reply) : to_status(caller.error());
    audit(context, what, run, status);
    return status;
  }

  Session& session_;
  const ServiceSettings settings_;
  Allowance of_observers_;
};

}  // namespace

std::optional<GateExemption> control_exemption(const std::string& peer, int control_port) {
  if (control_port == 0 || !peer.starts_with("ipv")) return std::nullopt;
  std::string endpoint = peer.substr(peer.find(':') + 1);  // after "ipv4:" or "ipv6:"
  replace_all(endpoint, "%5B", "[");
  replace_all(endpoint, "%5D", "]");
  const auto address = IpAddress::parse(split_host_port(endpoint).value_or(HostPort{}).host);
  if (!address) return std::nullopt;
  return GateExemption{.prefix = IpPrefix::host(*address),
                       .any_address = false,
                       .protocol = IPPROTO_TCP,
                       .port = static_cast<std::uint16_t>(control_port)};
}

std::unique_ptr<grpc::Service> make_service(Session& session, ServiceSettings settings) {
  return std::make_unique<AgentService>(session, std::move(settings));
}

}  // namespace zq
