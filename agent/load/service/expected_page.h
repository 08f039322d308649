// Learns in the baseline at which URLs a service's requests end, so that a maintenance page does not count later.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"

namespace zq {

// A URL must have the scheme, host and port of one from the end of the baseline, and the same segments of the path and
// values in the query or fragment, except for those that varied there. If the service's members pass requests on, as to
// a leader, they are one host. That is so if the baseline was redirected to a node, or each client's URL names another
// node.
class ExpectedPage {
 public:
  explicit ExpectedPage(const zonequake::Probe& probe);

  // Takes the final URL of a response that is otherwise a success. A client that saw no baseline, as after a reboot,
  // takes its first seconds for one.
  [[nodiscard]] bool accepts(const std::string& url, MonoTime now, bool is_baseline);
  // Returns the latest URL of the baseline without its query, if that is another page than the probe's.
  [[nodiscard]] std::string other_page() const;

 private:
  using Shape = std::vector<std::string>;  // the origin, a "/" for each segment, and the names in the query

  [[nodiscard]] bool is_member(const std::string& host) const;
  [[nodiscard]] std::pair<Shape, std::vector<std::string>> shape_and_values(const std::string& text) const;
  void learn();

  const std::string named_;
  const std::set<std::string> members_;
  const Nanos memory_;  // the length of the end of the baseline
  bool members_are_one_;
  std::optional<MonoTime> learns_until_;
  std::map<std::string, MonoTime> last_seen_;  // by URL
  std::string latest_;
  std::map<Shape, std::vector<std::set<std::string>>> values_;  // empty until the baseline is over
  std::set<std::pair<std::size_t, std::string>> unusual_;       // later values of another form, with their positions
};

}  // namespace zq
