// Reads the [[notice]] tables of cluster and game day files.
#pragma once

#include <filesystem>
#include <vector>

#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Adds errors to the file's TomlReport. A program like "./page" is relative to `folder`.
std::vector<NoticeSpec> read_notices(TomlTable& root, const std::filesystem::path& folder, bool of_game_day);

}  // namespace zq
