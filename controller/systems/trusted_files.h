// Keeps other local users from choosing what zonequake does. Its input files can run commands, often as root.
#pragma once

#include <string>

#include "agent/base/error.h"

namespace zq {

// A user who enters a folder and names a file has chosen to trust that folder's owner, as root does in a checkout.
// That does not hold for a file that zonequake finds by itself.
enum class FileChoice { kNamed, kDefault };

// Fails with kInput if the file or folder is missing, if other users can write to it, or if it belongs to neither root,
// the current user, the caller of sudo nor, with kNamed, the owner of the current folder. The files of zonequake's own
// installation or source tree always pass.
Status check_trusted(const std::string& path, FileChoice choice = FileChoice::kNamed);

// Reads a file like read_text_file(), if it passes check_trusted().
Result<std::string> read_trusted_file(const std::string& path);

}  // namespace zq
