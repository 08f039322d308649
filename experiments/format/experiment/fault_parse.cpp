#include "experiments/format/experiment/fault_parse.h"

#include <fmt/ranges.h>
#include <netinet/in.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "agent/toml/value_reader.h"
#include "experiments/format/experiment/impairment_parse.h"
#include "experiments/format/experiment/scope_parse.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {

namespace {

using Keys = std::vector<std::string>;

constexpr std::uint16_t kDnsOverTlsPort = 853;
constexpr std::string_view kFailoverKind = "failover";

struct FaultForm {
  std::string name;  // the value of the key `kind`
  FaultKind value;
  Keys keys;  // the allowed keys besides `kind`
  ProcessVerb verb = ProcessVerb::kKill;
};

Keys join(std::initializer_list<Keys> lists) {
  Keys all;
  for (const Keys& list : lists) all.insert(all.end(), list.begin(), list.end());
  return all;
}

const std::vector<FaultForm>& fault_forms() {
  static const Keys kPackets =
      join({scope_keys(), {"flap", "after", "lasts", "through", "externals", "namespace", "pods"}});
  static const std::vector<FaultForm> kForms = [] {
    std::vector<FaultForm> forms{
        {"partition", FaultKind::kPartition, join({{"between", "reject"}, kPackets, {"hooks"}})},
        {"one-way", FaultKind::kOneWay, join({{"from", "to", "reject"}, kPackets})},
        {"impair", FaultKind::kImpair, join({{"between", "from", "to"}, impairment_keys(), kPackets, {"inside"}})},
        {"dns", FaultKind::kDns, {"nodes", "after", "lasts", "through"}}};
    for (const ProcessVerbFacts& verb : kProcessVerbs) {
      if (verb.as_fault.empty() || (verb.on_disk && verb.kills())) continue;  // the latter is part of zone-down
      const Keys target = verb.on_disk ? Keys{"nodes"} : Keys{"nodes", "system", "component", "namespace", "pods"};
      forms.push_back({std::string(verb.name), FaultKind::kProcesses,
                       verb.undo ? join({target, {"after", "lasts", "through"}}) : join({target, {"after"}}),
                       *find_process_verb(verb.name)});
    }
    forms.push_back({"zone-down", FaultKind::kZoneDown, {"nodes", "after", "lasts", "through", "hooks"}});
    forms.push_back({"hook", FaultKind::kHook, {"nodes", "hook", "after", "lasts", "through"}});
    forms.push_back({std::string(kFailoverKind),
                     FaultKind::kPartition,
                     {"nodes", "server", "after", "lasts", "name_moves", "connections", "read_only_for"}});
    return forms;
  }();
  return kForms;
}

class FaultReader {
 public:
  FaultReader(TomlTable& table, const std::set<std::string>& selections)
      : table_(table), report_(table.report()), selections_(selections) {}

  Fault read() {
    fault_.position = table_.position();
    const FaultForm* form = read_kind();
    if (form == nullptr) {
      for (const FaultForm& any : fault_forms()) {
        for (const std::string& key : any.keys) table_.ignore(key);
      }
      table_.finish();
      return fault_;
    }
    refuse_others(*form);
    read_sides(*form);
    if (contains(form->keys, "reject")) fault_.reject = table_.boolean("reject").value_or(false);
    if (contains(form->keys, "ports")) {
      fault_.scope = read_scope(table_, 2 + fault_.more.size());
      read_flap();
      read_externals();
    }
    if (contains(form->keys, "system")) {
      fault_.system = table_.optional_text("system", "a system's name; omit 'system' to act on all systems");
    }
    if (contains(form->keys, "pods")) read_pods();
    if (contains(form->keys, "hook")) {
      fault_.hook = table_.required_text("hook", "the name of a [[hook]] of the cluster");
    }
    if (contains(form->keys, "hooks")) fault_.runs_zone_hooks = table_.boolean("hooks").value_or(false);
    read_times(*form);
    if (fault_.kind == FaultKind::kImpair) read_impairments();
    if (form->name == kFailoverKind) read_failover();
    if (fault_.kind == FaultKind::kDns) {
      fault_.inside = true;
      fault_.scope.source_ports = {{kDnsPort, kDnsPort}, {kDnsOverTlsPort, kDnsOverTlsPort}};
    }
    table_.finish();
    return fault_;
  }

 private:
  const FaultForm* read_kind() {
    const Keys kinds = names_of(fault_forms());
    const auto kind = table_.required_string("kind", join_or(kinds));
    if (!kind || !check_choice(*kind, kinds, "kind of fault", report_)) return nullptr;
    const auto form = std::ranges::find(fault_forms(), kind->value, &FaultForm::name);
    fault_.kind = form->value;
    fault_.verb = form->verb;
    return &*form;
  }

  // Reports keys of other fault kinds with a more helpful message than "unknown key".
  void refuse_others(const FaultForm& form) {
    Keys refused;
    for (const FaultForm& other : fault_forms()) {
      for (const std::string& key : other.keys) {
        if (contains(form.keys, key) || contains(refused, key) || !table_.has(key)) continue;
        refused.push_back(key);
        Keys owners;
        for (const FaultForm& owner : fault_forms()) {
          if (contains(owner.keys, key)) owners.push_back("'" + owner.name + "'");
        }
        table_.refuse(key, "'{}' belongs to faults of kind {}; kind '{}' takes {}", key, join_or(owners), form.name,
                      fmt::join(form.keys, ", "));
      }
    }
  }

  void read_sides(const FaultForm& form) {
    if (contains(form.keys, "server")) fault_.server = table_.optional_text("server", "a node or an [[external]]");
    if (!fault_.server.empty() && !table_.has("nodes")) {
      fault_.a = Selector::parse("all", fault_.position).value();
      return;
    }
    if (contains(form.keys, "nodes")) {
      fault_.a = read_selector(table_, "nodes", selections_);
      return;
    }
    if (contains(form.keys, "inside") && table_.has("inside")) {
      fault_.inside = true;
      fault_.a = read_selector(table_, "inside", selections_);
      for (const char* key : {"between", "from", "to", "side_ports", "externals"}) {
        table_.refuse(key,
                      "'{}' is for a fault between two sets of nodes, but 'inside' impairs the traffic within one set; "
                      "remove one of the two keys",
                      key);
      }
      return;
    }
    const bool may_between = contains(form.keys, "between");
    const bool may_from = contains(form.keys, "from");
    const bool has_from = table_.has("from") || table_.has("to");
    if (may_between && (table_.has("between") || !may_from || !has_from)) {
      if (may_from && has_from) {
        report_.add(table_.key_position("between"),
                    "'between' affects both directions, 'from' and 'to' only one; use one of these forms");
        table_.ignore("from");
        table_.ignore("to");
      }
      if (!table_.has("between")) {
        table_.add_missing("between", may_from ? "two or more selectors, or 'from' and 'to' for one direction"
                                               : "two or more selectors, like [\"isolated\", \"!isolated\"]");
      }
      return read_between(form);
    }
    table_.ignore("between");
    fault_.one_way = true;
    fault_.a = read_selector(table_, "from", selections_);
    fault_.b = read_selector(table_, "to", selections_);
  }

  void read_between(const FaultForm& form) {
    const auto sides = table_.strings("between");
    for (std::size_t i = 0; i < sides.size(); ++i) {
      auto selector = read_selector(sides[i], selections_, report_).value_or(Selector{});
      if (i == 0) {
        fault_.a = std::move(selector);
      } else if (i == 1) {
        fault_.b = std::move(selector);
      } else {
        fault_.more.push_back(std::move(selector));
      }
    }
    const TomlValue* value = table_.raw("between");
    const auto* list = value == nullptr ? nullptr : std::get_if<TomlList>(&value->data);
    if (list != nullptr && list->size() < 2) {
      report_.add(value->position,
                  "'{}' needs two or more selectors, like between = [\"isolated\", "
                  "\"!isolated\"]; this has {}",
                  form.name, list->size());
    }
  }

  void read_pods() {
    fault_.pods = {table_.optional_text("namespace", "the name of a Kubernetes namespace"),
                   table_.optional_text("pods", "a label selector, like \"app=shop\"")};
    if (!fault_.of_processes()) return;
    fault_.component = table_.optional_text("component", "a program, like \"kubelet\"");
    if (!fault_.component.empty() && !fault_.pods.empty()) {
      report_.add(table_.key_position("component"),
                  "'component' together with 'namespace' or 'pods'; expected one target");
    }
  }

  // `externals` is one choice for all externals, or a table of choices by name.
  void read_externals() {
    const TomlValue* value = table_.raw("externals");
    if (value == nullptr || !std::holds_alternative<TomlEntries>(value->data)) {
      if (const auto all = table_.string("externals")) add_choice("", *all);
      return;
    }
    for (const auto& [name, choice] : table_.table("externals")->named_strings()) {
      add_choice(name.value, choice);
    }
  }

  void add_choice(const std::string& name, const TomlString& text) {
    Keys choices{"reachable", "unreachable", fault_.a.text(), fault_.b.text()};
    for (const Selector& side : fault_.more) choices.push_back(side.text());
    const auto index = static_cast<std::size_t>(std::ranges::find(choices, text.value) - choices.begin());
    if (index == choices.size()) {
      return report_.add(text.position,
                         "'{}' is not a side of this fault; expected the side that still reaches "
                         "the [[external]] service, or all or none: \"{}\"",
                         text.value, fmt::format("{}", fmt::join(choices, "\", \"")));
    }
    fault_.externals.push_back({.name = name,
                                .side = index < 2 ? std::nullopt : std::optional(index - 2),
                                .reachable = index == 0,
                                .position = text.position});
  }

  void read_impairments() {
    auto read = read_impairment(table_, ImpairmentOf::kFault);
    if (!read) return;
    fault_.impairments = std::move(read->impairments);
    fault_.cross_section_bps = read->cross_section_bps;
  }

  void read_failover() {
    Failover& failover = fault_.failover.emplace();
    failover.moves_name = table_.boolean("name_moves").value_or(false);
    const Keys choices{"reset", "silent"};
    const auto connections = table_.required_string("connections", join_or(choices));
    if (connections && check_choice(*connections, choices, "fate of the old connections", report_))
      failover.resets_connections = connections->value == "reset";
    failover.read_only_for = table_.duration("read_only_for").value_or(Nanos{});
    if (failover.has_old_primary() && !failover.moves_name) {
      report_.add(table_.key_position("read_only_for"),
                  "no client could reach the new primary beside a read-only one; add name_moves = true");
    }
    if (!fault_.server.empty()) return read_failover_of_server();
    if (fault_.a.empty()) return;
    fault_.b =
        Selector::parse(fmt::format("!({}) | outside", fault_.a.text()), fault_.a.position()).value_or(Selector());
  }

  void read_failover_of_server() {
    fault_.inside = true;
    fault_.scope.protocol = IPPROTO_TCP;
    if (!table_.has("lasts")) table_.add_missing("lasts", "how long the store is away, like \"20s\"");
    if (fault_.failover->moves_name) {
      report_.add(table_.key_position("name_moves"),
                  "the name of a real 'server' cannot be moved; remove name_moves, or use a copy of a Compose project");
    }
  }

  void read_flap() {
    auto flap = table_.table("flap");
    if (!flap) return;
    const auto period = flap->duration("period");
    if (!flap->has("period")) flap->add_missing("period", "a duration, like \"10s\"");
    auto on = flap->duration("on");
    const TomlValue* duty = flap->raw("duty");
    if (flap->has("on") == (duty != nullptr)) {
      report_.add(flap->position(), "'flap' has {} 'on' {} 'duty'; expected one of them",
                  duty == nullptr ? "neither" : "both", duty == nullptr ? "nor" : "and");
    }
    flap->finish();
    if (duty != nullptr) {
      double share = 0;
      const bool valid = read_value(*duty, "duty", report_, share);
      if (valid && period) on = from_seconds(share * to_seconds(*period));
    }
    if (!period || !on) return;
    if (*on <= Nanos{0} || *on >= *period) {
      report_.add(flap->position(),
                  "the fault would be active for {} of every {}; expected more than 0s and less "
                  "than the period",
                  format_duration(*on), format_duration(*period));
    }
    fault_.period = *period;
    fault_.on = *on;
  }

  void read_times(const FaultForm& form) {
    if (const auto after = table_.duration("after")) fault_.after = *after;
    if (!contains(form.keys, "lasts")) return;
    fault_.lasts = table_.duration("lasts");
    if (fault_.lasts && *fault_.lasts <= Nanos{0}) {
      report_.add(table_.value_position("lasts"), "a fault cannot last {}; expected more than 0s",
                  format_duration(*fault_.lasts));
    }
    if (!contains(form.keys, "through")) return;
    fault_.through = table_.optional_text("through", "the name of a later phase");
    if (table_.has("lasts") && table_.has("through")) {
      report_.add(table_.key_position("through"), "'lasts' and 'through' in one fault; expected one of them");
    }
  }

  TomlTable& table_;
  TomlReport& report_;
  const std::set<std::string>& selections_;
  Fault fault_;
};

}  // namespace

Fault read_fault(TomlTable& table, const std::set<std::string>& selections) {
  return FaultReader(table, selections).read();
}

std::string_view kind_name(const Fault& fault) {
  if (fault.failover) return kFailoverKind;
  for (const FaultForm& form : fault_forms()) {
    if (form.value == fault.kind && form.verb == fault.verb) return form.name;
  }
  return "";
}

}  // namespace zq
