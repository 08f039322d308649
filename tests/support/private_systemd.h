// A private systemd for a test, with its own cgroup and units. It is a user manager, because a system manager must be
// PID 1 and does not talk to other PID namespaces.
#pragma once

#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "tests/support/cgroup.h"

namespace zq::test {

class PrivateSystemd {
 public:
  // `units`: their text by name. It starts default.target, which may be among them.
  explicit PrivateSystemd(const std::map<std::string, std::string>& units = {}) {
    add("default.target", "[Unit]\nDefaultDependencies=no\n");
    for (const auto& [name, text] : units) add(name, text);
    std::filesystem::create_directories(folder() + "/run");
    // systemd wants only cgroup v2 and a machine that it has booted: a mount namespace has both.
    const std::string boot = fmt::format(
        "mount -t cgroup2 none /sys/fs/cgroup && mount -t tmpfs tmpfs /run/systemd && "
        "mkdir /run/systemd/system && ln -s {1} /run/systemd/private && "
        "exec env XDG_RUNTIME_DIR={0}/run SYSTEMD_UNIT_PATH={0} "
        "HOME={0} /lib/systemd/systemd --user --log-level=warning --unit=default.target",
        folder(), socket());
    child_ = std::make_unique<Child>(
        std::vector<std::string>{"sh", "-c",
                                 fmt::format("mkdir -p /run/systemd && echo $$ > {}/cgroup.procs && "
                                             "exec unshare --mount sh -c '{}'",
                                             cgroup_.directory(), boot)},
        folder() + "/log");
    if (!wait_until([&] { return std::filesystem::exists(socket()); }, std::chrono::seconds(20)))
      throw std::runtime_error("systemd does not answer:\n" + output());
  }

  // Returns the folder of its units.
  [[nodiscard]] std::string folder() const { return dir_.path(); }
  [[nodiscard]] std::string socket() const { return folder() + "/run/systemd/private"; }
  [[nodiscard]] std::string output() const { return child_->output(); }
  void signal(int number) const { child_->signal(number); }
  void add(const std::string& name, const std::string& text) const { std::ofstream(folder() + "/" + name) << text; }
  // The command as on a machine that this systemd has booted, so that `systemctl` talks to it.
  [[nodiscard]] std::vector<std::string> around(const std::vector<std::string>& command) const {
    std::vector<std::string> command_line{"/usr/bin/nsenter",
                                          "--mount",
                                          "--target",
                                          std::to_string(child_->pid()),
                                          "env",
                                          "SYSTEMD_UNIT_PATH=" + folder()};
    command_line.insert(command_line.end(), command.begin(), command.end());
    return command_line;
  }

 private:
  TempDir dir_;
  TestCgroup cgroup_;  // ends all of it
  std::unique_ptr<Child> child_;
};

}  // namespace zq::test
