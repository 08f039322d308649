#include <fmt/format.h>
#include <unistd.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/json.h"
#include "agent/toml/hint.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/reference_commands.h"
#include "experiments/format/expression/signal.h"
#include "experiments/format/refusal.h"
#include "results/records/findings.h"
#include "results/report/table.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/invariants/invariants.h"

namespace zq {
namespace {

struct HelpArguments {
  const CLI::App& app;
  std::string topic = {};
  bool json = false;
};

struct Explanation {
  std::string_view name, of, effect, cause, remedy;
};

std::vector<Explanation> explanations() {
  std::vector<Explanation> all;
  for (const FindingType& type : finding_types()) {
    all.push_back({type.code, "finding", to_string(type.effect), type.cause, type.remedy});
  }
  for (const VerdictCodeInfo& info : verdict_codes()) {
    all.push_back({info.name, "expectation", to_string(info.kind), info.cause, info.remedy});
  }
  for (const InvariantType& type : invariant_types()) {
    all.push_back({type.name, "invariant", to_string(type.of), type.cause, type.remedy});
  }
  for (const RefusalType& type : refusal_types()) {
    all.push_back({type.code, "refusal", "refused", type.cause, type.remedy});
  }
  return all;
}

nlohmann::json explanation_json(const Explanation& explanation) {
  return {{"code", explanation.name},
          {"of", explanation.of},
          {"effect", explanation.effect},
          {"cause", explanation.cause},
          {"remedy", explanation.remedy}};
}

Result<nlohmann::json> help_json(const std::string& topic) {
  auto list = nlohmann::json::array();
  if (topic == "signals") {
    for (const SignalInfo& signal : known_signals()) {
      const std::vector<std::string> labels(signal.labels.begin(), signal.labels.end());
      list.push_back({{"name", signal.name}, {"labels", labels}, {"meaning", signal.meaning}});
    }
    return list;
  }
  for (const Explanation& explanation : explanations()) {
    if (explanation.name == topic) return explanation_json(explanation);
    list.push_back(explanation_json(explanation));
  }
  if (topic == "codes") return list;
  return fail(ErrorCode::kInput, "cannot print '{}' as JSON; pass 'signals', 'codes' or one code", topic);
}

// Returns where the manual has a key, an option or a code, or else what the changelog says of it. May be empty.
std::string mentions_of(const std::string& word) {
  static constexpr std::string_view kChangelog =
#include "agent/base/text.h"
#include "changelog.inc"  // CMake generates it
      ;
  const std::string quoted = "`" + word + "`";
  std::vector<std::string> commands;
  for (const HelpTopic& topic : help_topics()) {
    if (topic.text.contains(quoted)) commands.push_back(fmt::format("'zonequake help {}'", topic.name));
  }
  if (!commands.empty()) return "it is mentioned in " + join_and(commands, 4);
  for (const std::string_view line : lines_of(kChangelog)) {
    if (line.contains(quoted)) return fmt::format("the changelog says: {}", trim(line));
  }
  return "";
}

Result<std::string> help_text(const CLI::App& app, const std::string& name) {
  const std::size_t width = terminal_width();
  const bool color = wants_color(STDOUT_FILENO);
  if (name.empty()) return help_overview(width, color);
  std::vector<std::string> known;
  std::vector<HelpTopic> topics = cause_topics();
  topics.insert(topics.begin(), help_topics().begin(), help_topics().end());
  for (const HelpTopic& topic : topics) {
    if (topic.name == name) return render(topic, color);
    known.push_back(topic.name);
  }
  for (const CLI::App* command : app.get_subcommands(nullptr)) {
    if (command->get_name() == name) return command->help();
    known.push_back(command->get_name());
  }
  for (const Explanation& code : explanations()) {
    if (code.name == name) {
      return fmt::format("{} ({}: {})\n\n{}{}", code.name, code.of, code.effect,
                         hanging("Cause:   ", std::string(code.cause), width),
                         hanging("Remedy:  ", std::string(code.remedy), width));
    }
    known.emplace_back(code.name);
  }
  const std::string_view near = nearest_name(name, known);
  std::string hint = mentions_of(name);
  if (hint.empty()) hint = near.empty() ? "'zonequake help' lists the topics" : fmt::format("did you mean '{}'?", near);
  return fail(ErrorCode::kInput, "there is no help on '{}'; {}", name, hint);
}

Result<int> print_help(const HelpArguments& arguments) {
  if (arguments.json) {
    ZQ_TRY(const nlohmann::json document, help_json(arguments.topic));
    fmt::print("{}\n", json_indented(document));
  } else {
    ZQ_TRY(const std::string text, help_text(arguments.app, arguments.topic));
    fmt::print("{}", text);
  }
  return kExitPassed;
}

}  // namespace

void add_help_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<HelpArguments>(HelpArguments{app});
  CLI::App* help = app.add_subcommand("help", "Explain the file formats, the signals, or a code in a report");
  help->add_option("topic", arguments->topic,
                   "A topic that 'zonequake help' lists, a command, or a code such as partition-leak");
  help->add_flag("--json", arguments->json, "Print 'signals', 'codes' or one code as JSON");
  on_call(help, arguments, exit_code, print_help);
}

}  // namespace zq
