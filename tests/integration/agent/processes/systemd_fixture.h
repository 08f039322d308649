// Runs a private systemd with test units. DBUS_SYSTEM_BUS_ADDRESS points to it while the fixture exists.
#pragma once

#include <cstdlib>

#include "agent/processes/units.h"
#include "tests/integration/agent/processes/process_fixture.h"
#include "tests/support/private_systemd.h"

namespace zq::test {

class SystemdWithUnits {
 public:
  // Starts the service `name`, which runs until it is stopped, with more lines for its [Service];
  // and another unit, with lines for its [Unit].
  explicit SystemdWithUnits(const std::string& name, const std::string& more = "", const std::string& other = "",
                            const std::string& relations = "") {
    const std::string service = "[Service]\nExecStart=/bin/sleep 1000\n";
    add(name, service + more);
    if (!other.empty()) add(other, relations + service);
    if (!wait_until([&] { return answers(); }, std::chrono::seconds(20)))
      throw std::runtime_error("systemd does not answer:\n" + systemd_.output());
  }
  SystemdWithUnits(const SystemdWithUnits&) = delete;
  SystemdWithUnits& operator=(const SystemdWithUnits&) = delete;
  ~SystemdWithUnits() { ::unsetenv("DBUS_SYSTEM_BUS_ADDRESS"); }

  [[nodiscard]] Units& units() { return *units_; }
  // Adds another unit.
  void add(const std::string& name, const std::string& text) const {
    systemd_.add(name, "[Unit]\nDefaultDependencies=no\n" + text);
  }
  // Makes systemd execute itself anew, as an upgrade does, which ends its connections.
  [[nodiscard]] bool execute_anew() {
    systemd_.signal(SIGRTMIN + 25);
    return wait_until([&] { return !units_->version(); }) &&
           wait_until([&] { return answers(); }, std::chrono::seconds(20));
  }

 private:
  bool answers() {
    ::setenv("DBUS_SYSTEM_BUS_ADDRESS", ("unix:path=" + systemd_.socket()).c_str(), 1);
    auto units = Units::connect();
    if (units) units_.emplace(std::move(*units));
    return units.has_value();
  }

  PrivateSystemd systemd_;
  std::optional<Units> units_;
};

}  // namespace zq::test
