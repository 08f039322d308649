// Decides whether a violation stays within what its system's manual admits.
#pragma once

#include "results/verdict/invariants/evaluation.h"

namespace zq::invariants {

// Returns the weaknesses of the version that the run found whose amounts the violation does not exceed.
[[nodiscard]] std::vector<DocumentedWeakness> weaknesses_for(const Evaluation& run, const RecordedSystem& system,
                                                             const InvariantViolation& violation);
// Returns why the manual admits a violation that lasted for `time`, or an empty text. It leaves the conditions on
// operations to without_admitted().
[[nodiscard]] std::string documented_reason(const Evaluation& run, const RecordedSystem& system,
                                            const InvariantViolation& violation, const Stretches& time);
// Returns the history without the promises of the operations that meet the weakness's condition: such a write may or
// may not have taken effect, and such a read may be old. Whatever a checker still finds in it is not documented.
[[nodiscard]] std::vector<Operation> without_admitted(const Evaluation& run, const RecordedSystem& system,
                                                      const DocumentedWeakness& weakness,
                                                      std::vector<Operation> operations);

}  // namespace zq::invariants
