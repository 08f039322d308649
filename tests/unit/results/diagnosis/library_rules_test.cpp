#include "results/diagnosis/library_rules.h"

#include "tests/unit/results/diagnosis/diagnosed_shop.h"

namespace zq {
namespace {

using testing::HasSubstr;
using testing::Not;

class ShopWithLibraries : public test::DiagnosedShop {
 protected:
  void SetUp() override {
    DiagnosedShop::SetUp();
    run_.scope.emplace().containers.emplace();
    listens({"a1", "c1"}, "db", 5432);
    talks(link("shop", "a1", 5432), kBusy, kDead);
  }

  LibrarySpec& has(const std::string& name, const std::string& keys, bool is_loaded = false) {
    const std::string text = fmt::format("title = '{0}'\nnpm = ['{0}']\n{1}", name, keys);
    auto& libraries = run_.scope->containers->libraries;
    return libraries.emplace_back("b1", "shop", "2.1", is_loaded, parse_library(text, name + ".toml").value()).spec;
  }

  static constexpr const char* kDriver = R"(ports = [5432]
remedy = [{ repairs = "silence", parameters = { timeout = 10 }, cost = "Slow queries fail." },
          { repairs = "old-primary", change = "a check", code = "check();", cost = "None." }])";
};

TEST_F(ShopWithLibraries, GetsOnlyTheRemedyForWhatWasObserved) {
  EXPECT_THAT(first_text().remedy, HasSubstr("Usual remedy"));
  has("driver", kDriver);
  has("cache", "ports = [6379]");
  has("pool", R"(wraps = ["driver"]
remedy = [{ repairs = "silence", change = "an age", cost = "More connects." }]
useless = [{ against = "silence", text = "A ping does not help." }, { against = "exit", text = "Nor this." }])");
  EXPECT_EQ(first_text().library, "It uses driver 2.1 through pool 2.1.");
  EXPECT_EQ(first_text().remedy,
            "Remedy for driver: timeout=10 in its URL or its options. Slow queries fail. A ping does not help.");
  EXPECT_EQ(first_text().code, "");
}

TEST_F(ShopWithLibraries, GetsNoSettingThatItsLibraryMayLack) {
  has("driver", "ports = [5432]");
  EXPECT_THAT(first_text().remedy, testing::AllOf(HasSubstr("tcp_retries2"), Not(HasSubstr("keepalive"))));
}

TEST_F(ShopWithLibraries, IsNotTakenForAContainerWithOtherLibraries) {
  run_.connections.entries.push_back({"shop", "fd66::c1", 8080, "c1"});
  listens({"c1"}, "shop", 8080);
  ConnectionGroup other = link("shop", "a1", 5432);
  other.node = "c1";
  talks(other, kBusy, kDead);
  EXPECT_EQ(first().parties.size(), 2U);
  has("driver", kDriver);
  EXPECT_EQ(first().parties.size(), 1U);
}

TEST_F(ShopWithLibraries, IsBlamedBeforeOtherClientsOfItsStore) {
  for (const char* const owner : {"report1", "report2", "report3"}) {
    ConnectionGroup other = link(owner, "a1", 5432);
    other.program = "python";
    talks(other, kBusy, kDead);
  }
  EXPECT_THAT(suspects(), testing::ElementsAre("dead-connection shop a1:5432"));
}

TEST_F(ShopWithLibraries, GetsNoTimeoutForAServerThatIsGone) {
  has("driver", kDriver);
  std::erase_if(run_.connections.listeners, [](const ListenerRecord& listener) { return listener.node == "c1"; });
  EXPECT_EQ(first().kind, CauseKind::kSingleZone);
  EXPECT_FALSE(first().need.has_value());
}

TEST_F(ShopWithLibraries, PrefersTheDriverThatIsLoaded) {
  has("installed", kDriver);
  has("other", kDriver);
  EXPECT_EQ(first_text().library, "It uses installed 2.1 or other 2.1.");
  has("loaded", kDriver, true);
  EXPECT_EQ(first_text().library, "It uses loaded 2.1.");
}

TEST_F(ShopWithLibraries, ARemedyMayNeedAnOlderVersionOrALogLine) {
  LibraryRemedy& remedy = has("driver", kDriver).remedies.front();
  remedy.below = "2.1";
  EXPECT_THAT(first_text().remedy, Not(HasSubstr("timeout=10")));
  remedy.below = "2.10";
  EXPECT_THAT(first_text().remedy, HasSubstr("timeout=10"));
  remedy.if_logged = {"pool is full"};
  EXPECT_THAT(first_text().remedy, Not(HasSubstr("timeout=10")));
  logs("error: pool is full", 35);
  EXPECT_THAT(first_text().remedy, HasSubstr("timeout=10"));
}

}  // namespace
}  // namespace zq
