// Checks ten million register operations (the goal is 5 s), against sorting them in the same run. Needs 4 GB of memory.
#include <algorithm>
#include <cstdio>
#include <ctime>
#include <random>

#include "results/verdict/history/checkers.h"

namespace zq::history {
namespace {

constexpr std::size_t kOperations = 10'000'000, kNodes = 5;

// A correct register, listed node by node as the store returns it. A third are writes, of which 1 % time out.
std::vector<RegisterAccess> simulate() {
  std::mt19937 random(1);
  const auto below = [&](unsigned limit) { return static_cast<std::int64_t>(random() % limit); };
  std::vector<RegisterAccess> all(kOperations);
  ValueId value = kInitial;
  for (std::size_t i = 0; i < kOperations; ++i) {
    const auto now = static_cast<std::int64_t>(i) * 100;
    RegisterAccess& access = all[i % kNodes * (kOperations / kNodes) + i / kNodes];
    access = {.value = value, .start = now - below(250), .end = now + below(250)};
    if (below(3) != 0) continue;
    access.kind = OperationKind::kWrite;
    access.value = ++value;
    if (below(100) == 0) access.end = kOpenEnd;
  }
  return all;
}

std::vector<Operation> as_recorded(const std::vector<RegisterAccess>& accesses) {
  std::vector<Operation> all;
  all.reserve(accesses.size());
  for (const RegisterAccess& access : accesses) {
    all.push_back({.kind = access.kind,
                   .key = "w-register",
                   .outcome = access.end == kOpenEnd ? OperationOutcome::kUnknown : OperationOutcome::kOk,
                   .start_mono_ns = access.start,
                   .end_mono_ns = access.end,
                   .client = ClientKind::kRegisters});
    if (access.value != kInitial) all.back().value = "e1-" + std::to_string(access.value);
  }
  return all;
}

double cpu_seconds(const auto& work) {
  const std::clock_t start = std::clock();
  work();
  return static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
}

// Returns whether all verdicts were right.
bool run() {
  std::vector<RegisterAccess> all = simulate();
  const double sorting = cpu_seconds([&] {
    std::vector<RegisterAccess> copy = all;
    std::ranges::stable_sort(copy, {}, &RegisterAccess::start);
  });
  std::printf("%zu operations; CPU seconds, and against sorting them\n%-32s %6.2f\n", kOperations, "stable_sort",
              sorting);
  bool right = true;
  const auto measure = [&](const char* name, Holds expected, const auto& check) {
    const double took = cpu_seconds([&] { right = check().holds == expected && right; });
    std::printf("%-32s %6.2f %6.2f\n", name, took, took / sorting);
  };
  measure("zones test", Holds::kYes, [&] { return test_zones(all); });
  measure("whole checker, from texts", Holds::kYes,
          [operations = as_recorded(all)] { return check_linearizable(operations); });
  all.push_back({.value = all.back().value - 100, .start = all.back().start, .end = all.back().start});
  measure("zones test, last read is stale", Holds::kNo, [&] { return test_zones(all); });
  return right;
}

}  // namespace
}  // namespace zq::history

int main() {
  if (zq::history::run()) return 0;
  std::fputs("bench: a verdict was wrong\n", stderr);
  return 1;
}
