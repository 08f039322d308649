#include "results/diagnosis/log_clues.h"

#include <algorithm>
#include <array>
#include <functional>

#include "agent/base/text.h"

namespace zq {
namespace {

// A health check logs a lost server once or twice. Requests that fail there go on logging it.
constexpr std::uint64_t kRepeatedLines = 3;
// A shorter line is a bracket of a longer message, or a piece of binary data.
constexpr int kFewestLetters = 5;
// The frames of a stack trace and the lines of an access log outnumber the error that explains them.
constexpr std::uint64_t kWeightOfErrorLine = 10;

bool has_whole_word(std::string_view text, std::string_view word) {
  if (word.empty()) return false;
  const auto is_inside_word = [&](std::size_t i) {
    return i < text.size() && (is_letter(text[i]) || is_digit(text[i]));
  };
  for (std::size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
    if ((at == 0 || !is_inside_word(at - 1)) && !is_inside_word(at + word.size())) return true;
  }
  return false;
}

bool is_log_of_suspect(const LogPattern& pattern, const Suspect& suspect) {
  const Party& party = suspect.parties.front();
  if (pattern.node != party.node) return false;
  if (!pattern.owner.empty()) return pattern.owner == party.owner;
  return has_whole_word(pattern.source, party.owner) || has_whole_word(pattern.source, suspect.program);
}

}  // namespace

bool LogClues::Clue::is_about(const Suspect& suspect) const {
  if (!suspect.has_peer()) return false;
  if (suspect.kind == CauseKind::kDemotedLeader) return is_demotion;
  const std::string& line = pattern->example;
  return pattern->node == suspect.parties.front().node && has_whole_word(line, std::to_string(suspect.to.port)) &&
         (has_whole_word(line, suspect.to.address) || has_whole_word(line, suspect.peer.node));
}

LogClues::LogClues(std::span<const LogPattern> patterns, const FailureScene& scene) : service_(scene.service) {
  for (const LogPattern& pattern : patterns) {
    const bool is_error = tells_of_demotion(pattern.example) || log_severity(pattern.example) != LogSeverity::kOther;
    std::uint64_t count = pattern.count(scene.from, scene.until);
    const bool is_from_loss = count == 0 && is_error && scene.returned.contains(pattern.node);
    if (is_from_loss) count = pattern.count(scene.start, scene.from);
    if (count == 0 || std::ranges::count_if(pattern.pattern, is_letter) < kFewestLetters ||
        scene.stage.lost.contains(pattern.node))
      continue;
    // The logs of all workloads are read, whether or not they have to do with this one.
    const Party writer{pattern.node, pattern.owner};
    if (writer.is_pod() && !scene.backends.empty() && !scene.reached.contains(writer)) continue;
    clues_.push_back({&pattern, count, is_error, !is_from_loss && tells_of_demotion(pattern.example), is_from_loss});
  }
  std::ranges::stable_sort(clues_, std::greater{}, [](const Clue& clue) {
    return clue.is_error && !clue.is_from_loss ? clue.count * kWeightOfErrorLine : clue.count;
  });
}

bool LogClues::has_demotion() const {
  return std::ranges::any_of(clues_, [](const Clue& clue) { return clue.is_demotion && clue.count >= kRepeatedLines; });
}

bool LogClues::supports(const Suspect& suspect) const {
  return std::ranges::any_of(clues_, [&](const Clue& clue) {
    // Every program of a lost node logs the servers that it could not reach.
    return !clue.is_from_loss && clue.count >= kRepeatedLines && is_log_of_suspect(*clue.pattern, suspect) &&
           clue.is_about(suspect);
  });
}

std::optional<QuotedLog> LogClues::quote_for(const Suspect& suspect) const {
  const auto relevance = [&](const Clue& clue) {
    const LogPattern& pattern = *clue.pattern;
    const bool may_be_its =
        pattern.node == suspect.parties.front().node && pattern.owner.empty() && pattern.subject == service_;
    return std::array{clue.count >= kRepeatedLines && clue.is_about(suspect),
                      clue.is_error && is_log_of_suspect(pattern, suspect),
                      may_be_its && clue.is_error && clue.count >= kRepeatedLines};
  };
  const auto best = std::ranges::max_element(clues_, {}, relevance);
  if (best == clues_.end() || relevance(*best) == std::array{false, false, false}) return std::nullopt;
  return best->quote();
}

std::vector<QuotedLog> LogClues::others(std::span<const Suspect> suspects, std::size_t most) const {
  std::set<std::string> shown;
  for (const Clue& clue : clues_) {
    for (const Suspect& suspect : suspects) {
      if (suspect.log && suspect.log->example == clue.pattern->example) shown.insert(clue.pattern->pattern);
    }
  }
  std::vector<QuotedLog> quotes;
  for (const Clue& clue : clues_) {
    if (quotes.size() < most && shown.insert(clue.pattern->pattern).second) quotes.push_back(clue.quote());
  }
  return quotes;
}

}  // namespace zq
