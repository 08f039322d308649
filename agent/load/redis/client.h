// What the clients of Redis share: connections with a deadline, the login, and the commands for one key.
//
// This folder has the test clients for Redis: for Redis behind Sentinel, and for a single server or a Redis Cluster at
// a URL.
#pragma once

#include <hiredis/hiredis.h>

#include <memory>
#include <string>
#include <vector>

#include "agent/base/url.h"
#include "agent/load/write_target.h"
#include "agent/os/unique_fd.h"
#include "agent/query/login.h"

namespace zq {

using RedisConnection = std::unique_ptr<redisContext, FreedBy<redisFree>>;
using RedisReply = std::unique_ptr<redisReply, FreedBy<freeReplyObject>>;

// The names of the environment variables with a login.
struct RedisLogin {
  const char* user;
  const char* password;
};
inline constexpr RedisLogin kServerLogin{kUserVariable, kPasswordVariable};

[[nodiscard]] std::string text_of(const redisReply* reply);
// Returns the error for a reply that was not expected.
[[nodiscard]] std::unexpected<Error> redis_refusal(const redisReply* reply);

class RedisClient : public WriteTarget {
 public:
  explicit RedisClient(WriteTargetOptions options) : options_(std::move(options)) {}

  Status perform(Operation& operation) final;

 protected:
  // Sends a command to the master of its key, which is the second argument. Fails unless the reply has this type.
  // `is_new_key` is true at least for the first write.
  virtual Result<RedisReply> call_master(const std::vector<std::string>& arguments, int type, bool is_new_key) = 0;

  // These three end by `deadline_`.
  Result<RedisConnection> log_in(const HostPort& server, const RedisLogin& login) const;
  Result<RedisReply> call(const RedisConnection& connection, const std::vector<std::string>& arguments) const;
  // At its limit, a server evicts other keys for the test keys, or refuses the writes of its other clients. Fails with
  // kInput then. It may close the connection, also if it succeeds.
  Status require_room(RedisConnection& server) const;

  const WriteTargetOptions options_;
  MonoTime deadline_;  // of the current operation

 private:
  Status wait(const RedisConnection& connection, short events, MonoTime deadline) const;
  Result<RedisConnection> connect(const HostPort& server) const;
  Result<RedisConnection> connect(const HostPort& address, MonoTime deadline) const;
};

}  // namespace zq
