// Renders a recorded run as a single, self-contained HTML file.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "results/report/html_template.h"
#include "results/store/log_mask.h"
#include "results/store/store.h"

namespace zq {

// Returns the HTML report of results/report/web with this JSON embedded: a run as report_document() prepares it, or a
// comparison as `compare --json` prints it.
[[nodiscard]] std::string html_page(std::string_view data, std::string_view page = kReportHtml);
// Returns the data of such a page, or nothing if it is none.
[[nodiscard]] std::optional<std::string_view> data_of_page(std::string_view page);

// Returns the JSON of a run that the HTML report displays, or kNotFound.
Result<nlohmann::json> report_document(const Store& store, RunId run, LogDetail detail = LogDetail::kMasked);

// Returns a run's HTML report. Names and texts from the cluster are embedded as data, never as markup. Returns
// kNotFound if the run does not exist.
Result<std::string> render_html(const Store& store, RunId run, LogDetail detail = LogDetail::kMasked);

// Removes machine-specific parts from the absolute paths in a text. A TOML file's path is shortened to its last
// "experiments/" or to the file name, and a home folder becomes "~".
[[nodiscard]] std::string without_machine_paths(std::string_view text);
// Does the same with every string in a JSON value.
void hide_machine_paths(nlohmann::json& value);

}  // namespace zq
