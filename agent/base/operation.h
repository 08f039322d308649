// One operation of a client on a store. The operations of a run are its history.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

namespace zq {

enum class OperationKind { kWrite, kRead, kCas };
// kFail: it certainly had no effect. kUnknown: it may take effect at any time after its start.
enum class OperationOutcome { kOk, kFail, kUnknown };

struct Operation {
  std::string system = {}, node = {};  // identify the client; the controller sets them
  std::uint64_t sequence = 0;          // each client counts from 0
  OperationKind kind = OperationKind::kWrite;
  std::string key = {};
  std::optional<std::string> value = {};  // written or read; unset if a read returned none
  std::optional<std::string> old = {};    // kCas: the value that the key must have
  OperationOutcome outcome = OperationOutcome::kUnknown;
  std::string error = {};
  // CLOCK_MONOTONIC of the node, until the controller converts them to its own. An operation in progress has no end.
  std::int64_t start_mono_ns = 0;
  std::optional<std::int64_t> end_mono_ns = {};
};

[[nodiscard]] std::string_view to_string(OperationKind kind);        // "write", "read", "cas"
[[nodiscard]] std::string_view to_string(OperationOutcome outcome);  // "ok", "fail", "unknown"
// These invert to_string(), and throw std::runtime_error for another name.
void read_stored(const std::string& name, OperationKind& kind);
void read_stored(const std::string& name, OperationOutcome& outcome);

// These convert to and from the form in a workload's report, which lacks system and node. Malformed input gives nullopt.
[[nodiscard]] nlohmann::json report_operation(const Operation& operation);
[[nodiscard]] std::optional<Operation> read_operation(const nlohmann::json& reported);

}  // namespace zq
