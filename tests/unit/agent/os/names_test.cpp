#include "agent/os/names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

IpAddress ip(const char* text) { return *IpAddress::parse(text); }

TEST(Names, ANameIsNoMistypedAddress) {
  for (const char* name :
       {"db", "db-1.example", "10.example", "3com", "xn--bcher-kva.example", "a_b.example", "db.example."}) {
    EXPECT_TRUE(is_host_name(name)) << name;
  }
  for (const char* other : {"", ".", "10.66.1.300", "10.66.1", "10.0.0.0/8", "fd66::1", "a..b", "-a.example",
                            "a-.example", "a b", "http://a", "a:80", "*"}) {
    EXPECT_FALSE(is_host_name(other)) << other;
  }
}

TEST(Names, PinnedOnesAreFoundHoweverTheyAreWritten) {
  PinnedNames names;
  ASSERT_TRUE(names.pin("DB.example=10.0.0.1,fd66::1"));
  const auto both = ElementsAre(ip("10.0.0.1"), ip("fd66::1"));
  EXPECT_THAT(names.addresses_of("db.example"), both);
  EXPECT_THAT(names.addresses_of("Db.Example."), both);
  EXPECT_THAT(names.texts(), ElementsAre("db.example=10.0.0.1,fd66::1"));
  EXPECT_THAT(names.addresses_of("other.example"), IsEmpty());
  EXPECT_THAT(names.addresses_of("10.0.0.7"), ElementsAre(ip("10.0.0.7")));
  EXPECT_THAT(names.addresses_of("localhost"), ElementsAre(ip("127.0.0.1"), ip("::1")));
  for (const char* wrong : {"", "db", "db=", "db=10.0.0.1,x"}) {
    EXPECT_FALSE(names.pin(wrong)) << wrong;
  }
}

TEST(Names, ResultsAreInTheOrderOfTheNames) {
  const auto found = look_up_names({"localhost", "10.66.1.1"}, std::chrono::seconds(20));
  ASSERT_EQ(found.size(), 2U);
  EXPECT_EQ(found[0].name, "localhost");
  EXPECT_THAT(found[0].addresses, testing::Contains(ip("127.0.0.1"))) << found[0].error;
  EXPECT_THAT(found[1].addresses, ElementsAre(ip("10.66.1.1")));
  EXPECT_THAT(look_up_names({}, std::chrono::seconds(20)), IsEmpty());
}

TEST(NameServers, AreReadFromResolvConf) {
  const auto servers = parse_name_servers(
      "# nameserver 10.0.0.9\nsearch a\nnameserver\t10.0.0.2 # vpc\nnameserver x\n"
      "nameserver fe80::1%eth0");
  EXPECT_EQ(servers, (std::vector{IpAddress::parse("10.0.0.2").value(), IpAddress::parse("fe80::1").value()}));
}

}  // namespace
}  // namespace zq
