// Sends the result of a game day to the recipients in its [[notice]] tables: webhooks, mail and commands.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/run/notices/receiver.h"
#include "experiments/format/gameday/gameday.h"

namespace zq {

// Fails with kInput and file positions if a notification's program or secret is missing. Set `now` if this process will
// send the notifications; the secrets must then also be readable.
[[nodiscard]] Status check_notices(const GameDay& day, bool now);

// Sends all notifications in parallel and blocks for at most `time_limit`. Returns an error message, free of secrets,
// for each one that failed.
[[nodiscard]] std::vector<std::string> send_notices(const GameDay& day, const Outcome& outcome,
                                                    Nanos time_limit = std::chrono::minutes(1));

}  // namespace zq
