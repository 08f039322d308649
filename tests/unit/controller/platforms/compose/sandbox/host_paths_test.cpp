#include "controller/platforms/compose/sandbox/host_paths.h"

#include <gmock/gmock.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <filesystem>

#include "agent/os/unique_fd.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::compose {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class MountedHostPaths : public testing::Test {
 protected:
  void SetUp() override { std::filesystem::create_directories(path("shop/data/orders")); }

  [[nodiscard]] std::string path(const std::string& name) const { return folder_.file(name); }
  void mount(const std::string& name, bool read_only = false) {
    model_["services"]["app"]["volumes"].push_back(
        {{"type", "bind"}, {"source", path(name)}, {"read_only", read_only}});
  }
  [[nodiscard]] std::vector<std::string> sources_in_copy() const {
    const nlohmann::json copy = with_paths_below("/view", survey_host_paths(model_).overlaid, model_);
    std::vector<std::string> sources;
    for (const nlohmann::json& mounted : copy["services"]["app"]["volumes"]) sources.push_back(mounted["source"]);
    return sources;
  }
  [[nodiscard]] UniqueFd open_socket(const std::string& name) const {
    UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    path(name).copy(address.sun_path, sizeof address.sun_path - 1);
    EXPECT_EQ(::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
    return socket;
  }

  test::TemporaryDirectory folder_;
  nlohmann::json model_;
};

TEST_F(MountedHostPaths, WhatIsOnlyReadStaysAsItIs) {
  mount("shop", true);
  EXPECT_THAT(survey_host_paths(model_).shared, IsEmpty());
  EXPECT_THAT(sources_in_copy(), ElementsAre(path("shop")));
}

TEST_F(MountedHostPaths, ReadersAndWritersOfAFolderShareOneOverlay) {
  std::filesystem::create_directory(path("shop-2"));
  std::filesystem::create_directory_symlink("shop/data", path("link"));
  mount("link/");
  mount("shop", true);
  mount("shop/data/orders", true);
  mount("shop-2", true);
  EXPECT_THAT(survey_host_paths(model_).overlaid, ElementsAre(path("shop")));
  EXPECT_THAT(sources_in_copy(), ElementsAre("/view" + path("shop/data"), "/view" + path("shop"),
                                             "/view" + path("shop/data/orders"), path("shop-2")));
}

// Docker would create it in the user's folder.
TEST_F(MountedHostPaths, AMissingSourceIsTheCopysOwnEvenIfItIsOnlyRead) {
  mount("shop/new/logs", true);
  EXPECT_THAT(survey_host_paths(model_).shared, IsEmpty());
  EXPECT_THAT(sources_in_copy(), ElementsAre("/view" + path("shop/new/logs")));
}

TEST_F(MountedHostPaths, AMissingSecretIsLackingAndNotShared) {
  mount("shop/new/logs", true);
  model_["secrets"]["key"]["file"] = path("shop/key");
  model_["configs"]["orders"]["file"] = path("shop/data/orders");
  EXPECT_THAT(survey_host_paths(model_).shared, IsEmpty());
  EXPECT_THAT(lacking_files(model_), ElementsAre(path("shop/key")));
}

TEST_F(MountedHostPaths, AVolumeThatStandsForAFolderIsOverlaidToo) {
  model_["volumes"]["data"]["driver_opts"] = {{"type", "none"}, {"o", "rw,bind"}, {"device", path("shop/data")}};
  model_["secrets"]["key"]["file"] = path("shop/data/key");
  const nlohmann::json copy = with_paths_below("/view", survey_host_paths(model_).overlaid, model_);
  EXPECT_EQ(copy["volumes"]["data"]["driver_opts"]["device"], "/view" + path("shop/data"));
  EXPECT_EQ(copy["secrets"]["key"]["file"], "/view" + path("shop/data/key"));
}

TEST_F(MountedHostPaths, AFolderIsSharedOnlyWhileASocketIsOpenDirectlyInIt) {
  mount("shop/data");
  const UniqueFd below = open_socket("shop/data/orders/socket");
  EXPECT_THAT(survey_host_paths(model_).shared, IsEmpty());
  UniqueFd direct = open_socket("shop/data/socket");
  EXPECT_THAT(survey_host_paths(model_).shared, ElementsAre(path("shop/data")));
  direct.reset();
  EXPECT_THAT(survey_host_paths(model_).shared, IsEmpty());
}

TEST_F(MountedHostPaths, ASocketThatIsMountedItselfIsSharedEvenInsideAnOverlay) {
  const UniqueFd socket = open_socket("shop/data/socket");
  mount("shop");
  mount("shop/data/socket");
  EXPECT_THAT(survey_host_paths(model_).shared, ElementsAre(path("shop/data/socket")));
  EXPECT_THAT(sources_in_copy(), ElementsAre("/view" + path("shop"), path("shop/data/socket")));
}

}  // namespace
}  // namespace zq::compose
