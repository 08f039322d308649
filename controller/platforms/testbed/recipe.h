// A recipe defines which processes run on which nodes of a testbed, their readiness checks, and the steps that run once
// they are ready. docs/systems.md describes the format.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/platforms/testbed/template.h"
#include "experiments/format/expression/selector.h"
#include "results/records/setup.h"

namespace zq::testbed {

using TemplatePairs = std::vector<std::pair<TemplateText, TemplateText>>;
using Parameters = std::map<std::string, std::string>;

struct ReadyRecipe {
  std::string kind;                  // http, tcp, four_letter, file, command
  std::vector<TemplateText> target;  // what to check: one string, or argv for `command`
  std::optional<TemplateText> contains;
  Nanos timeout = std::chrono::seconds(60);
};

struct ProcessRecipe {
  std::string name;
  std::string system;  // name or kind of the [[system]] that the process belongs to
  Selector on;
  bool on_core = false;  // runs on the router between the zones, and `on` is unused
  bool restart = false;  // the command is started again whenever it exits
  bool own_mounts = false;
  bool own_pids = false;
  bool own_hostname = false;
  std::vector<TemplateText> setup;
  std::vector<TemplateText> command;
  TemplatePairs env;
  TemplatePairs files;
  std::vector<TemplateText> logs;  // files that it writes besides its output
  std::optional<ReadyRecipe> ready;
  Position position;
};

struct StepRecipe {
  enum class Pick { kFirst, kRest, kAll };

  std::string name;
  Selector on;
  Pick pick = Pick::kAll;
  bool parallel = false;
  bool per_app = false;
  std::vector<TemplateText> command;
  TemplatePairs env;
  std::string capture;  // variable that gets the step's output; empty = none
  Nanos retry{0};
  Nanos timeout = std::chrono::seconds(60);
  Position position;
};

struct Recipe {
  bool has_disk = false;                                   // {data} is a Disk, if the machine can make one
  std::string needs_ipv4;                                  // why IPv4 is required, if it is
  std::vector<std::pair<std::string, std::string>> needs;  // file or program, package
  std::map<std::string, std::string> sysctls;              // dotted name, value
  TemplatePairs env;                                       // for all processes and steps, and for Testbed::exec()
  std::vector<StepRecipe> before_start;
  std::vector<ProcessRecipe> processes;
  std::vector<StepRecipe> steps;
  std::vector<StepRecipe> before_run;
  RunSetup sources;  // its files, and the values of all its parameters
};

// These read a recipe and the files that it includes, and replace {param:NAME} and {recipe_dir}. `given` overrides the
// parameters' defaults, and its keys that start with "net." set sysctls. They return kInput if the recipe has no such
// parameter or does not allow the value.
Result<Recipe> load_recipe(const std::string& path, const Parameters& given = {});
Result<Recipe> parse_recipe(const std::string& text, const std::string& path, const Parameters& given = {});

}  // namespace zq::testbed
