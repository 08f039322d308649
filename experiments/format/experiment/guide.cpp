#include "experiments/format/experiment/guide.h"

#include "agent/toml/names.h"
#include "agent/toml/toml_document.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

std::string choice(TomlTable& table, std::string_view key, const std::vector<std::string>& known) {
  const auto text = table.required_string(key, "one of the values listed in guide.h");
  if (!text) return {};
  check_choice(*text, known, key, table.report());
  return text->value;
}

GuideStatement read_statement(TomlTable& table, UniqueNames& ids) {
  GuideStatement statement;
  statement.position = table.position();
  if (const auto id = table.required_string("id", "a name, like \"T1-C2\"")) {
    statement.id = id->value;
    ids.add(*id, table.report());
  }
  statement.topology = choice(table, "topology", {"T1", "T2", "T3", "T4", "general"});
  statement.kind = choice(table, "kind", {"caveat", "recommendation"});
  statement.text = table.required_text("text", "the sentence, verbatim");
  for (const TomlString& name : table.strings("experiments")) {
    statement.experiments.push_back(name.value);
  }
  // The checks of `zonequake check`, one per recommendation of the DC/OS guide.
  static const std::vector<std::string> kChecks{"P-01", "P-02", "P-03", "P-04", "P-05", "P-06",
                                                "P-07", "P-08", "P-09", "P-10", "P-11", "P-12"};
  for (const TomlString& name : table.strings("checks")) {
    check_choice(name, kChecks, "check", table.report());
    statement.checks.push_back(name.value);
  }
  if (const auto note = table.string("note")) statement.note = note->value;
  if (statement.experiments.empty() && statement.checks.empty() && statement.note.empty()) {
    table.report().add(table.position(),
                       "nothing tests statement '{}'; list experiments or checks that test this sentence of the DC/OS "
                       "guide, or explain the "
                       "gap in a 'note'",
                       statement.id);
  }
  table.finish();
  return statement;
}

OverviewRow read_overview_row(TomlTable& table) {
  OverviewRow row;
  row.title = table.required_text("title", "the fault, in few words");
  for (const TomlString& caveat : table.strings("caveats")) row.caveats.push_back(caveat.value);
  row.time = table.optional_text("time", "an event");
  for (const TomlString& source : table.strings("measured_by")) row.measured_by.push_back(source.value);
  table.finish();
  return row;
}

}  // namespace

Result<GuideIndex> parse_guide(const std::string& text, const std::string& path) {
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "the index of the DC/OS guide", report);
  GuideIndex guide;
  UniqueNames ids("statement");
  for (TomlTable& table : root.tables("statement")) {
    guide.statements.push_back(read_statement(table, ids));
  }
  for (TomlTable& table : root.tables("other")) {
    guide.other.push_back(table.required_text("text", "the sentence, verbatim"));
    table.finish();
  }
  for (TomlTable& table : root.tables("overview")) guide.overview.push_back(read_overview_row(table));
  root.finish();
  ZQ_RETURN_IF_ERROR(report.status());
  return guide;
}

Result<GuideIndex> load_guide(const std::string& path) {
  ZQ_TRY(const std::string text, read_text_file(path));
  return parse_guide(text, path);
}

}  // namespace zq
