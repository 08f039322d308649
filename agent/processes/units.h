// systemd's units, by D-Bus.
#pragma once

#include <systemd/sd-bus.h>

#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct UnitState {
  std::string active;  // "active", "inactive", "failed", "activating", ...
  std::string cgroup;  // below the root, with a slash in front; empty while nothing runs
  bool job = false;    // something is being done to it

  [[nodiscard]] bool runs() const { return active == "active" || active == "reloading"; }
  [[nodiscard]] bool starts() const { return active == "activating"; }
};

// One connection. One thread at a time.
class Units {
 public:
  // Connects to DBUS_SYSTEM_BUS_ADDRESS where it is set (an address that ends in "/private" is
  // systemd's own socket, without a bus between), else to systemd's own socket, else to the system
  // bus. kUnavailable: systemd does not answer, or is not what runs this node.
  static Result<Units> connect();

  [[nodiscard]] Result<std::string> version();
  // kRefused: there is no such unit, or it cannot be used (masked, bad setting).
  Result<UnitState> state(const std::string& unit);
  // These return when the job is queued; state().job says when it is done.
  Status start(const std::string& unit);
  Status stop(const std::string& unit);
  Status restart(const std::string& unit);
  // Ends a unit, or a restart that systemd has in mind for it. Others are not touched.
  Status stay_down(const std::string& unit);

  // When the service's newest main process was started; the epoch = never.
  [[nodiscard]] Result<MonoTime> started_at(const std::string& service);
  // The service's main process; 0 = it has none.
  [[nodiscard]] Result<int> main_process(const std::string& service);
  // Sockets, timers and paths that would start the service, now that they are active.
  [[nodiscard]] Result<std::vector<std::string>> triggers(const std::string& service);
  // Services that run now and that systemd takes down with the unit: when it dies, or also when it
  // is stopped.
  [[nodiscard]] Result<std::vector<std::string>> dependants(const std::string& unit, bool stopped);
  // Services that run now and say that they want this one or need it, whether or not they outlive it.
  [[nodiscard]] Result<std::vector<std::string>> users(const std::string& service);

 private:
  using Bus = std::unique_ptr<sd_bus, FreedBy<sd_bus_flush_close_unref>>;
  explicit Units(Bus bus) : bus_(std::move(bus)) {}
  // `is_bus`: a message bus is there, and not systemd itself at the other end.
  static Result<Bus> open_bus(const std::string& address, bool is_bus);
  // systemd starts no unit again that was started five times in 10 s, or as its StartLimitBurst= says:
  // deaths that were planned do not count.
  void forget_starts(const std::string& unit);
  // Services that run now and are in one of these lists of the unit's.
  Result<std::vector<std::string>> running_services(const std::string& unit,
                                                    std::initializer_list<const char*> lists);
  Status queue(const char* method, const std::string& unit, const char* mode = "replace");

  Bus bus_;
};

}  // namespace zq
