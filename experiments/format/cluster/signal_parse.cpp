#include "experiments/format/cluster/signal_parse.h"

#include <string>
#include <utility>

#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

class SignalReader {
 public:
  SignalReader(TomlTable& table, RequestContext& context)
      : table_(table), cluster_(context.cluster), request_(table, context, "signal", spec_) {}

  SignalSpec read() {
    const auto kind = table_.string("kind");
    if (kind && kind->value == "alerts") {
      read_alerts();
    } else {
      read_check();
      read_kind(kind);
      read_from();
    }
    spec_.every = request_.read_every().value_or(spec_.every);
    table_.finish();
    return std::move(spec_);
  }

 private:
  TomlReport& report() { return table_.report(); }

  void read_check() {
    const std::string chosen = request_.choose({"http", "tcp", "prometheus", "command"});
    request_.read_request(chosen, /*on_nodes=*/true);
    spec_.prometheus = request_.read_url("prometheus", table_.has("from"));
    read_number_keys(chosen);
  }

  // There is no `from`: an agent reports only changed responses, but their meaning changes when the fault starts.
  void read_alerts() {
    spec_.is_alerts = true;
    spec_.prometheus = request_.read_url("prometheus", table_.has("from"));
    if (!table_.has("prometheus")) table_.add_missing("prometheus", "the URL of the server");
    request_.read_headers_and_access();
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

  void read_number_keys(const std::string& requested) {
    if (requested == "prometheus") {
      spec_.query = table_.required_text("query", "a PromQL query, like \"sum(up)\"");
      spec_.targets = table_.optional_text("targets", "a PromQL selector like up{job='shop'}, or \"none\"");
      if (spec_.targets.empty()) spec_.targets = SignalSpec::kAllTargets;
      if (spec_.targets == "none") spec_.targets.clear();
    } else if (!requested.empty()) {
      request_.refuse("query", requested);
      request_.refuse("targets", requested);
    } else {
      table_.ignore("query");
      table_.ignore("targets");
    }
    if (requested == "http" || requested == "tcp") {
      request_.refuse("at_least", requested);
      request_.refuse("at_most", requested);
      return;
    }
    spec_.at_least = table_.number("at_least");
    spec_.at_most = table_.number("at_most");
    if (spec_.at_least && spec_.at_most && *spec_.at_least > *spec_.at_most) {
      report().add(table_.value_position("at_most"), "'at_most' is less than 'at_least', so no value would be healthy");
    }
  }

  // By default every agent runs an HTTP or TCP check, to cover both sides of a partition. A query's result is the same
  // from every node, so the controller runs it. Commands always run on the controller.
  void read_from() {
    if (!spec_.command.empty()) {
      table_.refuse("from", "'from' does not apply to 'command', which runs only on the controller's machine");
      return;
    }
    spec_.from = request_.read_from();
    if (spec_.from.empty() && !spec_.has_value()) spec_.from = nodes_with_agents(cluster_);
  }

  TomlTable& table_;
  const Cluster& cluster_;
  SignalSpec spec_;
  RequestReader request_;
};

}  // namespace

std::vector<SignalSpec> read_signals(TomlTable& root, RequestContext& context) {
  std::vector<SignalSpec> signals;
  for (TomlTable& table : root.tables("signal")) signals.push_back(SignalReader(table, context).read());
  return signals;
}

Status refuse_health_checks(const Cluster& cluster) {
  TomlReport report(cluster.text);
  for (const SignalSpec& signal : cluster.signals) {
    if (signal.is_measurement || !signal.prometheus.empty() || signal.at_least || signal.at_most) continue;
    report.add(signal.position,
               "a [[signal]] cannot check the health of '{}'; write [[service]], which takes the same keys, or add "
               "kind = \"measurement\" to only record a value",
               signal.name);
  }
  return report.status();
}

}  // namespace zq
