#include "controller/cli/help_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "agent/toml/hint.h"
#include "agent/usage/usage.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr std::size_t kHelpWidth = 80;
constexpr std::size_t kWidestTerm = 22;  // a longer option or command name gets its own line

void keep_only_usual_options(Usage& usage) {
  const auto usual = std::ranges::find(usage.sections, kUsualOptions, &Usage::Section::title);
  if (usual == usage.sections.end()) return;
  usual->entries.push_back({"--help-all", "Print all options"});
  std::erase_if(usage.sections, [](const Usage::Section& section) {
    return section.title != kUsualOptions && section.title != "Arguments";
  });
}

}  // namespace

std::string HelpFormatter::make_help(const CLI::App* command, std::string /*name*/, CLI::AppFormatMode mode) const {
  const std::size_t width = std::min(terminal_width(), kHelpWidth);
  Usage usage = usage_of(*command);
  if (mode != CLI::AppFormatMode::All) keep_only_usual_options(usage);
  std::size_t column = 0;
  for (const Usage::Section& section : usage.sections) {
    for (const Usage::Entry& entry : section.entries) column = std::clamp(entry.term.size(), column, kWidestTerm);
  }
  std::string text = hanging("", command->get_description(), width) + "\n" +
                     hanging("Usage: ", usage.name + " " + usage.synopsis, width);
  for (const auto& [title, entries] : usage.sections) {
    text += fmt::format("\n{}:\n", title);
    for (const auto& [term, description] : entries) {
      const bool fits = term.size() <= column;
      if (!fits) text += fmt::format("  {}\n", term);
      text += hanging(fmt::format("  {:<{}}  ", fits ? term : "", column), description, width);
    }
  }
  if (!command->get_footer().empty()) text += "\n" + hanging("", command->get_footer(), width);
  if (mode == CLI::AppFormatMode::All) {
    for (const CLI::App* inner : visible_commands(*command))
      text += fmt::format("\n{:-<{}}\n{}", "", width, make_help(inner, "", mode));
  }
  return text;
}

std::string describe_mistake(const CLI::App* app, const CLI::Error& error) {
  const CLI::App* command = app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  std::vector<std::string> known;
  for (const CLI::App* inner : visible_commands(*command)) known.push_back(inner->get_name());
  const std::vector<std::string> unknown = app->remaining(true);
  const bool needs_command = command->get_require_subcommand_min() > 0;
  if (needs_command && unknown.empty()) return command->help();
  // CLI11 reports an unknown command as a missing one.
  const std::string fallback =
      !needs_command ? error.what() : fmt::format("there is no command or option '{}'", unknown.front());
  for (const CLI::Option* option : visible_options(*command)) {
    if (!option->get_positional()) known.push_back("--" + option->get_single_name());
  }
  std::string mistakes;
  for (const std::string& word : unknown) {
    const std::string_view meant = nearest_name(word, known);
    if (!meant.empty()) mistakes += fmt::format("zonequake: there is no '{}'; did you mean '{}'?\n", word, meant);
  }
  if (mistakes.empty()) mistakes = fmt::format("zonequake: {}\n", fallback);
  return mistakes + fmt::format("See '{} --help'.\n", usage_of(*command).name);
}

}  // namespace zq
