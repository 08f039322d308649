// Lays out `--help` and command-line errors for a terminal. Commands write their texts without line breaks.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace zq {

// If a command has options in this group, its --help shows only those, and --help-all has the others.
inline constexpr const char* kUsualOptions = "Usual options";

// Wraps the help to 80 columns, or to the terminal's width if that is less.
class HelpFormatter : public CLI::FormatterBase {
 public:
  [[nodiscard]] std::string make_help(const CLI::App* command, std::string name,
                                      CLI::AppFormatMode mode) const override;
};

// Describes a command-line error and suggests the closest command or option for each unknown argument. CLI11 itself
// would report a mistyped required option as missing. Returns the help of a command that only lacks its subcommand.
[[nodiscard]] std::string describe_mistake(const CLI::App* app, const CLI::Error& error);

}  // namespace zq
