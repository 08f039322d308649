// A minimal container image that holds only symbolic links into /usr, where the host's /usr is mounted.
#pragma once

#include <string>

namespace zq {

// Returns the image as a tar archive (POSIX ustar): empty directories, and /bin, /lib, /lib64 and /sbin as links into
// /usr. All its bytes are below 0x80.
[[nodiscard]] std::string link_image();

}  // namespace zq
