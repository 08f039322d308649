// Names a request to a store for people. Nothing is aimed or judged by it.
#pragma once

#include <string>

#include "controller/run/cuts/message_gate.h"

namespace zq {

// Returns words such as "COMMIT", "INSERT INTO orders" or "RPUSH", or nothing. They have no key and no value.
[[nodiscard]] std::string words_of_request(const MessageHead& head);

}  // namespace zq
