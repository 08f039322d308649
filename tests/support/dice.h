// Random choices that are reproducible from a seed.
#pragma once

#include <cstdlib>
#include <random>
#include <vector>

namespace zq::test {

class Dice {
 public:
  explicit Dice(unsigned seed) : engine_(seed) {}
  unsigned roll(unsigned from, unsigned to) { return std::uniform_int_distribution<unsigned>(from, to)(engine_); }
  bool once_in(unsigned count) { return roll(1, count) == 1; }
  template <class T>
  const T& one_of(const std::vector<T>& list) {
    return list[roll(0, static_cast<unsigned>(list.size()) - 1)];
  }

 private:
  std::mt19937 engine_;
};

// How often, or by which seed: an environment variable's number.
inline unsigned number_from(const char* variable, unsigned otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : static_cast<unsigned>(std::stoul(text));
}

}  // namespace zq::test
