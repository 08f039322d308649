#include "experiments/format/cluster/signal_parse.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "agent/toml/names.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/expression/signal.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

constexpr Nanos kShortestPause = std::chrono::milliseconds(100);
constexpr Nanos kShortestTimeout = std::chrono::milliseconds(10);
constexpr Nanos kLongest = std::chrono::hours(1);

const std::array<std::string, 4> kCheckKeys{"http", "tcp", "prometheus", "command"};

bool is_http_url(std::string_view text) {
  const Url url = parse_http_url(text);
  const auto address = IpAddress::parse(url.host);
  // libcurl reads the mistyped address "10.0.1" as 10.0.0.1.
  if (address && address->is_v4() && text.find(url.host) == text.npos) return false;
  return url.port != 0 && (address || is_host_name(url.host));
}

bool is_http_word(std::string_view text) { return !text.empty() && std::ranges::all_of(text, is_name_character); }

class SignalReader {
 public:
  SignalReader(TomlTable& table, const Cluster& cluster, const std::filesystem::path& folder, bool nodes_known)
      : table_(table), cluster_(cluster), folder_(folder), nodes_known_(nodes_known) {}

  SignalSpec read(UniqueNames& names) {
    spec_.position = table_.position();
    spec_.name = read_name(table_, "name", NameRule::kSignal, "signal", names);
    if (!spec_.name.empty() && !own_signal(spec_.name + signals::kOwnOk)) {
      report().add(table_.value_position("name"), "'{}' is the prefix of built-in signals; choose another name",
                   spec_.name);
    }
    const auto kind = table_.string("kind");
    if (kind && kind->value == "alerts") {
      read_alerts();
    } else {
      read_check();
      read_kind(kind);
      read_from();
    }
    read_time("every", kShortestPause, spec_.every);
    read_time("timeout", kShortestTimeout, spec_.timeout);
    table_.finish();
    return std::move(spec_);
  }

 private:
  TomlReport& report() { return table_.report(); }

  void read_check() {
    std::vector<std::string> requested;
    for (const std::string& key : kCheckKeys) {
      if (table_.has(key)) requested.push_back(key);
    }
    spec_.http = read_url("http");
    read_tcp();
    spec_.prometheus = read_url("prometheus");
    spec_.command = read_command(table_, "command", folder_, {});
    if (requested.empty()) {
      table_.add_missing("http", "a URL, or one of tcp, prometheus and command instead");
    } else if (requested.size() > 1) {
      report().add(table_.key_position(requested[1]), "'{}' and '{}' in one [[signal]]; expected one of them",
                   requested[0], requested[1]);
    }
    const std::string only = requested.size() == 1 ? requested.front() : "";
    read_http_keys(only);
    read_number_keys(only);
    if (only == "tcp" || only == "command") {
      for (const char* const key : {"credentials", "auth", "ca", "tls_verify", "cert", "key"}) refuse(key, only);
      refuse("headers", only);
    } else {
      read_headers();
      read_access(table_, spec_.access);
    }
  }

  // There is no `from`: an agent reports only changed responses, but their meaning changes when the fault starts.
  void read_alerts() {
    spec_.is_alerts = true;
    spec_.prometheus = read_url("prometheus");
    if (!table_.has("prometheus")) table_.add_missing("prometheus", "the URL of the server");
    read_headers();
    read_access(table_, spec_.access);
  }

  void read_kind(const std::optional<TomlString>& kind) {
    if (!kind || !check_choice(*kind, {"health", "measurement", "alerts"}, "kind of signal", report())) return;
    spec_.is_measurement = kind->value == "measurement";
    if (spec_.is_measurement && (spec_.at_least || spec_.at_most)) {
      report().add(kind->position,
                   "a [[signal]] with kind = \"measurement\" only records a value and is never unhealthy; remove "
                   "either 'at_least' and 'at_most', or 'kind'");
    }
  }

  void refuse(std::string_view key, std::string_view requested) {
    table_.refuse(key, "'{}' does not apply to a [[signal]] with '{}'", key, requested);
  }

  void read_http_keys(const std::string& requested) {
    if (!requested.empty() && requested != "http") {
      for (const char* const key : {"status", "contains", "method", "body"}) refuse(key, requested);
      return;
    }
    spec_.status = table_.integer("status", {100, 599}).value_or(0);
    spec_.contains = table_.optional_text("contains", "text that a healthy response contains");
    spec_.body = table_.optional_text("body", "the request's body");
    spec_.method = table_.optional_text("method", "a method like \"POST\"");
    const auto is_capital = [](char letter) { return letter >= 'A' && letter <= 'Z'; };
    if (!std::ranges::all_of(spec_.method, is_capital)) {
      report().add(table_.value_position("method"), "'{}' is not an HTTP method; expected one like \"POST\"",
                   spec_.method);
    }
    if (spec_.method.empty() && !spec_.body.empty()) spec_.method = "POST";
  }

  // Error messages never quote a header's value, which may be a secret.
  void read_headers() {
    auto headers = table_.table("headers");
    if (!headers) return;
    for (const auto& [name, value] : headers->named_strings()) {
      if (!is_http_word(name.value)) {
        report().add(name.position, "'{}' is not a header name; expected one like Content-Type", name.value);
      } else if (value.value.find_first_of("\r\n") != std::string::npos) {
        report().add(value.position, "the header '{}' contains a line break", name.value);
      }
      spec_.headers[name.value] = value.value;
    }
  }

  void read_number_keys(const std::string& requested) {
    if (requested == "prometheus") {
      spec_.query = table_.required_text("query", "a PromQL query, like \"sum(up)\"");
      spec_.targets = table_.optional_text("targets", "a PromQL selector like up{job='shop'}, or \"none\"");
      if (spec_.targets.empty()) spec_.targets = SignalSpec::kAllTargets;
      if (spec_.targets == "none") spec_.targets.clear();
    } else if (!requested.empty()) {
      refuse("query", requested);
      refuse("targets", requested);
    } else {
      table_.ignore("query");
      table_.ignore("targets");
    }
    if (requested == "http" || requested == "tcp") {
      refuse("at_least", requested);
      refuse("at_most", requested);
      return;
    }
    spec_.at_least = table_.number("at_least");
    spec_.at_most = table_.number("at_most");
    if (spec_.at_least && spec_.at_most && *spec_.at_least > *spec_.at_most) {
      report().add(table_.value_position("at_most"), "'at_most' is less than 'at_least', so no value would be healthy");
    }
  }

  // Returns the text with example values for its placeholders, or nothing if a placeholder is invalid.
  std::optional<std::string> example_of(const TomlString& text, std::string_view key) {
    // Without `from` the controller queries Prometheus, so there is no node to fill in "{ip}" and "{name}".
    const bool has_node = key != "prometheus" || table_.has("from");
    const auto known = has_node ? std::vector<std::string>{"ip", "name"} : std::vector<std::string>{};
    if (!check_placeholders(text, known, report())) return std::nullopt;
    return expand_template(text.value, {{"ip", "10.0.0.1"}, {"name", "node"}});
  }

  std::string read_url(std::string_view key) {
    const auto url = table_.string(key);
    if (!url) return "";
    if (const auto example = example_of(*url, key); example && !is_http_url(*example)) {
      report().add(url->position, "'{}' is not a URL; expected one like http://10.1.0.11:8080/health", url->value);
    }
    return url->value;
  }

  void read_tcp() {
    const auto place = table_.string("tcp");
    if (!place) return;
    spec_.tcp = place->value;
    const auto example = example_of(*place, "tcp");
    if (!example) return;
    const auto read = split_host_port(*example);
    if (!read || !(IpAddress::parse(read->host) || is_host_name(read->host))) {
      report().add(place->position, "'{}' is not HOST:PORT, like 10.1.0.12:5432", place->value);
    }
  }

  // By default every agent runs an HTTP or TCP check, to cover both sides of a partition. A query's result is the same
  // from every node, so the controller runs it. Commands always run on the controller.
  void read_from() {
    const auto from = table_.string("from");
    if (from && !spec_.command.empty()) {
      report().add(table_.key_position("from"),
                   "'from' does not apply to 'command', which runs only on the controller's machine");
    } else if (from) {
      const std::string whose = fmt::format("signal '{}'", spec_.name);
      const auto selector = read_fixed_nodes(*from, cluster_, nodes_known_, whose, report());
      const auto nodes = selector && nodes_known_ ? selector->resolve(cluster_, {}, nullptr) : NodeSet{};
      if (nodes) add_agents(*nodes);
      if (nodes && !nodes->empty() && spec_.from.empty()) {
        report().add(from->position, "none of the nodes '{}' has an agent that could run the check", from->value);
      }
    } else if (!spec_.has_value()) {
      NodeSet all;
      for (NodeId node = 0; node < cluster_.nodes.size(); ++node) all.insert(node);
      add_agents(all);
    }
  }

  void add_agents(const NodeSet& nodes) {
    for (const NodeId node : nodes) {
      if (cluster_.nodes[node].has_agent()) spec_.from.insert(node);
    }
  }

  void read_time(std::string_view key, Nanos shortest, Nanos& time) {
    const auto given = table_.duration(key);
    if (!given) return;
    time = *given;
    if (time >= shortest && time <= kLongest) return;
    report().add(table_.value_position(key), "'{}' is {}; expected {} to {}", key, format_duration(time),
                 format_duration(shortest), format_duration(kLongest));
  }

  TomlTable& table_;
  const Cluster& cluster_;
  const std::filesystem::path& folder_;
  const bool nodes_known_;
  SignalSpec spec_;
};

}  // namespace

std::vector<SignalSpec> read_signals(TomlTable& root, const Cluster& cluster, const std::filesystem::path& folder,
                                     bool nodes_known) {
  std::vector<SignalSpec> signals;
  UniqueNames names("signal");
  for (TomlTable& table : root.tables("signal")) {
    signals.push_back(SignalReader(table, cluster, folder, nodes_known).read(names));
  }
  return signals;
}

}  // namespace zq
