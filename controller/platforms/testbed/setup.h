// Identifies the software of a testbed by its content.
#pragma once

#include <string>

#include "controller/platforms/testbed/recipe.h"

namespace zq::testbed {

// Returns the part of a setup for a program or another file. Fails if the file cannot be read.
Result<SetupPart> identify_file(const std::string& path);

// Returns the recipe's files and parameters, the agent's programs, those in the directory of --bin-dir, and the files
// that the recipe names. It does not know what those load in turn, such as shared libraries. Fails with kInput for a
// mistake in the recipe.
Result<RunSetup> setup_of(const Recipe& recipe, TemplateContext context);

}  // namespace zq::testbed
