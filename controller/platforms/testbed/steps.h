// Runs the steps of a recipe, which are commands to execute once its processes are ready.
#pragma once

#include <functional>
#include <stop_token>
#include <string>

#include "agent/base/error.h"
#include "controller/platforms/testbed/program.h"

namespace zq::testbed {

// Runs the steps in file order. Errors name the step and the node and quote the command's output. The full output stays
// in Layout::steps_dir().
Status run_steps(const std::vector<StepRecipe>& steps, const TemplateContext& context, const std::stop_token& stop,
                 const std::function<void(const std::string&)>& progress);

}  // namespace zq::testbed
