// Resolves host names. A partition may cut off the name servers, so names are resolved once before a run and their
// addresses stay pinned until it ends.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/ip.h"
#include "agent/base/time.h"

namespace zq {

// Returns whether the text is an ASCII host name: true for "db.example", false for the mistyped address "10.0.0.300".
[[nodiscard]] bool is_host_name(std::string_view text);

// Returns this machine's host name, or an empty string if it has none.
[[nodiscard]] std::string own_host_name();

// Returns the name servers in the text of a resolv.conf.
[[nodiscard]] std::vector<IpAddress> parse_name_servers(std::string_view text);
// Returns this machine's name servers, or those behind systemd-resolved. Returns none if any other runs on loopback,
// because it is unknown where that forwards to.
[[nodiscard]] std::vector<IpAddress> own_name_servers();

struct FoundName {
  std::string name;                       // as requested
  std::vector<IpAddress> addresses = {};  // in the order in which to try them
  std::string error = {};                 // why the name did not resolve
};
// Resolves one name. Blocks for as long as the machine's resolver takes, which can be a minute.
[[nodiscard]] FoundName look_up_name(const std::string& name);
// Resolves all names in parallel with the system resolver and returns the results in the order of `names`. A name that
// is unresolved after `timeout` gets an error; libc itself would wait for up to a minute.
[[nodiscard]] std::vector<FoundName> look_up_names(const std::vector<std::string>& names, Nanos timeout);
// The default timeout for lookups. It allows for a resolver that tries its second name server after 5 s.
inline constexpr Nanos kLookUpTimeout = std::chrono::seconds(10);

// Fixed addresses of host names, keyed by the lower-case name.
class PinnedNames {
 public:
  void pin(std::string_view name, std::vector<IpAddress> addresses);
  // Pins a name given as "NAME=ADDRESS,ADDRESS". Returns kInput for any other format.
  Status pin(std::string_view text);
  // Returns one "NAME=ADDRESS,ADDRESS" text for each name.
  [[nodiscard]] std::vector<std::string> texts() const;

  // Returns the addresses of a literal address, "localhost" or a pinned name. Returns none for other hosts.
  [[nodiscard]] std::vector<IpAddress> addresses_of(std::string_view host) const;

 private:
  std::map<std::string, std::vector<IpAddress>, std::less<>> addresses_;
};

}  // namespace zq
