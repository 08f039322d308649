// Puts the answer of `zonequake survive` into one sentence. It needs none of the runs.
#pragma once

#include "results/answer/survive_answer.h"

namespace zq {

// Returns "shop does not survive the loss of zone a".
[[nodiscard]] std::string headline_of(const SurviveAnswer& answer);

// Returns a sentence with its remedy for each of SurviveAnswer::doubts().
[[nodiscard]] std::vector<std::string> describe_doubts(const SurviveAnswer& answer);

// Returns "Answer of survive: FAILED, shop does not ...", for the report of one run.
[[nodiscard]] std::string describe_answer(const SurviveAnswer& answer);

// Returns "the leader of redis (under flap)" for each of SurviveAnswer::leaders_never_lost().
[[nodiscard]] std::vector<std::string> name_spared_leaders(const SurviveAnswer& answer);

}  // namespace zq
