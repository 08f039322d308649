#include "controller/survive/zone_fault.h"

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_edit.h"
#include "agent/toml/toml_reader.h"
#include "controller/systems/files.h"
#include "controller/systems/registry.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/experiment/survive_spec.h"
#include "experiments/format/file_secrets.h"

namespace zq {
namespace {

constexpr const char* kFramePath = "zonequake survive";

// What differs between the files of the two families.
struct FamilyTerms {
  const char *noun, *folder, *placeholder, *help;
};

FamilyTerms terms_of(FaultFamily family) {
  if (family == FaultFamily::kOfStore) return {"failover", "failovers", ZoneFault::kStore, "failover"};
  return {"zone fault", "faults", ZoneFault::kZone, "zone-faults"};
}

template <class Value>
void for_each_string(Value& value, const auto& visit) {
  if (auto* const text = std::get_if<std::string>(&value.data)) visit(*text);
  if (auto* const list = std::get_if<TomlList>(&value.data)) {
    for (Value& item : *list) for_each_string(item, visit);
  }
  if (auto* const entries = std::get_if<TomlEntries>(&value.data)) {
    for (auto& entry : *entries) for_each_string(entry.value, visit);
  }
}

bool has_placeholder(const TomlValue& value, std::string_view name) {
  bool found = false;
  for_each_string(
      value, [&](const std::string& text) { found |= text.find(fmt::format("{{{}}}", name)) != std::string::npos; });
  return found;
}

void fill_placeholders(TomlValue& value, const PlaceholderValues& values) {
  for_each_string(value, [&](std::string& text) { text = expand_template(text, values); });
}

void repeat_for_instances(TomlList& faults, const std::vector<ZoneFaultFrame::Instance>& instances) {
  for (const TomlValue& written : std::exchange(faults, {})) {
    if (!has_placeholder(written, ZoneFault::kInstance)) {
      faults.push_back(written);
      continue;
    }
    for (const auto& [node, system] : instances) {
      TomlValue& fault = faults.emplace_back(written);
      fill_placeholders(fault, {{ZoneFault::kInstance, "node:" + node}});
      const Position& at = written.position;
      if (!system.empty()) overlay(fault, {at, TomlEntries{{"system", at, {at, system}}}});
    }
  }
}

void add_failovers(const AddedFailovers& failovers, TomlValue& phase) {
  if (failovers.faults.empty()) return;
  const Position at = phase.position;
  overlay(phase, {at, TomlEntries{{"fault", at, {at, failovers.faults}}}});
  for (const char* const key : {"lasts", "shorten_to"}) {
    if (auto* const length = member_as<std::string>(phase, key))
      *length += fmt::format(" + {:g}s", to_seconds(failovers.outage));
  }
}

Result<ZoneFault> load_zone_fault(const std::string& path, FaultFamily family) {
  const FamilyTerms terms = terms_of(family);
  ZQ_RETURN_IF_ERROR(check_trusted(path));
  ZoneFault fault;
  fault.name = std::filesystem::path(path).stem();
  ZQ_TRY(fault.text, read_file_without_secrets(path));
  ZQ_TRY(fault.document, parse_toml(fault.text, path));
  TomlReport report(fault.text);
  TomlTable root(fault.document, fmt::format("a {}", terms.noun), report);
  check_name({fault.name, {path}}, NameRule::kPlain, terms.noun, report);
  if (family == FaultFamily::kOfStore) {
    fault.label = root.optional_text("label", "words like \"the name moves\"");
    if (fault.label.empty()) fault.label = fault.name;
    fault.event = fmt::format("a failover ({}) of", fault.label);
  } else {
    fault.event = root.optional_text("event", "words like \"the loss of\"");
    if (fault.event.empty()) fault.event = "the fault " + fault.name + " in";
    fault.moves_stores = root.boolean("moves_stores").value_or(false);
  }
  fault.rank = root.integer("rank", {1, 1000}).value_or(0);
  fault.is_directed = root.boolean("directed").value_or(false);
  root.optional_text("source", "where its figures come from");
  root.strings("resembles");
  const std::vector<TomlTable> phases = root.tables("phase");
  const bool has_cuts = family == FaultFamily::kOfStore && fault.cuts_messages();
  if (has_cuts) root.refuse("phase", "a failover has either [cuts] or a [[phase]]");
  if ((!has_cuts && std::ranges::all_of(phases, [](const TomlTable& phase) { return phase.lacks("fault"); })) ||
      !fault.uses(terms.placeholder))
    report.add(root.position(), "a {} needs a [[phase]] with a [[phase.fault]] on {{{}}}; see `zonequake help {}`",
               terms.noun, terms.placeholder, terms.help);
  if (family == FaultFamily::kOfStore && phases.size() > 1)
    report.add(phases[1].position(), "a failover has only one [[phase]]");
  ZQ_RETURN_IF_ERROR(report.status());
  for (const char* const key :
       {family == FaultFamily::kOfStore ? "label" : "event", "rank", "directed", "moves_stores", "source", "resembles"})
    erase_member(fault.document, key);
  return fault;
}

Result<std::vector<ZoneFault>> zone_faults_named(const std::string& name, FaultFamily family) {
  const std::map<std::string, std::string> shipped = shipped_files(terms_of(family).folder);
  std::vector<ZoneFault> faults;
  if (name != SurviveSpec::kAll) {
    if (!has_extension(name, ".toml") && !shipped.contains(name)) {
      return fail(ErrorCode::kInput, "there is no {} '{}'{}; a file of your own ends with .toml", terms_of(family).noun,
                  name, nearest_hint(name, names_of(shipped), "there are"));
    }
    ZQ_TRY(faults.emplace_back(), load_zone_fault(has_extension(name, ".toml") ? name : shipped.at(name), family));
    return faults;
  }
  for (const auto& [stem, path] : shipped) {
    ZQ_TRY(ZoneFault fault, load_zone_fault(path, family));
    fault.is_optional = fault.name != ZoneCase::kIsolate;
    if (fault.rank > 0) faults.push_back(std::move(fault));
  }
  std::ranges::sort(faults, {}, &ZoneFault::rank);
  return faults;
}

}  // namespace

ZoneFault ZoneFault::none() {
  ZoneFault fault;
  fault.text = "[[phase]]\nname = \"fault\"\nuntil = \"steady\"\n";
  fault.document = parse_toml(fault.text, kFramePath).value();
  return fault;
}

TomlList ZoneFault::faults_with(const PlaceholderValues& values) const {
  if (member_of(document, "phase") == nullptr) return {};
  TomlValue phase = member_as<TomlList>(document, "phase")->front();
  fill_placeholders(phase, values);
  const TomlList* const faults = member_as<TomlList>(phase, "fault");
  return faults == nullptr ? TomlList() : *faults;
}

bool ZoneFault::uses(std::string_view placeholder) const { return has_placeholder(document, placeholder); }

Result<Experiment> ZoneFault::experiment(const ZoneFaultFrame& frame) const {
  TomlValue own = document;
  fill_placeholders(own, frame.values);
  ZQ_TRY(const TomlValue length, parse_toml(frame.length, kFramePath));
  auto* const phases = member_as<TomlList>(own, "phase");
  for (TomlValue& phase : phases == nullptr ? std::span<TomlValue>() : *phases) {
    if (member_of(phase, "lasts") == nullptr) overlay(phase, {phase.position, length.data});
    const std::string* const until = member_as<std::string>(phase, "until");
    if (!frame.may_end_early && until != nullptr && *until == "steady") erase_member(phase, "until");
    if (auto* const faults = member_as<TomlList>(phase, "fault")) repeat_for_instances(*faults, frame.instances);
  }
  if (phases != nullptr) add_failovers(frame.failovers, phases->front());
  ZQ_TRY(TomlValue whole, parse_toml(frame.before, kFramePath));
  ZQ_TRY(const TomlValue after, parse_toml(frame.after, kFramePath));
  overlay(whole, own);
  overlay(whole, {document.position, after.data});
  return read_experiment(whole, text, known_kinds());
}

Result<std::vector<ZoneFault>> load_zone_faults(const std::vector<std::string>& names, FaultFamily family) {
  std::vector<ZoneFault> all;
  for (const std::string& name : names) {
    ZQ_TRY(std::vector<ZoneFault> faults, zone_faults_named(name, family));
    for (ZoneFault& fault : faults) {
      const auto same = std::ranges::find(all, fault.name, &ZoneFault::name);
      if (same == all.end()) {
        all.push_back(std::move(fault));
      } else if (same->text == fault.text) {
        same->is_optional &= fault.is_optional;
      } else {
        return fail(ErrorCode::kInput, "two {}s have the name '{}'; rename your file", terms_of(family).noun,
                    fault.name);
      }
    }
  }
  return all;
}

}  // namespace zq
