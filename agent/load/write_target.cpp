#include "agent/load/write_target.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "agent/os/clocks.h"

namespace zq {

Status wait_for(std::vector<pollfd>& sockets, MonoTime deadline, const std::stop_token& stop, const char* store) {
  while (true) {
    if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
    const MonoTime now = mono_now();
    if (now >= deadline) return fail(ErrorCode::kTimeout, "{} did not respond in time", store);
    const int ready = ::poll(sockets.data(), sockets.size(), poll_timeout(std::min(deadline, now + kStopCheck)));
    if (ready > 0) return {};
    if (ready < 0 && errno != EINTR) return fail_errno(errno, "poll");
  }
}

Result<QueryResult> http_exchange(HttpClient& client, const zonequake::HttpQuery& request, MonoTime deadline,
                                  const std::stop_token& stop, KeptConnection* kept) {
  const auto transfer = client.start(request, client.names(), deadline - mono_now(), {}, {.kept = kept});
  client.perform();
  while (!transfer->result() && mono_now() < deadline) {
    if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
    client.wait({}, std::min(deadline, mono_now() + kStopCheck));
    client.perform();
  }
  QueryResult result = transfer->result() ? std::move(*transfer->result()) : transfer->time_out();
  if (result.outcome == zonequake::Observation::ANSWER) return result;
  return fail(ErrorCode::kUnavailable, "{}: {}", zonequake::Observation::Outcome_Name(result.outcome), result.error);
}

std::string prefix_below(const std::string& root, const std::string& name) {
  if (!name.starts_with(root)) return {};
  const auto first = name.find('/', root.size());
  const auto second = first == std::string::npos ? first : name.find('/', first + 1);
  return second == std::string::npos ? std::string() : name.substr(0, second + 1);
}

std::string table_for_prefix(const std::string& prefix) {
  return fmt::format("zonequake_{:016x}", std::hash<std::string>{}(prefix));
}

const WriteStore& store_of_protocol(StoreProtocol protocol) {
  if (protocol == StoreProtocol::kMysql) return kMysqlStore;
  return protocol == StoreProtocol::kRedis ? kRedisServerStore : kPatroniStore;
}

}  // namespace zq
