// Delivers notifications to the receiver of one [[notice]] table. Runs and game days both use it.
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// The content of a message.
struct Outcome {
  std::string headline;
  std::vector<std::string> lines;  // human-readable summary
  nlohmann::json details;          // machine-readable details
};

// Fails if the receiver's program or secret is missing. Set `now` if this process will send the notifications; the
// secrets must then also be readable.
[[nodiscard]] Status check_notice(const NoticeSpec& notice, bool now);

// Returns "cannot notify RECEIVER: CAUSE".
[[nodiscard]] std::string cannot_notify(const NoticeSpec& notice, std::string_view cause);

// Returns the JSON that webhooks and commands get: `fields`, the outcome, the time and an id.
[[nodiscard]] nlohmann::json notice_message(nlohmann::json fields, const Outcome& outcome);

// Sends a result of notice_message() in the receiver's form. Blocks until `deadline` at most. Errors contain no
// secrets.
[[nodiscard]] Status send_message(const NoticeSpec& notice, const nlohmann::json& message, MonoTime deadline);

// Sends an HTTP request with the receiver's credentials, retries transient failures until `deadline`, and returns the
// parsed response. A null `body` is not sent.
[[nodiscard]] Result<nlohmann::json> call_receiver(const NoticeSpec& notice, const std::string& method,
                                                   const std::string& url, const nlohmann::json& body,
                                                   MonoTime deadline);

// Returns a webhook's Zonequake-Signature header: "t=1798794000,v1=HEX", where HEX is the HMAC-SHA256 of
// "1798794000.BODY". The timestamp prevents replay attacks.
[[nodiscard]] std::string notice_signature(std::string_view key, std::chrono::sys_seconds at, std::string_view body);

}  // namespace zq
