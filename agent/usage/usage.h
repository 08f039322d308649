// Derives the content of `--help` and of man pages from CLI11's command definitions.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace zq {

// The documentation of one command as unwrapped text. Hidden commands and options are omitted.
struct Usage {
  struct Entry {
    std::string term, text;  // "-c, --cluster CLUSTER" and its description
  };
  struct Section {
    std::string title;
    std::vector<Entry> entries;
  };

  std::string name;               // "zonequake testbed up"
  std::string synopsis;           // what follows the name: "[OPTIONS] EXPERIMENT"
  std::vector<Section> sections;  // groups of subcommands, then arguments and options
};

[[nodiscard]] Usage usage_of(const CLI::App& command);

// Return the subcommands, or the options and positional arguments, that are not hidden.
[[nodiscard]] std::vector<const CLI::App*> visible_commands(const CLI::App& command);
[[nodiscard]] std::vector<const CLI::Option*> visible_options(const CLI::App& command);

// Returns the values that CLI::IsMember allows for the option, or nothing if it has no such check.
[[nodiscard]] std::vector<std::string> choices_of(const CLI::Option& option);

// Whether a man page describes each subcommand in full, or refers to the subcommand's own page.
enum class Subcommands { kIncluded, kSeparate };
// Returns the command's man page in man(7) format. `section` is the section of the manual, such as 1.
[[nodiscard]] std::string man_page(const CLI::App& command, int section, Subcommands subcommands);

}  // namespace zq
