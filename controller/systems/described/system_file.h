// Parses system files. docs/systems.md describes their keys.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/toml/toml_reader.h"
#include "controller/systems/system_kind.h"
#include "experiments/format/expression/expression.h"

namespace zq::described {

// A jq expression and its position. Its value is empty if the file lacks the key.
using JqText = TomlString;

// One fact that a query's answers provide.
struct Reading {
  // In the order of evaluation.
  enum class Use { kVersion, kProcessId, kMemberId, kTimeout, kMode, kDataBytes, kMembers, kContacts, kSignal, kKeep };
  Use use = Use::kSignal;
  std::string name;  // of the signal, timeout or mode, else the key
  JqText value = {}, refused = {}, timed_out = {};
  bool optional = false;
  bool per_node = false;  // one node's timeout or mode says nothing about another's
};

// Exactly one of `http`, `tcp` and `command` is set. All texts may have placeholders.
struct QuerySpec : HttpSpec {
  std::string name, role;
  Nanos every{}, timeout{};
  std::string tcp;
  std::vector<std::string> command;
  std::string endpoint;                    // for `command`
  std::map<std::string, std::string> env;  // for `command`
  bool as_root = false;                    // for `command`
  JqText when;
  std::vector<Reading> readings;
  bool uses_kept = false;  // its results depend on other answers
};

struct BoundSpec {
  std::string name;
  Expression time;
  std::string reason;
};
// Names that every bound may use.
inline constexpr const char* kPollingDelay = "polling_delay";
inline constexpr const char* kTcpRtoMaxName = "tcp_rto_max";

struct ClientSpec {
  std::string role, builtin, endpoint;
  std::vector<std::string> options;  // for `builtin`, if the cluster file sets them
  std::vector<std::string> servers;  // "HOST,HOST:PORT", with placeholders
  std::map<std::string, std::string> env, secret_files;
  zonequake::Client client;        // with placeholders, and without a context
  std::vector<HttpSpec> requests;  // in the order of client.operations()
};

struct CanarySpec {
  HttpSpec deploy, remove, status;
  JqText result;
};

struct SystemFile {
  SystemFile() = default;
  SystemFile(const SystemFile&) = delete;  // `kind` points into the object
  SystemFile& operator=(const SystemFile&) = delete;

  [[nodiscard]] bool has_signal(std::string_view name) const;

  std::string path, text;
  SystemKind kind{};
  bool has_tls = true;
  JqText functions;
  std::vector<JqText> expressions;            // all others in the file
  std::vector<std::string> response_headers;  // those that the expressions name
  std::vector<QuerySpec> queries;
  std::vector<BoundSpec> bounds;
  ClientSpec client;
  CanarySpec canary;

  // The storage of the views in `kind`.
  std::deque<std::string> texts;
  std::vector<Option> options;
  std::vector<PeerPort> ports;
  std::vector<DocumentedWeakness> documented;
  std::vector<std::string_view> member_queries, liveness_queries;
};

// Returns the signals that come from queries of a system, and not from zonequake's own measurements.
[[nodiscard]] std::vector<std::string> signals_of_queries();
// Returns the name under which bounds may use an option, or an empty string if it is not a time.
[[nodiscard]] std::string timeout_name(const Option& option);

// Parses the text, without compiling its jq expressions. The file name in `path` is the kind. Fails with kInput and one
// line per mistake.
Result<std::shared_ptr<const SystemFile>> parse_system_file(std::string text, const std::string& path,
                                                            bool is_of_user = false);

}  // namespace zq::described
