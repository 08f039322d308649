// Writes to Redis like a Sentinel client: it queries the node's own sentinel for the master, writes there, and queries
// again when the connection breaks or a write is refused. It does not use WAIT, so every write that Redis acknowledges
// counts.
#include <fmt/format.h>
#include <hiredis/hiredis.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <set>
#include <vector>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/load/write_target.h"
#include "agent/os/unique_fd.h"
#include "agent/query/login.h"

namespace zq {
namespace {

constexpr std::size_t kBatch = 500;               // keys per command
constexpr std::uint16_t kRedisServerPort = 6379;  // as experiments/systems/redis-sentinel.toml requires

// The memory that a server must have left, which is enough for about 10,000 test keys.
constexpr std::uint64_t kRoomForKeys = std::uint64_t{2} << 20;

// The names of the environment variables with a login.
struct RedisLogin {
  const char* user;
  const char* password;
};
constexpr RedisLogin kServerLogin{kUserVariable, kPasswordVariable};
constexpr RedisLogin kSentinelLogin{"SENTINEL_USER", "SENTINEL_PASSWORD"};

using RedisConnection = std::unique_ptr<redisContext, FreedBy<redisFree>>;
using RedisReply = std::unique_ptr<redisReply, FreedBy<freeReplyObject>>;

std::string text_of(const redisReply* reply) {
  return reply->str == nullptr ? std::string() : std::string(reply->str, reply->len);
}

// Redis does not replicate ACLs, so a new master may deny what the old one allowed. That breaks this client, and is no
// outage of the store.
std::unexpected<Error> redis_refusal(const redisReply* reply) {
  const std::string text = text_of(reply);
  return fail(text.starts_with("NOPERM") ? ErrorCode::kInternal : ErrorCode::kUnavailable, "Redis: {}", text);
}

// Returns a number from the reply to INFO, or 0.
std::uint64_t number_in_info(const std::string& info, const std::string& name) {
  const std::size_t at = info.find("\n" + name + ":");
  if (at == info.npos) return 0;
  return parse_integer<std::uint64_t>(first_line(std::string_view(info).substr(at + name.size() + 2))).value_or(0);
}

class RedisTarget : public WriteTarget {
 public:
  RedisTarget(WriteTargetOptions options, HostPort sentinel, std::string master)
      : options_(std::move(options)), sentinel_(std::move(sentinel)), master_(std::move(master)) {}

  Status perform(Operation& operation) override {
    const std::string key = options_.prefix + operation.key;
    const auto discard = [](const RedisReply&) {};
    if (operation.kind == OperationKind::kWrite) {
      if (operation.client == ClientKind::kWrites && !has_room_) ZQ_RETURN_IF_ERROR(require_room());
      if (operation.client == ClientKind::kWrites && options_.written) options_.written->insert(key);
      const std::string seconds = std::to_string(std::chrono::seconds(kKeptFor).count());
      return call_master({"SET", key, *operation.value, "EX", seconds}, REDIS_REPLY_STATUS).transform(discard);
    }
    if (operation.kind == OperationKind::kDelete)
      return call_master({"DEL", key}, REDIS_REPLY_INTEGER).transform(discard);
    if (operation.kind != OperationKind::kRead) return WriteTarget::perform(operation);
    ZQ_TRY(const RedisReply reply, call_master({"MGET", key}, REDIS_REPLY_ARRAY));
    if (reply->elements != 1) return redis_refusal(reply.get());
    if (reply->element[0]->type == REDIS_REPLY_STRING) operation.value = text_of(reply->element[0]);
    return {};
  }

  Result<StoredValues> read(const std::string& start) override {
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(connect_to_agreed_master());
    ZQ_TRY(StoredValues found, fetch(start));
    // Check the server's role again: a master that was demoted during the read may have returned stale data.
    ZQ_RETURN_IF_ERROR(connect_to_agreed_master());
    return found;
  }

  Result<StoredValues> read_own_copy(const std::string& start) override {
    deadline_ = mono_now() + options_.timeout;
    Result<RedisConnection> own = log_in({sentinel_.host, kRedisServerPort}, kServerLogin);
    if (!own && has_only_sentinel()) return read(start);
    ZQ_TRY(server_, std::move(own));
    Result<StoredValues> found = fetch(start);
    server_.reset();
    return found;
  }

  Status clean(const std::string& start) override {
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(connect_to_agreed_master());
    return for_all(start, "DEL", [](const auto& /*arguments*/, const redisReply& removed) {
      return removed.type == REDIS_REPLY_INTEGER;
    });
  }

  Result<std::set<std::string>> prefixes(const std::string& root) override {
    if (options_.written) return {};  // a client lets the keys of earlier runs expire; see keys_from()
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(connect_to_agreed_master());
    ZQ_TRY(const std::set<std::string> keys, scan(root));
    std::set<std::string> found;
    for (const std::string& key : keys) found.insert(prefix_below(root, key));
    found.erase("");
    return found;
  }

 private:
  Status wait(const RedisConnection& connection, short events) const { return wait(connection, events, deadline_); }
  Status wait(const RedisConnection& connection, short events, MonoTime deadline) const {
    std::vector<pollfd> socket{{.fd = connection->fd, .events = events, .revents = 0}};
    return wait_for(socket, deadline, options_.stop, "Redis");
  }

  static std::unexpected<Error> broken(const RedisConnection& connection) {
    return fail(ErrorCode::kUnavailable, "Redis: {}", static_cast<const char*>(connection->errstr));
  }

  // Tries each address of the host with an equal share of the remaining time.
  Result<RedisConnection> connect(const HostPort& server) const {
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
  Result<RedisConnection> connect(const HostPort& address, MonoTime deadline) const {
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

  Result<RedisReply> call(const RedisConnection& connection, const std::vector<std::string>& arguments) const {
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
      ZQ_RETURN_IF_ERROR(wait(connection, POLLOUT));
      if (redisBufferWrite(connection.get(), &written) != REDIS_OK) return broken(connection);
    }
    while (true) {
      void* reply = nullptr;
      if (redisGetReply(connection.get(), &reply) != REDIS_OK) return broken(connection);
      if (reply != nullptr) return RedisReply(static_cast<redisReply*>(reply));
      ZQ_RETURN_IF_ERROR(wait(connection, POLLIN));
      if (redisBufferRead(connection.get()) != REDIS_OK) return broken(connection);
    }
  }

  // Like redis-cli, accepts a failed login where none is needed: sentinels often have no password.
  Result<RedisConnection> log_in(const HostPort& server, const RedisLogin& login) const {
    ZQ_TRY(RedisConnection connection, connect(server));
    const std::string user = from_environment(login.user), password = from_environment(login.password);
    if (password.empty()) return connection;
    ZQ_TRY(const RedisReply reply, call(connection, {"AUTH", user.empty() ? "default" : user, password}));
    if (reply->type != REDIS_REPLY_ERROR) return connection;
    ZQ_TRY(const RedisReply pong, call(connection, {"PING"}));
    if (pong->type != REDIS_REPLY_ERROR) return connection;
    return fail(ErrorCode::kUnavailable, "Redis at {}:{}: {}", server.host, server.port, text_of(reply.get()));
  }

  Result<HostPort> query_master(const HostPort& sentinel) const {
    ZQ_TRY(const RedisConnection connection, log_in(sentinel, kSentinelLogin));
    ZQ_TRY(const RedisReply reply, call(connection, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master_}));
    if (reply->type == REDIS_REPLY_ERROR)
      return fail(ErrorCode::kUnavailable, "Redis Sentinel: {}", text_of(reply.get()));
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements != 2)
      return fail(ErrorCode::kUnavailable, "the sentinel at {}:{} knows no master '{}'", sentinel.host, sentinel.port,
                  master_);
    const auto port = parse_port(text_of(reply->element[1]));
    if (!port) return fail(ErrorCode::kUnavailable, "the sentinel named a master without a port");
    return HostPort{text_of(reply->element[0]), *port};
  }

  // Unless there is a connection, opens one to the master that the node's own sentinel names.
  Status keep_connected() {
    if (server_) return {};
    ZQ_TRY(const HostPort address, master_.empty() ? sentinel_ : query_master(sentinel_));
    ZQ_TRY(server_, log_in(address, kServerLogin));
    return {};
  }

  // At its limit, a server evicts other keys for the test keys, or refuses the writes of its other clients.
  Status require_room() {
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(keep_connected());
    const Result<RedisReply> reply = call(server_, {"INFO", "memory"});
    if (!reply) server_.reset();
    if (!reply && reply.error().code != ErrorCode::kUnavailable) return std::unexpected(reply.error());
    // A proxy or an ACL may refuse the command, and some proxies then close the connection.
    const std::string info = reply ? text_of(reply->get()) : "";
    const std::uint64_t limit = number_in_info(info, "maxmemory"), used = number_in_info(info, "used_memory");
    has_room_ = limit == 0 || used + kRoomForKeys <= limit + number_in_info(info, "mem_not_counted_for_evict");
    if (has_room_) return {};
    return fail(ErrorCode::kInput,
                "cannot write test keys: Redis uses {} of the {} KiB of its maxmemory, so it would evict or refuse "
                "other keys; free {} MiB, or raise the limit",
                used >> 10, limit >> 10, kRoomForKeys >> 20);
  }

  // Runs one command within the timeout. Fails unless the reply has this type.
  Result<RedisReply> call_master(const std::vector<std::string>& arguments, int type) {
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(keep_connected());
    Result<RedisReply> reply = call(server_, arguments);
    if (reply && (*reply)->type == type) return reply;
    server_.reset();  // READONLY, NOREPLICAS or a broken connection: query the sentinel again
    if (!reply) return reply;
    return redis_refusal(reply->get());
  }

  // Returns one of the lists of the node's own sentinel: "SENTINELS", which has the others, or "REPLICAS".
  Result<std::vector<HostPort>> listed(const char* list) const {
    ZQ_TRY(const RedisConnection connection, log_in(sentinel_, kSentinelLogin));
    ZQ_TRY(const RedisReply reply, call(connection, {"SENTINEL", list, master_}));
    if (reply->type != REDIS_REPLY_ARRAY)
      return fail(ErrorCode::kUnavailable, "Redis Sentinel: {}", text_of(reply.get()));
    std::vector<HostPort> members;
    for (std::size_t i = 0; i < reply->elements; ++i) {
      HostPort other;
      const redisReply* const fields = reply->element[i];
      for (std::size_t at = 0; at + 1 < fields->elements; at += 2) {
        const std::string key = text_of(fields->element[at]);
        if (key == "ip") other.host = text_of(fields->element[at + 1]);
        if (key == "port") other.port = parse_port(text_of(fields->element[at + 1])).value_or(0);
      }
      if (!other.host.empty() && other.port != 0) members.push_back(std::move(other));
    }
    return members;
  }

  // Returns whether all servers are known to be at other addresses, so that this node keeps no copy.
  bool has_only_sentinel() const {
    Result<std::vector<HostPort>> servers = listed("REPLICAS");
    const Result<HostPort> master = query_master(sentinel_);
    if (!servers || !master) return false;
    servers->push_back(*master);
    const std::vector<IpAddress> own = options_.names.addresses_of(sentinel_.host);
    return std::ranges::all_of(*servers, [&](const HostPort& server) {
      const auto address = IpAddress::parse(server.host);
      return address && !own.empty() && !contains(own, *address);
    });
  }

  // Connects to the master that a majority of sentinels name, if ROLE confirms it. A partitioned master holds values
  // that will be discarded and must not count as durable.
  Status connect_to_agreed_master() {
    server_.reset();
    ZQ_TRY(std::vector<HostPort> sentinels, listed("SENTINELS"));
    sentinels.insert(sentinels.begin(), sentinel_);
    std::map<HostPort, std::size_t> votes;
    for (const HostPort& sentinel : sentinels) {
      if (const auto master = query_master(sentinel)) ++votes[*master];
    }
    for (const auto& [master, count] : votes) {
      if (2 * count <= sentinels.size()) continue;
      ZQ_TRY(server_, log_in(master, kServerLogin));
      ZQ_TRY(const RedisReply role, call(server_, {"ROLE"}));
      if (role->type == REDIS_REPLY_ARRAY && role->elements > 0 && text_of(role->element[0]) == "master") return {};
      server_.reset();
      return fail(ErrorCode::kUnavailable, "{}:{} is not master yet", master.host, master.port);
    }
    return fail(ErrorCode::kUnavailable, "the sentinels do not agree on a master");
  }

  // Returns the keys that begin with `start` and exist during the whole scan. The set removes SCAN's duplicates.
  Result<std::set<std::string>> scan(const std::string& start) const {
    std::string pattern;
    for (const char letter : start) {
      if (std::string_view("*?[]\\").find(letter) != std::string_view::npos) pattern += '\\';
      pattern += letter;
    }
    std::set<std::string> keys;
    std::string cursor = "0";
    do {
      ZQ_TRY(const RedisReply reply,
             call(server_, {"SCAN", cursor, "MATCH", pattern + "*", "COUNT", std::to_string(kBatch)}));
      if (reply->type != REDIS_REPLY_ARRAY || reply->elements != 2)
        return fail(ErrorCode::kUnavailable, "Redis: {}", text_of(reply.get()));
      cursor = text_of(reply->element[0]);
      const redisReply* const page = reply->element[1];
      for (std::size_t i = 0; i < page->elements; ++i) keys.insert(text_of(page->element[i]));
    } while (cursor != "0");
    return keys;
  }

  // SCAN walks the whole keyspace, which is too much load for a production server. Only `sweep` needs it.
  Result<std::set<std::string>> keys_from(const std::string& start) const {
    if (!options_.written) return scan(start);
    std::set<std::string> keys = *options_.written;
    std::erase_if(keys, [&](const std::string& key) { return !key.starts_with(start); });
    return keys;
  }

  // Runs `command` in batches on the keys that begin with the prefix and `start`. Passes the arguments and the reply of
  // each batch to `take`, which returns false for an unexpected reply.
  template <class Take>
  Status for_all(const std::string& start, const char* command, const Take& take) const {
    ZQ_TRY(const std::set<std::string> keys, keys_from(options_.prefix + start));
    for (auto next = keys.begin(); next != keys.end();) {
      std::vector<std::string> arguments{command};
      while (next != keys.end() && arguments.size() <= kBatch) arguments.push_back(*next++);
      ZQ_TRY(const RedisReply reply, call(server_, arguments));
      if (!take(arguments, *reply)) return redis_refusal(reply.get());
    }
    return {};
  }

  Result<StoredValues> fetch(const std::string& start) const {
    StoredValues found;
    ZQ_RETURN_IF_ERROR(for_all(start, "MGET", [&](const auto& arguments, const redisReply& values) {
      if (values.type != REDIS_REPLY_ARRAY || values.elements + 1 != arguments.size()) return false;
      for (std::size_t i = 0; i < values.elements; ++i) {
        if (values.element[i]->type == REDIS_REPLY_STRING)
          found[arguments[i + 1].substr(options_.prefix.size())] = text_of(values.element[i]);
      }
      return true;
    }));
    return found;
  }

  const WriteTargetOptions options_;
  const HostPort sentinel_;
  const std::string master_;  // empty if `sentinel_` is the server itself, which supports only perform()
  MonoTime deadline_;         // of the current operation
  RedisConnection server_;
  bool has_room_ = false;
};

Result<std::unique_ptr<WriteTarget>> open_redis_sentinel(WriteTargetOptions options) {
  const auto slash = options.endpoint.find('/');
  auto sentinel = split_host_port(options.endpoint.substr(0, slash));
  if (!sentinel || slash == std::string::npos || slash + 1 == options.endpoint.size())
    return fail(ErrorCode::kInput, "the endpoint of a Redis sentinel must be host:port/master-name, not '{}'",
                options.endpoint);
  std::string master = options.endpoint.substr(slash + 1);
  return std::make_unique<RedisTarget>(std::move(options), std::move(*sentinel), std::move(master));
}

Result<std::unique_ptr<WriteTarget>> open_redis_server(WriteTargetOptions options) {
  const Url url = parse_url(options.endpoint);
  return std::make_unique<RedisTarget>(std::move(options), HostPort{url.host, url.port}, "");
}

}  // namespace

const WriteStore kRedisServerStore = {"redis", "redis://HOST:PORT", open_redis_server};
const WriteStore kRedisSentinelStore = {"redis-sentinel", "HOST:PORT/MASTER of a sentinel", open_redis_sentinel};

}  // namespace zq
