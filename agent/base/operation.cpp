#include "agent/base/operation.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <stdexcept>

namespace zq {
namespace {

constexpr std::array<std::string_view, 9> kOperationKinds{"write", "read",   "cas",    "event",     "lock",
                                                          "renew", "unlock", "delete", "read_local"};
constexpr std::array<std::string_view, 3> kOperationOutcomes{"ok", "fail", "unknown"};

std::ptrdiff_t index_in(const auto& names, const std::string& name) {
  const auto found = std::ranges::find(names, name);
  if (found == names.end()) throw std::runtime_error("unknown name in an operation: " + name);
  return found - names.begin();
}

}  // namespace

std::string_view to_string(OperationKind kind) { return kOperationKinds.at(static_cast<std::size_t>(kind)); }

std::string_view to_string(OperationOutcome outcome) {
  return kOperationOutcomes.at(static_cast<std::size_t>(outcome));
}

std::string_view to_string(ClientKind client) { return kClientNames.at(static_cast<std::size_t>(client)); }

void read_stored(const std::string& name, ClientKind& client) {
  client = static_cast<ClientKind>(index_in(kClientNames, name));
}

void read_stored(const std::string& name, OperationKind& kind) {
  kind = static_cast<OperationKind>(index_in(kOperationKinds, name));
}

void read_stored(const std::string& name, OperationOutcome& outcome) {
  outcome = static_cast<OperationOutcome>(index_in(kOperationOutcomes, name));
}

nlohmann::json report_operation(const Operation& operation) {
  nlohmann::json reported{{"sequence", operation.sequence},
                          {"op", to_string(operation.kind)},
                          {"key", operation.key},
                          {"outcome", to_string(operation.outcome)},
                          {"start", operation.start_mono_ns}};
  if (operation.value) reported["value"] = *operation.value;
  if (operation.old) reported["old"] = *operation.old;
  if (operation.end_mono_ns) reported["end"] = *operation.end_mono_ns;
  if (!operation.error.empty()) reported["error"] = operation.error;
  if (operation.client != ClientKind::kWrites) reported["client"] = to_string(operation.client);
  if (operation.session != 0) reported["session"] = operation.session;
  if (operation.revision) reported["revision"] = *operation.revision;
  if (operation.lease_ns != 0) reported["lease"] = operation.lease_ns;
  return reported;
}

std::optional<Operation> read_operation(const nlohmann::json& reported) try {
  Operation operation{.sequence = reported.at("sequence"),
                      .key = reported.at("key"),
                      .error = reported.value("error", ""),
                      .start_mono_ns = reported.at("start")};
  read_stored(reported.at("op"), operation.kind);
  read_stored(reported.at("outcome"), operation.outcome);
  if (reported.contains("value")) reported["value"].get_to(operation.value.emplace());
  if (reported.contains("old")) reported["old"].get_to(operation.old.emplace());
  if (reported.contains("end")) reported["end"].get_to(operation.end_mono_ns.emplace());
  if (reported.contains("client")) read_stored(reported["client"], operation.client);
  if (reported.contains("session")) reported["session"].get_to(operation.session);
  if (reported.contains("revision")) reported["revision"].get_to(operation.revision.emplace());
  if (reported.contains("lease")) reported["lease"].get_to(operation.lease_ns);
  return operation;
} catch (const std::exception&) {
  return std::nullopt;
}

}  // namespace zq
