// Relates the new log patterns of a failure to its suspects.
#pragma once

#include <string_view>

#include "results/records/logs.h"
#include "results/traffic/failure_scene.h"

namespace zq {

class LogClues {
 public:
  // Keeps pointers to the patterns that surviving nodes wrote while the service failed, and to the
  // errors of nodes that have returned, from their time away.
  LogClues(std::span<const LogPattern> patterns, const FailureScene& scene);

  [[nodiscard]] bool has_demotion() const;
  // Returns whether the suspect's own log repeatedly supports it: it names the destination, or the demotion.
  [[nodiscard]] bool supports(const Suspect& suspect) const;
  // Returns the pattern that says most about the suspect.
  [[nodiscard]] std::optional<QuotedLog> quote_for(const Suspect& suspect) const;
  // Returns up to `most` different patterns that the suspects do not quote, frequent errors first.
  [[nodiscard]] std::vector<QuotedLog> others(std::span<const Suspect> suspects, std::size_t most) const;

 private:
  struct Clue {
    const LogPattern* pattern;
    std::uint64_t count;
    bool is_error, is_demotion, is_from_loss;

    [[nodiscard]] QuotedLog quote() const {
      return {pattern->node, pattern->source, pattern->example, count, is_from_loss};
    }
    [[nodiscard]] bool is_about(const Suspect& suspect) const;
  };

  std::string service_;
  std::vector<Clue> clues_;  // the most telling first
};

}  // namespace zq
