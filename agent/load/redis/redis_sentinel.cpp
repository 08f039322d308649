// Writes to Redis like a Sentinel client: it queries the node's own sentinel for the master, writes there, and queries
// again when the connection breaks or a write is refused. It does not use WAIT, so every write that Redis acknowledges
// counts.
#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "agent/base/list.h"
#include "agent/load/redis/client.h"

namespace zq {
namespace {

constexpr std::size_t kBatch = 500;               // keys per command
constexpr std::uint16_t kRedisServerPort = 6379;  // as experiments/systems/redis-sentinel.toml requires

constexpr RedisLogin kSentinelLogin{"SENTINEL_USER", "SENTINEL_PASSWORD"};

class RedisTarget : public RedisClient {
 public:
  RedisTarget(WriteTargetOptions options, HostPort sentinel, std::string master)
      : RedisClient(std::move(options)), sentinel_(std::move(sentinel)), master_(std::move(master)) {}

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
  Result<RedisReply> call_master(const std::vector<std::string>& arguments, int type, bool is_new_key) override {
    if (!server_) {
      ZQ_TRY(const HostPort address, query_master(sentinel_));
      ZQ_TRY(server_, log_in(address, kServerLogin));
    }
    if (is_new_key && !has_room_) {
      ZQ_RETURN_IF_ERROR(require_room(server_));
      has_room_ = true;
      if (!server_) return call_master(arguments, type, is_new_key);
    }
    Result<RedisReply> reply = call(server_, arguments);
    if (reply && (*reply)->type == type) return reply;
    server_.reset();  // READONLY, NOREPLICAS or a broken connection: query the sentinel again
    if (!reply) return reply;
    return redis_refusal(reply->get());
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

  const HostPort sentinel_;
  const std::string master_;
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

}  // namespace

const WriteStore kRedisSentinelStore = {"redis-sentinel", "HOST:PORT/MASTER of a sentinel", open_redis_sentinel};

}  // namespace zq
