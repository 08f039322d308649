#include "agent/dataplane/netlink/netlink.h"

#include <netlink/errno.h>
#include <netlink/handlers.h>
#include <netlink/netlink.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>

namespace zq {
namespace {

// Large enough for the longest request, a netem qdisc with a table of 16,384 delays. libnl's default is one page.
constexpr std::size_t kMessageBytes = 65536;
constexpr int kDumpAttempts = 20;

struct Exchange {
  const NetlinkSocket::Receiver* receive = nullptr;
  NetlinkAnswer answer;
  bool finished = false;
};

// Returns the error text of an extended acknowledgement, whose attributes start at `offset` in the payload.
std::string extended_text(const nlmsghdr* header, std::size_t offset) {
  if ((header->nlmsg_flags & NLM_F_ACK_TLVS) == 0 || header->nlmsg_len < NLMSG_HDRLEN) return {};
  const std::size_t total = header->nlmsg_len - NLMSG_HDRLEN;
  offset = NLMSG_ALIGN(offset);
  if (offset >= total) return {};
  auto* first = reinterpret_cast<nlattr*>(static_cast<char*>(nlmsg_data(header)) + offset);
  nlattr* text = nla_find(first, static_cast<int>(total - offset), NLMSGERR_ATTR_MSG);
  if (text == nullptr) return {};
  const std::string_view raw(static_cast<const char*>(nla_data(text)), static_cast<std::size_t>(nla_len(text)));
  return std::string(raw.substr(0, raw.find('\0')));
}

NetlinkAnswer answer_of(int error, const std::string& extended) {
  NetlinkAnswer answer{error, std::generic_category().message(error)};
  if (!extended.empty()) answer.text += " (" + extended + ")";
  return answer;
}

int on_error(sockaddr_nl* /*from*/, nlmsgerr* error, void* context) {
  auto* exchange = static_cast<Exchange*>(context);
  const auto* header = reinterpret_cast<const nlmsghdr*>(reinterpret_cast<const char*>(error) - NLMSG_HDRLEN);
  // The error is followed by a copy of the request, whose payload the kernel may omit.
  std::size_t size = sizeof(nlmsgerr);
  if ((header->nlmsg_flags & NLM_F_CAPPED) == 0 && error->msg.nlmsg_len > NLMSG_HDRLEN) {
    size += error->msg.nlmsg_len - NLMSG_HDRLEN;
  }
  exchange->answer = answer_of(-error->error, extended_text(header, size));
  exchange->finished = true;
  return NL_STOP;
}

int on_acknowledgement(nl_msg* /*message*/, void* context) {
  static_cast<Exchange*>(context)->finished = true;
  return NL_STOP;
}

// A dump that fails midway reports the error in its last message, which libnl would treat as success.
int on_end(nl_msg* message, void* context) {
  auto* exchange = static_cast<Exchange*>(context);
  const nlmsghdr* header = nlmsg_hdr(message);
  int code = 0;
  if (nlmsg_datalen(header) >= static_cast<int>(sizeof code)) {
    std::memcpy(&code, nlmsg_data(header), sizeof code);
  }
  if (code < 0) exchange->answer = answer_of(-code, extended_text(header, sizeof code));
  exchange->finished = true;
  return NL_STOP;
}

int on_message(nl_msg* message, void* context) {
  const auto* exchange = static_cast<const Exchange*>(context);
  if (*exchange->receive) {
    (*exchange->receive)(nlmsg_hdr(message));
  }
  return NL_OK;
}

// Sends the message and returns libnl's result code. The kernel's reply, if any, is stored in `exchange`.
int run_exchange(nl_sock* socket, const NetlinkMessage& message, bool dump, Exchange& exchange) {
  const std::unique_ptr<nl_cb, FreedBy<nl_cb_put>> callbacks(nl_cb_alloc(NL_CB_DEFAULT));
  if (!callbacks) return -NLE_NOMEM;
  nl_cb_err(callbacks.get(), NL_CB_CUSTOM, on_error, &exchange);
  nl_cb_set(callbacks.get(), NL_CB_VALID, NL_CB_CUSTOM, on_message, &exchange);
  if (dump) {
    nl_cb_set(callbacks.get(), NL_CB_FINISH, NL_CB_CUSTOM, on_end, &exchange);
  } else {
    nl_cb_set(callbacks.get(), NL_CB_ACK, NL_CB_CUSTOM, on_acknowledgement, &exchange);
  }
  const int sent = nl_send_auto(socket, message.get());
  if (sent < 0) return sent;
  while (!exchange.finished) {
    const int received = nl_recvmsgs(socket, callbacks.get());
    if (received < 0 && (!exchange.finished || received == -NLE_DUMP_INTR)) return received;
  }
  return 0;
}

NetlinkAnswer local_failure(int libnl_error) { return {EIO, fmt::format("netlink: {}", nl_geterror(libnl_error))}; }

}  // namespace

NetlinkMessage::NetlinkMessage(int type, int flags) : message_(nlmsg_alloc_size(kMessageBytes)) {
  if (message_ == nullptr ||
      nlmsg_put(message_.get(), NL_AUTO_PORT, NL_AUTO_SEQ, type, 0, NLM_F_REQUEST | flags) == nullptr) {
    overflowed_ = true;
  }
}

void NetlinkMessage::append(const void* data, std::size_t size) {
  if (overflowed_) return;
  if (nlmsg_append(message_.get(), const_cast<void*>(data), size, NLMSG_ALIGNTO) < 0) {
    overflowed_ = true;
  }
}

NetlinkMessage& NetlinkMessage::put_bytes(int attribute, const void* data, std::size_t size) {
  if (!overflowed_ && nla_put(message_.get(), attribute, static_cast<int>(size), data) < 0) {
    overflowed_ = true;
  }
  return *this;
}

NetlinkMessage& NetlinkMessage::put_address(int attribute, const IpAddress& address) {
  return address.is_v4() ? put(attribute, address.v4_bytes()) : put(attribute, address.bytes());
}

NetlinkMessage& NetlinkMessage::put_string(int attribute, const std::string& value) {
  return put_bytes(attribute, value.c_str(), value.size() + 1);
}

NetlinkMessage& NetlinkMessage::nest(int attribute, const std::function<void(NetlinkMessage&)>& fill) {
  if (overflowed_) return *this;
  nlattr* start = nla_nest_start(message_.get(), attribute);
  if (start == nullptr) {
    overflowed_ = true;
    return *this;
  }
  fill(*this);
  nla_nest_end(message_.get(), start);
  return *this;
}

Status NetlinkAnswer::status(std::string_view what) const {
  if (ok()) return {};
  return fail(ErrorCode::kKernel, "{}: {}", what, text);
}

Result<bool> NetlinkAnswer::removed(std::string_view what) const {
  if (error == ENOENT || error == ENODEV) return false;
  ZQ_RETURN_IF_ERROR(status(what));
  return true;
}

Result<NetlinkSocket> NetlinkSocket::open(int protocol) {
  NetlinkSocket socket(nl_socket_alloc());
  if (!socket.socket_) return fail(ErrorCode::kKernel, "netlink socket: out of memory");
  if (const int rc = nl_connect(socket.socket_.get(), protocol); rc < 0) {
    return fail(ErrorCode::kKernel, "netlink socket: {}", nl_geterror(rc));
  }
  // Extended acknowledgements add the kernel's error text to the error number. Older kernels do not support them.
  const int on = 1;
  const int fd = nl_socket_get_fd(socket.socket_.get());
  (void)::setsockopt(fd, SOL_NETLINK, NETLINK_EXT_ACK, &on, sizeof on);
  (void)::setsockopt(fd, SOL_NETLINK, NETLINK_CAP_ACK, &on, sizeof on);
  return socket;
}

Result<NetlinkSocket> NetlinkSocket::open_for_all() {
  ZQ_TRY(NetlinkSocket socket, open());
  const int on = 1;
  if (::setsockopt(nl_socket_get_fd(socket.socket_.get()), SOL_NETLINK, NETLINK_GET_STRICT_CHK, &on, sizeof on) != 0) {
    return fail_errno(errno, "cannot enable strict checking on a netlink socket");
  }
  return socket;
}

NetlinkAnswer NetlinkSocket::request(const NetlinkMessage& message, const Receiver& receive) {
  if (!message.complete()) return local_failure(NLE_MSGSIZE);
  Exchange exchange{&receive, {}, false};
  const int rc = run_exchange(socket_.get(), message, false, exchange);
  return rc < 0 ? local_failure(rc) : exchange.answer;
}

NetlinkAnswer NetlinkSocket::dump(const NetlinkMessage& message, const std::function<void()>& begin,
                                  const Receiver& receive) {
  if (!message.complete()) return local_failure(NLE_MSGSIZE);
  nlmsg_hdr(message.get())->nlmsg_flags |= NLM_F_DUMP;
  int rc = 0;
  for (int attempt = 0; attempt < kDumpAttempts; ++attempt) {
    nlmsg_hdr(message.get())->nlmsg_seq = NL_AUTO_SEQ;
    begin();
    Exchange exchange{&receive, {}, false};
    rc = run_exchange(socket_.get(), message, true, exchange);
    if (rc >= 0) return exchange.answer;
    if (rc != -NLE_DUMP_INTR) break;
  }
  return local_failure(rc);
}

std::optional<IpAddress> decode_address(std::span<const std::uint8_t> payload) {
  std::array<std::uint8_t, 16> raw{};
  if (payload.size() == 4) {
    raw[10] = raw[11] = 0xff;
    std::ranges::copy(payload, raw.begin() + 12);
  } else if (payload.size() == raw.size()) {
    std::ranges::copy(payload, raw.begin());
  } else {
    return std::nullopt;
  }
  return IpAddress::from_bytes(raw);
}

}  // namespace zq
