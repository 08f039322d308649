#include "controller/platforms/testbed/recipe.h"

#include <array>
#include <filesystem>
#include <set>
#include <span>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/systems/files.h"
#include "controller/systems/trusted_files.h"

namespace zq::testbed {
namespace {

// What the files of one recipe share while they are read.
struct RecipeDraft {
  Recipe recipe = {};
  Parameters values;  // the given ones, and the defaults read so far
  std::vector<std::string> declared = {};
  std::set<std::filesystem::path> files = {};
  std::set<std::string> process_names = {"agent"};  // reserved for each node's agent
  std::set<std::string> step_names = {};
};

// Only net.* sysctls are per network namespace. Others would change the whole machine.
bool is_node_sysctl(const std::string& name) { return name.starts_with("net.") && name.find('/') == std::string::npos; }

// Parses one file of a recipe and adds all errors to the report.
class Reader {
 public:
  Reader(TomlReport& report, RecipeDraft& draft, std::string folder)
      : report_(report), draft_(draft), folder_(std::move(folder)) {}

  void read_parameters(TomlTable& root) {
    auto choices = root.table("choices");
    for (const auto& [key, usual] : root.scalars("parameters")) {
      const std::string& value = draft_.values.try_emplace(key, usual).first->second;
      add_once(draft_.declared, key);
      if (!choices) continue;
      std::vector<std::string> allowed;
      for (const TomlString& choice : choices->strings(key)) allowed.push_back(choice.value);
      if (allowed.empty() || contains(allowed, value)) continue;
      report_.add(choices->value_position(key), "the parameter '{}' must be {}, not '{}'", key, join_or(allowed),
                  value);
    }
    if (choices) choices->finish();
  }

  void read(TomlTable& root) {
    Recipe& recipe = draft_.recipe;
    recipe.has_disk = root.boolean("disk").value_or(recipe.has_disk);
    if (const auto why = root.string("needs_ipv4")) recipe.needs_ipv4 = why->value;
    for (const auto& [file, package] : root.scalars("needs")) {
      recipe.needs.emplace_back(file, package);
      const std::string usual = file.substr(file.rfind('|') + 1);
      if (usual.starts_with('/') || usual.find('/') == std::string::npos) continue;
      report_.add(root.value_position("needs"), "[needs]: '{}' must start with '/', or be a program's name", file);
    }
    for (const auto& [name, value] : root.scalars("sysctl")) {
      recipe.sysctls[name] = value;
      if (is_node_sysctl(name)) continue;
      report_.add(root.value_position("sysctl"), "[sysctl]: '{}' must start with 'net.', and be written with dots",
                  name);
    }
    for (auto& variable : templates(root, "env")) recipe.env.push_back(std::move(variable));
    add_entries(root, "before_start", &Reader::step, recipe.before_start);
    add_entries(root, "process", &Reader::process, recipe.processes);
    add_entries(root, "step", &Reader::step, recipe.steps);
    add_entries(root, "before_run", &Reader::step, recipe.before_run);
    root.finish();
  }

 private:
  // Validates all tables [[key]], and adds those whose `when` matches the parameters.
  template <class Entry>
  void add_entries(TomlTable& root, std::string_view key, Entry (Reader::*read_entry)(TomlTable&),
                   std::vector<Entry>& entries) {
    for (TomlTable& table : root.tables(key)) {
      bool applies = true;
      for (const auto& [parameter, value] : table.scalars("when")) {
        if (contains(draft_.declared, parameter)) {
          applies &= draft_.values.at(parameter) == value;
        } else {
          report_.add(table.value_position("when"), "the recipe has no parameter '{}'{}", parameter,
                      nearest_hint(parameter, draft_.declared, "parameters"));
        }
      }
      Entry entry = (this->*read_entry)(table);
      if (applies) entries.push_back(std::move(entry));
    }
  }

  // Replaces the placeholders that depend on no cluster. They can therefore be part of selectors.
  [[nodiscard]] TemplateText filled(TemplateText text) const {
    PlaceholderValues values{{"recipe_dir", folder_}};
    for (const auto& [key, value] : draft_.values) {
      values["param:" + key] = expand_template(value, {{"recipe_dir", folder_}}, TemplatePass::kPartial);
    }
    text.value = expand_template(text.value, values, TemplatePass::kPartial);
    return text;
  }

  [[nodiscard]] std::vector<TemplateText> filled(std::vector<TemplateText> texts) const {
    for (TemplateText& text : texts) text = filled(std::move(text));
    return texts;
  }

  ProcessRecipe process(TomlTable& table) {
    ProcessRecipe process;
    process.position = table.position();
    process.name = name(table, draft_.process_names);
    if (!process.name.empty()) {
      const Status good = check_name("process", process.name, Position{});
      if (!good) report_.add(table.value_position("name"), "{}", good.error().message);
    }
    process.system = table.string("system").value_or(TomlString{process.name, {}}).value;
    const auto nodes = on(table);
    process.on_core = nodes && nodes->value == kCoreNode;
    if (!process.on_core) process.on = selector_in(nodes);
    process.restart = table.boolean("restart").value_or(false);
    isolation(table, process);
    process.setup = filled(table.strings("setup"));
    process.command = command(table, true);
    process.env = templates(table, "env");
    process.files = templates(table, "files");
    process.logs = filled(table.strings("logs"));
    if (auto nested = table.table("ready")) process.ready = ready(*nested);
    table.finish();
    return process;
  }

  StepRecipe step(TomlTable& table) {
    StepRecipe step;
    step.position = table.position();
    step.name = name(table, draft_.step_names);
    step.on = selector_in(on(table));
    static const std::vector<std::string> kPicks{"first", "rest", "all"};
    const std::string pick = word(table, "pick", kPicks).value_or("all");
    step.pick = pick == "first"  ? StepRecipe::Pick::kFirst
                : pick == "rest" ? StepRecipe::Pick::kRest
                                 : StepRecipe::Pick::kAll;
    step.parallel = table.boolean("parallel").value_or(false);
    static const std::vector<std::string> kPer{"app"};
    step.per_app = word(table, "per", kPer).has_value();
    step.command = command(table, true);
    step.env = templates(table, "env");
    if (const auto capture = table.string("capture")) {
      step.capture = capture->value;
      if (step.pick != StepRecipe::Pick::kFirst || step.per_app) {
        report_.add(capture->position,
                    "'capture' needs pick = \"first\" and no 'per', so that the step runs once and has a single output "
                    "to store");
      }
    }
    step.retry = table.duration("retry").value_or(step.retry);
    step.timeout = table.duration("timeout").value_or(step.timeout);
    table.finish();
    return step;
  }

  std::string name(TomlTable& table, std::set<std::string>& taken) {
    const auto name = table.required_string("name", "a name, like \"web\"");
    if (!name) return {};
    if (!taken.insert(name->value).second) {
      report_.add(name->position, "the name '{}' is taken by an earlier entry of the recipe; choose another",
                  name->value);
    }
    return name->value;
  }

  std::optional<TomlString> on(TomlTable& table) {
    const auto text = table.required_string("on", "a selector, like \"role:master\"");
    return text ? std::optional(filled(*text)) : std::nullopt;
  }

  Selector selector_in(const std::optional<TomlString>& text) {
    if (!text) return {};
    auto selector = Selector::parse(text->value, text->position);
    if (!selector) {
      report_.add_inside(*text, selector.error());
      return {};
    }
    if (selector->is_dynamic()) {
      report_.add(
          text->position,
          "the node selector 'on' cannot depend on the state of the running cluster, which has not started yet");
    }
    return std::move(*selector);
  }

  // Reads a command. The program needs an absolute path or a template, because PATH could select a different one.
  std::vector<TemplateText> command(TomlTable& table, bool required) {
    auto command = filled(table.strings("command"));
    if (command.empty()) {
      if (required) {
        report_.add(table.position(), "{} has no 'command'; expected an array of strings", table.title());
      }
    } else if (!command.front().value.starts_with('/') && !command.front().value.starts_with('{')) {
      report_.add(command.front().position, "the program '{}' must be an absolute path", command.front().value);
    }
    return command;
  }

  ReadyRecipe ready(TomlTable& table) {
    static constexpr std::array kKinds{"http", "tcp", "four_letter", "file"};
    ReadyRecipe ready;
    std::vector<std::string> given;
    for (const char* kind : kKinds) {
      if (auto target = table.string(kind)) {
        given.emplace_back(kind);
        ready.target = {filled(std::move(*target))};
      }
    }
    if (auto argv = command(table, false); !argv.empty()) {
      given.emplace_back("command");
      ready.target = std::move(argv);
    }
    if (given.size() == 1) {
      ready.kind = given.front();
    } else {
      report_.add(table.position(), "{} needs exactly one of http, tcp, four_letter, file, command", table.title());
    }
    if (const auto text = table.string("contains")) ready.contains = filled(*text);
    if (ready.contains && (ready.kind == "tcp" || ready.kind == "file")) {
      report_.add(ready.contains->position, "'contains' does not apply to a '{}' check", ready.kind);
    }
    ready.timeout = table.duration("timeout").value_or(ready.timeout);
    table.finish();
    return ready;
  }

  void isolation(TomlTable& table, ProcessRecipe& process) {
    static const std::vector<std::string> kKnown{"mount", "pid", "uts"};
    for (const TomlString& word : table.strings("isolate")) {
      process.own_mounts |= word.value == "mount";
      process.own_pids |= word.value == "pid";
      process.own_hostname |= word.value == "uts";
      if (!contains(kKnown, word.value)) {
        report_.add(word.position, "cannot isolate '{}'{}", word.value, nearest_hint(word.value, kKnown, "known"));
      }
    }
    // A PID namespace needs its own /proc mount, which must not be visible outside.
    process.own_mounts |= process.own_pids;
  }

  std::optional<std::string> word(TomlTable& table, std::string_view key, std::span<const std::string> known) {
    const auto text = table.string(key);
    if (!text) return std::nullopt;
    if (contains(known, text->value)) return text->value;
    report_.add(text->position, "'{}' must be {}, not '{}'", key, join_or(known), text->value);
    return std::nullopt;
  }

  TemplatePairs templates(TomlTable& table, std::string_view key) const {
    TemplatePairs out;
    for (const auto& [name, value] : table.scalars(key)) {
      const Position& position = table.value_position(key);
      out.emplace_back(filled(TemplateText{name, position}), filled(TemplateText{value, position}));
    }
    return out;
  }

  TomlReport& report_;
  RecipeDraft& draft_;
  const std::string folder_;
};

// Prefers a file next to the including one to the built-in recipe of that name, unless it is the including file itself.
std::string find_included(const std::filesystem::path& including, const std::string& name) {
  const std::filesystem::path beside = including.parent_path() / name;
  std::error_code ignored;
  if (beside != including && std::filesystem::is_regular_file(beside, ignored)) return beside;
  for (const auto& [built_in, path] : shipped_files("recipes")) {
    if (name == built_in || name == built_in + ".toml") return path;
  }
  return beside;
}

// Reads the file's parameters first, so that its defaults override those of the files that it includes.
Status read_recipe_file(const std::string& text, const std::string& path, RecipeDraft& draft) {
  std::error_code ignored;
  const auto file = std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored);
  if (!draft.files.insert(file).second) return {};
  draft.recipe.sources.insert({SetupKind::kRecipe, file.filename(), digest_of(text), text});
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "the recipe", report);
  Reader reader(report, draft, file.parent_path());
  reader.read_parameters(root);
  for (const TomlString& name : root.strings("include")) {
    const std::string other = find_included(file, name.value);
    if (const auto included = read_trusted_file(other)) {
      ZQ_RETURN_IF_ERROR(read_recipe_file(*included, other, draft));
    } else {
      report.add(name.position, "cannot include '{}': {}", name.value, included.error().message);
    }
  }
  reader.read(root);
  return report.status();
}

}  // namespace

Result<Recipe> parse_recipe(const std::string& text, const std::string& path, const Parameters& given) {
  RecipeDraft draft{.values = given};
  ZQ_RETURN_IF_ERROR(read_recipe_file(text, path, draft));
  for (const auto& [key, value] : given) {
    if (contains(draft.declared, key)) continue;
    if (is_node_sysctl(key)) {
      draft.recipe.sysctls[key] = value;
      continue;
    }
    return fail(ErrorCode::kInput, "cannot set '{}': the recipe {} has no such parameter{}", key, path,
                nearest_hint(key, draft.declared, "parameters"));
  }
  Recipe& recipe = draft.recipe;
  for (const std::string& key : draft.declared)
    recipe.sources.insert({SetupKind::kParameter, key, draft.values.at(key)});
  const auto inherit_env = [&recipe](auto& entries) {
    for (auto& entry : entries) entry.env.insert(entry.env.begin(), recipe.env.begin(), recipe.env.end());
  };
  inherit_env(recipe.processes);
  for (auto* steps : {&recipe.before_start, &recipe.steps, &recipe.before_run}) inherit_env(*steps);
  return std::move(recipe);
}

Result<Recipe> load_recipe(const std::string& path, const Parameters& given) {
  ZQ_TRY(const std::string text, read_trusted_file(path));
  return parse_recipe(text, path, given);
}

}  // namespace zq::testbed
