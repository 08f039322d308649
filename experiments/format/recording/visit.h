// Finds what matters in a recording: its site, its login, and the write that the user has typed a text into.
#pragma once

#include <optional>

#include "agent/base/error.h"
#include "experiments/format/recording/request_draft.h"

namespace zq::recording {

// Returns whether the slot is that of a password.
[[nodiscard]] bool is_password(const Slot& slot);
// Returns whether a request only reads, whatever its method is, as a GraphQL query does.
[[nodiscard]] bool only_reads(const Exchange& exchange);

struct Visit {
  // Fails with kInput if no request is left.
  static Result<Visit> of(std::vector<Exchange> recorded);

  // Those with the main site that have succeeded. Each has the response to which its redirects led, and the request for
  // that page is one of them too.
  std::vector<Exchange> exchanges;
  std::string base = {};                      // the server of the write, or else of the last request
  std::optional<std::size_t> login = {};      // the last request with a password
  std::optional<std::size_t> write = {};      // the request to test
  std::string mark = {};                      // the text in it that later responses show; may be empty
  std::vector<std::string> other_texts = {};  // further ones, which two records may not be allowed to share
  bool has_failed_login = false;              // such a request is not among the exchanges
  bool has_responses = false;                 // a curl command has none
  std::vector<std::string> other_sites = {};  // those that got requests that may write
};

}  // namespace zq::recording
