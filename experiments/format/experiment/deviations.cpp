#include "experiments/format/experiment/deviations.h"

#include <algorithm>
#include <charconv>

#include "agent/toml/names.h"
#include "agent/toml/toml_document.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

std::vector<unsigned> numbers_of(std::string_view version) {
  std::vector<unsigned> numbers;
  const char* at = version.data();
  const char* const end = at + version.size();
  while (at < end) {
    unsigned number = 0;
    const auto [next, error] = std::from_chars(at, end, number);
    if (error != std::errc{}) break;
    numbers.push_back(number);
    if (next == end || *next != '.') break;
    at = next + 1;
  }
  return numbers;
}

// Missing components count as zero, so 1.8 equals 1.8.0.
bool is_before(std::vector<unsigned> a, std::vector<unsigned> b) {
  const std::size_t length = std::max(a.size(), b.size());
  a.resize(length);
  b.resize(length);
  return a < b;
}

bool is_version(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789.") == std::string_view::npos &&
         !numbers_of(text).empty();
}

VersionRange read_range(const TomlString& text, TomlReport& report) {
  VersionRange range;
  const std::size_t dots = text.value.find("..");
  const std::string from = text.value.substr(0, dots);
  const std::string until = dots == std::string::npos ? "" : text.value.substr(dots + 2);
  const bool whole = dots != std::string::npos && (from.empty() || is_version(from)) &&
                     (until.empty() || is_version(until)) && !(from.empty() && until.empty());
  if (!whole) {
    report.add(
        text.position,
        "'{}' is not a version range; expected FROM..UNTIL, one of which may be missing, like "
        "\"1.4.0..1.8.194\"",
        text.value);
    return range;
  }
  range.from = numbers_of(from);
  range.until = numbers_of(until);
  if (!range.until.empty() && !is_before(range.from, range.until)) {
    report.add(text.position, "no version is in '{}': {} is not before {}", text.value, from,
               until);
  }
  return range;
}

AffectedVersions read_versions(const TomlString& text, TomlReport& report) {
  constexpr std::string_view kBetween = ", ";
  AffectedVersions versions;
  for (std::size_t from = 0; from <= text.value.size();) {
    const std::size_t end = std::min(text.value.find(kBetween, from), text.value.size());
    versions.ranges.push_back(
        read_range({text.value.substr(from, end - from), text.position}, report));
    from = end + kBetween.size();
  }
  return versions;
}

Deviation read_deviation(TomlTable& table, const KnownKinds& kinds, UniqueNames& ids) {
  Deviation deviation;
  deviation.position = table.position();
  const auto take = [&](std::string_view key, std::string_view expected) {
    return table.required_string(key, expected).value_or(TomlString{});
  };
  const TomlString id = take("id", "an issue or bug ID, like \"BUG-8422\"");
  deviation.id = id.value;
  const TomlString system = take("system", "a kind of system, as `zonequake systems` lists them");
  deviation.system = system.value;
  if (!system.value.empty()) {
    check_choice(system, names_of(kinds), "kind of system", table.report());
  }
  const TomlString versions = take("versions", "FROM..UNTIL, like \"1.4.0..1.8.194\"");
  if (!versions.value.empty()) deviation.versions = read_versions(versions, table.report());
  for (const TomlString& name : table.strings("experiments")) {
    deviation.experiments.push_back(name.value);
  }
  if (deviation.experiments.empty()) {
    table.report().add(table.value_position("experiments"),
                       "known deviation '{}' names no experiment of the catalogue", deviation.id);
  }
  deviation.expectation = table.required_text("expectation", "the id of an [[expect]]");
  if (!id.value.empty()) {
    ids.add({fmt::format("{} of {}", id.value, deviation.expectation), id.position},
            table.report());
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

bool AffectedVersions::contains(std::string_view version) const {
  const std::vector<unsigned> numbers = numbers_of(version);
  if (numbers.empty()) return false;
  return std::ranges::any_of(ranges, [&](const VersionRange& range) {
    return !is_before(numbers, range.from) &&
           (range.until.empty() || is_before(numbers, range.until));
  });
}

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
  ZQ_CHECK(report.status());
  return deviations;
}

Result<std::vector<Deviation>> load_deviations(const std::string& path, const KnownKinds& kinds) {
  ZQ_TRY(const std::string text, read_text_file(path));
  return parse_deviations(text, path, kinds);
}

}  // namespace zq
