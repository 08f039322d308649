// Parses experiment files and makes all checks that do not need the cluster.
#include "experiments/format/experiment/experiment_parse.h"

#include <algorithm>
#include <array>
#include <limits>
#include <random>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_document.h"
#include "agent/toml/toml_reader.h"
#include "agent/toml/toml_writer.h"
#include "agent/toml/value_reader.h"
#include "experiments/format/experiment/client_nodes.h"
#include "experiments/format/experiment/client_parse.h"
#include "experiments/format/experiment/definitions.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/experiment/fault_parse.h"
#include "experiments/format/expression/toml_language.h"
#include "experiments/format/file_secrets.h"

namespace zq {
namespace {

constexpr std::string_view kBaseline = "baseline";
constexpr std::string_view kRecovery = "recovery";

// These names are keywords in selectors.
bool is_reserved(std::string_view name) {
  static constexpr std::array<std::string_view, 11> kNames{"all",       "outside",  "one",      "leader",
                                                           "majority",  "minority", "zone_of",  "node_of",
                                                           "region_of", "random",   "with_apps"};
  return contains(kNames, name);
}

// Turns "copies-elsewhere" into "copies elsewhere".
std::string title_from_id(std::string name) {
  std::ranges::replace(name, '-', ' ');
  return name;
}

void read_tolerate(TomlTable& table, Expectation& expectation) {
  if (expectation.temporal == Temporal::kOnce) {
    table.refuse("tolerate",
                 "'tolerate' does not apply to 'once', whose condition only has to become true, not to stay true; "
                 "remove 'tolerate'");
    return;
  }
  const auto text = table.string("tolerate");
  if (!text) return;
  if (const auto time = parse_duration(text->value); time && *time >= Nanos{}) {
    expectation.tolerate.time = *time;
  } else if (const auto share = parse_probability(text->value); share && *share < 1) {
    expectation.tolerate.share = *share;
  } else {
    table.report().add(text->position,
                       "cannot tolerate '{}'; expected a time like \"3s\", or a share below 100% "
                       "of the evaluated time, like \"1%\"",
                       text->value);
  }
}

class ExperimentReader {
 public:
  ExperimentReader(Experiment& experiment, const KnownKinds& kinds, TomlReport& report)
      : experiment_(experiment), kinds_(kinds), report_(report) {}

  void read(TomlTable root) {
    experiment_.title = root.required_text("title", "what happens, in one sentence");
    if (const auto caveat = root.string("caveat")) experiment_.caveat = caveat->value;
    for (const TomlString& tag : root.strings("tags")) experiment_.tags.push_back(tag.value);
    if (const auto quote = root.string("quote")) experiment_.quote = quote->value;
    read_control(root);
    read_needs(root);
    read_select(root);
    read_limits(root);
    read_steady(root);
    read_premises(root);
    read_arrangement(root);
    read_verify(root);
    experiment_.clients = read_clients(root, selections_);
    check_throughput(root);
    read_phases(root);
    for (Phase& phase : experiment_.phases) {
      if (experiment_.needs.systems.size() != 1) break;
      for (Fault& fault : phase.faults) fault.needed_system = experiment_.needs.systems.front();
    }
    read_expectations(root);
    read_cuts(root);
    experiment_.expects_outage = root.boolean("expects_outage").value_or(false);
    experiment_.expects_replacements = root.boolean("expects_replacements").value_or(false);
    experiment_.expects_restarts = root.boolean("expects_restarts").value_or(false);
    const auto seed = root.integer("seed", {0, std::numeric_limits<std::uint32_t>::max()});
    set_seed(experiment_, seed ? *seed : std::random_device()());
    root.finish();
  }

 private:
  void read_cuts(TomlTable& root) {
    std::optional<TomlTable> table = root.table("cuts");
    if (!table) return;
    constexpr std::string_view kPrefix = "node:";
    CutsSpec& cuts = experiment_.cuts.emplace(table->required_text("nodes", "the store, like \"node:db-1\""));
    if (cuts.node.starts_with(kPrefix)) {
      cuts.node.erase(0, kPrefix.size());
    } else if (!cuts.node.empty()) {
      report_.add(table->value_position("nodes"), "cuts need one node, like \"node:db-1\"");
    }
    if (const std::optional<TomlString> only = table->string("only")) {
      const Result<CutChoice> choice = CutChoice::parse(only->value);
      if (choice) cuts.only = *choice;
      if (!choice) report_.add(only->position, "{}", choice.error().message);
    }
    table->finish();
  }

  void read_control(TomlTable& root) {
    const auto control = root.string("control");
    if (!control) return;
    check_choice(*control, {"exempt", "disconnected"}, "control", report_);
    experiment_.disconnects_agents = control->value == "disconnected";
  }

  void read_needs(TomlTable& root) {
    auto table = root.table("needs");
    if (!table) return;
    Needs& needs = experiment_.needs;
    needs.position = table->position();
    std::vector<std::string> known = names_of(kinds_);
    known.insert(known.end(), general_needs().begin(), general_needs().end());
    for (const TomlString& system : table->strings("systems")) {
      check_choice(system, known, "kind of system", report_);
      needs.systems.push_back(system.value);
    }
    needs.zones = table->integer("zones", {1, 1000});
    needs.regions = table->integer("regions", {1, 1000});
    needs.networks = table->integer("networks", {1, kMaxNetworks});
    if (const auto masters_in = table->string("masters_in")) {
      check_choice(*masters_in, {"one zone", "different zones", "one region"}, "placement of masters", report_);
      needs.masters_in = masters_in->value;
    }
    table->finish();
  }

  void read_select(TomlTable& root) {
    auto table = root.table("select");
    if (!table) return;
    for (const auto& [name, text] : table->named_strings()) {
      check_name(name, NameRule::kWord, "selection", report_);
      if (is_reserved(name.value)) {
        report_.add(name.position, "'{}' is a reserved word in selectors; use another name", name.value);
      }
      // The name is defined even if its selector is invalid, to avoid follow-up errors.
      auto selector = read_selector(text, selections_, report_);
      selections_.insert(name.value);
      if (selector) experiment_.select.push_back({name.value, std::move(*selector)});
    }
  }

  void read_limits(TomlTable& root) {
    auto table = root.table("limits");
    if (!table) return;
    Limits& limits = experiment_.limits;
    limits.max_zones_cut = table->integer("max_zones_cut", {0, 1000});
    limits.quorum_loss = table->boolean("quorum_loss").value_or(false);
    if (const TomlValue* const value = table->raw("max_churn"))
      read_value(*value, "max_churn", report_, limits.max_churn);
    if (auto text = table->string("abort_if")) {
      limits.abort_after = take_for(*text, report_);
      limits.abort_if = read_condition(*text, report_);
    }
    table->finish();
  }

  void read_arrangement(TomlTable& root) {
    const auto canaries = root.string("canaries");
    if (!canaries) return;
    check_choice(*canaries, {"spread", "crowded", "tied"}, "arrangement of canaries", report_);
    if (canaries->value == "crowded") experiment_.arrangement = Arrangement::kCrowded;
    if (canaries->value == "tied") experiment_.arrangement = Arrangement::kTied;
  }

  void read_premises(TomlTable& root) {
    auto table = root.table("premise");
    if (!table) return;
    for (const auto& [clause, text] : table->named_strings()) {
      auto condition = read_condition(text, report_);
      if (!condition) continue;
      if (condition->uses_baseline())
        report_.add(text.position, "[premise] cannot use 'baseline'; compare with numbers or replicas");
      experiment_.premises.push_back({clause.value, std::move(*condition)});
    }
  }

  void read_steady(TomlTable& root) {
    auto table = root.table("steady");
    if (!table) return;
    SteadyState& steady = experiment_.steady;
    for (const TomlString& text : table->strings("holds")) {
      auto condition = read_condition(text, report_);
      if (!condition) continue;
      if (condition->uses_baseline()) {
        report_.add(text.position,
                    "[steady] cannot use 'baseline', which is measured later; compare with "
                    "numbers or replicas");
      }
      steady.holds.push_back(std::move(*condition));
    }
    if (const auto hold_for = table->duration("for")) steady.hold_for = *hold_for;
    if (const auto timeout = table->duration("timeout")) steady.timeout = *timeout;
    if (steady.timeout <= steady.hold_for) {
      report_.add(table->value_position(table->has("timeout") ? "timeout" : "for"),
                  "the steady state must hold for {}, but times out after {}; set a longer "
                  "'timeout'",
                  format_duration(steady.hold_for), format_duration(steady.timeout));
    }
    table->finish();
  }

  void read_verify(TomlTable& root) {
    auto table = root.table("verify");
    if (!table) return;
    Verification& verify = experiment_.verify;
    verify.position = table->position();
    verify.throughput = table->boolean("throughput").value_or(false);
    verify.service_paths = table->boolean("service_paths").value_or(false);
    verify.zone_rules = table->boolean("zone_rules").value_or(false);
    if (const auto tolerance = table->duration("delay_tolerance")) {
      verify.delay_tolerance = *tolerance;
      if (*tolerance <= Nanos{0}) {
        report_.add(table->value_position("delay_tolerance"), "'delay_tolerance' is {}; expected more than 0s",
                    format_duration(*tolerance));
      }
    }
    table->finish();
  }

  void check_throughput(const TomlTable& root) {
    if (!experiment_.verify.throughput) return;
    if (experiment_.disconnects_agents) {
      report_.add(root.value_position("control"),
                  "cannot combine control = \"disconnected\" with [verify] throughput: disconnected "
                  "agents cannot be asked to measure it; remove one of them");
    }
    // [verify] throughput and a bulk client would both write net.throughput_mbps and compete for bandwidth.
    if (!has_bulk(experiment_)) return;
    report_.add(experiment_.verify.position,
                "cannot combine [verify] throughput with a bulk [[client]], which already "
                "measures throughput; write an [[expect]] on net.throughput_mbps instead");
  }

  void read_phases(TomlTable& root) {
    auto tables = root.tables("phase");
    UniqueNames names("phase");
    for (TomlTable& table : tables) {
      Phase phase;
      phase.position = table.position();
      phase.name = read_name(table, "name", NameRule::kWord, "phase", names);
      if (const auto lasts = table.required_string("lasts", "seconds, like \"10s\" or \"election_max + 5s\"")) {
        if (auto seconds = read_seconds(*lasts, "lasts", report_)) phase.lasts = std::move(*seconds);
        check_lasts(*lasts, phase.lasts);
      }
      for (TomlTable& fault : table.tables("fault")) {
        phase.faults.push_back(read_fault(fault, selections_));
        const std::string& through = phase.faults.back().through;
        if (through.empty()) continue;
        throughs_.push_back({experiment_.phases.size(), {through, fault.value_position("through")}});
      }
      if (const auto least = table.string("shorten_to")) {
        phase.shorten_to = read_seconds(*least, "shorten_to", report_);
        if (phase.faults.empty()) report_.add(least->position, "'shorten_to' needs a phase with faults");
      }
      read_until(table, phase);
      table.finish();
      experiment_.phases.push_back(std::move(phase));
    }
    check_phase_order(root, tables);
    for (const auto& [phase, through] : throughs_) check_through(phase, through);
  }

  // `through` cannot name the last phase, which must be free of faults.
  void check_through(std::size_t phase, const TomlString& through) {
    std::vector<std::string> later;
    for (std::size_t i = phase + 1; i + 1 < experiment_.phases.size(); ++i) {
      if (experiment_.phases[i].name == through.value) return;
      later.push_back(experiment_.phases[i].name);
    }
    report_.add(through.position,
                "'{}' is not a later phase between '{}' and '{}'{}; without 'through' a fault "
                "ends with its own phase",
                through.value, experiment_.phases[phase].name, kRecovery,
                nearest_hint(through.value, later, "there are"));
  }

  void check_lasts(const TomlString& text, const Expression& lasts) {
    if (lasts.empty()) return;
    const auto* number = std::get_if<NumberExpr>(&lasts.root().value);
    if (number != nullptr && number->value <= 0) {
      report_.add(text.position, "a phase cannot last {}; expected more than 0s", text.value);
    }
  }

  void check_phase_order(const TomlTable& root, const std::vector<TomlTable>& tables) {
    const auto& phases = experiment_.phases;
    if (phases.size() < 2) {
      report_.add(root.value_position("phase"),
                  "an experiment has at least two [[phase]]s, 'baseline' first and 'recovery' "
                  "last; this has {}",
                  phases.size());
      return;
    }
    for (std::size_t i = 0; i < phases.size(); ++i) {
      const bool first = i == 0;
      const bool last = i + 1 == phases.size();
      const std::string_view wanted = first ? kBaseline : last ? kRecovery : "";
      const std::string& name = phases[i].name;
      if (!wanted.empty() && name != wanted) {
        report_.add(tables[i].value_position("name"), "the {} phase must be '{}', not '{}'", first ? "first" : "last",
                    wanted, name);
      } else if (wanted.empty() && (name == kBaseline || name == kRecovery)) {
        report_.add(tables[i].value_position("name"), "'{}' must be the {} phase", name,
                    name == kBaseline ? "first" : "last");
      } else if (phases[i].until_steady && (first || i + 2 < phases.size())) {
        report_.add(tables[i].value_position("until"),
                    "only '{}' and the phase with faults before it can end when steady", kRecovery);
      } else if (!wanted.empty() && !phases[i].faults.empty()) {
        report_.add(phases[i].faults.front().position,
                    "phase '{}' cannot have faults; put them into a phase between 'baseline' and "
                    "'recovery'",
                    name);
      }
    }
  }

  // Returns whether the [[expect]] names an invariant.
  bool read_invariant(TomlTable& table, UniqueNames& ids) {
    const auto name = table.string(kInvariantKey);
    if (!name) return false;
    std::vector<std::string> choices;
    for (const InvariantType& type : invariant_types()) {
      if (type.of != InvariantClass::kNote) choices.emplace_back(type.name);
    }
    std::erase(choices, to_string(Invariant::kServiceOutage));
    ids.add(*name, report_);
    if (check_choice(*name, choices, "invariant", report_))
      experiment_.invariants.push_back(*find_invariant(name->value));
    table.finish();
    return true;
  }

  // Only a constant fault can be verified over a time whose length is not known in advance.
  void read_until(TomlTable& table, Phase& phase) {
    const auto text = table.string("until");
    if (!text) return;
    phase.until_steady = text->value == "steady";
    if (phase.until_steady) return;
    if (phase.name == kRecovery)
      return report_.add(text->position, "'until' of the phase '{}' must be \"steady\"", kRecovery);
    phase.until = read_condition(*text, report_);
    const auto is_constant = [](const Fault& fault) {
      return fault.kind != FaultKind::kImpair && fault.period == Nanos{} && fault.after == Nanos{} && !fault.lasts;
    };
    if (phase.faults.empty() || !std::ranges::all_of(phase.faults, is_constant) || !throughs_.empty() ||
        experiment_.disconnects_agents) {
      report_.add(text->position,
                  "'until' needs a phase with partitions or process faults that last for all of it; it excludes "
                  "'through', 'flap' and control = \"disconnected\"");
    }
  }

  void read_expectations(TomlTable& root) {
    UniqueNames ids("expectation");
    const std::vector<std::string> phases = names_of(experiment_.phases);
    for (TomlTable& table : root.tables("expect")) {
      if (read_invariant(table, ids)) continue;
      Expectation expectation;
      expectation.position = table.position();
      expectation.id = read_name(table, "id", NameRule::kWord, "expectation", ids);
      expectation.title = title_from_id(expectation.id);
      if (const auto title = table.string("title")) expectation.title = title->value;
      if (const auto quote = table.string("quote")) expectation.quote = quote->value;
      read_phases_of(table, phases, expectation);
      read_statement(table, expectation);
      if (const auto hit = table.string("allow_failover")) {
        check_choice(*hit, names_of(experiment_.select), "selection", report_);
        expectation.allow_failover = hit->value;
      }
      if (expectation.during == kBaseline && expectation.condition.uses_baseline()) {
        report_.add(expectation.condition.position(),
                    "an expectation during phase 'baseline' cannot use the baseline, which is "
                    "measured at the end of that phase");
      }
      table.finish();
      experiment_.expectations.push_back(std::move(expectation));
    }
  }

  void read_phases_of(TomlTable& table, const std::vector<std::string>& phases, Expectation& expectation) {
    if (!table.has("among")) {
      const auto during = table.required_string("during", "the name of a phase");
      if (!during) return;
      expectation.during = during->value;
      if (!phases.empty()) check_choice(*during, phases, "phase", report_);
      const auto through = table.string("through");
      if (!through) return;
      expectation.through = through->value;
      const auto first = std::ranges::find(phases, during->value);
      if (first != phases.end()) {
        check_choice(*through, {std::next(first), phases.end()}, "later phase", report_);
      }
      return;
    }
    table.refuse("through",
                 "cannot combine 'through' with 'among', which evaluates the expectation in each listed phase "
                 "separately; use 'during' and 'through' for a range of phases");
    table.refuse("during", "'during' and 'among' in one [[expect]]; expected one of them");
    for (const TomlString& phase : table.strings("among")) {
      expectation.among.push_back(phase.value);
      if (!phases.empty()) check_choice(phase, phases, "phase", report_);
    }
    if (expectation.among.size() < 2) {
      report_.add(table.key_position("among"),
                  "'among' needs at least two phases, ordered from the mildest fault to the most severe");
    }
  }

  Experiment& experiment_;
  const KnownKinds& kinds_;
  TomlReport& report_;
  std::set<std::string> selections_;                          // [select] names, including invalid entries
  std::vector<std::pair<std::size_t, TomlString>> throughs_;  // (fault's phase, its `through`)
};

Result<Experiment> read_document(const TomlValue& document, std::string text, const KnownKinds& kinds) {
  Experiment experiment;
  experiment.path = document.position.file;
  experiment.written_text = text;
  experiment.text = std::move(text);
  TomlReport report(experiment.written_text, experiment.path);
  ExperimentReader(experiment, kinds, report).read(TomlTable(document, "the experiment file", report));
  ZQ_RETURN_IF_ERROR(report.status());
  return experiment;
}

std::string opening_comment(std::string_view text) {
  std::string comment;
  for (const std::string_view line : lines_of(text)) {
    if (!line.starts_with('#')) break;
    comment += fmt::format("{}\n", line);
  }
  return comment;
}

}  // namespace

void read_statement(TomlTable& table, Expectation& expectation) {
  static constexpr std::string_view kOneOf = "exactly one of always, never, eventually and once";
  TomlReport& report = table.report();
  std::string_view chosen;
  for (std::size_t i = 0; i < kTemporalKeys.size(); ++i) {
    const std::string_view key = kTemporalKeys[i];
    const auto text = table.string(key);
    if (!table.has(key)) continue;
    if (!chosen.empty()) {
      report.add(table.key_position(key), "'{}' and '{}' in one {}; expected {}", chosen, key, table.title(), kOneOf);
      continue;
    }
    chosen = key;
    expectation.temporal = static_cast<Temporal>(i);
    if (!text) continue;
    expectation.condition = read_phase_condition(*text, report).value_or(Expression{});
  }
  if (chosen.empty()) {
    report.add(table.position(), "expectation '{}' has no condition; expected {}", expectation.id, kOneOf);
  }
  if (expectation.has_bound()) {
    const auto text = table.required_string("within", "a bound, like \"unreachable_max + 10s\"");
    if (text) expectation.within = read_seconds(*text, "within", report);
    if (const auto hold = table.duration("for")) expectation.hold = *hold;
  } else {
    table.refuse("within",
                 "'within' applies only to 'eventually' and 'once'; 'always' and 'never' hold "
                 "for the whole phase");
    table.refuse("for", "'for' applies only to 'eventually' and 'once'; use 'tolerate' to allow short violations");
  }
  read_tolerate(table, expectation);
}

Result<Experiment> parse_experiment(std::string text, const std::string& path, const KnownKinds& kinds) {
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  return read_document(document, std::move(text), kinds);
}

Result<Experiment> read_experiment(const TomlValue& document, const std::string& written_text,
                                   const KnownKinds& kinds) {
  ZQ_TRY(Experiment experiment, read_document(document, written_text, kinds));
  experiment.text = opening_comment(written_text) + toml_text(document);
  return experiment;
}

Result<Experiment> load_experiment(const std::string& path, const KnownKinds& kinds,
                                   const std::vector<std::string>& definitions) {
  ZQ_TRY(const std::string text, read_file_without_secrets(path));
  ZQ_TRY(const TomlValue written, parse_toml(text, path));
  if (!uses_definitions(written)) return read_document(written, text, kinds);
  TomlReport report(text, path);
  ZQ_TRY(const TomlValue expanded, expand_definitions(written, definitions, report));
  return read_experiment(expanded, text, kinds);
}

void set_seed(Experiment& experiment, std::uint32_t seed) {
  const auto give = [&](Selector& selector) {
    if (!selector.is_random()) return;
    selector.set_seed(seed);
    experiment.seed = seed;
  };
  for (NamedSelector& entry : experiment.select) give(entry.selector);
  for (ExperimentClient& client : experiment.clients) {
    give(client.from);
    give(client.to);
  }
  for (Phase& phase : experiment.phases) {
    for (Fault& fault : phase.faults) {
      give(fault.a);
      give(fault.b);
      for (Selector& side : fault.more) give(side);
    }
  }
}

}  // namespace zq
