// Masks the variable parts of a program's message, so that an answer that people share can quote it.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "results/records/instances.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// How much an output shows of what the user's software has printed or responded.
enum class LogDetail {
  kMasked,  // only the lines that the answer quotes, after LogMask
  kWhole,   // all that the run has stored
};

class LogMask {
 public:
  // Takes the names, addresses and ports of the run's cluster, which a diagnosis needs.
  explicit LogMask(const RecordedRun& recorded);

  // Replaces e-mail addresses, tokens, IDs, public IP addresses and the values of fields such as "user=" by "#". It
  // keeps words, durations, error codes and the cluster's names. A name or password that reads like a word of the
  // sentence stays too.
  [[nodiscard]] std::string apply(std::string_view line) const;
  // Does the same with the event's message, unless that is a scheduler's account of why it placed no instance.
  void apply(InstanceEvent& event) const;

 private:
  class Pass;

  std::set<std::string, std::less<>> names_;
  std::set<std::uint16_t> ports_;
};

}  // namespace zq
