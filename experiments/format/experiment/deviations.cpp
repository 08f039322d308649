#include "experiments/format/experiment/deviations.h"

#include "agent/base/list.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_document.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

Deviation read_deviation(TomlTable& table, const KnownKinds& kinds, UniqueNames& ids) {
  Deviation deviation;
  deviation.position = table.position();
  deviation.id = table.required_text("id", "an issue or bug ID, like \"BUG-8422\"");
  if (const auto system = table.required_string("system", "a kind of system, as `zonequake systems` lists them")) {
    deviation.system = system->value;
    check_choice(*system, names_of(kinds), "kind of system", table.report());
  }
  if (const auto versions = table.required_string("versions", "FROM..UNTIL, like \"1.4.0..1.8.194\"")) {
    deviation.versions = read_versions(*versions, table.report());
  }
  for (const TomlString& name : table.strings("experiments")) {
    deviation.experiments.push_back(name.value);
  }
  if (deviation.experiments.empty()) {
    table.report().add(table.value_position("experiments"), "known deviation '{}' names no experiment of the catalogue",
                       deviation.id);
  }
  deviation.condition.enabled = !table.has("unless");
  deviation.condition.mode = table.optional_text(deviation.condition.enabled ? "if" : "unless", "a boolean option");
  deviation.expectation = table.required_text("expectation", "the id of an [[expect]]");
  if (!deviation.id.empty()) {
    ids.add({fmt::format("{} of {}", deviation.id, deviation.expectation), table.value_position("id")}, table.report());
  }
  deviation.note = table.required_text("note", "a description of the deviation");
  if (auto instead = table.table("instead")) {
    deviation.instead.id = deviation.expectation;
    read_statement(*instead, deviation.instead);
    deviation.instead.title = deviation.note;
    if (const auto during = instead->string("during")) deviation.instead.during = during->value;
    if (const auto last = instead->string("through")) deviation.instead.through = last->value;
    instead->finish();
  } else if (!table.has("instead")) {
    table.add_missing("instead", "what happens instead, like { always = \"...\" }");
  }
  table.finish();
  return deviation;
}

}  // namespace

Result<std::vector<Deviation>> parse_deviations(const std::string& text, const std::string& path,
                                                const KnownKinds& kinds) {
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "the table of known deviations", report);
  std::vector<Deviation> deviations;
  UniqueNames ids("deviation");
  for (TomlTable& table : root.tables("deviation")) {
    deviations.push_back(read_deviation(table, kinds, ids));
  }
  root.finish();
  ZQ_RETURN_IF_ERROR(report.status());
  return deviations;
}

Result<std::vector<Deviation>> load_deviations(const std::string& path, const KnownKinds& kinds) {
  ZQ_TRY(const std::string text, read_text_file(path));
  return parse_deviations(text, path, kinds);
}

}  // namespace zq
