// Selects runs by an argument like "version=1.2".
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "results/store/store.h"

namespace zq::comparison {

// Returns the runs of `all` that the text selects, oldest first:
//
//   release=7            with this label, or with this version of a system or agent ("etcd=3.4.23");
//   etcd=3.4.23,team=x   matching all of these
//   12    12..21         by id, also as a list like 3,5,7..9
//   last  last:10        the newest
//   2026-12-01..2026-12-07   started on these days, or between times like 2026-12-01T14:30 (UTC);
//                            either end may be omitted
//
// Returns kInput if the text is malformed or selects no run. The message then lists the available values.
Result<std::vector<RunRecord>> select_runs(std::string_view text, std::span<const RunRecord> all);

// Keeps the runs that any of `selections` selects, in their order. Fails like select_runs().
Result<std::vector<RunRecord>> select_any(std::span<const std::string> selections, std::vector<RunRecord> runs);

}  // namespace zq::comparison
