#include "controller/systems/kubernetes/label_index.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>

#include "tests/support/dice.h"

namespace zq::kubernetes {
namespace {

TEST(LabelIndex, FindsWhatTryingEveryObjectWould) {
  test::Dice dice(1);
  const auto word = [&] { return fmt::format("w{}", dice.roll(0, 2)); };
  LabelIndex index;
  std::vector<LabelMap> all;
  for (std::size_t i = 0; i < 40; ++i) index.add(i, all.emplace_back(LabelMap{{word(), word()}, {word(), word()}}));
  for (std::size_t round = 0; round < 400; ++round) {
    const std::string form = std::array{"{0} in ({1}, {2})", "{0} notin ({1})", "!{0}", "{0}"}.at(round % 4);
    nlohmann::json selector = parse_label_selector(fmt::format(fmt::runtime(form), word(), word(), word())).value();
    if (round % 3 == 0) selector["matchLabels"][word()] = word();
    std::vector<std::size_t> expected;
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (selects(&selector, all[i])) expected.push_back(i);
    }
    EXPECT_EQ(index.selected_by(&selector), expected) << selector;
  }
}

}  // namespace
}  // namespace zq::kubernetes
