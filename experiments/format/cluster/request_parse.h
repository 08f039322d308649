// Reads HTTP requests, and the other keys that [[service]] and [[signal]] have in common.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/toml/names.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Returns whether the text is an HTTP or HTTPS URL with a valid host. It must have no placeholders.
[[nodiscard]] bool is_http_url(std::string_view text);

// Reads the keys of an HTTP request; its headers add to those in `request`. The caller checks where `http` leads.
// Unless `known` is null, the texts may have only those placeholders, and headers also {user} and {password}.
void read_http_request(TomlTable& table, const std::vector<std::string>* known, HttpSpec& request);

// Does the same for the key `headers` alone.
void read_headers(TomlTable& table, const std::vector<std::string>* known, HttpSpec& request);

inline constexpr Nanos kShortestTimeout = std::chrono::milliseconds(10);
// Reads a duration from `shortest` to an hour.
std::optional<Nanos> read_bounded_time(TomlTable& table, std::string_view key, Nanos shortest);

// What the tables of both kinds need from the rest of the cluster file.
struct RequestContext {
  const Cluster& cluster;
  std::filesystem::path folder;  // that of the file, to which a program like "./orders" is relative
  bool nodes_known = false;      // selectors can be resolved
  UniqueNames names{"service or signal"};
};

// Fills in `spec`, and adds its errors to the table's report. All arguments must outlive this object.
class RequestReader {
 public:
  // Reads `name` and `timeout`. `what` is "service" or "signal".
  RequestReader(TomlTable& table, RequestContext& context, std::string_view what, RequestSpec& spec);

  // Returns the one of `keys` that the table has. Reports an error, and returns "", for none or several.
  std::string choose(const std::vector<std::string>& keys);
  // Reads `http`, `tcp`, `command` and the options that apply to the result of choose(). Placeholders need `on_nodes`.
  void read_request(const std::string& chosen, bool on_nodes);
  void read_headers_and_access();
  // Returns "" if the key is missing.
  std::string read_url(std::string_view key, bool on_nodes);
  // Returns the nodes of the key `from` that have agents; none if it is missing.
  NodeSet read_from();
  std::optional<Nanos> read_every();
  void refuse(std::string_view key, std::string_view chosen);

 private:
  TomlReport& report() { return table_.report(); }
  void read_tcp(bool on_nodes);
  // Returns the text with example values for its placeholders, or nothing if a placeholder is invalid.
  std::optional<std::string> example_of(const TomlString& text, bool on_nodes);

  TomlTable& table_;
  const RequestContext& context_;
  const std::string_view what_;
  RequestSpec& spec_;
};

}  // namespace zq
