#include "agent/os/names.h"

#include <fmt/ranges.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <memory>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/socket_address.h"
#include "agent/os/thread.h"

namespace zq {
namespace {

constexpr std::size_t kMostAtOnce = 64;
constexpr std::size_t kLongestName = 253;  // characters in a host name (RFC 1035)

std::string canonical_name(std::string_view text) {
  std::string lower = lower_case(text);
  // A trailing dot only disables search domains, which is irrelevant once the name is resolved.
  if (lower.ends_with('.')) lower.pop_back();
  return lower;
}

// State shared with the resolver threads, which cannot be cancelled and may outlive the call that started them.
struct NameSearch {
  Mutex mutex;
  std::condition_variable changed;
  std::vector<FoundName> names ZQ_GUARDED_BY(mutex);
  std::size_t next ZQ_GUARDED_BY(mutex) = 0;
  std::size_t found ZQ_GUARDED_BY(mutex) = 0;
};

void search(const std::shared_ptr<NameSearch>& shared) {
  MutexLock lock(shared->mutex);
  while (shared->next < shared->names.size()) {
    const std::size_t index = shared->next++;
    const std::string name = shared->names[index].name;
    lock.unlock();
    FoundName found = look_up_name(name);
    lock.lock();
    shared->names[index] = std::move(found);
    ++shared->found;
    shared->changed.notify_all();
  }
}

}  // namespace

std::vector<IpAddress> parse_name_servers(std::string_view text) {
  constexpr std::string_view kKeyword = "nameserver";
  std::vector<IpAddress> servers;
  for (const std::string_view line : lines_of(text)) {
    if (!line.starts_with(kKeyword)) continue;
    const std::string_view rest = trim(line.substr(kKeyword.size()));
    if (const auto address = IpAddress::parse(rest.substr(0, rest.find_first_of(" \t#;%"))))
      servers.push_back(*address);
  }
  return servers;
}

std::vector<IpAddress> own_name_servers() {
  const auto read = [](const char* path) { return parse_name_servers(read_file(path).value_or("")); };
  std::vector<IpAddress> servers = read("/etc/resolv.conf");
  if (servers.size() == 1 && servers.front().to_string() == "127.0.0.53")
    servers = read("/run/systemd/resolve/resolv.conf");
  if (std::ranges::any_of(servers, &IpAddress::means_this_machine)) servers.clear();
  return servers;
}

FoundName look_up_name(const std::string& name) {
  FoundName found{.name = name};
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;  // or each address is listed once per socket type
  addrinfo* list = nullptr;
  const int code = ::getaddrinfo(name.c_str(), nullptr, &hints, &list);
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  if (code == EAI_AGAIN) {
    found.error = "the name servers do not respond";
  } else if (code != 0) {
    found.error = code == EAI_NONAME ? "no such name is known" : ::gai_strerror(code);
  }
  for (const addrinfo* info = code == 0 ? list : nullptr; info != nullptr; info = info->ai_next) {
    sockaddr_storage storage{};
    std::copy_n(reinterpret_cast<const char*>(info->ai_addr), info->ai_addrlen, reinterpret_cast<char*>(&storage));
    const IpAddress address = address_of(storage);
    // An IPv6 link-local address is usable only with an interface, which IpAddress cannot hold.
    if (!address.is_v4() && address.is_link_local()) continue;
    add_once(found.addresses, address);
  }
  if (found.addresses.empty() && found.error.empty()) found.error = "the name has no address";
  return found;
}

bool is_host_name(std::string_view text) {
  if (text.ends_with('.')) text.remove_suffix(1);
  if (text.empty() || text.size() > kLongestName) return false;
  bool has_letter = false;  // without a letter in the last label, the text could be an address
  char before = '.';
  for (const char c : text) {
    const bool inside = c == '-' || c == '_';
    if (c == '.' && (before == '.' || before == '-')) return false;
    if (c != '.' && !inside && !is_letter(c) && !is_digit(c)) return false;
    if (c == '-' && before == '.') return false;
    has_letter = c != '.' && (has_letter || is_letter(c));
    before = c;
  }
  return has_letter && before != '-';
}

std::vector<FoundName> look_up_names(const std::vector<std::string>& names, Nanos timeout) {
  const auto shared = std::make_shared<NameSearch>();
  const std::string late = fmt::format("no response from the name servers within {}", format_duration(timeout));
  MutexLock lock(shared->mutex);
  for (const std::string& name : names) shared->names.push_back({.name = name, .error = late});
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (std::size_t i = 0; i < std::min(names.size(), kMostAtOnce); ++i) Thread([shared] { search(shared); }).detach();
  shared->changed.wait_until(lock, deadline,
                             [&]() ZQ_REQUIRES(shared->mutex) { return shared->found == names.size(); });
  shared->next = names.size();  // keeps the threads from starting more lookups
  return shared->names;
}

void PinnedNames::pin(std::string_view name, std::vector<IpAddress> addresses) {
  addresses_[canonical_name(name)] = std::move(addresses);
}

std::string own_host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

Status PinnedNames::pin(std::string_view text) {
  const auto equals = text.find('=');
  const std::string_view rest = equals == std::string_view::npos ? "" : text.substr(equals + 1);
  if (rest.empty()) return fail(ErrorCode::kInput, "'{}' is not NAME=ADDRESS,ADDRESS", text);
  std::vector<IpAddress> addresses;
  for (const std::string_view part : split(rest, ',')) {
    ZQ_TRY(const IpAddress address, IpAddress::parse(part));
    addresses.push_back(address);
  }
  pin(text.substr(0, equals), std::move(addresses));
  return {};
}

std::vector<std::string> PinnedNames::texts() const {
  std::vector<std::string> texts;
  for (const auto& [name, addresses] : addresses_) {
    std::vector<std::string> list;
    for (const IpAddress& address : addresses) list.push_back(address.to_string());
    texts.push_back(fmt::format("{}={}", name, fmt::join(list, ",")));
  }
  return texts;
}

std::vector<IpAddress> PinnedNames::addresses_of(std::string_view host) const {
  if (const auto address = IpAddress::parse(host)) return {*address};
  const std::string name = canonical_name(host);
  if (const auto found = addresses_.find(name); found != addresses_.end()) return found->second;
  if (name != "localhost") return {};
  return {IpAddress::from_v4(0x7f000001), IpAddress::from_bytes({0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1})};
}

}  // namespace zq
