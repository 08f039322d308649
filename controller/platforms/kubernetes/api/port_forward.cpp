#include "controller/platforms/kubernetes/api/port_forward.h"

#include <array>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/websocket/ssl.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <map>
#include <stdexcept>

#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/thread.h"
#include "controller/platforms/kubernetes/api/proxy.h"

namespace zq {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using asio::awaitable;
using asio::use_awaitable;
using asio::ip::tcp;

// In this protocol, each message starts with a channel number. The first message of each channel only has the port.
constexpr const char* kChannelProtocol = "v4.channel.k8s.io";
constexpr char kDataChannel = 0;
constexpr int kChannels = 2;  // data and errors
constexpr std::chrono::seconds kDialTimeout{15};
constexpr std::size_t kDiallers = 8;

struct Tunnel {
  tcp::socket local;
  beast::websocket::stream<asio::ssl::stream<beast::tcp_stream>, /*deflateSupported=*/false> remote;

  Tunnel(tcp::socket accepted, asio::ssl::context tls)
      : local(std::move(accepted)), remote(local.get_executor(), tls) {}
};

asio::ssl::context tls_settings(const kubernetes::Context& context, const std::string& server_name,
                                const kubernetes::ClientIdentity& identity) {
  asio::ssl::context tls(asio::ssl::context::tls_client);
  tls.set_verify_mode(context.insecure ? asio::ssl::verify_none : asio::ssl::verify_peer);
  if (context.ca_pem.empty()) {
    tls.set_default_verify_paths();
  } else {
    tls.add_certificate_authority(asio::buffer(context.ca_pem));
  }
  X509_VERIFY_PARAM* const expected = SSL_CTX_get0_param(tls.native_handle());
  if (X509_VERIFY_PARAM_set1_ip_asc(expected, server_name.c_str()) != 1 &&
      X509_VERIFY_PARAM_set1_host(expected, server_name.c_str(), 0) != 1) {
    throw std::runtime_error("invalid server name");
  }
  if (!identity.cert_pem.empty()) {
    tls.use_certificate_chain(asio::buffer(identity.cert_pem));
    tls.use_private_key(asio::buffer(identity.key_pem), asio::ssl::context::pem);
  }
  return tls;
}

awaitable<void> copy_to_pod(std::shared_ptr<Tunnel> tunnel) {
  std::array<char, 1 << 15> message{kDataChannel};
  try {
    while (true) {
      const std::size_t size = co_await tunnel->local.async_read_some(asio::buffer(message) + 1, use_awaitable);
      co_await tunnel->remote.async_write(asio::buffer(message, size + 1), use_awaitable);
    }
  } catch (const std::exception&) {
    beast::get_lowest_layer(tunnel->remote).close();  // ends copy_from_pod()
  }
}

awaitable<void> copy_from_pod(Tunnel& tunnel) {
  for (int announced = 0;;) {
    beast::flat_buffer message;
    if (co_await tunnel.remote.async_read(message, use_awaitable) == 0) continue;
    if (announced < kChannels) {
      ++announced;
      continue;
    }
    if (*static_cast<const char*>(message.cdata().data()) != kDataChannel)
      throw std::runtime_error(beast::buffers_to_string(message.cdata() + 1));
    co_await asio::async_write(tunnel.local, message.cdata() + 1, use_awaitable);
  }
}

}  // namespace

struct PortForwarder::Impl {
  const kubernetes::Context context;
  const std::function<kubernetes::ClientIdentity()> identity;
  const Url server = parse_url(context.server);
  std::string server_name = context.server_name.empty() ? server.host : context.server_name;
  Mutex mutex{};
  std::map<std::string, std::string> failures ZQ_GUARDED_BY(mutex){};  // by pod
  asio::io_context io{};
  asio::thread_pool diallers{context.proxy.empty() ? 0 : kDiallers};
  Thread thread{};

  void set_failure(const std::string& pod, const std::string& why) {
    const MutexLock lock(mutex);
    failures[pod] = to_plain_text(trim(why));
  }

  // It blocks, so it must not run on the thread of the open tunnels.
  awaitable<void> connect_to_proxy(tcp::socket& socket) {
    Result<UniqueFd> connected = kubernetes::connect_through(context.proxy, server, kDialTimeout);
    if (!connected) throw std::runtime_error(connected.error().message);
    socket.assign(tcp::v4(), connected->release());  // only a new connection would need the true family
    co_return;
  }

  awaitable<void> dial(Tunnel& tunnel, std::string path, beast::websocket::response_type& response) {
    beast::tcp_stream& stream = beast::get_lowest_layer(tunnel.remote);
    if (context.proxy.empty()) {
      tcp::resolver resolver(io);
      const std::string service = std::to_string(server.port);
      const auto addresses = co_await resolver.async_resolve(server.host, service, use_awaitable);
      stream.expires_after(kDialTimeout);
      co_await stream.async_connect(addresses, use_awaitable);
    } else {
      co_await asio::co_spawn(diallers, connect_to_proxy(stream.socket()), use_awaitable);
      stream.expires_after(kDialTimeout);
    }
    // Heartbeats measure the agents' clocks, so they must not wait for more data.
    stream.socket().set_option(tcp::no_delay(true));
    tunnel.local.set_option(tcp::no_delay(true));
    auto& tls = tunnel.remote.next_layer();
    SSL_ctrl(tls.native_handle(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, server_name.data());
    co_await tls.async_handshake(asio::ssl::stream_base::client, use_awaitable);
    tunnel.remote.set_option(beast::websocket::stream_base::decorator(
        [this, token = identity().token](beast::websocket::request_type& request) {
          request.set("Sec-WebSocket-Protocol", kChannelProtocol);
          if (!token.empty()) request.set("Authorization", "Bearer " + token);
          for (const auto& [name, value] : context.headers) request.insert(name, value);
        }));
    tunnel.remote.binary(true);
    tunnel.remote.auto_fragment(false);  // Kubernetes takes each frame for a message
    if (server.path != "/") path = server.path + path;
    const std::string host(split(context.server, '/').at(2));
    co_await tunnel.remote.async_handshake(response, host, path, use_awaitable);
    stream.expires_never();
  }

  awaitable<void> carry(tcp::socket local, std::string pod, std::uint16_t port) {
    std::shared_ptr<Tunnel> tunnel;
    beast::websocket::response_type response;
    const std::string path = fmt::format("{}/portforward?ports={}", pod, port);
    try {
      tunnel = std::make_shared<Tunnel>(std::move(local), tls_settings(context, server_name, identity()));
      co_await dial(*tunnel, path, response);
      set_failure(pod, "");
      asio::co_spawn(io, copy_to_pod(tunnel), asio::detached);
      co_await copy_from_pod(*tunnel);
    } catch (const boost::system::system_error& error) {
      const bool declined = error.code() == beast::websocket::error::upgrade_declined;
      set_failure(pod, declined ? fmt::format("status {} {} for pods/portforward", response.result_int(),
                                              std::string(response.reason()))
                                : error.code().message());
    } catch (const std::exception& error) {
      set_failure(pod, error.what());
    }
    if (tunnel) tunnel->local.close();  // ends copy_to_pod()
  }

  awaitable<void> accept(tcp::acceptor acceptor, std::string pod, std::uint16_t port) {
    while (true) {
      tcp::socket local = co_await acceptor.async_accept(use_awaitable);
      asio::co_spawn(io, carry(std::move(local), pod, port), asio::detached);
    }
  }
};

PortForwarder::PortForwarder(kubernetes::Context context, std::function<kubernetes::ClientIdentity()> identity)
    : impl_(new Impl{std::move(context), std::move(identity)}) {
  impl_->thread = Thread([&io = impl_->io] {
    const auto work = asio::make_work_guard(io);
    io.run();
  });
}

PortForwarder::~PortForwarder() { impl_->io.stop(); }

Result<std::string> PortForwarder::forward(const std::string& pod, std::uint16_t port) {
  try {
    tcp::acceptor acceptor(impl_->io, {asio::ip::address_v4::loopback(), 0});
    std::string address = fmt::format("127.0.0.1:{}", acceptor.local_endpoint().port());
    asio::co_spawn(impl_->io, impl_->accept(std::move(acceptor), pod, port), asio::detached);
    return address;
  } catch (const boost::system::system_error& error) {
    return fail(ErrorCode::kUnavailable, "cannot listen on 127.0.0.1 to forward a port: {}", error.code().message());
  }
}

std::string PortForwarder::failure(const std::string& pod) const {
  const MutexLock lock(impl_->mutex);
  return impl_->failures[pod];
}

}  // namespace zq
