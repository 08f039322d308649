// Host names. A name server may be on the other side of a cut, so the names of systems are looked up
// once, before a run, and what they stood for then is pinned for the run's length.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/ip.h"
#include "agent/base/time.h"

namespace zq {

// "db.example" is one, "10.0.0.300" is a mistyped address. ASCII only.
[[nodiscard]] bool is_host_name(std::string_view text);

struct FoundName {
  std::string name;                       // as asked for
  std::vector<IpAddress> addresses = {};  // in the order in which they are to be tried
  std::string error = {};                 // why there are none
};
// Resolves one name. Blocks for as long as the machine's resolver takes, which can be a minute.
[[nodiscard]] FoundName look_up_name(const std::string& name);
// Asks the machine's resolver (its hosts file, name servers, whatever it is set up for) for all names
// at the same time, each once. What has no answer by `timeout` has an error: libc itself waits for a
// minute. In the order of `names`.
[[nodiscard]] std::vector<FoundName> look_up_names(const std::vector<std::string>& names,
                                                   Nanos timeout);
// For all who have no reason for another: a resolver asks its second name server after 5 s.
inline constexpr Nanos kLookUpTimeout = std::chrono::seconds(10);

// The addresses that names stand for, by name in lower case.
class PinnedNames {
 public:
  void pin(std::string_view name, std::vector<IpAddress> addresses);
  // "NAME=ADDRESS,ADDRESS". kInput for anything else.
  Status pin(std::string_view text);
  // What pin() takes, one text for each name.
  [[nodiscard]] std::vector<std::string> texts() const;

  // The address itself, or those of "localhost" or of a pinned name; otherwise none.
  [[nodiscard]] std::vector<IpAddress> addresses_of(std::string_view host) const;
  [[nodiscard]] bool empty() const { return addresses_.empty(); }

 private:
  std::map<std::string, std::vector<IpAddress>, std::less<>> addresses_;
};

// "https://user@db.example/x" -> db.example, 443. An IPv6 address is without brackets. Both are empty
// for what is no URL of http or https.
struct UrlHost {
  std::string host;
  std::string port;
};
[[nodiscard]] UrlHost host_of_url(std::string_view url);

}  // namespace zq
