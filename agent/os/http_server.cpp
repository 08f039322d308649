#include "agent/os/http_server.h"

#include <sys/socket.h>

#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <cerrno>
#include <chrono>
#include <exception>
#include <utility>

#include "agent/os/unique_fd.h"

namespace zq {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using asio::ip::tcp;

constexpr auto kIdle = std::chrono::seconds(30);  // idle clients are disconnected after this
constexpr auto kAcceptRetry = std::chrono::milliseconds(50);
constexpr int kMostClients = 64;  // keeps file descriptors free for the rest of the process

}  // namespace

struct HttpServer::Impl {
  explicit Impl(Answer callback) : answer(std::move(callback)) {}

  // Opens the socket with SOCK_CLOEXEC. Asio's own sockets would leak into child processes.
  boost::system::error_code open_acceptor(const tcp& protocol) {
    boost::system::error_code error;
    const int fd = ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return {errno, boost::system::system_category()};
    return acceptor.assign(protocol, fd, error);
  }
  // Accepts a connection. Returns an invalid descriptor and sets errno if there is none.
  UniqueFd accept_client() {
    return UniqueFd(::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  }

  // SO_REUSEADDR (unlike SO_REUSEPORT) only ignores connections of a previous process. Two sockets can both bind before
  // either listens, so the port is reserved only once listen() succeeds.
  boost::system::error_code try_port(const tcp::endpoint& endpoint) {
    boost::system::error_code error;
    if (acceptor.is_open()) (void)acceptor.close(error);
    error = open_acceptor(endpoint.protocol());
    if (error) return error;
    if (acceptor.set_option(tcp::acceptor::reuse_address(true), error)) return error;
    if (acceptor.bind(endpoint, error)) return error;
    return acceptor.listen(asio::socket_base::max_listen_connections, error);
  }

  asio::awaitable<void> accept() {
    while (true) {
      boost::system::error_code error;
      co_await acceptor.async_wait(tcp::acceptor::wait_read, asio::redirect_error(asio::use_awaitable, error));
      if (error == asio::error::operation_aborted) co_return;
      UniqueFd client = accept_client();
      if (!client && (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED)) continue;
      tcp::socket socket(io);
      if (client) (void)socket.assign(acceptor.local_endpoint(error).protocol(), client.get(), error);
      if (client && !error) {
        (void)client.release();
        if (clients == kMostClients) continue;  // closes the connection
        ++clients;
        asio::co_spawn(io, talk(beast::tcp_stream(std::move(socket))),
                       [this](const std::exception_ptr&) { --clients; });
        continue;
      }
      // Probably out of file descriptors: wait for other connections to end.
      asio::steady_timer pause(io, kAcceptRetry);
      co_await pause.async_wait(asio::redirect_error(asio::use_awaitable, error));
    }
  }

  asio::awaitable<void> talk(beast::tcp_stream stream) {
    beast::flat_buffer buffer;
    boost::system::error_code error;
    bool keep_alive = true;
    while (keep_alive) {
      http::request<http::string_body> request;
      stream.expires_after(kIdle);
      co_await http::async_read(stream, buffer, request, asio::redirect_error(asio::use_awaitable, error));
      if (error) break;
      http::response<http::string_body> response = respond(request);
      keep_alive = response.keep_alive();
      stream.expires_after(kIdle);  // the answer may have taken long
      co_await http::async_write(stream, response, asio::redirect_error(asio::use_awaitable, error));
      if (error) break;
    }
    (void)stream.socket().shutdown(tcp::socket::shutdown_send, error);
  }

  http::response<http::string_body> respond(const http::request<http::string_body>& request) {
    HttpAnswer own{.status = 405};
    if (request.method() == http::verb::get) {
      own = answer({.path = std::string(request.target()),
                    .host = std::string(request[http::field::host]),
                    .authorization = std::string(request[http::field::authorization])});
    }
    http::response<http::string_body> response{http::int_to_status(own.status), request.version()};
    response.keep_alive(request.keep_alive());
    response.set(http::field::content_type, own.type);
    response.set(http::field::cache_control, "no-store");
    response.set("X-Content-Type-Options", "nosniff");
    if (response.result() == http::status::unauthorized)
      response.set(http::field::www_authenticate, R"(Basic realm="zonequake")");
    response.body() = std::move(own.body);
    response.prepare_payload();
    return response;
  }

  Answer answer;
  int clients = 0;
  asio::io_context io{1};
  asio::signal_set signals{io};
  tcp::acceptor acceptor{io};
};

HttpServer::HttpServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
HttpServer::HttpServer(HttpServer&&) noexcept = default;
HttpServer& HttpServer::operator=(HttpServer&&) noexcept = default;
HttpServer::~HttpServer() = default;

Result<HttpServer> HttpServer::listen(const Place& place, Answer answer, std::span<const int> until) {
  boost::system::error_code error;
  const asio::ip::address address = asio::ip::make_address(place.address, error);
  if (error) {
    return fail(ErrorCode::kInput, "'{}' is not an IP address to listen on", place.address);
  }
  const bool any = place.first == 0 && place.last == 0;
  if (!any && (place.first == 0 || place.first > place.last)) {
    return fail(ErrorCode::kInput, "{}-{} is not a range of ports", place.first, place.last);
  }
  auto impl = std::make_unique<Impl>(std::move(answer));
  for (const int signal : until) impl->signals.add(signal);
  impl->signals.async_wait([&io = impl->io](const boost::system::error_code& cancelled, int) {
    if (!cancelled) io.stop();
  });
  for (unsigned port = place.first; port <= place.last; ++port) {
    error = impl->try_port({address, static_cast<std::uint16_t>(port)});
    if (!error) {
      asio::co_spawn(impl->io, impl->accept(), asio::detached);
      return HttpServer(std::move(impl));
    }
    if (error != asio::error::address_in_use) break;
  }
  return fail(ErrorCode::kUnavailable, "no free port in {}-{} on {}: {}", place.first, place.last, place.address,
              error.message());
}

std::uint16_t HttpServer::port() const {
  boost::system::error_code error;
  return impl_->acceptor.local_endpoint(error).port();
}

void HttpServer::serve() { impl_->io.run(); }

void HttpServer::stop() { impl_->io.stop(); }

}  // namespace zq
