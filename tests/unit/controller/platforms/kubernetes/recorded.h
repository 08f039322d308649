// The answers of a real Kubernetes 1.34; see data/record. It has the master m1 and the worker a1 in zone a, the workers
// b1 and c1 in zones b and c, and two CPUs on each.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/inspect/discover/cluster_text.h"
#include "controller/platforms/kubernetes/node_listing.h"
#include "controller/systems/files.h"
#include "controller/systems/kubernetes/fields.h"

namespace zq::kubernetes {

class RecordedCluster : public testing::Test {
 protected:
  using json = nlohmann::json;

  json& all(const std::string& kind) {
    const auto [list, is_new] = lists_.try_emplace(kind, json::array());
    if (!is_new) return list->second;
    const std::string text =
        read_file(ZQ_SOURCE_DIR "/tests/unit/controller/platforms/kubernetes/data/" + kind + ".jsonl").value();
    for (const std::string_view line : lines_of(text)) list->second.push_back(parse_json(std::string(line)));
    return list->second;
  }
  // These select the objects whose names start with `prefix`.
  json named(const std::string& kind, const std::string& prefix) {
    json found = json::array();
    for (const json& object : all(kind)) {
      if (fields::object_name(object).starts_with(prefix)) found.push_back(object);
    }
    return found;
  }
  void keep(const std::string& kind, const std::string& prefix) { all(kind) = named(kind, prefix); }
  void set(const std::string& kind, const std::string& prefix, const std::string& pointer, const json& value) {
    for (json& object : all(kind)) {
      if (fields::object_name(object).starts_with(prefix)) object[json::json_pointer(pointer)] = value;
    }
  }
  // Null removes the label.
  void label(const std::string& prefix, std::string key, const json& value) {
    replace_all(key, "/", "~1");
    set("nodes", prefix, "/metadata/labels/" + key, value);
  }
  void hide_master() { all("nodes").erase(3); }

  Listing listing() {
    return {.name_space = "default",
            .nodes = all("nodes"),
            .agents = json::array(),
            .api_servers = named("endpointslices", "kubernetes").at(0),
            .api_hosts = {{"api.example", {*IpAddress::parse("10.97.0.1")}}}};
  }
  // Parses the file that `discover` would write.
  static Cluster discovered(const Listing& from, const DraftHints& hints = {}) {
    const Draft draft = draft_of(from, hints).value();
    auto cluster = parse_cluster(cluster_text(draft, "test", "test") + apps_text(draft), "file");
    EXPECT_TRUE(cluster) << cluster.error().message;
    return cluster.value();
  }

 private:
  std::map<std::string, json> lists_;
};

}  // namespace zq::kubernetes
