// What the reports state about the writes of a service.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "results/report/table.h"
#include "results/store/recorded_run.h"

namespace zq {

struct WriteSummary {
  std::string cell = {};  // "all 2,704", "7 lost"; empty if the service checks no writes
  Style style = Style::kPlain;
  // What was wrong, and when, through which zones and under which leaders it was accepted. Empty if nothing was.
  std::vector<std::string> sentences = {};
};
// The run needs the series of shows_roles().
[[nodiscard]] WriteSummary summarize_writes(const RecordedRun& recorded, const ServiceResult& result);

// These list the wrong writes with the values that identify them, which pipelines should not publish. The text has a
// table of the first few.
[[nodiscard]] std::string render_wrong_writes(const RecordedRun& recorded, const ServiceResult& result,
                                              std::size_t width, bool color);
[[nodiscard]] nlohmann::json wrong_writes_json(const RecordedRun& recorded, const ServiceResult& result);

}  // namespace zq
