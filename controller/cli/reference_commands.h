// The reference that is built into the program: the pages of `zonequake help`, and `zonequake systems`.
#pragma once

#include <CLI/CLI.hpp>
#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "controller/systems/system_kind.h"

namespace zq {

// A page or a section of the manual, which is built into the program.
struct HelpTopic {
  std::string name;   // such as "cluster"; controller/CMakeLists.txt lists them
  std::string title;  // the first heading
  std::string text;   // Markdown, without the title
};
[[nodiscard]] const std::vector<HelpTopic>& help_topics();
// Returns the sections of the topic "causes" whose headings are "CODE: TITLE", each as a topic of that name.
[[nodiscard]] std::vector<HelpTopic> cause_topics();

// Returns a table of the help topics with the command that shows each.
[[nodiscard]] std::string help_overview(std::size_t width, bool color);
// Renders a topic for an 80-column terminal, with bold titles, wrapped tables and indented code.
[[nodiscard]] std::string render(const HelpTopic& topic, bool color);

// Adds `zonequake systems [KIND]`, which lists the supported kinds of systems.
void add_systems_command(CLI::App& app, int& exit_code);

// These render all kinds, or one in detail. Lines fit `width` columns unless a single word is longer.
[[nodiscard]] std::string systems_table(std::size_t width, bool color);
[[nodiscard]] std::string system_page(const SystemKind& kind, std::size_t width);
[[nodiscard]] nlohmann::json as_json(const SystemKind& kind);

}  // namespace zq
