// Writes to the Redis server or proxy at a service's URL. If that is a member of a cluster, it follows the keys to
// their masters, as the specification of Redis Cluster asks of a client.
#include <map>
#include <span>

#include "agent/base/text.h"
#include "agent/load/redis/client.h"
#include "agent/load/redis/slot_map.h"

namespace zq {
namespace {

constexpr int kMostRedirections = 5;
// The member that is asked may be lost too, and the request must still be in time.
constexpr Nanos kTimeToAsk = std::chrono::milliseconds(200);

struct Redirection {
  HostPort server;
  bool is_for_once = false;  // the key's slot is still moving there
};

// Reads "MOVED 3999 10.0.0.7:6379" or "ASK ...". Redis puts no brackets around IPv6, and may leave out its own host.
std::optional<Redirection> redirection_in(const redisReply& reply, const HostPort& sender) {
  const std::string text = text_of(&reply);
  const std::vector<std::string_view> words = split(text, ' ');
  if (reply.type != REDIS_REPLY_ERROR || words.size() != 3 || (words[0] != "MOVED" && words[0] != "ASK"))
    return std::nullopt;
  const std::size_t colon = words[2].rfind(':');
  const std::optional<std::uint16_t> port =
      colon == words[2].npos ? std::nullopt : parse_port(words[2].substr(colon + 1));
  if (!port) return std::nullopt;
  return Redirection{{colon == 0 ? sender.host : std::string(words[2].substr(0, colon)), *port}, words[0] == "ASK"};
}

// Reads the reply to CLUSTER SLOTS. Each range has its first and last slot, its master, and then its replicas.
RedisSlotMap::Layout layout_in(const redisReply& reply, const HostPort& sender) {
  RedisSlotMap::Layout layout;
  for (const redisReply* const range : std::span(reply.element, reply.elements)) {
    for (std::size_t i = 2; i < range->elements && range->element[i]->elements >= 2; ++i) {
      const std::string host = text_of(range->element[i]->element[0]);
      const HostPort member{host.empty() ? sender.host : host,
                            static_cast<std::uint16_t>(range->element[i]->element[1]->integer)};
      layout.masters.emplace(static_cast<std::uint16_t>(range->element[1]->integer), member);
      layout.members.insert(member);
    }
  }
  return layout;
}

class RedisServer final : public RedisClient {
 public:
  RedisServer(WriteTargetOptions options, HostPort entry) : RedisClient(std::move(options)), entry_(std::move(entry)) {}

 private:
  Result<RedisReply> call_master(const std::vector<std::string>& arguments, int type, bool /*is_new_key*/) override {
    renew_layout();
    Redirection next{slots_->master_of(arguments[1]).value_or(entry_)};
    for (int redirections = 0;; ++redirections) {
      Result<RedisReply> reply = call_server(next, arguments, /*writes=*/type == REDIS_REPLY_STATUS);
      if (reply && (*reply)->type == type) return reply;
      const auto redirection = reply ? redirection_in(**reply, next.server) : std::nullopt;
      if (!redirection || redirections == kMostRedirections) {
        connections_.erase(next.server);
        slots_->doubt();
        if (!reply) return reply;
        return redis_refusal(reply->get());
      }
      next = *redirection;
      if (!next.is_for_once) slots_->doubt(next.server);
    }
  }

  Result<RedisReply> call_server(const Redirection& to, const std::vector<std::string>& arguments, bool writes) {
    RedisConnection& connection = connections_[to.server];
    if (writes && !slots_->has_room(to.server)) {
      ZQ_RETURN_IF_ERROR(keep_connected(to.server));
      ZQ_RETURN_IF_ERROR(require_room(connection));
      slots_->note_room(to.server);
    }
    ZQ_RETURN_IF_ERROR(keep_connected(to.server));
    if (to.is_for_once) ZQ_RETURN_IF_ERROR(call(connection, {"ASKING"}));
    return call(connection, arguments);
  }

  Status keep_connected(const HostPort& server) {
    if (connections_[server]) return {};
    ZQ_TRY(connections_[server], log_in(server, kServerLogin));
    return {};
  }

  void renew_layout() {
    const std::optional<HostPort> member = slots_->next_to_ask(mono_now());
    if (!member) return;
    const MonoTime of_operation = std::exchange(deadline_, std::min(deadline_, mono_now() + kTimeToAsk));
    const Result<RedisReply> reply = log_in(*member, kServerLogin).and_then([this](const RedisConnection& connection) {
      return call(connection, {"CLUSTER", "SLOTS"});
    });
    deadline_ = of_operation;
    if (reply && (*reply)->elements > 0) slots_->replace(layout_in(**reply, *member));
  }

  const HostPort entry_;
  const std::shared_ptr<RedisSlotMap> slots_ = options_.slots ? options_.slots : std::make_shared<RedisSlotMap>();
  std::map<HostPort, RedisConnection> connections_;
};

Result<std::unique_ptr<WriteTarget>> open_redis_server(WriteTargetOptions options) {
  const Url url = parse_url(options.endpoint);
  return std::make_unique<RedisServer>(std::move(options), HostPort{url.host, url.port});
}

}  // namespace

const WriteStore kRedisServerStore = {"redis", "redis://HOST:PORT", open_redis_server};

}  // namespace zq
