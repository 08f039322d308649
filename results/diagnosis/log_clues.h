// Relates the new log patterns of a failure to its suspects.
#pragma once

#include <string_view>

#include "results/diagnosis/diagnosis.h"
#include "results/records/logs.h"
#include "results/traffic/failure_scene.h"
#include "results/verdict/services/writes.h"

namespace zq {

class LogClues {
 public:
  // Keeps pointers to the patterns that surviving nodes wrote since the faults began, except for stack traces.
  LogClues(std::span<const LogPattern> patterns, const FailureScene& scene);

  [[nodiscard]] bool has_demotion() const;
  // Returns whether one of the parties has logged the lack of a quorum while the service failed.
  [[nodiscard]] bool has_lost_quorum(std::span<const Party> parties) const;
  // Returns whether the party has logged an error in the stage.
  [[nodiscard]] bool has_error(const Party& party) const;
  // Returns how many lines of repeated errors the party wrote while the service failed. That it cannot reach a lost
  // server does not count, as any neighbour of one logs that.
  [[nodiscard]] std::uint64_t own_errors(const Party& party) const;
  // Returns whether the suspect's own log repeatedly supports it: it names the destination, or the demotion.
  [[nodiscard]] bool supports(const Suspect& suspect) const;
  // Returns the pattern that says most about the suspect.
  [[nodiscard]] std::optional<QuotedLog> quote_for(const Suspect& suspect) const;
  // Returns up to `most` patterns that the suspects do not quote, the best first. Each program gets a turn, and a
  // second only if there is no cause.
  [[nodiscard]] std::vector<QuotedLog> others(std::span<const Suspect> suspects, std::size_t most) const;

 private:
  // When a pattern was last written. A cause is often logged only once, in the first seconds.
  enum class Age { kBeforeStage, kEarlyInStage, kWhileLost, kWhileFailing };

  struct Clue {
    const LogPattern* pattern;
    Age age;
    std::uint64_t count;  // in that time
    bool is_error, is_demotion, names_lost_server, is_on_path, may_be_bystander;

    [[nodiscard]] bool is_repeated() const;
    [[nodiscard]] QuotedLog quote() const;
    [[nodiscard]] bool is_about(const Suspect& suspect) const;
  };

  std::string service_;
  std::multimap<std::string, std::size_t> by_node_;  // positions in `clues_`
  MonoTime established_;                             // by then, whatever causes the failure has happened
  std::vector<Clue> clues_;                          // the most telling first
};

// Returns the first new line that names one of the writes, wherever and whenever it was written.
[[nodiscard]] std::optional<QuotedLog> line_about_write(std::span<const LogPattern> patterns,
                                                        std::span<const WrongWrite> writes);

}  // namespace zq
