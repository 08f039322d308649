// Wraps libnl for netlink requests and dumps. Errors include the kernel's own text (extended acknowledgement). A socket
// stays in the network namespace in which it was opened. Not thread-safe.
#pragma once

#include <linux/netlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/socket.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/os/unique_fd.h"

namespace zq {

// Builds a netlink request. If the message overflows, the error is reported when it is sent.
class NetlinkMessage {
 public:
  NetlinkMessage(int type, int flags);

  template <class Header>
  NetlinkMessage& header(const Header& value) {
    append(&value, sizeof value);
    return *this;
  }
  template <class Value>
  NetlinkMessage& put(int attribute, const Value& value) {
    put_bytes(attribute, &value, sizeof value);
    return *this;
  }
  // Adds 4 bytes for IPv4 and 16 for IPv6.
  NetlinkMessage& put_address(int attribute, const IpAddress& address);
  NetlinkMessage& put_string(int attribute, const std::string& value);
  NetlinkMessage& put_bytes(int attribute, const void* data, std::size_t size);
  // Wraps the attributes that `fill` adds in a nested attribute.
  NetlinkMessage& nest(int attribute, const std::function<void(NetlinkMessage&)>& fill);

  [[nodiscard]] nl_msg* get() const { return message_.get(); }
  [[nodiscard]] bool complete() const { return !overflowed_; }

 private:
  void append(const void* data, std::size_t size);

  std::unique_ptr<nl_msg, FreedBy<nlmsg_free>> message_;
  bool overflowed_ = false;
};

// The kernel's reply to a request: an errno (0 = success) and its error text.
struct NetlinkAnswer {
  int error = 0;
  std::string text;

  [[nodiscard]] bool ok() const { return error == 0; }
  // Returns success, or kKernel with the message "WHAT: TEXT".
  [[nodiscard]] Status status(std::string_view what) const;
  // Like status(), for a delete request. Returns false if the object did not exist.
  [[nodiscard]] Result<bool> removed(std::string_view what) const;
};

class NetlinkSocket {
 public:
  // Opens a socket in the calling thread's network namespace. `protocol` is NETLINK_*.
  static Result<NetlinkSocket> open(int protocol = NETLINK_ROUTE);
  // Opens a socket that can also dump other namespaces. Address dumps honour the target only with strict checking.
  static Result<NetlinkSocket> open_for_all();

  // Receives each message of a reply.
  using Receiver = std::function<void(const nlmsghdr*)>;

  // Sends a request and waits for the acknowledgement.
  NetlinkAnswer request(const NetlinkMessage& message, const Receiver& receive = nullptr);
  // Sends a dump request, and retries if the kernel marks the dump as inconsistent. Calls `begin` before every attempt,
  // so that the caller can discard partial results.
  NetlinkAnswer dump(const NetlinkMessage& message, const std::function<void()>& begin, const Receiver& receive);

 private:
  explicit NetlinkSocket(nl_sock* socket) : socket_(socket) {}

  std::unique_ptr<nl_sock, FreedBy<nl_socket_free>> socket_;
};

// Decodes an IPv4 or IPv6 address. Returns nullopt for a payload of any other length.
[[nodiscard]] std::optional<IpAddress> decode_address(std::span<const std::uint8_t> payload);

// Indexes the attributes of a message by type, up to N - 1. Absent ones are nullptr. The pointers point into the
// message.
template <std::size_t N>
struct Attributes {
  nlattr* by_type[N] = {};

  static Attributes of(const nlmsghdr* header, int header_size) {
    Attributes result;
    nlmsg_parse(const_cast<nlmsghdr*>(header), header_size, result.by_type, static_cast<int>(N) - 1, nullptr);
    return result;
  }
  static Attributes nested(nlattr* nest) {
    Attributes result;
    nla_parse(result.by_type, static_cast<int>(N) - 1, static_cast<nlattr*>(nla_data(nest)), nla_len(nest), nullptr);
    return result;
  }
  [[nodiscard]] nlattr* operator[](int type) const { return by_type[type]; }
  [[nodiscard]] std::uint32_t u32(int type, std::uint32_t otherwise = 0) const {
    nlattr* attribute = by_type[type];
    if (attribute == nullptr || nla_len(attribute) < 4) return otherwise;
    return nla_get_u32(attribute);
  }
  [[nodiscard]] std::string string(int type) const {
    nlattr* attribute = by_type[type];
    if (attribute == nullptr) return {};
    const std::string_view raw(static_cast<const char*>(nla_data(attribute)),
                               static_cast<std::size_t>(nla_len(attribute)));
    return std::string(raw.substr(0, raw.find('\0')));
  }
  [[nodiscard]] std::vector<std::uint8_t> bytes(int type) const {
    nlattr* attribute = by_type[type];
    if (attribute == nullptr) return {};
    const auto* data = static_cast<const std::uint8_t*>(nla_data(attribute));
    return {data, data + nla_len(attribute)};
  }
  [[nodiscard]] std::optional<IpAddress> address(int type) const { return decode_address(bytes(type)); }
};

}  // namespace zq
