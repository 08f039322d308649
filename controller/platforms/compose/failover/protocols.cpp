#include "controller/platforms/compose/failover/protocols.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "controller/platforms/compose/failover/calls.h"

namespace zq::compose {
namespace {

using namespace std::string_view_literals;

constexpr Nanos kAnswerTimeout = std::chrono::seconds(3);
constexpr std::string_view kPing = "*1\r\n$4\r\nPING\r\n";

bool is_answer_to_ping(std::string_view answer) {
  constexpr std::array kAnswers{"+PONG\r\n", "-NOAUTH ", "-NOPERM ", "-LOADING ", "-DENIED "};
  return std::ranges::any_of(kAnswers, [&](std::string_view start) { return answer.starts_with(start); });
}

struct Greeting {
  StoreProtocol protocol;
  std::string_view words;
  bool (*is_answer)(std::string_view);
};

constexpr std::array kGreetings{
    // Its server speaks first: a packet with the number 0, and version 10 of the protocol or the error "host refused".
    Greeting{StoreProtocol::kMysql, "",
             [](std::string_view answer) {
               return answer.size() > 6 &&
                      (answer.substr(1, 4) == "\0\0\0\12"sv || answer.substr(1, 6) == "\0\0\0\xff\x6a\4"sv);
             }},
    // The request for TLS.
    Greeting{StoreProtocol::kPostgres, "\0\0\0\10\4\xd2\x16\x2f"sv,
             [](std::string_view answer) { return answer == "S" || answer == "N"; }},
    Greeting{StoreProtocol::kRedis, kPing, is_answer_to_ping},
    // An OP_MSG with the number 90 ("Z"), and the document {isMaster: 1, $db: "admin"}. The answer repeats the number.
    Greeting{
        StoreProtocol::kDocuments,
        "\x37\0\0\0Z\0\0\0\0\0\0\0\xdd\7\0\0\0\0\0\0\0\x22\0\0\0\x10isMaster\0\1\0\0\0\2$db\0\6\0\0\0admin\0\0"sv,
        [](std::string_view answer) { return answer.size() > 16 && answer.substr(8, 8) == "Z\0\0\0\xdd\7\0\0"sv; }},
    Greeting{StoreProtocol::kMemcached, "version\r\n",
             [](std::string_view answer) { return answer.starts_with("VERSION "); }},
    // A broker answers an unknown version with its own.
    Greeting{StoreProtocol::kAmqp, "AMQP\0\0\0\0"sv,
             [](std::string_view answer) {
               return answer.size() == 8 && answer.starts_with("AMQP") && answer[7] + answer[5] != 0;
             }},
};

// All are said at once, each on a connection of its own, because a server may wait for more of a foreign one.
StoreProtocol protocol_without_tls(const Flow::End& server) {
  std::vector<UniqueFd> sockets;
  std::vector<pollfd> waiting;
  for (const Greeting& greeting : kGreetings) {
    const int socket = sockets.emplace_back(call(server, kAnswerTimeout).value_or(UniqueFd())).get();
    (void)::send(socket, greeting.words.data(), greeting.words.size(), MSG_NOSIGNAL);
    waiting.push_back({socket, POLLIN, 0});
  }
  // Nothing but MySQL answers silence, so a server that has refused all other greetings is none.
  const auto may_answer = [&] {
    return std::any_of(waiting.begin() + 1, waiting.end(), [](pollfd of) { return of.fd >= 0; });
  };
  for (const MonoTime deadline = mono_now() + kAnswerTimeout; may_answer() && mono_now() < deadline;) {
    (void)::poll(waiting.data(), waiting.size(), static_cast<int>(to_milliseconds(deadline - mono_now())) + 1);
    for (std::size_t i = 0; i < waiting.size(); ++i) {
      if (waiting[i].revents == 0) continue;
      std::array<char, 256> bytes{};
      const ssize_t size =
          std::max<ssize_t>(::recv(std::exchange(waiting[i].fd, -1), bytes.data(), bytes.size(), 0), 0);
      const std::string_view answer(bytes.data(), static_cast<std::size_t>(size));
      for (const Greeting& greeting : {kGreetings.front(), kGreetings.at(i)}) {
        if (greeting.is_answer(answer)) return greeting.protocol;
      }
    }
  }
  return StoreProtocol::kUnknown;
}

// The others with replicas agree on TLS in their own protocols.
bool is_redis_with_tls(const Flow::End& server) {
  const UniqueFd socket = call(server, kAnswerTimeout).value_or(UniqueFd());
  const std::unique_ptr<SSL_CTX, FreedBy<SSL_CTX_free>> context(SSL_CTX_new(TLS_client_method()));
  const std::unique_ptr<SSL, FreedBy<SSL_free>> tls(SSL_new(context.get()));
  std::array<char, 256> bytes{};
  std::size_t size = 0;
  const bool has_answer = socket && SSL_set_fd(tls.get(), socket.get()) == 1 && SSL_connect(tls.get()) == 1 &&
                          SSL_write_ex(tls.get(), kPing.data(), kPing.size(), &size) == 1 &&
                          SSL_read_ex(tls.get(), bytes.data(), bytes.size(), &size) == 1;
  ERR_clear_error();
  return has_answer && is_answer_to_ping({bytes.data(), size});
}

}  // namespace

StoreProtocol protocol_of(const Flow::End& server) {
  const StoreProtocol plain = protocol_without_tls(server);
  return plain == StoreProtocol::kUnknown && is_redis_with_tls(server) ? StoreProtocol::kRedis : plain;
}

}  // namespace zq::compose
