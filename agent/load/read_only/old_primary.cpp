#include "agent/load/read_only/old_primary.h"

#include <sys/prctl.h>

#include <array>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/time.h"
#include "agent/load/read_only/mysql_session.h"
#include "agent/load/read_only/postgres_session.h"
#include "agent/load/read_only/redis_session.h"
#include "agent/load/read_only/server_identity.h"

namespace zq {
namespace {

namespace asio = boost::asio;
using asio::awaitable;
using asio::use_awaitable;
using asio::ip::tcp;
using Next = ReadOnlySession::Next;

constexpr auto kReportsEach = std::chrono::milliseconds(200);

struct Counts {
  std::uint64_t refused_writes = 0, accepted_writes = 0, turned_away = 0, sessions = 0;
  std::map<std::string, std::int64_t> last_refusals;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Counts, refused_writes, accepted_writes, turned_away, sessions, last_refusals)

// One end of a session. Its functions throw when the connection ends.
struct End {
  asio::ssl::stream<tcp::socket> stream;
  std::string& input;
  std::string& output;
  bool has_tls = false, is_sending = false;
  std::size_t received_in_tls = 0;

  awaitable<void> receive() {
    std::array<char, 16384> bytes;  // NOLINT(cppcoreguidelines-pro-type-member-init): it is only written to
    std::size_t size = 0;
    if (has_tls) {
      received_in_tls += size = co_await stream.async_read_some(asio::buffer(bytes), use_awaitable);
    } else {
      size = co_await stream.next_layer().async_read_some(asio::buffer(bytes), use_awaitable);
    }
    input.append(bytes.data(), size);
  }

  // Both directions can add to `output`. The one that is already sending takes the other's bytes along.
  awaitable<void> send() {
    if (std::exchange(is_sending, true)) co_return;
    while (!output.empty()) {
      const std::string bytes = std::exchange(output, {});
      if (has_tls) {
        co_await asio::async_write(stream, asio::buffer(bytes), use_awaitable);
      } else {
        co_await asio::async_write(stream.next_layer(), asio::buffer(bytes), use_awaitable);
      }
    }
    is_sending = false;
  }
};

std::unique_ptr<ReadOnlySession> session_of(StoreProtocol protocol) {
  if (protocol == StoreProtocol::kPostgres) return read_only_postgres();
  return protocol == StoreProtocol::kMysql ? read_only_mysql() : read_only_redis();
}

struct Shared {
  const OldPrimaryOptions& options;
  ServerIdentity identity{options.keys};
  asio::ssl::context tls{asio::ssl::context::tls};
  Counts counts = {};
};

class Relay {
 public:
  Relay(Shared& shared, tcp::socket accepted)
      : shared_(shared),
        session_(session_of(shared.options.protocol)),
        server_{{accepted.get_executor(), shared.tls}, session_->from_server, session_->to_server},
        client_{{std::move(accepted), shared.tls}, session_->from_client, session_->to_client} {
    ++shared_.counts.sessions;
  }
  Relay(const Relay&) = delete;
  Relay& operator=(const Relay&) = delete;

  // The relay has no certificate of a client, and may lack the server's key. Otherwise, a client that leaves
  // early would have left a real replica too.
  ~Relay() {
    --shared_.counts.sessions;
    const bool has_worked = session_->has_command && server_.received_in_tls > 0;
    const bool has_failed_in_tls = wants_tls_ && !has_worked && (lacks_key_ || first_to_leave_ == &Relay::server_);
    if (session_->is_turned_away || has_failed_in_tls) ++shared_.counts.turned_away;
  }

  static awaitable<void> run(std::shared_ptr<Relay> self) {
    co_await self->negotiate();
    asio::co_spawn(self->server_.stream.get_executor(), pass_on(self, &Relay::server_), asio::detached);
    co_await pass_on(self, &Relay::client_);
  }

 private:
  awaitable<void> negotiate() {
    tcp::socket &accepted = client_.stream.next_layer(), &connected = server_.stream.next_layer();
    caller_ = accepted.remote_endpoint().address().to_string();
    const tcp::endpoint server(asio::ip::make_address(shared_.options.server.to_string()),
                               accepted.local_endpoint().port());
    co_await connected.async_connect(server, use_awaitable);
    for (tcp::socket* const socket : {&accepted, &connected}) socket->set_option(tcp::no_delay(true));
    while (session_->next == Next::kClient || session_->next == Next::kServer)
      co_await step(session_->next == Next::kClient ? client_ : server_);
    if (session_->next != Next::kTls) co_return;
    wants_tls_ = true;
    first_to_leave_ = &Relay::server_;  // if it refuses the handshake
    co_await server_.stream.async_handshake(asio::ssl::stream_base::client, use_awaitable);
    first_to_leave_ = nullptr;
    lacks_key_ = !shared_.identity.lend(server_.stream.native_handle(), client_.stream.native_handle());
    const std::string early = std::exchange(client_.input, {});
    co_await client_.stream.async_handshake(asio::ssl::stream_base::server, asio::buffer(early), use_awaitable);
    client_.has_tls = server_.has_tls = true;
    session_->next = Next::kEither;
  }

  awaitable<void> step(End& speaker) {
    co_await speaker.receive();
    session_->advance();
    Counts& counts = shared_.counts;
    const bool has_refused = session_->refused_writes > 0;
    if (has_refused) counts.last_refusals[caller_] = to_ns(mono_now());
    counts.refused_writes += std::exchange(session_->refused_writes, 0);
    counts.accepted_writes += std::exchange(session_->accepted_writes, 0);
    co_await server_.send();
    co_await client_.send();
    if (has_refused && shared_.options.closes_after_refusal)
      client_.stream.next_layer().shutdown(tcp::socket::shutdown_both);
  }

  // When one end leaves, closing both ends the other direction too.
  static awaitable<void> pass_on(std::shared_ptr<Relay> self, End Relay::* speaker) try {
    while (true) co_await self->step(*self.*speaker);
  } catch (const boost::system::system_error&) {
    if (self->first_to_leave_ == nullptr) self->first_to_leave_ = speaker;
    boost::system::error_code ignored;
    for (End* const end : {&self->client_, &self->server_}) std::ignore = end->stream.next_layer().close(ignored);
  }

  Shared& shared_;
  std::unique_ptr<ReadOnlySession> session_;
  End server_, client_;
  std::string caller_;
  bool wants_tls_ = false, lacks_key_ = false;
  End Relay::* first_to_leave_ = nullptr;
};

awaitable<void> accept_sessions(Shared* shared, tcp::acceptor acceptor) {
  while (true) {
    boost::system::error_code error;
    tcp::socket accepted = co_await acceptor.async_accept(asio::redirect_error(use_awaitable, error));
    if (error) {
      ++shared->counts.turned_away;
      asio::steady_timer pause(acceptor.get_executor(), kReportsEach);  // as for a lack of descriptors
      co_await pause.async_wait(use_awaitable);
      continue;
    }
    asio::co_spawn(acceptor.get_executor(), Relay::run(std::make_shared<Relay>(*shared, std::move(accepted))),
                   asio::detached);
  }
}

awaitable<void> report_counts(const Counts* counts, asio::steady_timer timer) {
  for (std::string printed;;) {
    const std::string line = json_line(*counts);
    if (std::exchange(printed, line) != line) fmt::print("{}\n", line);
    (void)std::fflush(stdout);
    timer.expires_after(kReportsEach);
    co_await timer.async_wait(use_awaitable);
  }
}

}  // namespace

Status run_old_primary(const OldPrimaryOptions& options) {
  (void)::prctl(PR_SET_NAME, "old-primary");  // the samples of the connections show this name
  Shared shared{options};
  // The real server has already decided which keys and ciphers are good enough.
  SSL_CTX_set_security_level(shared.tls.native_handle(), 0);
  asio::io_context io(1);
  int family = AF_UNSPEC;
  socklen_t size = sizeof family;
  if (::getsockopt(options.listener, SOL_SOCKET, SO_DOMAIN, &family, &size) != 0)
    return fail_errno(errno, "cannot use the listening socket");
  tcp::acceptor acceptor(io, family == AF_INET ? tcp::v4() : tcp::v6(), options.listener);
  asio::co_spawn(io, accept_sessions(&shared, std::move(acceptor)), asio::detached);
  asio::co_spawn(io, report_counts(&shared.counts, asio::steady_timer(io)), asio::detached);
  io.run();
  return {};
}

}  // namespace zq
