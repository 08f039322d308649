// Helpers of the fuzzers. libFuzzer calls LLVMFuzzerTestOneInput() with input after input, and
// reports whatever ends the process: a crash, an exception, a sanitizer's complaint, or require().
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

namespace zq::fuzz {

// Ends the process if a condition fails that must hold for every input.
inline void require(bool holds, std::string_view what) {
  if (holds) return;
  std::fprintf(stderr, "finding: %.*s\n", static_cast<int>(what.size()), what.data());
  std::abort();
}

// Takes an input apart from its front. Where it has ended there are zeros, and no text.
class Input {
 public:
  Input(const std::uint8_t* data, std::size_t size) : left_(reinterpret_cast<const char*>(data), size) {}

  [[nodiscard]] bool empty() const { return left_.empty(); }
  std::uint8_t byte() {
    const std::string text = bytes(1);
    return text.empty() ? std::uint8_t{0} : static_cast<std::uint8_t>(text.front());
  }
  std::string bytes(std::size_t count) {
    const std::string text(left_.substr(0, count));
    left_.remove_prefix(text.size());
    return text;
  }
  std::string rest() { return bytes(left_.size()); }

 private:
  std::string_view left_;
};

}  // namespace zq::fuzz
