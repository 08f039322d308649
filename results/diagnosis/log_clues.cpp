#include "results/diagnosis/log_clues.h"

#include <algorithm>
#include <array>
#include <functional>
#include <ranges>
#include <tuple>

#include "agent/base/text.h"
#include "results/records/replicas.h"

namespace zq {
namespace {

// A health check logs a lost server once or twice. Requests that fail there go on logging it.
constexpr std::uint64_t kRepeatedLines = 3;
// A shorter line is a bracket of a longer message, or a piece of binary data.
constexpr int kFewestLetters = 5;
// A program's last words are no older than this when it exits. Lines are counted by the second.
constexpr Nanos kAgeOfLastWords = std::chrono::seconds(3);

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

// Finds the stack frames of the JVM, Node.js, Python, Ruby, PHP and Go, and the rest of a dump of several lines.
bool continues_message(std::string_view line) {
  constexpr std::array kStarts{"at ", "File \"", "from /", "Traceback", "goroutine ", "... ",
                               "/",   "node:",   ")",      "]",         "}"};
  line = trim(line);
  return std::ranges::any_of(kStarts, [&](const char* start) { return line.starts_with(start); }) ||
         (line.size() > 1 && line[0] == '#' && is_digit(line[1]));
}

bool is_log_of_party(const LogPattern& pattern, const Party& party, const std::string& program = "") {
  if (pattern.node != party.node) return false;
  if (!pattern.owner.empty()) return pattern.owner == party.owner;
  return has_whole_word(pattern.source, party.owner) || has_whole_word(pattern.source, program);
}

bool is_log_of_suspect(const LogPattern& pattern, const Suspect& suspect) {
  return is_log_of_party(pattern, suspect.parties.front(), suspect.program);
}

// Returns the words by which a log may call the servers that the faults have hit.
std::set<std::string> names_of_lost_servers(const FailureScene& scene) {
  std::set<std::string> names;
  for (const LinkFacts& facts : scene.links) {
    const Party& peer = facts.link.peer;
    if (!scene.stage.lost.contains(peer.node) && !scene.stage.degraded.contains(peer.node)) continue;
    names.insert({peer.node, facts.link.to.address});
    if (peer.owner != without_numbers(peer.owner)) names.insert(peer.owner);  // its replicas have other numbers
  }
  return names;
}

// Of the lines of a crash, the one with "Error: ..." has the message.
int weight_of_last_words(const LogPattern& pattern, const Suspect& suspect) {
  if (!suspect.has_exited() || !is_log_of_suspect(pattern, suspect)) return 0;
  const MonoTime exited = mono_from_ns(suspect.event->first_mono_ns);
  if (pattern.count(exited - kAgeOfLastWords, exited + kAgeOfLastWords) == 0) return 0;
  const std::string line = lower_case(pattern.example);
  if (log_severity(line) == LogSeverity::kFatal) return 3;
  if (line.contains("error: ") || line.contains("exception: ")) return 2;
  return log_severity(line) == LogSeverity::kError ? 1 : 0;
}

bool tells_of_lost_quorum(std::string_view message) {
  const std::string line = lower_case(message);
  return line.contains("quorum") || line.contains("majority") || line.contains("minority");
}

}  // namespace

bool LogClues::Clue::is_repeated() const { return age == Age::kWhileFailing && count >= kRepeatedLines; }

QuotedLog LogClues::Clue::quote() const {
  return {.node = pattern->node,
          .source = pattern->source,
          .example = pattern->example,
          .count = count,
          .is_from_loss = age == Age::kWhileLost,
          .first = mono_from_ns(pattern->first_mono_ns)};
}

bool LogClues::Clue::is_about(const Suspect& suspect) const {
  if (!suspect.has_peer()) return false;
  if (suspect.kind == CauseKind::kDemotedLeader) return is_demotion;
  const std::string& line = pattern->example;
  return pattern->node == suspect.parties.front().node && has_whole_word(line, std::to_string(suspect.to.port)) &&
         (has_whole_word(line, suspect.to.address) || has_whole_word(line, suspect.peer.node));
}

LogClues::LogClues(std::span<const LogPattern> patterns, const FailureScene& scene)
    : service_(scene.service), established_(scene.from + kAgeOfLastWords) {
  const std::set<std::string> lost = names_of_lost_servers(scene);
  for (const LogPattern& pattern : patterns) {
    if (std::ranges::count_if(pattern.pattern, is_letter) < kFewestLetters || continues_message(pattern.example) ||
        scene.stage.lost.contains(pattern.node))
      continue;
    // The logs of all workloads are read, whether or not they have to do with this one.
    const Party writer{pattern.node, pattern.owner};
    if (writer.is_pod() && !scene.backends.empty() && !scene.reached.contains(writer)) continue;
    const bool is_demotion = tells_of_demotion(pattern.example);
    const auto is_named = [&](const std::string& name) { return has_whole_word(pattern.example, name); };
    Clue clue{.pattern = &pattern,
              .age = Age::kWhileFailing,
              .count = pattern.count(scene.from, scene.until),
              .is_error = is_demotion || log_severity(pattern.example) != LogSeverity::kOther,
              .is_demotion = is_demotion,
              .names_lost_server = std::ranges::any_of(lost, is_named),
              .is_on_path = !writer.is_of_user() || scene.reached.contains(writer),
              .may_be_bystander = scene.is_only_guessed(writer)};
    clue.is_error |= clue.names_lost_server;  // in whatever words
    if (clue.count == 0) {
      clue.age = scene.returned.contains(pattern.node)             ? Age::kWhileLost
                 : pattern.count(scene.stage.from, scene.from) > 0 ? Age::kEarlyInStage
                                                                   : Age::kBeforeStage;
      clue.count = pattern.count(scene.start, scene.from);
    }
    if (clue.count > 0) clues_.push_back(clue);
  }
  std::ranges::stable_sort(clues_, std::greater{}, [](const Clue& clue) {
    // The reader knows what was lost, so a line that only says so comes after one that tells what followed.
    return std::tuple(clue.is_error && clue.is_repeated(), clue.is_on_path, clue.is_error, !clue.names_lost_server,
                      clue.age, clue.count);
  });
  for (const auto& [position, clue] : std::views::enumerate(clues_)) by_node_.emplace(clue.pattern->node, position);
}

bool LogClues::has_demotion() const {
  return std::ranges::any_of(clues_, [](const Clue& clue) { return clue.is_demotion && clue.is_repeated(); });
}

bool LogClues::has_lost_quorum(std::span<const Party> parties) const {
  return std::ranges::any_of(clues_, [&](const Clue& clue) {
    return (clue.is_error ? clue.age != Age::kBeforeStage : clue.age == Age::kWhileFailing) &&
           tells_of_lost_quorum(clue.pattern->example) &&
           std::ranges::contains(parties, clue.pattern->node, &Party::node);
  });
}

bool LogClues::has_error(const Party& party) const {
  return std::ranges::any_of(clues_, [&](const Clue& clue) {
    return clue.is_error && clue.age != Age::kBeforeStage && is_log_of_party(*clue.pattern, party);
  });
}

std::uint64_t LogClues::own_errors(const Party& party) const {
  std::uint64_t lines = 0;
  for (auto [entry, end] = by_node_.equal_range(party.node); entry != end; ++entry) {
    const Clue& clue = clues_[entry->second];
    if (clue.is_error && clue.is_repeated() && !clue.names_lost_server && is_log_of_party(*clue.pattern, party))
      lines += clue.count;
  }
  return lines;
}

// Every program of a lost node logs the servers that it could not reach, so those lines support nothing.
bool LogClues::supports(const Suspect& suspect) const {
  return std::ranges::any_of(clues_, [&](const Clue& clue) {
    return clue.is_repeated() && is_log_of_suspect(*clue.pattern, suspect) && clue.is_about(suspect);
  });
}

std::optional<QuotedLog> LogClues::quote_for(const Suspect& suspect) const {
  const auto relevance = [&](const Clue& clue) {
    const LogPattern& pattern = *clue.pattern;
    const bool is_its_error = clue.is_error && clue.age != Age::kBeforeStage && is_log_of_suspect(pattern, suspect);
    const bool may_be_its =
        pattern.node == suspect.parties.front().node && pattern.owner.empty() && pattern.subject == service_;
    const bool is_of_quorum = suspect.kind == CauseKind::kLostQuorum && tells_of_lost_quorum(pattern.example) &&
                              std::ranges::contains(suspect.parties, pattern.node, &Party::node);
    const bool is_of_loss = is_its_error && clue.is_repeated() && clue.names_lost_server;
    // A program that waits for a lock or a role says so in any words.
    const bool is_of_waiting =
        suspect.kind == CauseKind::kNoTakeover && clue.is_repeated() && is_log_of_suspect(pattern, suspect);
    // What a program wrote last says what it made of its new connection.
    const bool is_of_return = suspect.kind == CauseKind::kNotResumed && is_log_of_suspect(pattern, suspect);
    return std::tuple(weight_of_last_words(pattern, suspect), is_of_return ? pattern.first_mono_ns : 0, is_of_quorum,
                      clue.is_repeated() && clue.is_about(suspect), is_of_loss && suspect.kind != CauseKind::kOwnErrors,
                      is_its_error, is_of_waiting, may_be_its && clue.is_error && clue.is_repeated());
  };
  const auto best = std::ranges::max_element(clues_, {}, relevance);
  if (best == clues_.end() || relevance(*best) == decltype(relevance(*best))()) return std::nullopt;
  return best->quote();
}

std::optional<QuotedLog> line_about_write(std::span<const LogPattern> patterns, std::span<const WrongWrite> writes) {
  for (const LogPattern& pattern : patterns) {
    const auto is_named = [&](const WrongWrite& write) { return pattern.example.contains(write.unique); };
    if (std::ranges::none_of(writes, is_named)) continue;
    return QuotedLog{.node = pattern.node,
                     .source = pattern.source,
                     .example = pattern.example,
                     .count = pattern.count(MonoTime::min(), MonoTime::max()),
                     .first = mono_from_ns(pattern.first_mono_ns)};
  }
  return std::nullopt;
}

std::vector<QuotedLog> LogClues::others(std::span<const Suspect> suspects, std::size_t most) const {
  const auto program_of = [](const Clue& clue) {
    return without_numbers(clue.pattern->owner.empty() ? clue.pattern->source : clue.pattern->owner);
  };
  std::set<std::string> shown, programs;
  for (const Clue& clue : clues_) {
    for (const Suspect& suspect : suspects) {
      if (!suspect.log || suspect.log->example != clue.pattern->example) continue;
      shown.insert(clue.pattern->pattern);
      programs.insert(program_of(clue));
    }
  }
  // With a cause, the rest only shows how the failure spread.
  const bool has_cause = !suspects.empty() && !suspects.front().is_weak && !suspects.front().lacks_evidence;
  std::vector<QuotedLog> quotes;
  const auto take = [&](const auto& is_wanted) {
    for (const Clue& clue : clues_) {
      if (quotes.size() == most || (has_cause && clue.age == Age::kBeforeStage) ||
          shown.contains(clue.pattern->pattern) || !is_wanted(clue))
        continue;
      shown.insert(clue.pattern->pattern);
      quotes.push_back(clue.quote());
    }
  };
  take([&](const Clue& clue) {
    const bool is_late = has_cause && mono_from_ns(clue.pattern->first_mono_ns) > established_;
    return clue.is_error && !is_late && !(has_cause && clue.may_be_bystander) &&
           programs.insert(program_of(clue)).second;
  });
  take([&](const Clue& clue) { return !has_cause && programs.insert(program_of(clue)).second; });
  take([&](const Clue& clue) { return !has_cause && clue.age != Age::kBeforeStage; });
  return quotes;
}

}  // namespace zq
