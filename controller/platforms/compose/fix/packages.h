// Recognises the packages that a process uses, from the names and the metadata of its files. It runs none of them.
#pragma once

#include <span>

#include "controller/platforms/compose/fix/process_files.h"
#include "results/records/fix.h"

namespace zq::compose {

// Returns those of the `known` that it has, without `node` and `service`.
[[nodiscard]] std::vector<UsedLibrary> libraries_of_process(const ProcessFiles& process,
                                                            std::span<const LibrarySpec> known);

}  // namespace zq::compose
