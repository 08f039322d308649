#include "controller/cli/prefixed_output.h"

#include <string_view>
#include <utility>

namespace zq {

PrefixedOutput::PrefixedOutput(std::FILE* to, std::string prefix) : to_(to), prefix_(std::move(prefix)) {
  const cookie_io_functions_t functions = {.read = nullptr,
                                           .write = [](void* self, const char* text, std::size_t size) -> ssize_t {
                                             static_cast<PrefixedOutput*>(self)->take(text, size);
                                             return static_cast<ssize_t>(size);
                                           },
                                           .seek = nullptr,
                                           .close = nullptr};
  stream_ = ::fopencookie(this, "w", functions);
}

PrefixedOutput::~PrefixedOutput() {
  if (stream_ != nullptr) (void)std::fclose(stream_);
  if (!begun_.empty()) take("\n", 1);
}

void PrefixedOutput::take(const char* text, std::size_t size) {
  std::string whole;
  for (std::string_view rest(text, size); !rest.empty();) {
    const std::size_t end = rest.find('\n');
    begun_ += rest.substr(0, end);
    if (end == std::string_view::npos) break;
    whole += begun_.empty() ? "\n" : prefix_ + begun_ + "\n";
    begun_.clear();
    rest.remove_prefix(end + 1);
  }
  // A single fwrite() holds the stream's lock, so lines of different threads do not interleave.
  (void)std::fwrite(whole.data(), 1, whole.size(), to_);
  (void)std::fflush(to_);
}

}  // namespace zq
