// The rules that make a link a suspect. None of them knows a program.
#pragma once

#include "results/diagnosis/diagnosis.h"
#include "results/traffic/failure_scene.h"

namespace zq {

// The factors by which a doubt lowers a weight. They are judgement, not measurement: only their order is meant.
inline constexpr double kSlightDoubt = 0.5, kClearDoubt = 0.25, kStrongDoubt = 0.1;

struct WeighedSuspect {
  Suspect suspect;
  double weight = 0;  // roughly the failed requests a second that it could explain
  double bonus = 0;   // further weight that counts once for all instances of a program
};

// Returns the suspects of all links, each with one party. `saw_demotion` says that a log or a response told of one.
[[nodiscard]] std::vector<WeighedSuspect> suspects_of_links(const FailureScene& scene, bool saw_demotion);

}  // namespace zq
