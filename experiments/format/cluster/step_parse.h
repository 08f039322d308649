// Reads the [[service.step]] tables of a service; docs/steps.md has their keys.
#pragma once

#include <filesystem>

#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Sets the service's `steps`, `expressions` and `http`, and adds errors to the table's report. Its `timeout`,
// `headers`, `secrets` and `from_controller` must be set. It does not compile the expressions.
void read_steps(TomlTable& service_table, const std::filesystem::path& folder, ServiceSpec& service);

// Returns "http://shop:8080" for a URL on that server. Unlike parse_url(), it accepts placeholders.
[[nodiscard]] std::string server_of_url(const std::string& url);
// Returns the value of ServiceSpec::http for the steps, which must not be empty.
[[nodiscard]] std::string server_of_journey(const std::vector<StepSpec>& steps);

}  // namespace zq
