// The rules that explain wrong writes. They name a program only if data passed through it.
#pragma once

#include "results/diagnosis/diagnosis.h"
#include "results/diagnosis/log_clues.h"
#include "results/verdict/services/writes.h"

namespace zq {

// The wrong writes of a service that have its gravest flaw, as the others often follow from that.
struct WriteScene {
  // The service must have a stage and a wrong write. The result points into `recorded`.
  [[nodiscard]] static WriteScene of(const RecordedRun& recorded, const ServiceResult& result);

  WriteFlaw flaw{};
  std::set<MonoTime> times;       // when they were accepted; never empty
  bool are_of_survivors = false;  // most were sent from the remaining zones, when the fault was already in force
  FailureScene scene;             // of the stage with a fault that is nearest to them
};

[[nodiscard]] std::vector<Suspect> suspects_of_writes(const RecordedRun& recorded, const WriteScene& writes,
                                                      const LogClues& clues);

}  // namespace zq
