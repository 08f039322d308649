// What the agent reads about units, from a real systemd.
#include "agent/processes/listening_service.h"
#include "tests/integration/agent/processes/systemd_fixture.h"

namespace zq::test {
namespace {

TEST(UnitFacts, ABootStartsWhatTheDefaultTargetPullsIn) {
  const std::string unit = "[Unit]\nDefaultDependencies=no\n", service = "[Service]\nExecStart=/bin/sleep 1000\n";
  const PrivateSystemd systemd({{"default.target", unit + "Wants=enabled.service\n"},
                                {"enabled.service", unit + "Requires=required.service\n" + service},
                                {"required.service", unit + service},
                                {"manual.service", unit + "Wants=helper.service\n" + service},
                                {"helper.service", unit + service}});
  ::setenv("DBUS_SYSTEM_BUS_ADDRESS", ("unix:path=" + systemd.socket()).c_str(), 1);
  EXPECT_TRUE(wait_until([] { return Units::connect().has_value(); }));
  auto units = Units::connect();
  ::unsetenv("DBUS_SYSTEM_BUS_ADDRESS");
  ASSERT_TRUE(units);
  check(units->start("manual.service"));
  EXPECT_TRUE(value_of(units->starts_at_boot("enabled.service")));
  EXPECT_TRUE(value_of(units->starts_at_boot("required.service")));
  EXPECT_FALSE(value_of(units->starts_at_boot("manual.service")));
  EXPECT_FALSE(value_of(units->starts_at_boot("helper.service")));
  EXPECT_FALSE(units->starts_at_boot("absent.service").has_value());
}

TEST(UnitFacts, ASocketBelongsToAServiceOnlyIfItsMainProcessListens) {
  const TempDir dir;
  SystemdWithUnits systemd("idle.service");
  const auto found_for = [&](const std::string& unit, const std::string& wrapper) {
    const std::string path = dir.path() + "/" + unit;
    systemd.add(unit, fmt::format("[Service]\nExecStart={}/usr/bin/socat UNIX-LISTEN:{} /dev/null\n", wrapper, path));
    check(systemd.units().start(unit));
    EXPECT_TRUE(wait_until([&] { return std::filesystem::exists(path); }));
    return find_listening_service(systemd.units(), path);
  };
  EXPECT_EQ(found_for("server.service", ""), "server.service");
  EXPECT_EQ(found_for("parent.service", "/usr/bin/timeout 1000 "), "");
}

}  // namespace
}  // namespace zq::test
