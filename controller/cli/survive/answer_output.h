// Gives the answer of `survive` or `failover` to the user: on the terminal, as JSON, on a page and in the result files.
#pragma once

#include "controller/cli/survive/survive_command.h"
#include "results/report/services/survival.h"

namespace zq {

void print_answer(const SurviveArguments& arguments, const Survival& survival);
// Writes all but what print_answer() shows, and ends with the commands to go on with. Returns the exit code.
Result<int> publish_answer(const SurviveArguments& arguments, const Survival& survival, const Store& store,
                           ResultFiles& files);

// A page that cannot be written does not change the verdict's exit code.
void write_answer_page(const SurviveArguments& arguments, const std::string& path, nlohmann::json document);

}  // namespace zq
