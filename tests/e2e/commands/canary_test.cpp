// Tests `zonequake canary` against a real Swarm, and against a fake Marathon that starts the requested tasks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "tests/e2e/http_on_socket.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using nlohmann::json;
using std::chrono::seconds;
using testing::HasSubstr;
using testing::IsEmpty;

std::string load_program() { return std::filesystem::path(zonequake()).parent_path() / "zonequake-load"; }

std::vector<std::string> canary(const std::string& what, const std::string& cluster) {
  std::vector<std::string> command{zonequake(), "canary", what, "--cluster", cluster};
  if (what == "deploy") command.insert(command.end(), {"--load-program", load_program()});
  return command;
}

constexpr const char* kApp = "[[app]]\nname = \"web\"\nsystem = \"SYSTEM\"\nreplicas = 3\nports = \"18080-18089\"\n";

std::string app_of(const std::string& system) {
  std::string text = kApp;
  return text.replace(text.find("SYSTEM"), 6, system);
}

TEST(Canary, IsDeployedAndRemovedThroughARealSwarm) {
  const Workspace work("swarm-one-zone.toml", [](std::string& text) { text.erase(text.find("[[app]]")); });
  // Returns the same cluster, once it is up, with an app that the recipe does not know of.
  std::ifstream file(work.cluster_file());
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  const std::string cluster = work.file("with-app.toml", text + app_of("swarm"));
  const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(180));
  ASSERT_EQ(up.exit_code, 0) << up.out << up.err;

  const auto missing = run_to_end(canary("status", cluster), seconds(30));
  EXPECT_EQ(missing.exit_code, 1) << missing.err;
  EXPECT_THAT(missing.out, HasSubstr("web (swarm): not deployed; 0 of 3 respond"));
  const auto deployed = run_to_end(canary("deploy", cluster), seconds(150));
  EXPECT_EQ(deployed.exit_code, 0) << deployed.out << deployed.err;
  EXPECT_THAT(deployed.out, HasSubstr("3 of 3 respond, 1 in zone a, 1 in zone b, 1 in zone c"));
  const auto seen = run_to_end(canary("status", cluster), seconds(30));
  EXPECT_EQ(seen.exit_code, 0) << seen.out << seen.err;
  const auto removed = run_to_end(canary("remove", cluster), seconds(150));
  EXPECT_EQ(removed.exit_code, 0) << removed.out << removed.err;
  const auto images =
      run_to_end({zonequake(), "testbed", "exec", "-c", cluster, "b1", "--", "/bin/sh", "-c",
                  "docker -H unix://$ZQ_DIR/docker.sock images --quiet --filter label=zonequake=canary"},
                 seconds(30));
  EXPECT_EQ(images.out, "") << images.err;
  const auto down = run_to_end({zonequake(), "testbed", "down", "--cluster", cluster}, seconds(60));
  EXPECT_EQ(down.exit_code, 0) << down.err;
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

// Keeps apps, and runs each one's command in three nodes of the testbed as Mesos would.
class StartingMarathon {
 public:
  StartingMarathon(UniqueFd listener, std::vector<std::string> namespaces)
      : namespaces_(std::move(namespaces)),
        server_(std::move(listener), [this](const std::string& request) { return answer(request); }) {}

 private:
  std::pair<int, std::string> answer(const std::string& request) {
    if (request.starts_with("GET /v2/info ")) return {200, R"({"version":"1.8.222"})"};
    if (request.starts_with("PUT /v2/apps/web ")) {
      app_ = json::parse(request.substr(request.find("\r\n\r\n") + 4));
      for (std::size_t i = 0; i < app_->at("instances").get<std::size_t>(); ++i) {
        tasks_.push_back(std::make_unique<Running>(
            std::vector<std::string>{"/usr/bin/env", "MESOS_TASK_ID=web." + std::to_string(i), "/usr/bin/nsenter",
                                     "--net=/run/netns/" + namespaces_[i % namespaces_.size()], "/bin/sh", "-c",
                                     app_->at("cmd").get<std::string>()}));
      }
      return {201, "{}"};
    }
    if (!app_) return {404, R"({"message":"App '/web' does not exist"})"};
    if (request.starts_with("DELETE /v2/apps/web")) {
      tasks_.clear();
      app_.reset();
      return {200, "{}"};
    }
    json app = *app_;
    app["tasksRunning"] = tasks_.size();
    return {200, json{{"app", app}}.dump()};
  }

  const std::vector<std::string> namespaces_;
  std::optional<json> app_;
  std::vector<std::unique_ptr<Running>> tasks_;
  HttpOnSocket server_;  // comes last, as its thread uses the other members
};

TEST(Canary, IsDeployedAndRemovedThroughMarathon) {
  const Workspace work("bare-3-zones.toml", [](std::string& text) {
    text +=
        "\n[[system]]\nname = \"marathon\"\nkind = \"marathon\"\nnodes = \"node:a1\"\n"
        "endpoint = \"http://{ip}:8080\"\n" +
        app_of("marathon");
  });
  const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60));
  ASSERT_EQ(up.exit_code, 0) << up.out << up.err;
  {
    const StartingMarathon marathon(listen_in(work.netns("a1"), 8080),
                                    {work.netns("a2"), work.netns("b2"), work.netns("c2")});
    const auto deployed = run_to_end(canary("deploy", work.cluster_file()), seconds(150));
    EXPECT_EQ(deployed.exit_code, 0) << deployed.out << deployed.err;
    EXPECT_THAT(deployed.out, HasSubstr("web (marathon): 3 desired, 3 running; 3 of 3 respond, 1 in "
                                        "zone a, 1 in zone b, 1 in zone c"));
    const auto removed = run_to_end(canary("remove", work.cluster_file()), seconds(150));
    EXPECT_EQ(removed.exit_code, 0) << removed.out << removed.err;
    EXPECT_THAT(removed.out, HasSubstr("not deployed; 0 of 3 respond"));
  }
  const auto down = run_to_end({zonequake(), "testbed", "down", "--cluster", work.cluster_file()}, seconds(60));
  EXPECT_EQ(down.exit_code, 0) << down.err;
}

}  // namespace
}  // namespace zq::e2e
