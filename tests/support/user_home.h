// Runs the real zonequake program in a home directory of its own.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>

#include "tests/support/netns_fixture.h"
#include "tests/support/zonequake.h"

namespace zq::test {

class UserHome : public testing::Test {
 protected:
  UserHome() { EXPECT_EQ(shell("mkdir -p ../.config").exit_code, 0); }

  // Runs a shell command in ~/work, with zonequake on its PATH and no other settings in its environment.
  [[nodiscard]] e2e::Finished shell(const std::string& command) const {
    return e2e::run_to_end({"/usr/bin/env", "-i", "HOME=" + home(), "PATH=" ZQ_BIN_DIR ":/usr/bin:/bin", "LANG=C.UTF-8",
                            "sh", "-c", "umask 022 && mkdir -p ~/work && cd ~/work && " + command},
                           std::chrono::seconds(300));
  }
  // Writes a file that only its owner can change. `name` is relative to ~/work.
  void write(const std::string& name, const std::string& text) const {
    const std::string path = home() + "/work/" + name;
    std::ofstream(path) << text;
    std::filesystem::permissions(path, static_cast<std::filesystem::perms>(0644));
  }
  [[nodiscard]] std::string home() const { return home_.path(); }

 private:
  TempDir home_;
};

}  // namespace zq::test
