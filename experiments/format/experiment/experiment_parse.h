// Parses experiment files.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

// Reads an experiment file, and expands the shared definitions that it uses. `definitions` are the paths of the
// built-in ones. The error lists every problem, one "FILE:LINE:COLUMN: message" per line. Each system in [needs] must
// be in `kinds` or general_needs().
Result<Experiment> load_experiment(const std::string& path, const KnownKinds& kinds,
                                   const std::vector<std::string>& definitions);

// Like load_experiment(), for an Experiment::text. It knows no definitions, so a stored run cannot depend on them.
Result<Experiment> parse_experiment(std::string text, const std::string& path, const KnownKinds& kinds);

// Like parse_experiment(), for a document that was made from the file with `written_text`, to which errors refer.
Result<Experiment> read_experiment(const TomlValue& document, const std::string& written_text, const KnownKinds& kinds);

// Reads an expectation's temporal operator and condition, with `within`, `for` and `tolerate`.
void read_statement(TomlTable& table, Expectation& expectation);

// Gives the seed to all selectors that use random(), and to the experiment if there are any.
void set_seed(Experiment& experiment, std::uint32_t seed);

}  // namespace zq
