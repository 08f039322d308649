#include "controller/cli/reference_commands.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <ranges>
#include <string_view>
#include <utility>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/systems/described/system_file.h"
#include "controller/systems/registry.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr std::size_t kWidth = 80;

// Returns a line of Markdown without link targets and bold marks.
std::string without_markup(std::string line) {
  for (std::size_t end = line.find("]("); end != std::string::npos; end = line.find("](")) {
    line.erase(end, line.find(')', end) + 1 - end);
    // The text of a link may have brackets of its own, as in `[[system]]`.
    for (int depth = 0; end-- > 0;) {
      if (line[end] == ']') ++depth;
      if (line[end] != '[' || depth-- > 0) continue;
      line.erase(end, 1);
      break;
    }
  }
  replace_all(line, "**", "");
  return line;
}

// Lays out the lines of a Markdown table for 80 columns. The first has the titles, and the second is their rule.
std::string help_table(const std::vector<std::string_view>& lines, bool color) {
  const auto cells = [](std::string_view line) { return split(line.substr(1, line.rfind('|') - 1), '|'); };
  const std::vector<std::string_view> titles = cells(lines.front());
  Table table;
  for (const std::string_view line : lines | std::views::drop(2)) {
    std::vector<Table::Cell> row;
    for (const auto& [title, cell] : std::views::zip(titles, cells(line)))
      row.emplace_back(without_markup(std::string(trim(title))), without_markup(std::string(trim(cell))));
    table.add(std::move(row));
  }
  return table.render(kWidth, color);
}

using NameList = std::vector<std::string>;

// Returns the experiment requirements that a kind of system meets, as in needs = { systems = ["coordinator"] }.
NameList needs_met(const SystemKind& kind) {
  NameList needs;
  for (const std::string& need : general_needs()) {
    if (meets_need(kind.name, kind.traits, need)) needs.push_back(need);
  }
  return needs;
}

NameList clients(const SystemKind& kind) {
  const SystemTraits traits = known_kinds().find(kind.name)->second;
  NameList names;
  if (traits.writes) names.emplace_back("writes");
  if (traits.launches) names.emplace_back("launches");
  return names;
}

std::string quorum(const SystemKind& kind) {
  switch (kind.traits.voters) {
    case Voters::kNone:
      return "none of its own";
    case Voters::kMasters:
      return "majority of the nodes with the role master";
    case Voters::kAll:
      return "majority of its nodes";
  }
  return "";
}

std::string ports(const SystemKind& kind) {
  NameList words;
  if (kind.all_answer_endpoint) words.emplace_back("the endpoint's");
  for (const PeerPort& port : kind.ports) {
    words.push_back(port.role.empty() ? std::to_string(port.port) : fmt::format("{} of each {}", port.port, port.role));
  }
  return fmt::format("{}", fmt::join(words, ", "));
}

struct SystemsArguments {
  std::string kind;
  bool json = false;
};

Result<int> print_systems(const SystemsArguments& arguments) {
  const auto& [name, json] = arguments;
  const std::size_t width = std::min(terminal_width(), kWidth);
  if (!name.empty()) {
    ZQ_TRY(const SystemKind* const kind, require_kind(name));
    fmt::print("{}", json ? json_indented(as_json(*kind)) + "\n" : system_page(*kind, width));
    return kExitPassed;
  }
  if (!json) {
    fmt::print("{}", systems_table(width, wants_color(STDOUT_FILENO)));
    return kExitPassed;
  }
  auto all = nlohmann::json::array();
  for (const SystemKind* const kind : system_kinds()) all.push_back(as_json(*kind));
  fmt::print("{}\n", json_indented(all));
  return kExitPassed;
}

}  // namespace

const std::vector<HelpTopic>& help_topics() {
  static const std::vector<HelpTopic> kTopics{
#include "help_topics.inc"  // CMake generates it from the manual
  };
  return kTopics;
}

std::vector<HelpTopic> cause_topics() {
  std::vector<HelpTopic> sections;
  for (const std::string_view line : lines_of(std::ranges::find(help_topics(), "causes", &HelpTopic::name)->text)) {
    const std::size_t colon = line.find(':');
    if (line.starts_with("## ") && colon != std::string_view::npos) {
      sections.push_back({std::string(line.substr(3, colon - 3)), std::string(line.substr(3)), ""});
    } else if (!sections.empty()) {
      sections.back().text += fmt::format("{}\n", line);
    }
  }
  for (HelpTopic& section : sections) section.text = std::string(trim(section.text));
  return sections;
}

std::string help_overview(std::size_t width, bool color) {
  std::string text = "Reference topics:\n\n";
  for (const HelpTopic& topic : help_topics()) {
    const std::string command = fmt::format("zonequake help {:<11}", topic.name);
    std::string lines = hanging(fmt::format("  {}  ", command), topic.title, width);
    lines.replace(lines.find(command), command.size(), styled(command, Style::kStrong, color));
    text += lines;
  }
  return text + "\n" +
         hanging("",
                 "'zonequake --help' lists the commands, and 'zonequake COMMAND --help' explains one. 'zonequake help "
                 "CODE' explains a code in a report.",
                 width);
}

std::string render(const HelpTopic& topic, bool color) {
  std::string text = styled(topic.title, Style::kStrong, color) + "\n\n";
  bool code = false;
  std::vector<std::string_view> table;
  for (const std::string_view line : lines_of(topic.text)) {
    if (!code && line.starts_with('|')) {
      table.push_back(line);
      continue;
    }
    if (!table.empty()) text += help_table(std::exchange(table, {}), color);
    if (line.starts_with("```")) {
      code = !code;
    } else if (code) {
      text += line.empty() ? "\n" : fmt::format("  {}\n", line);
    } else if (line.starts_with("##")) {
      text += styled(line.substr(line.find(' ') + 1), Style::kStrong, color) + "\n";
    } else if (!line.starts_with("<!--")) {
      text += without_markup(std::string(line)) + "\n";
    }
  }
  return table.empty() ? text : text + help_table(table, color);
}

std::string systems_table(std::size_t width, bool color) {
  Table table;
  for (const SystemKind* const kind : system_kinds()) {
    table.add({{"kind", std::string(kind->name)},
               {"software", std::string(kind->software)},
               {"meets the need", fmt::format("{}", fmt::join(needs_met(*kind), ", "))},
               {"clients", fmt::format("{}", fmt::join(clients(*kind), ", "))},
               {"runs canaries", kind->make_scheduler != nullptr ? "yes" : ""}});
  }
  return table.render(width, color);
}

std::string system_page(const SystemKind& kind, std::size_t width) {
  std::string page = hanging("", fmt::format("{}: {}", kind.name, kind.software), width) + "\n";
  const auto line = [&](const char* title, const std::string& text) {
    if (!text.empty()) page += hanging(fmt::format("{:<11}", title), text, width);
  };
  line("endpoint", std::string(kind.endpoint));
  line("meets", fmt::format("{}", fmt::join(needs_met(kind), ", ")));
  line("quorum", quorum(kind));
  line("clients", fmt::format("{}", fmt::join(clients(kind), ", ")));
  line("canaries", kind.make_scheduler != nullptr ? "can run canary apps; see `zonequake canary`" : "");
  line("ports", ports(kind));
  if (kind.file != nullptr) line("file", kind.file->path);
  if (!kind.notes.empty()) page += "\n" + hanging("", fmt::format("{}.", kind.notes), width);
  if (!kind.options.empty()) page += "\noptions = { ... } of its [[system]]:\n";
  for (const Option& option : kind.options) {
    const std::string standard = option.standard.empty() ? "" : fmt::format(", {} by default", option.standard);
    page += hanging("  ", fmt::format("{} ({}{})", option.key, to_string(option.type), standard), width);
    page += hanging("      ", option.meaning, width);
  }
  return page;
}

nlohmann::json as_json(const SystemKind& kind) {
  auto options = nlohmann::json::array();
  for (const Option& option : kind.options) {
    options.push_back({{"key", option.key},
                       {"type", to_string(option.type)},
                       {"default", option.standard},
                       {"meaning", option.meaning}});
  }
  auto ports = nlohmann::json::array();
  for (const PeerPort& port : kind.ports) ports.push_back({{"port", port.port}, {"role", port.role}});
  return {{"kind", kind.name},         {"software", kind.software},
          {"meets", needs_met(kind)},  {"quorum", quorum(kind)},
          {"clients", clients(kind)},  {"runs_canaries", kind.make_scheduler != nullptr},
          {"endpoint", kind.endpoint}, {"notes", kind.notes},
          {"ports", std::move(ports)}, {"options", std::move(options)}};
}

void add_systems_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<SystemsArguments>();
  CLI::App* systems = app.add_subcommand("systems", "List the supported kinds of systems and their options");
  systems->footer("To add a kind, see 'zonequake help system'.\nExit code: 0, 64 for an unknown kind.");
  systems->add_option("KIND", arguments->kind, "Show the details of this kind");
  systems->add_flag("--json", arguments->json, "Print as JSON: an array, or with KIND an object");
  systems->require_subcommand(0, 1);
  on_call(systems, arguments, exit_code, print_systems);
  add_try_command(*systems, exit_code);
}

}  // namespace zq
