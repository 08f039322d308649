#include "agent/os/shortage.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>

#include "agent/os/file.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr const char* kScore = "/proc/self/oom_score_adj";

bool set_score(std::string_view score) {
  const UniqueFd fd(::open(kScore, O_WRONLY | O_CLOEXEC));
  return fd && ::write(fd.get(), score.data(), score.size()) > 0;
}

}  // namespace

bool protect_from_oom_killer() { return set_score("-1000"); }

void remove_oom_protection() {
  if (read_file(kScore) == "-1000\n") (void)set_score("0");
}

void allow_many_descriptors() {
  constexpr rlim_t kWanted = 65'536;
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= kWanted) return;
  files.rlim_cur = std::min(kWanted, files.rlim_max);
  (void)::setrlimit(RLIMIT_NOFILE, &files);
}

}  // namespace zq
