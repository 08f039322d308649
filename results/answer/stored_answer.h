// Stores the answer of `zonequake survive` with each of its runs, as one JSON document.
#pragma once

#include "results/answer/survive_answer.h"
#include "results/store/store.h"

namespace zq {

// Replaces the answer of each run that it has a step for.
Status put_answer(Store& store, SurviveAnswer answer);

// Returns nothing if the run is no step of an answer. The steps have the numbers of their runs in this store.
Result<std::optional<SurviveAnswer>> stored_answer(const Store& store, RunId run);

// Returns the runs of each stored answer.
Result<std::vector<std::set<RunId>>> runs_of_answers(const Store& store);

// Gives the run's answer, if it has one, the checks that the run has now.
Status update_answer(Store& store, RunId run);

}  // namespace zq
