#include "controller/cli/variants.h"

#include <gmock/gmock.h>

#include <filesystem>

#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using testing::ElementsAre;

class Variants : public test::ResultsTest {
 protected:
  static Result<std::vector<Variant>> parse(const std::vector<std::string>& texts, bool make = true) {
    TestbedArguments testbed;
    testbed.make = make;
    return parse_variants(texts, {"etcd-3"}, testbed);
  }
};

TEST_F(Variants, AreProgramsParametersOrClusters) {
  const std::string folder = path() + ".bin";
  std::filesystem::create_directory(folder);
  const std::vector<std::string> texts{"old=" + folder, "new=etcd-1", "new=pre_vote=false"};
  const std::vector<Variant> variants = parse(texts).value();
  ASSERT_EQ(variants.size(), 2U);
  EXPECT_EQ(variants[0].cluster, "etcd-3");
  EXPECT_EQ(variants[0].testbed.bin_dir, folder);
  EXPECT_EQ(variants[1].cluster, "etcd-1");
  EXPECT_THAT(variants[1].testbed.settings, ElementsAre("pre_vote=false"));
  std::filesystem::remove_all(folder);
}

TEST_F(Variants, ThatWouldBeIgnoredAreRefused) {
  for (const char* const second : {"new", "new=", "a,b=/", "new=/no/such", "old=k=v"})
    EXPECT_FALSE(parse({"old=/", second})) << second;
  EXPECT_FALSE(parse({"old=/", "new=/", "new=/usr"}));
  EXPECT_FALSE(parse({"old=k=1", "new=k=2"}, false));
  EXPECT_TRUE(parse({"old=etcd-1", "new=etcd-3"}, false));
  EXPECT_FALSE(parse_variants({"old=etcd-1", "new=etcd-3"}, {"a", "b"}, {}));
}

}  // namespace
}  // namespace zq
