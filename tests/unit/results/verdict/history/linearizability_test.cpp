#include "results/verdict/history/linearizability.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <random>
#include <sstream>

#include "tests/support/sanitizers.h"

namespace zq::history {
namespace {

using enum OperationKind;
using Accesses = std::vector<RegisterAccess>;

// The definition itself: tries every order, without a cache or any code of the checkers.
bool has_an_order(const Accesses& left, ValueId value = kInitial) {
  if (std::ranges::all_of(left, [](const auto& access) { return access.end == kOpenEnd; })) return true;
  for (auto next = left.begin(); next != left.end(); ++next) {
    if (std::ranges::any_of(left, [&](const auto& access) { return access.end < next->start; })) continue;
    if (next->kind == kRead && next->value != value) continue;
    if (next->kind == kCas && next->old != value) continue;
    Accesses rest(left.begin(), next);
    rest.insert(rest.end(), next + 1, left.end());
    if (has_an_order(rest, next->value)) return true;
  }
  return false;
}

// Runs a correct register and falsifies some results. The times are coarse, so that many are equal.
Accesses random_accesses(std::mt19937& random, bool unique, bool with_cas) {
  const auto below = [&](ValueId limit) { return static_cast<ValueId>(random() % limit); };
  Accesses all(2 + below(8));
  const ValueId width = 1 + below(5);
  ValueId value = kInitial, highest = unique ? 0 : 2;
  std::int64_t now = -3;
  for (RegisterAccess& access : all) {
    now += below(3);
    const ValueId seen = below(3) == 0 ? below(highest + 2) : value;
    access = {kRead, seen, kInitial, now - below(width), now + below(width)};
    if (below(2) == 0) continue;
    access.kind = with_cas && below(2) == 0 ? kCas : kWrite;
    access.value = unique ? ++highest : below(3);
    if (access.kind == kCas) access.old = seen;
    if (below(4) == 0) access.end = kOpenEnd;
    if (access.end != kOpenEnd || below(2) == 0) value = access.value;
  }
  std::ranges::shuffle(all, random);
  return all;
}

std::string text_of(const Accesses& all) {
  std::ostringstream text;
  for (const RegisterAccess& access : all) {
    text << to_string(access.kind) << ' ' << access.value << " (old " << access.old << ") from " << access.start
         << " to " << access.end << '\n';
  }
  return text.str();
}

void compare_with_definition(bool unique, bool with_cas) {
  constexpr int kHistories = test::case_count(100'000);
  std::mt19937 random(42);
  int violations = 0;
  for (int i = 0; i < kHistories; ++i) {
    const Accesses all = random_accesses(random, unique, with_cas);
    const Holds expected = has_an_order(all) ? Holds::kYes : Holds::kNo;
    violations += expected == Holds::kNo ? 1 : 0;
    const Linearization searched = search_order(all), zones = test_zones(all);
    ASSERT_EQ(searched.holds, expected) << text_of(all);
    ASSERT_EQ(searched.witness.empty(), expected == Holds::kYes);
    if (zones.holds == Holds::kUnknown && (with_cas || !unique)) continue;
    ASSERT_EQ(zones.holds, expected) << text_of(all);
    Accesses witness;
    for (const std::size_t index : zones.witness) witness.push_back(all.at(index));
    ASSERT_LE(witness.size(), 6U);
    ASSERT_EQ(has_an_order(witness), expected == Holds::kYes) << text_of(all);
  }
  testing::Test::RecordProperty("violations", violations);
  EXPECT_GT(violations, kHistories / 5);
  EXPECT_LT(violations, kHistories * 3 / 4);
}

TEST(ExhaustiveSearch, AgreesOnUniqueWrites) { compare_with_definition(true, false); }
TEST(ExhaustiveSearch, AgreesOnCompareAndSet) { compare_with_definition(true, true); }
TEST(ExhaustiveSearch, AgreesOnRepeatedValues) { compare_with_definition(false, true); }

TEST(ZonesTest, CannotConfirmRepeatedValuesOrCompareAndSet) {
  EXPECT_EQ(test_zones({}).holds, Holds::kYes);
  EXPECT_EQ(test_zones(Accesses{{kWrite, 1}, {kWrite, 1}}).holds, Holds::kUnknown);
  EXPECT_EQ(test_zones(Accesses{{kWrite, kInitial}}).holds, Holds::kUnknown);
  EXPECT_EQ(test_zones(Accesses{{kCas, 1}}).holds, Holds::kUnknown);
}

// Only a search of all orders of the concurrent writes shows that none explains the read.
Accesses concurrent_writes(ValueId count) {
  Accesses all{{kRead, kInitial, kInitial, 2, 3}};
  for (ValueId value = 1; value <= count; ++value) all.push_back({kWrite, value, kInitial, 0, 1});
  return all;
}

TEST(BoundedSearch, IsUnknownBeyondItsBudget) {
  EXPECT_EQ(search_order(concurrent_writes(8)).holds, Holds::kNo);
  const Linearization limited = search_order(concurrent_writes(8), 100);
  EXPECT_EQ(limited.holds, Holds::kUnknown);
  EXPECT_THAT(limited.witness, testing::IsEmpty());
}

// The first descent alone would otherwise take gigabytes.
TEST(BoundedSearch, ChargesForLargeStates) {
  Accesses all = concurrent_writes(1000);
  all.front().value = 1;
  EXPECT_EQ(search_order(all, 2000).holds, Holds::kUnknown);
}

TEST(BoundedSearch, NeedsNoBudgetForALongSequenceOrForUnreadTimeouts) {
  Accesses all;
  for (ValueId i = 0; i < 20'000; i += 2) {
    all.push_back({kCas, i + 2, i, i, i + 1});
    all.push_back({kCas, i + 1, i, i, kOpenEnd});
  }
  EXPECT_EQ(search_order(all, 0).holds, Holds::kYes);
}

}  // namespace
}  // namespace zq::history
