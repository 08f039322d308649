#include "agent/load/redis/client.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <cerrno>

#include "agent/base/text.h"

namespace zq {
namespace {

// The memory that a server must have left, which is enough for about 10,000 test keys.
constexpr std::uint64_t kRoomForKeys = std::uint64_t{2} << 20;

// Returns a number from the reply to INFO, or 0.
std::uint64_t number_in_info(const std::string& info, const std::string& name) {
  const std::size_t at = info.find("\n" + name + ":");
  if (at == info.npos) return 0;
  return parse_integer<std::uint64_t>(first_line(std::string_view(info).substr(at + name.size() + 2))).value_or(0);
}

std::unexpected<Error> broken(const RedisConnection& connection) {
  return fail(ErrorCode::kUnavailable, "Redis: {}", static_cast<const char*>(connection->errstr));
}

}  // namespace

std::string text_of(const redisReply* reply) {
  return reply->str == nullptr ? std::string() : std::string(reply->str, reply->len);
}

// Redis does not replicate ACLs, so a new master may deny what the old one allowed. That breaks this client, and is no
// outage of the store.
std::unexpected<Error> redis_refusal(const redisReply* reply) {
  const std::string text = text_of(reply);
  return fail(text.starts_with("NOPERM") ? ErrorCode::kInternal : ErrorCode::kUnavailable, "Redis: {}", text);
}

Status RedisClient::perform(Operation& operation) {
  deadline_ = mono_now() + options_.timeout;
  const std::string key = options_.prefix + operation.key;
  const auto discard = [](const RedisReply&) {};
  if (operation.kind == OperationKind::kWrite) {
    const bool is_new_key = operation.client == ClientKind::kWrites;
    if (is_new_key && options_.written) options_.written->insert(key);
    const std::string seconds = std::to_string(std::chrono::seconds(kKeptFor).count());
    return call_master({"SET", key, operation.value.value_or(""), "EX", seconds}, REDIS_REPLY_STATUS, is_new_key)
        .transform(discard);
  }
  if (operation.kind == OperationKind::kDelete)
    return call_master({"DEL", key}, REDIS_REPLY_INTEGER, /*is_new_key=*/false).transform(discard);
  if (operation.kind != OperationKind::kRead) return WriteTarget::perform(operation);
  ZQ_TRY(const RedisReply reply, call_master({"MGET", key}, REDIS_REPLY_ARRAY, /*is_new_key=*/false));
  if (reply->elements != 1) return redis_refusal(reply.get());
  if (reply->element[0]->type == REDIS_REPLY_STRING) operation.value = text_of(reply->element[0]);
  return {};
}

Status RedisClient::wait(const RedisConnection& connection, short events, MonoTime deadline) const {
  std::vector<pollfd> socket{{.fd = connection->fd, .events = events, .revents = 0}};
  return wait_for(socket, deadline, options_.stop, "Redis");
}

// Tries each address of the host with an equal share of the remaining time.
Result<RedisConnection> RedisClient::connect(const HostPort& server) const {
  std::vector<std::string> hosts;
  for (const IpAddress& address : options_.names.addresses_of(server.host)) hosts.push_back(address.to_string());
  if (hosts.empty()) hosts.push_back(server.host);
  for (std::size_t left = hosts.size(); left > 1; --left) {
    const MonoTime now = mono_now();
    auto connection =
        connect({hosts[hosts.size() - left], server.port}, now + (deadline_ - now) / static_cast<std::int64_t>(left));
    if (connection) return connection;
  }
  return connect({hosts.back(), server.port}, deadline_);
}

Result<RedisConnection> RedisClient::connect(const HostPort& address, MonoTime deadline) const {
  RedisConnection connection(redisConnectNonBlock(address.host.c_str(), address.port));
  if (!connection) return fail(ErrorCode::kUnavailable, "cannot connect: out of memory");
  if (connection->err != 0) return broken(connection);
  ZQ_RETURN_IF_ERROR(wait(connection, POLLOUT, deadline));
  int error = 0;
  socklen_t length = sizeof(error);
  if (::getsockopt(connection->fd, SOL_SOCKET, SO_ERROR, &error, &length) != 0) error = errno;
  if (error != 0) return fail_errno(error, fmt::format("{}:{}", address.host, address.port));
  return connection;
}

Result<RedisReply> RedisClient::call(const RedisConnection& connection,
                                     const std::vector<std::string>& arguments) const {
  if (!connection) return fail(ErrorCode::kUnavailable, "not connected to Redis");
  std::vector<const char*> texts;
  std::vector<std::size_t> lengths;
  for (const std::string& argument : arguments) {
    texts.push_back(argument.data());
    lengths.push_back(argument.size());
  }
  if (redisAppendCommandArgv(connection.get(), static_cast<int>(arguments.size()), texts.data(), lengths.data()) !=
      REDIS_OK)
    return broken(connection);
  for (int written = 0; written == 0;) {
    ZQ_RETURN_IF_ERROR(wait(connection, POLLOUT, deadline_));
    if (redisBufferWrite(connection.get(), &written) != REDIS_OK) return broken(connection);
  }
  while (true) {
    void* reply = nullptr;
    if (redisGetReply(connection.get(), &reply) != REDIS_OK) return broken(connection);
    if (reply != nullptr) return RedisReply(static_cast<redisReply*>(reply));
    ZQ_RETURN_IF_ERROR(wait(connection, POLLIN, deadline_));
    if (redisBufferRead(connection.get()) != REDIS_OK) return broken(connection);
  }
}

// Like redis-cli, accepts a failed login where none is needed: sentinels often have no password.
Result<RedisConnection> RedisClient::log_in(const HostPort& server, const RedisLogin& login) const {
  ZQ_TRY(RedisConnection connection, connect(server));
  const std::string user = from_environment(login.user), password = from_environment(login.password);
  if (password.empty()) return connection;
  ZQ_TRY(const RedisReply reply, call(connection, {"AUTH", user.empty() ? "default" : user, password}));
  if (reply->type != REDIS_REPLY_ERROR) return connection;
  ZQ_TRY(const RedisReply pong, call(connection, {"PING"}));
  if (pong->type != REDIS_REPLY_ERROR) return connection;
  return fail(ErrorCode::kUnavailable, "Redis at {}:{}: {}", server.host, server.port, text_of(reply.get()));
}

Status RedisClient::require_room(RedisConnection& server) const {
  const Result<RedisReply> reply = call(server, {"INFO", "memory"});
  if (!reply) server.reset();
  if (!reply && reply.error().code != ErrorCode::kUnavailable) return std::unexpected(reply.error());
  // A proxy or an ACL may refuse the command, and some proxies then close the connection.
  const std::string info = reply ? text_of(reply->get()) : "";
  const std::uint64_t limit = number_in_info(info, "maxmemory"), used = number_in_info(info, "used_memory");
  if (limit == 0 || used + kRoomForKeys <= limit + number_in_info(info, "mem_not_counted_for_evict")) return {};
  return fail(ErrorCode::kInput,
              "cannot write test keys: Redis uses {} of the {} KiB of its maxmemory, so it would evict or refuse "
              "other keys; free {} MiB, or raise the limit",
              used >> 10, limit >> 10, kRoomForKeys >> 20);
}

}  // namespace zq
