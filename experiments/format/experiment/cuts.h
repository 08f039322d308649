// The fault that loses single messages between a store and its clients.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

// One way to lose one exchange: a request, and the reply to it.
struct CutChoice {
  std::size_t exchange = 0;  // its place among those of one journey with the store, from 1
  bool loses_reply = false;  // the store has then carried the request out
  bool is_silent = false;    // the client hears nothing for a while, instead of getting a reset at once

  // The form is "3:reply:reset" or "1:request:silence". Fails with kInput.
  static Result<CutChoice> parse(std::string_view text);
  [[nodiscard]] std::string to_string() const;
  bool operator==(const CutChoice&) const = default;
};

// The table [cuts] of an experiment.
struct CutsSpec {
  std::string node;                    // of the store
  std::optional<CutChoice> only = {};  // by default, each exchange is cut in each way
};

}  // namespace zq
