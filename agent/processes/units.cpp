#include "agent/processes/units.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include "agent/base/list.h"
#include "agent/base/time.h"

namespace zq {
namespace {

constexpr const char* kService = "org.freedesktop.systemd1";
constexpr const char* kManager = "org.freedesktop.systemd1.Manager";
constexpr const char* kManagerPath = "/org/freedesktop/systemd1";
constexpr const char* kUnit = "org.freedesktop.systemd1.Unit";
constexpr const char* kPrivateSocket = "/run/systemd/private";
constexpr Nanos kCallTimeout = std::chrono::seconds(2);

using Message = std::unique_ptr<sd_bus_message, FreedBy<sd_bus_message_unref>>;

class BusError {
 public:
  BusError() = default;
  BusError(const BusError&) = delete;
  BusError& operator=(const BusError&) = delete;
  ~BusError() { sd_bus_error_free(&error_); }
  [[nodiscard]] sd_bus_error* get() { return &error_; }
  [[nodiscard]] std::string text(int code) const {
    return error_.message != nullptr ? error_.message : std::strerror(-code);
  }

 private:
  sd_bus_error error_{};
};

Result<std::string> text_property(sd_bus* bus, const std::string& path, const char* interface, const char* name) {
  BusError error;
  char* raw = nullptr;
  const int code = sd_bus_get_property_string(bus, kService, path.c_str(), interface, name, error.get(), &raw);
  const std::unique_ptr<char, FreedBy<std::free>> text(raw);
  if (code < 0) return fail(ErrorCode::kUnavailable, "systemd: {}: {}", name, error.text(code));
  return std::string(raw);
}

struct FreeStrings {
  void operator()(char** strings) const {
    for (char** word = strings; *word != nullptr; ++word) std::free(*word);
    std::free(static_cast<void*>(strings));
  }
};

Result<std::vector<std::string>> list_property(sd_bus* bus, const std::string& path, const char* name) {
  BusError error;
  char** raw = nullptr;
  const int code = sd_bus_get_property_strv(bus, kService, path.c_str(), kUnit, name, error.get(), &raw);
  if (code < 0) return fail(ErrorCode::kUnavailable, "systemd: {}: {}", name, error.text(code));
  const std::unique_ptr<char*, FreeStrings> strings(raw);
  std::vector<std::string> list;
  for (char** word = raw; word != nullptr && *word != nullptr; ++word) list.emplace_back(*word);
  return list;
}

Result<std::string> object_path_of(const std::string& unit) {
  char* raw = nullptr;
  const int code = sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit.c_str(), &raw);
  const std::unique_ptr<char, FreedBy<std::free>> path(raw);
  if (code < 0) return fail(ErrorCode::kInternal, "unit {}: {}", unit, std::strerror(-code));
  return std::string(raw);
}

bool is_trigger(const std::string& unit) {
  return unit.ends_with(".socket") || unit.ends_with(".path") || unit.ends_with(".timer");
}

// Returns the D-Bus interface that has the unit's ControlGroup property.
const char* interface_of(const std::string& unit) {
  if (unit.ends_with(".scope")) return "org.freedesktop.systemd1.Scope";
  if (unit.ends_with(".slice")) return "org.freedesktop.systemd1.Slice";
  return "org.freedesktop.systemd1.Service";
}

// Returns kInput unless `unit` is the full name of a service, scope, slice or trigger unit.
Status check_unit_name(const std::string& unit) {
  const bool kind = unit.ends_with(".service") || unit.ends_with(".scope") || unit.ends_with(".slice");
  const bool signs = std::all_of(unit.begin(), unit.end(), [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view(":-_.\\@").find(c) != std::string_view::npos;
  });
  if (kind && signs && unit.size() < 256 && unit.front() != '.') return {};
  if (signs && is_trigger(unit)) return {};
  return fail(ErrorCode::kInput,
              "unit '{}': write the full name of a systemd unit that has processes, for example "
              "'web.service'",
              unit);
}

}  // namespace

Result<Units::Bus> Units::open_bus(const std::string& address, bool is_bus) {
  sd_bus* raw = nullptr;
  int code = sd_bus_new(&raw);
  Bus bus(raw);
  if (code >= 0) code = sd_bus_set_address(raw, address.c_str());
  if (code >= 0) code = sd_bus_set_bus_client(raw, is_bus ? 1 : 0);
  if (code >= 0) code = sd_bus_set_method_call_timeout(raw, kCallTimeout / std::chrono::microseconds(1));
  if (code >= 0) code = sd_bus_start(raw);
  if (code < 0) {
    return fail(ErrorCode::kUnavailable, "systemd at {}: {}", address, std::strerror(-code));
  }
  return bus;
}

Result<Units> Units::connect() {
  Result<Bus> bus;
  if (const char* address = std::getenv("DBUS_SYSTEM_BUS_ADDRESS"); address != nullptr) {
    bus = open_bus(address, !std::string_view(address).ends_with("/private"));
  } else if (::access(kPrivateSocket, R_OK | W_OK) == 0) {
    bus = open_bus(fmt::format("unix:path={}", kPrivateSocket), false);
  } else {
    bus = open_bus("unix:path=/run/dbus/system_bus_socket", true);
  }
  if (!bus) return std::unexpected(std::move(bus).error());
  Units units(std::move(*bus));
  // sd-bus connects asynchronously, so make a first request to detect a failure now.
  ZQ_RETURN_IF_ERROR(units.version());
  return units;
}

Result<std::string> Units::version() { return text_property(bus_.get(), kManagerPath, kManager, "Version"); }

Result<UnitState> Units::state(const std::string& unit) {
  ZQ_RETURN_IF_ERROR(check_unit_name(unit));
  sd_bus* const bus = bus_.get();
  BusError error;
  sd_bus_message* raw = nullptr;
  int code =
      sd_bus_call_method(bus, kService, kManagerPath, kManager, "LoadUnit", error.get(), &raw, "s", unit.c_str());
  const Message reply(raw);
  const char* object = nullptr;
  if (code >= 0) code = sd_bus_message_read(raw, "o", &object);
  if (code < 0) {
    const bool is_connected = sd_bus_is_open(bus) > 0;
    return fail(is_connected ? ErrorCode::kRefused : ErrorCode::kUnavailable, "unit {}: {}", unit, error.text(code));
  }
  const std::string path = object;

  ZQ_TRY(const std::string loaded, text_property(bus, path, kUnit, "LoadState"));
  if (loaded != "loaded") {
    return fail(ErrorCode::kRefused, "unit {} is {} on this node: see systemctl status {}", unit, loaded, unit);
  }
  UnitState state;
  // Read the unit's pending job first: if it has just ended, the properties read afterwards reflect its result.
  sd_bus_message* raw_job = nullptr;
  code = sd_bus_get_property(bus, kService, path.c_str(), kUnit, "Job", error.get(), &raw_job, "(uo)");
  const Message job(raw_job);
  std::uint32_t id = 0;
  if (code >= 0) code = sd_bus_message_read(raw_job, "(uo)", &id, nullptr);
  if (code < 0) return fail(ErrorCode::kUnavailable, "unit {}: {}", unit, error.text(code));
  state.job = id != 0;
  ZQ_TRY(state.active, text_property(bus, path, kUnit, "ActiveState"));
  if (!is_trigger(unit)) {
    ZQ_TRY(state.cgroup, text_property(bus, path, interface_of(unit), "ControlGroup"));
  }
  return state;
}

Status Units::queue(const char* method, const std::string& unit, const char* mode) {
  ZQ_RETURN_IF_ERROR(check_unit_name(unit));
  BusError error;
  const int code = sd_bus_call_method(bus_.get(), kService, kManagerPath, kManager, method, error.get(), nullptr, "ss",
                                      unit.c_str(), mode);
  if (code < 0) {
    return fail(ErrorCode::kUnavailable, "unit {}: {}: {}", unit, method, error.text(code));
  }
  return {};
}

void Units::forget_starts(const std::string& unit) {
  BusError error;
  (void)sd_bus_call_method(bus_.get(), kService, kManagerPath, kManager, "ResetFailedUnit", error.get(), nullptr, "s",
                           unit.c_str());
}

Status Units::start(const std::string& unit) {
  forget_starts(unit);
  return queue("StartUnit", unit);
}
Status Units::stop(const std::string& unit) { return queue("StopUnit", unit); }
Status Units::restart(const std::string& unit) {
  forget_starts(unit);
  return queue("RestartUnit", unit);
}
Status Units::stay_down(const std::string& unit) { return queue("StopUnit", unit, "ignore-dependencies"); }

Result<MonoTime> Units::started_at(const std::string& service) {
  ZQ_TRY(const std::string path, object_path_of(service));
  BusError error;
  std::uint64_t microseconds = 0;
  const int code = sd_bus_get_property_trivial(bus_.get(), kService, path.c_str(), "org.freedesktop.systemd1.Service",
                                               "ExecMainStartTimestampMonotonic", error.get(), 't', &microseconds);
  if (code < 0) return fail(ErrorCode::kUnavailable, "unit {}: {}", service, error.text(code));
  return MonoTime{} + std::chrono::microseconds(microseconds);
}

Result<int> Units::main_process(const std::string& service) {
  ZQ_TRY(const std::string path, object_path_of(service));
  BusError error;
  std::uint32_t pid = 0;
  const int code = sd_bus_get_property_trivial(bus_.get(), kService, path.c_str(), interface_of(service), "MainPID",
                                               error.get(), 'u', &pid);
  if (code < 0) return fail(ErrorCode::kUnavailable, "unit {}: {}", service, error.text(code));
  return static_cast<int>(pid);
}

Result<std::vector<std::string>> Units::triggers(const std::string& service) {
  ZQ_TRY(const std::string path, object_path_of(service));
  ZQ_TRY(auto names, list_property(bus_.get(), path, "TriggeredBy"));
  std::erase_if(names, [&](const std::string& name) {
    const auto state = this->state(name);
    return !state || !state->runs();
  });
  return names;
}

Result<std::vector<std::string>> Units::running_services(const std::string& unit,
                                                         std::initializer_list<const char*> lists) {
  ZQ_TRY(const std::string path, object_path_of(unit));
  std::vector<std::string> found;
  for (const char* const list : lists) {
    ZQ_TRY(const auto names, list_property(bus_.get(), path, list));
    for (const std::string& name : names) {
      if (!name.ends_with(".service")) continue;
      const auto state = this->state(name);
      if (state && (state->runs() || state->starts())) add_once(found, name);
    }
  }
  return found;
}

Result<std::vector<std::string>> Units::dependants(const std::string& unit, bool stopped) {
  std::vector<std::string> found{unit};
  for (std::size_t next = 0; next < found.size(); ++next) {
    // A kill propagates only along BoundBy, a stop along all four lists. Dependants (next > 0) are always stopped.
    const bool all = stopped || next > 0;
    ZQ_TRY(const auto more, all ? running_services(found[next], {"BoundBy", "RequiredBy", "RequisiteOf", "ConsistsOf"})
                                : running_services(found[next], {"BoundBy"}));
    for (const std::string& name : more) add_once(found, name);
  }
  found.erase(found.begin());
  return found;
}

Result<std::vector<std::string>> Units::users(const std::string& service) {
  return running_services(service, {"WantedBy", "RequiredBy", "BoundBy"});
}

Result<bool> Units::starts_at_boot(const std::string& unit) {
  ZQ_RETURN_IF_ERROR(state(unit));
  ZQ_TRY(const std::string default_path, object_path_of("default.target"));
  ZQ_TRY(const std::string default_target, text_property(bus_.get(), default_path, kUnit, "Id"));
  std::vector<std::string> starters{unit};
  for (std::size_t next = 0; next < starters.size(); ++next) {
    if (starters[next] == default_target) return true;
    ZQ_TRY(const std::string path, object_path_of(starters[next]));
    ZQ_TRY(const std::string file, text_property(bus_.get(), path, kUnit, "UnitFileState"));
    if (file == "transient" || file == "enabled-runtime") continue;  // a boot empties /run
    for (const char* const list : {"WantedBy", "RequiredBy", "BoundBy", "TriggeredBy"}) {
      ZQ_TRY(const auto names, list_property(bus_.get(), path, list));
      for (const std::string& name : names) {
        if (!name.ends_with(".socket")) add_once(starters, name);
      }
    }
  }
  return false;
}

}  // namespace zq
