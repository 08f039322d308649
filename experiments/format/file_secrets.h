// Refuses a file that has a secret written into it, instead of a reference (see cluster/secret_reference.h). Cluster,
// experiment and game day files are stored with their results, comments included.
#pragma once

#include <string>

#include "agent/base/error.h"

namespace zq {

// Reads a TOML file like read_text_file(). Fails with kInput and the position of each inline secret, without quoting
// it. A text that is no TOML is returned for its parser to refuse. Texts that are already stored are parsed without
// this check, so that old runs can still be judged.
Result<std::string> read_file_without_secrets(const std::string& path);

}  // namespace zq
