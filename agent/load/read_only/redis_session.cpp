#include "agent/load/read_only/redis_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "agent/base/text.h"

namespace zq {
namespace {

// The commands that COMMAND lists with the flag `write`, each between spaces.
constexpr std::string_view kRedisWrites =
    " append bitfield bitop blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin copy decr decrby del delex "
    "delifeq expire expireat flushall flushdb geoadd georadius georadiusbymember geosearchstore getdel getex getset "
    "hdel hexpire hexpireat hgetdel hgetex hincrby hincrbyfloat hmset hpersist hpexpire hpexpireat hset hsetex "
    "hsetnx incr incrby incrbyfloat json.del json.merge json.mset json.set linsert lmove lmpop lpop lpush lpushx "
    "lrem lset ltrim migrate move mset msetex msetnx persist pexpire pexpireat pfadd pfmerge psetex rename renamenx "
    "restore rpop rpoplpush rpush rpushx sadd sdiffstore set setbit setex setnx setrange sinterstore smove sort "
    "spop srem sunionstore swapdb unlink xack xackdel xadd xautoclaim xclaim xdel xdelex xgroup xreadgroup xsetid "
    "xtrim zadd zdiffstore zincrby zinterstore zmpop zpopmax zpopmin zrangestore zrem zremrangebylex "
    "zremrangebyrank zremrangebyscore zunionstore ";
constexpr std::string_view kLineEnd = "\r\n", kInsteadOfWrite = "zonequake-write";
// What the server says to a renamed write, and to a script that writes. Before Redis 7, no script can be read-only.
constexpr std::array<std::string_view, 4> kRefusals{kInsteadOfWrite, "not allowed from read-only scripts",
                                                    "with write flag using *_ro", "_ro`, with args"};

// Returns the size of the first value of RESP 2 or 3, or nothing if some of it is missing. Any other line is a value.
std::optional<std::size_t> size_of_value(std::string_view input) {
  std::size_t at = 0;
  for (std::uint64_t missing = 1; missing > 0; --missing) {
    const std::size_t end = input.find('\n', at);
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view line = input.substr(at, end + 1 - at);
    at = end + 1;
    const auto count = parse_integer<std::uint32_t>(trim(line.substr(1)));
    if (!count) continue;
    if (std::string_view("$=!").contains(line.front())) at += *count + kLineEnd.size();
    if (std::string_view("*>~").contains(line.front())) missing += *count;
    if (line.front() == '%') missing += 2ULL * *count;
    if (line.front() == '|') missing += 2ULL * *count + 1;
  }
  return at <= input.size() ? std::optional(at) : std::nullopt;
}

std::string bulk_string(std::string_view text, char type = '$') {
  return fmt::format("{}{}\r\n{}\r\n", type, text.size(), text);
}

// Returns the text of a bulk string.
std::string_view text_of_bulk(std::string_view value) {
  value.remove_prefix(value.find('\n') + 1);
  return value.substr(0, value.size() - std::min(value.size(), kLineEnd.size()));
}

// Returns the name under which a replica would run the command.
std::string name_on_replica(const std::string& name) {
  if (name == "eval" || name == "evalsha" || name == "fcall") return name + "_ro";
  return kRedisWrites.contains(" " + name + " ") ? std::string(kInsteadOfWrite) : name;
}

class RedisSession final : public ReadOnlySession {
 public:
  RedisSession() : ReadOnlySession(Next::kClient) {}

  void advance() override {
    if (begins_with_tls()) return;
    next = Next::kEither;
    for_each_value(from_client, &RedisSession::take_command);
    for_each_value(from_server, &RedisSession::take_reply);
  }

 private:
  void for_each_value(std::string& input, void (RedisSession::*take)(std::string)) {
    std::string_view rest = input;
    while (const std::optional<std::size_t> size = size_of_value(rest)) {
      (this->*take)(std::string(rest.substr(0, *size)));
      rest.remove_prefix(*size);
    }
    input.erase(0, input.size() - rest.size());
  }

  // A command is an array of bulk strings, or else a line of words.
  void take_command(std::string command) {
    const bool is_array = command.starts_with('*');
    const std::size_t from = is_array ? command.find('\n') + 1 : 0;
    const std::string_view rest = std::string_view(command).substr(from);
    const std::size_t size = is_array ? size_of_value(rest).value_or(0) : rest.find_first_of(" \r\n");
    const std::string name = lower_case(is_array ? text_of_bulk(rest.substr(0, size)) : rest.substr(0, size));
    if (const std::string other = name_on_replica(name); other != name)
      command.replace(from, size, is_array ? bulk_string(other) : other);
    has_command = true;
    has_asked_role_ |= name == "role";
    to_server += command;
  }

  void take_reply(std::string reply) {
    const auto is_in_it = [&](std::string_view part) { return reply.contains(part); };
    if (reply.starts_with('-') && std::ranges::any_of(kRefusals, is_in_it)) {
      ++refused_writes;
      reply = "-READONLY You can't write against a read only replica.\r\n";
    } else if (is_in_it("# Replication\r\nrole:master\r\n") && (reply.starts_with('$') || reply.starts_with('='))) {
      std::string info(text_of_bulk(reply));
      replace_all(info, "role:master", "role:slave\r\nmaster_link_status:up");
      reply = bulk_string(info, reply.front());
    } else if (is_in_it("$5\r\nproto\r\n:") && is_in_it("$7\r\nmodules\r\n")) {  // that of HELLO
      replace_all(reply, "$4\r\nrole\r\n$6\r\nmaster\r\n", "$4\r\nrole\r\n$7\r\nreplica\r\n");
    } else if (has_asked_role_ && reply.starts_with("*3\r\n$6\r\nmaster\r\n:")) {
      reply = "*5\r\n$5\r\nslave\r\n$7\r\nprimary\r\n:6379\r\n$9\r\nconnected\r\n:0\r\n";
    }
    to_client += reply;
  }

  bool has_asked_role_ = false;
};

}  // namespace

std::unique_ptr<ReadOnlySession> read_only_redis() { return std::make_unique<RedisSession>(); }

}  // namespace zq
