// Learns in the baseline at which URLs a service's requests end, and with which kind of body, so that a maintenance
// page does not count later.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"
#include "agent/base/url.h"

namespace zq {

enum class PageMatch {
  kOther,
  // Only the node or the value of a parameter differs. That may be a new leader or token, or an error page.
  kSimilar,
  kSame,
};

// Missing keys make no other kind, as a service may degrade. Many servers send no Content-Type, or the same for an
// error.
enum class BodyKind { kEmpty, kJson, kMarkup, kOther };
[[nodiscard]] BodyKind kind_of_body(std::string_view body);
[[nodiscard]] bool has_password_field(std::string_view body);

// Returns the URL for people to read. It ends with "..." where an ID, a token or a parameter would begin.
[[nodiscard]] std::string name_of_page(const Url& url);

// A URL must have the scheme, host and port of one from the end of the baseline, and the same segments of the path and
// values in the query or fragment, except for those that varied there. If the service's members pass requests on, as to
// a leader, they are one host. That is so if the baseline was redirected to a node, or each client's URL names another
// node.
class ExpectedPage {
 public:
  explicit ExpectedPage(const zonequake::Query& query);

  // Takes the final URL of a response that is otherwise a success. A client that saw no baseline, as after a reboot,
  // takes its first seconds for one.
  [[nodiscard]] PageMatch match(const std::string& url, MonoTime now, bool is_baseline);
  // Returns the name of the latest URL of the baseline, if that is another page than the user named.
  [[nodiscard]] std::string other_page() const;
  // Takes the body of the response that match() has just seen. Returns a kind of the baseline if it has none of those.
  [[nodiscard]] std::optional<BodyKind> expected_instead_of(std::string_view body, MonoTime now);
  // Returns whether the body that expected_instead_of() has just seen is JSON with an error in place of the usual data.
  [[nodiscard]] bool is_error(std::string_view body) const;
  // Returns whether other_page() asks for a login, although the named URL is not about one.
  [[nodiscard]] bool ends_on_login() const;

 private:
  using Shape = std::vector<std::string>;  // a "/" for each segment, and the names in the query

  [[nodiscard]] bool is_member(const std::string& host) const;
  [[nodiscard]] PageMatch match_server(const Url& url) const;
  // `seen` has the baseline's values at that position of the URL.
  [[nodiscard]] bool is_expected(const std::set<std::string>& seen, std::size_t position, const std::string& value);
  void learn();

  const std::string named_;
  const std::set<std::string> members_;
  const Nanos memory_;  // the length of the end of the baseline
  bool members_are_one_;
  std::optional<MonoTime> learns_until_;
  std::map<std::string, MonoTime> last_seen_;  // by URL
  std::string latest_;
  std::map<BodyKind, MonoTime> kinds_;  // when each was last seen
  std::string usual_json_;              // the last of the baseline
  const bool accepts_any_body_;
  bool asks_for_password_ = false;                              // the latest body does
  std::map<std::string, Url> servers_;                          // by Url::server
  std::map<Shape, std::vector<std::set<std::string>>> values_;  // empty until the baseline is over
  std::set<std::pair<std::size_t, std::string>> unusual_;       // later values of another form, with their positions
};

}  // namespace zq
