#include "controller/platforms/testbed/readiness.h"

#include <thread>

#include "agent/base/ip.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/os/netns.h"
#include "agent/os/unique_fd.h"
#include "agent/os/unix_socket.h"
#include "agent/query/dispatch.h"
#include "controller/site/files.h"

namespace zq::testbed {
namespace {

constexpr auto kAttempt = std::chrono::seconds(1);
constexpr auto kPause = std::chrono::milliseconds(50);

// Parses "10.66.1.1:2379" or "[fd66::1]:2379" into the host and port of a query.
template <class Query>
Status read_endpoint(std::string_view target, Query& query) {
  const auto endpoint = split_host_port(target);
  if (!endpoint) return fail(ErrorCode::kInput, "'{}' is not ADDRESS:PORT", target);
  ZQ_TRY(const IpAddress address, IpAddress::parse(endpoint->host));
  query.set_host(address.to_string());
  query.set_port(endpoint->port);
  return {};
}

Result<zonequake::Query> network_query(const ReadyCheck& check) {
  const std::string_view target = check.target.front();
  zonequake::Query query;
  if (check.kind == "tcp") {
    ZQ_RETURN_IF_ERROR(read_endpoint(target, *query.mutable_tcp()));
  } else if (check.kind == "four_letter") {  // "ADDRESS:PORT/WORD"
    const auto slash = target.find('/');
    if (slash == std::string_view::npos) {
      return fail(ErrorCode::kInput, "'{}' is not ADDRESS:PORT/WORD", target);
    }
    ZQ_RETURN_IF_ERROR(read_endpoint(target.substr(0, slash), *query.mutable_four_letter()));
    query.mutable_four_letter()->set_word(std::string(target.substr(slash + 1)));
  } else if (target.starts_with("unix:")) {  // "unix:SOCKET:/PATH"
    const auto colon = target.find(":/", 5);
    if (colon == std::string_view::npos) {
      return fail(ErrorCode::kInput, "'{}' is not unix:SOCKET:/PATH", target);
    }
    query.mutable_http()->set_unix_socket(std::string(target.substr(5, colon - 5)));
    query.mutable_http()->set_url(fmt::format("http://localhost{}", target.substr(colon + 1)));
  } else if (target.starts_with("http://")) {
    query.mutable_http()->set_url(std::string(target));
  } else {
    return fail(ErrorCode::kInput, "readiness URL '{}' must start with http:// or unix:", target);
  }
  return query;
}

// Runs the query with the agent's code and returns the response body.
Result<std::string> response_to(const zonequake::Query& query, MonoTime deadline) {
  QueryResult result = attempt_until(query, deadline);
  if (result.outcome != zonequake::Observation::ANSWER) return fail(ErrorCode::kUnavailable, "{}", result.error);
  if (query.has_http() && result.status != 200) {
    return fail(ErrorCode::kUnavailable, "HTTP status {}", result.status);
  }
  return std::move(result.body);
}

Result<std::string> run_command(const ReadyCheck& check, const Layout& layout) {
  const std::string output = layout.steps_dir() + "/ready.out";
  ZQ_RETURN_IF_ERROR(write_file(output, ""));
  const std::vector<std::string> env{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"};
  const SpawnRequest request{check.target,       env,    check.netns, layout.steps_cgroup(),
                             layout.steps_dir(), output, output,      layout.etc_dir()};
  ZQ_TRY(const int code, run_program(request, kAttempt));
  if (code != 0) return fail(ErrorCode::kUnavailable, "the command's exit code is {}", code);
  return read_file(output);
}

Result<std::string> attempt(const ReadyCheck& check, const Layout& layout) {
  const std::string& target = check.target.front();
  if (check.kind == "command") return run_command(check, layout);
  if (check.kind == "file") {
    if (path_exists(target)) return std::string();
    return fail(ErrorCode::kUnavailable, "{} does not exist", target);
  }
  if (check.kind == "unix") {
    ZQ_TRY(const auto listener, who_listens(target));
    if (!listener || !listener->user) return fail(ErrorCode::kUnavailable, "the socket accepts no connection");
    return std::string();
  }
  ZQ_TRY(const zonequake::Query query, network_query(check));
  return response_to(query, mono_now() + kAttempt);
}

// Runs the readiness check once. Returns kUnavailable with the reason if the process is not ready.
Status check_once(const ReadyCheck& check, const Layout& layout) {
  const auto work = [&]() -> Status {
    ZQ_TRY(const std::string answer, attempt(check, layout));
    if (answer.find(check.contains) != std::string::npos) return {};
    return fail(ErrorCode::kUnavailable, "the answer does not contain '{}'", check.contains);
  };
  if (check.netns.empty() || check.kind == "command") return work();
  ZQ_TRY(const UniqueFd netns, open_netns(check.netns));
  return in_netns(netns.get(), work);
}

}  // namespace

Status wait_ready(const std::vector<StartedProcess>& started, const Layout& layout, const std::stop_token& stop) {
  const MonoTime begin = mono_now();
  std::vector<const StartedProcess*> waiting;
  for (const StartedProcess& entry : started) {
    if (entry.launch->ready) waiting.push_back(&entry);
  }
  while (!waiting.empty()) {
    for (auto it = waiting.begin(); it != waiting.end();) {
      if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
      const Launch& launch = *(*it)->launch;
      const Status status = check_once(*launch.ready, layout);
      if (status) {
        it = waiting.erase(it);
        continue;
      }
      const std::string& log = launch.request.output;
      if (status.error().code != ErrorCode::kUnavailable) {
        return std::unexpected(
            Error(status.error())
                .with_context(fmt::format("the readiness check of {} on {}", launch.name, launch.node)));
      }
      if (!is_alive((*it)->identity)) {
        return fail(ErrorCode::kUnavailable, "{} on {} has exited; its output: {}", launch.name, launch.node,
                    excerpt_of(log));
      }
      if (mono_now() - begin > launch.ready->timeout) {
        return fail(ErrorCode::kTimeout, "{} on {} is not ready after {}: {}; its output: {}", launch.name, launch.node,
                    format_duration(launch.ready->timeout), status.error().message, excerpt_of(log));
      }
      ++it;
    }
    if (!waiting.empty()) std::this_thread::sleep_for(kPause);
  }
  return {};
}

}  // namespace zq::testbed
