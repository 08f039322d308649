#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "experiments/format/refusal.h"
#include "results/records/findings.h"
#include "results/report/table.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/invariants/invariants.h"

namespace zq {
namespace {

struct ExplainArguments {
  std::string code;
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

Result<int> explain_code(const ExplainArguments& arguments) {
  const std::vector<Explanation> all = explanations();
  const std::size_t width = terminal_width();
  if (arguments.code.empty()) {
    nlohmann::json list = nlohmann::json::array();
    Table table;
    for (const Explanation& explanation : all) {
      list.push_back(explanation_json(explanation));
      table.add({{"code", std::string(explanation.name)},
                 {"of", std::string(explanation.of)},
                 {"effect", std::string(explanation.effect)}});
    }
    fmt::print("{}\n", arguments.json ? list.dump(2)
                                      : table.render(width, wants_color(STDOUT_FILENO)) +
                                            "\n'zonequake explain CODE' gives cause and remedy.");
    return kExitPassed;
  }
  const auto explanation = std::ranges::find(all, std::string_view(arguments.code), &Explanation::name);
  if (explanation == all.end()) {
    const std::vector<std::string> names = names_of(all);
    const std::string_view near = nearest_name(arguments.code, names);
    return fail(ErrorCode::kInput, "cannot explain '{}': there is no such code; {}", arguments.code,
                near.empty() ? "'zonequake explain' lists all codes" : fmt::format("did you mean '{}'?", near));
  }
  if (arguments.json) {
    fmt::print("{}\n", explanation_json(*explanation).dump(2));
  } else {
    fmt::print("{} ({}: {})\n\n{}{}", explanation->name, explanation->of, explanation->effect,
               hanging("Cause:   ", std::string(explanation->cause), width),
               hanging("Remedy:  ", std::string(explanation->remedy), width));
  }
  return kExitPassed;
}

}  // namespace

void add_explain_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<ExplainArguments>();
  CLI::App* explain = app.add_subcommand("explain", "Explain the cause and remedy of a code in a report");
  explain->add_option("code", arguments->code, "A code such as probe-leak; default: list all codes");
  explain->add_flag("--json", arguments->json, "Print as JSON: an array, or with CODE an object");
  on_call(explain, arguments, exit_code, explain_code);
}

}  // namespace zq
