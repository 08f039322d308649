#include "results/compare/release_text.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "results/records/rounded.h"
#include "results/report/report.h"

namespace zq::comparison {
namespace {

// Clients report in steps of a quarter of this.
constexpr Nanos kLeastShownMove = std::chrono::seconds(1);

struct ReleaseSection {
  std::string title;
  std::vector<std::string> lines;
};

std::string release_headline(const ReleaseCheck& check) {
  std::string text = check.fails_newly.empty() ? "no new failure" : plural(check.fails_newly.size(), "new failure");
  if (check.verdict() == RunVerdict::kInconclusive) text += " was found, but one may have been missed";
  if (!check.repaired.empty()) text += fmt::format(", {} repaired", check.repaired.size());
  if (!check.still_fails.empty()) text += fmt::format(", {} as before", check.still_fails.size());
  return text;
}

std::vector<std::string> lines_of_items(const std::vector<ReleaseCheck::Item>& items) {
  std::vector<std::string> lines;
  lines.reserve(items.size());
  for (const auto& [step, what, was_tested] : items)
    lines.push_back(fmt::format("{}: {}{}", step, what, was_tested ? "" : " (the baseline has no result for that)"));
  return lines;
}

std::vector<std::string> lines_of_times(const std::vector<ReleaseCheck::Time>& times) {
  std::vector<std::string> lines;
  for (const auto& [step, service, before, now] : times) {
    if (std::chrono::abs(now - before) >= kLeastShownMove)
      lines.push_back(fmt::format("{}: {} took {} instead of {}", step, service, rounded(now), rounded(before)));
  }
  if (const std::size_t same = times.size() - lines.size(); same > 0)
    lines.push_back(fmt::format("{} moved by less than {}", plural(same, "time"), rounded(kLeastShownMove)));
  return lines;
}

std::vector<ReleaseSection> release_sections(const ReleaseCheck& check) {
  std::vector<ReleaseSection> all{
      {"Fails newly", lines_of_items(check.fails_newly)},
      {"Repaired", lines_of_items(check.repaired)},
      {"Fails as before", lines_of_items(check.still_fails)},
      {"Times to recover (not yet significant, as one run of each cannot show that)", lines_of_times(check.times)},
      {"Not compared", check.doubts}};
  if (check.has_other_placement) {
    all.push_back({"Note",
                   {"the zones held other nodes than in the baseline, so a failure may only have moved to another "
                    "zone; --place keeps containers in theirs"}});
  }
  std::erase_if(all, [](const ReleaseSection& section) { return section.lines.empty(); });
  return all;
}

}  // namespace

std::string render_release_check(const ReleaseCheck& check, std::size_t width, bool color) {
  const std::string lead = "Against the baseline: ";
  std::string text = hanging(lead, release_headline(check), width);
  text.replace(0, lead.size(), styled(lead, zq::style_of(check.verdict()), color));
  for (const auto& [title, lines] : release_sections(check)) {
    text += "\n" + hanging("", title + ":", width);
    for (const std::string& line : lines) text += hanging("  - ", line, width);
  }
  return text;
}

nlohmann::json release_check_json(const ReleaseCheck& check) {
  nlohmann::json document{{"format", "zonequake-release-check"},
                          {"verdict", to_string(check.verdict())},
                          {"headline", release_headline(check)},
                          {"doubts", check.doubts}};
  for (const auto& [key, items] : {std::pair("fails_newly", &check.fails_newly), std::pair("repaired", &check.repaired),
                                   std::pair("still_fails", &check.still_fails)}) {
    nlohmann::json& listed = document[key] = nlohmann::json::array();
    for (const auto& [step, what, was_tested] : *items)
      listed.push_back({{"step", step}, {"what", what}, {"was_tested", was_tested}});
  }
  document["times"] = document["sections"] = nlohmann::json::array();
  for (const auto& [step, service, before, now] : check.times) {
    document["times"].push_back(
        {{"step", step}, {"service", service}, {"before_ns", before.count()}, {"now_ns", now.count()}});
  }
  for (const auto& [title, lines] : release_sections(check))
    document["sections"].push_back({{"title", title}, {"lines", lines}});
  return document;
}

}  // namespace zq::comparison
