// Tests addresses that both sides of a partition hold: a node keeps using the owner on its own side.
#include <fstream>

#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr const char* kOurHolder = "02:00:00:00:00:01";
constexpr const char* kTheirHolder = "02:00:00:00:00:02";
constexpr const char* kElsewhere = "02:00:00:00:00:03";

struct Shared {
  const char* name;
  const char* own[2];    // only b's; announced before and after
  const char* virtual_;  // which a host on a's side has as well
  const char* length;
};

class Claims : public testing::TestWithParam<Shared> {
 protected:
  void SetUp() override {
    const auto& [name, own, shared, length] = GetParam();
    for (const char* address : {shared, own[1]}) {
      add_address(nodes_.b, "up0", std::string(address) + length);
    }
    nodes_.b.run([] {
      for (const char* notice : {"ipv4/conf/up0/arp_notify", "ipv6/conf/up0/ndisc_notify"}) {
        std::ofstream("/proc/sys/net/" + std::string(notice)) << 1;
      }
    });
    for (const char* address : {own[0], shared, own[1]}) {
      nodes_.a.ip(fmt::format("neigh replace {} lladdr {} dev up0 nud stale", address, kOurHolder));
    }
    GateConfig config = nodes_.config();
    config.address_map.push_back({IpPrefix::host(address_by_hardware({2, 0, 0, 0, 0, 2})), 1});
    for (const char* address : own) {
      const MappedPrefix entry{prefix(address), 1};
      if (std::ranges::find(config.address_map, entry) == config.address_map.end()) config.address_map.push_back(entry);
    }
    gate_.emplace(nodes_.attach(config));
    ASSERT_TRUE(value_of(gate_->renew_lease(60s)));
  }

  // Makes b announce its IP addresses and its MAC address to the whole link.
  void announce(const char* hardware) const { nodes_.b.ip(fmt::format("link set up0 address {}", hardware)); }
  [[nodiscard]] bool finds(const char* address, const char* hardware) const {
    return std::system(fmt::format("ip -n {} neigh show {} dev up0 | grep -q {}", nodes_.a.name(), address, hardware)
                           .c_str()) == 0;
  }
  [[nodiscard]] bool finds_own(const char* hardware) const {
    return wait_until([&] { return finds(GetParam().own[0], hardware) && finds(GetParam().own[1], hardware); });
  }

  TwoNodes nodes_;
  std::optional<Gate> gate_;
};

TEST_P(Claims, OfTheOtherSideAreHiddenByACut) {
  check(gate_->load(cut(1)));
  announce(kTheirHolder);
  EXPECT_TRUE(finds_own(kTheirHolder)) << "a partition must not break address resolution";
  EXPECT_TRUE(finds(GetParam().virtual_, kOurHolder));
  check(gate_->load({}));
  announce(kElsewhere);
  ASSERT_TRUE(finds_own(kElsewhere));
  announce(kTheirHolder);
  EXPECT_TRUE(wait_until([&] { return finds(GetParam().virtual_, kTheirHolder); }));
}

TEST_P(Claims, AreHeardThroughAnyOtherFault) {
  const Nanos now = since_boot();
  Scope some;
  some.ports = {{7000, 7000}};
  check(gate_->load({{{kIngress, 1, {{.window = {now, now + 60s}, .scope = some}}}}, {}}));
  announce(kTheirHolder);
  EXPECT_TRUE(wait_until([&] { return finds(GetParam().virtual_, kTheirHolder); }));
}

INSTANTIATE_TEST_SUITE_P(Families, Claims,
                         testing::Values(Shared{"IPv4", {TwoNodes::kB4, "10.66.0.10"}, "10.66.0.9", "/32"},
                                         Shared{"IPv6", {TwoNodes::kB6, "fd66::10"}, "fd66::9", "/128"}),
                         [](const auto& test) { return test.param.name; });

}  // namespace
}  // namespace zq::test
