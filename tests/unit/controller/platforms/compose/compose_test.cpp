#include <gmock/gmock.h>
#include <sys/stat.h>

#include <fstream>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "controller/plan/groups.h"
#include "controller/plan/scope_facts.h"
#include "controller/platforms/compose/cluster.h"
#include "controller/platforms/compose/container_events.h"
#include "controller/platforms/compose/copy.h"
#include "controller/platforms/compose/inputs.h"
#include "controller/platforms/compose/model_yaml.h"
#include "controller/platforms/compose/platform.h"
#include "controller/platforms/compose/running.h"
#include "controller/platforms/compose/sandbox/exposure.h"
#include "controller/systems/files.h"
#include "results/verdict/scope/containers.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::compose {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;
using Zones = std::map<std::string, std::string>;

class ComposeProject : public testing::Test {
 protected:
  Result<Cluster> read(const Zones& zones = {}, const std::string& url = "http://proxy:8080/") const {
    return cluster_of("compose.yaml", "name = \"shop\"\n[compose]\nfiles = [\"compose.yaml\"]\n",
                      {.zones = zones, .model = model_.dump()}, planned_containers(model_), {url});
  }
  Zones zones_with(const Zones& given = {}) const {
    Zones zones;
    for (const Cluster cluster = read(given).value(); const Node& node : cluster.nodes) zones[node.name] = node.zone;
    return zones;
  }
  // Returns the containers as if the copy were running.
  std::vector<Container> running() const {
    std::vector<Container> containers = planned_containers(model_);
    for (int host = 1; Container & container : containers) {
      container.pid = ++host;
      for (const auto& [network, none] : std::exchange(container.networks, {})) {
        const IpAddress address =
            IpAddress::parse(fmt::format("10.89.{}.{}", network == "front" ? 1 : 2, host)).value();
        container.networks["copy_" + network] = {{address, network_around(address, 24)}};
      }
    }
    return containers;
  }
  void label(const char* service, const char* zone) {
    model_["services"][service]["labels"]["topology.kubernetes.io/zone"] = zone;
  }
  static NodeId id_of(const Cluster& cluster, const char* node) {
    return static_cast<NodeId>(cluster.find_node(node) - cluster.nodes.data());
  }
  Findings without_db(const std::vector<RunningContainer>& containers, bool kills = false) const {
    const Cluster cluster = read().value();
    Plan plan;
    PlannedFault& fault = plan.faults.emplace_back();
    fault.processes = kills;
    fault.impact.targets = fault.sides = {NodeSet{id_of(cluster, "db-1")}};
    return assess_containers(facts_of(cluster, plan, containers));
  }
  static ScopeFacts facts_of(const Cluster& cluster, const Plan& plan,
                             const std::vector<RunningContainer>& running = {}) {
    ScopeFacts facts = scope_facts(cluster, plan, std::nullopt, std::nullopt);
    facts.containers = describe_containers(cluster, running);
    return facts;
  }

  json model_ = parse_json(R"({"name": "shop", "services": {
    "app": {"build": {"context": "/src"}, "deploy": {"replicas": 2}, "networks": {"front": null, "back": null},
            "environment": {"PASSWORD": "hunter2"},
            "depends_on": {"migrate": {"condition": "service_completed_successfully"}}},
    "db": {"image": "db", "container_name": "the-db", "networks": {"back": {"aliases": ["sql"]}}},
    "exporter": {"image": "exporter", "network_mode": "service:db"},
    "migrate": {"image": "db", "networks": {"back": null}},
    "proxy": {"image": "proxy", "networks": {"front": null}, "ports": [{"target": 8080, "published": "80"}],
              "depends_on": {"app": {"condition": "service_started"}}}},
    "networks": {"front": {"name": "shop_front"}, "back": {"name": "shop_back"}},
    "volumes": {"data": {"name": "precious"}, "shared": {"name": "shared", "external": true}}})");
};

TEST_F(ComposeProject, SpreadsAllButTheEntryPointOverZones) {
  EXPECT_EQ(zones_with(), (Zones{{"app-1", "a"}, {"app-2", "b"}, {"db-1", "c"}, {"proxy-1", kNeverLostZone}}));
  EXPECT_THAT(read().value().find_node("db-1")->roles, ElementsAre("db", "exporter"));
  EXPECT_THAT(read().value().text, testing::Not(HasSubstr("hunter2")));
}

TEST_F(ComposeProject, SurviveSparesOnlyAnEntryPointThatMayBeABalancer) {
  using Nodes = std::set<std::string>;
  const auto spared = [&](const Nodes& lost, const Zones& zones = {}) {
    const Cluster cluster = cluster_of("compose.yaml", "name = \"shop\"\n[compose]\nfiles = [\"compose.yaml\"]\n",
                                       {.zones = zones, .lost_entries = lost, .model = model_.dump()},
                                       planned_containers(model_), {"http://proxy:8080/", "redis://db:6379"})
                                .value();
    EXPECT_NE(cluster.find_node("db-1")->zone, kNeverLostZone) << "a store is no balancer";
    EXPECT_EQ(cluster.find_node("app-1")->zone, "a") << "the others keep their zones";
    EXPECT_EQ(cluster.find_node("proxy-1")->zone == kNeverLostZone, !cluster.placed.contains("proxy-1"));
    return cluster.spared_entries;
  };
  EXPECT_EQ(spared({}), Nodes{"proxy-1"});
  EXPECT_EQ(spared({"proxy-1"}), Nodes());
  EXPECT_EQ(spared({}, {{"app", "a"}, {"db", "a"}}), Nodes()) << "it has only one zone behind it";
  EXPECT_EQ(spared({}, {{"proxy", kNeverLostZone}}), Nodes()) << "the user has decided";
}

TEST_F(ComposeProject, TwoInspectionsShowExitsRestartsAndLostHealth) {
  std::vector<Container> before = running();
  for (Container& container : before) container.id = container.name();
  std::vector<Container> now = before;
  const auto named = [&](const char* id) -> Container& { return *std::ranges::find(now, id, &Container::id); };
  named("app-1").pid = 0;
  named("app-1").exit_code = 1;
  named("app-1").finished_wall_ns = 900;
  named("db-1").restarts = 2;
  named("db-1").health = "unhealthy";
  RecordedInstances records;
  add_container_events(before, now, {.mono_ns = 500, .wall_ns = 1000}, records);
  EXPECT_THAT(names_of(records.all), ElementsAre("app-1", "app-2", "db-1"));
  std::vector<InstanceTrouble> troubles;
  for (const InstanceEvent& event : records.events) troubles.push_back(event.trouble);
  EXPECT_THAT(troubles, ElementsAre(InstanceTrouble::kCrash, InstanceTrouble::kRestart, InstanceTrouble::kReadiness));
  EXPECT_EQ(records.events.at(0).first_mono_ns, 400);
}

TEST_F(ComposeProject, OptionsBeatLabelsWhichBeatTheEntryPoint) {
  label("db", "east");
  label("proxy", "west");
  EXPECT_EQ(zones_with(), (Zones{{"app-1", "east"}, {"app-2", "west"}, {"db-1", "east"}, {"proxy-1", "west"}}));
  EXPECT_EQ(zones_with({{"app-2", "east"}, {"db", kNeverLostZone}}),
            (Zones{{"app-1", "west"}, {"app-2", "east"}, {"db-1", kNeverLostZone}, {"proxy-1", "west"}}));
}

TEST_F(ComposeProject, RefusesUnknownNamesAndATestThatLosesNothing) {
  EXPECT_FALSE(read({{"dv", "a"}}));
  EXPECT_FALSE(read({{"db", ""}}));
  EXPECT_FALSE(read({{"app", kNeverLostZone}, {"db", kNeverLostZone}}));
  EXPECT_THAT(read({}, "http://localhost/").error().message, HasSubstr("proxy:8080"));
  EXPECT_TRUE(read({}, "sql:5432"));
}

TEST_F(ComposeProject, TheHostsNetworkIsNoNode) {
  model_["services"]["db"]["network_mode"] = "host";
  const Cluster cluster = read().value();
  EXPECT_EQ(cluster.find_node("db-1"), nullptr);
  EXPECT_THAT(cluster.compose()->unfiltered, ElementsAre("db", "exporter"));
}

TEST_F(ComposeProject, ThePlanNamesEachServiceThatIsInNoZone) {
  const auto choices = [&] { return platform().describe_choices(read().value(), /*has_managed_stores=*/false); };
  EXPECT_THAT(choices(), testing::Each(testing::Not(HasSubstr("in no zone"))));
  model_["services"]["agent"]["network_mode"] = "host";
  model_["services"]["helper"]["network_mode"] = "container:other";
  model_["services"]["signer"]["network_mode"] = "none";
  EXPECT_THAT(choices(), testing::Contains("in no zone, because of `network_mode`: agent, helper and signer"));
}

TEST_F(ComposeProject, ClientsAndProbesStayInTheirNetworks) {
  const Cluster cluster = with_addresses(read().value(), running()).value();
  const NodeId app = id_of(cluster, "app-1"), other = id_of(cluster, "app-2");
  const NodeId db = id_of(cluster, "db-1"), proxy = id_of(cluster, "proxy-1");
  ServiceSpec service;
  service.http = "http://proxy:8080/";
  EXPECT_EQ(client_nodes(cluster, service), NodeSet{proxy}) << "an entry point";
  service.http = "http://db:8080/";
  EXPECT_EQ(client_nodes(cluster, service), (NodeSet{app, other, db}));
  EXPECT_FALSE(cluster.address_between(proxy, db));
  EXPECT_EQ(cluster.address_between(proxy, app).value().to_string(), "10.89.1.2");
  EXPECT_EQ(cluster.address_between(db, app).value().to_string(), "10.89.2.2");
  const auto targets = choose_path_targets(cluster, {{app, other}, {db, proxy}});
  EXPECT_THAT(targets[app], testing::UnorderedElementsAre(other, db, proxy));
  EXPECT_THAT(targets[db], ElementsAre(testing::AnyOf(app, other)));
}

TEST_F(ComposeProject, RefusesContainersThatAreNotItsNodes) {
  const Cluster cluster = read().value();
  for (const int replicas : {1, 3}) {
    model_["services"]["app"]["deploy"]["replicas"] = replicas;
    EXPECT_FALSE(with_addresses(cluster, running()));
  }
}

TEST_F(ComposeProject, ACopyTakesNoNameOfTheUsersObjects) {
  model_["networks"]["back"]["driver_opts"]["com.docker.network.bridge.name"] = "br0";
  json copy = model_of_copy(read().value(), "copy");
  EXPECT_TRUE(copy["networks"]["back"]["driver_opts"].empty());
  EXPECT_EQ(copy["volumes"]["data"]["name"], "copy_data");
  EXPECT_EQ(copy["volumes"]["shared"]["name"], "shared");
  EXPECT_EQ(copy["networks"]["back"]["name"], "copy_back");
  EXPECT_FALSE(copy["services"]["db"].contains("container_name"));
}

TEST_F(ComposeProject, ACopyThatCanChangeTheUsersDataIsReal) {
  const auto is_real_with = [&](const char* type, const char* source, bool read_only) {
    model_["services"]["migrate"]["volumes"][0] = {{"type", type}, {"source", source}, {"read_only", read_only}};
    return read().value().is_real();
  };
  EXPECT_FALSE(is_real_with("volume", "data", false));
  EXPECT_FALSE(is_real_with("bind", "/usr", true));
  EXPECT_FALSE(is_real_with("bind", "/usr/share", false));
  EXPECT_TRUE(is_real_with("volume", "shared", false));
  EXPECT_FALSE(is_real_with("bind", "/etc/passwd", false));
  EXPECT_TRUE(is_real_with("volume", "shared", true));
  for (const char* const path : {"/dev/null", "/dev", "/run", "/var/run", "/usr/../run", "/proc", "/"}) {
    for (const bool read_only : {true, false}) EXPECT_TRUE(is_real_with("bind", path, read_only)) << path;
  }
  EXPECT_TRUE(is_real_with("bind", "/tmp", true));

  const test::TemporaryDirectory folder;
  std::filesystem::create_directory(folder.file("below"));
  EXPECT_FALSE(is_real_with("bind", folder.file("").c_str(), true));
  ASSERT_EQ(::mknod(folder.file("below/socket").c_str(), S_IFSOCK, 0), 0);
  EXPECT_TRUE(is_real_with("bind", folder.file("").c_str(), true));
}

TEST(ComposeCopy, SharesTheMachineThroughRightsAndNetworks) {
  for (const char* const model :
       {R"({"services": {"a": {"privileged": true}}})", R"({"services": {"a": {"pid": "host"}}})",
        R"({"services": {"a": {"cap_add": ["IPC_LOCK", "SYS_ADMIN"], "ipc": "service:b"}}})",
        R"({"services": {"a": {"cap_add": ["NET_ADMIN"]}}})",
        R"({"services": {"a": {"pre_stop": [{"privileged": true}]}}})",
        R"({"services": {"a": {"volumes": [{"type": "volume", "source": "v"}]}},
            "volumes": {"v": {"driver_opts": {"type": "nfs", "device": ":/data"}}}})",
        R"({"services": {"a": {"a_future_key": 1, "x-note": 1}}})",
        R"({"services": {"a": {"security_opt": ["seccomp=unconfined"]}}})",
        R"({"services": {"a": {"build": {"network": "host"}}}})", R"({"secrets": {"a": {"file": "/dev/null"}}})",
        R"({"services": {"a": {"volumes_from": ["container:b"]}}})", R"({"networks": {"a": {"driver": "macvlan"}}})"})
    EXPECT_EQ(shared_with_copy(parse_json(model)).size(), 1U) << model;
}

TEST_F(ComposeProject, OnlyWhatNoSandboxContainsIsAReasonToAsk) {
  model_["services"]["db"]["post_start"][0]["command"] = json::array({"true"});
  Cluster cluster = read().value();
  EXPECT_THAT(describe_exposure(cluster), ElementsAre());
  const IpPrefix found = IpPrefix::parse("203.0.113.7").value();
  cluster.externals.push_back({.name = "pay", .addresses = {found}, .names = {{"pay.example", {found}}}});
  cluster.externals.push_back({.name = "db", .addresses = {IpPrefix::parse("10.1.0.0/16").value()}});
  EXPECT_THAT(declared_hosts(cluster), ElementsAre("pay.example", "10.1.0.0/16"));
  EXPECT_THAT(describe_exposure(cluster), ElementsAre(HasSubstr("pay.example and 10.1.0.0/16")));
  EXPECT_FALSE(cluster.is_real()) << "no fault reaches those hosts, so it needs no limits";
  model_["services"]["db"]["privileged"] = true;
  EXPECT_THAT(describe_exposure(read().value()), ElementsAre(HasSubstr("`privileged` of db")));
  cluster.testbed->compose->is_attached = true;
  EXPECT_THAT(describe_exposure(cluster), ElementsAre(HasSubstr("running")));
}

TEST_F(ComposeProject, AMissingSecretIsNamedAndMakesNoCopyReal) {
  const test::TemporaryDirectory folder;
  model_["secrets"]["key"]["file"] = folder.file("key");
  const Cluster cluster = read().value();
  EXPECT_FALSE(cluster.is_real());
  EXPECT_THAT(cluster.warnings, testing::Contains(HasSubstr("/key for the project's `secrets`")));
}

TEST_F(ComposeProject, OnlyThePromptListsAllThatACopyShares) {
  for (const char* const name : {"n1", "n2", "n3", "n4", "n5", "n6"}) {
    model_["networks"][name]["external"] = true;
    model_["services"][name] = {{"image", "tool"}, {"privileged", true}};
  }
  const Cluster cluster = read().value();
  EXPECT_THAT(cluster.warnings, testing::Contains(testing::EndsWith("network n4 and 3 more")));
  EXPECT_THAT(describe_exposure(cluster),
              ElementsAre(testing::EndsWith("network n6 and machine through `privileged` of n1, n2, n3 and 3 more")));
}

TEST_F(ComposeProject, AllContainersOfACopyAreInItsCgroup) {
  model_["services"]["migrate"]["cgroup_parent"] = "/mine";
  Cluster cluster = read().value();
  const std::string cgroup = cgroup_of_copy("my-copy");
  EXPECT_THAT(cgroup, testing::MatchesRegex("my_copy_[0-9a-f]{4}\\.slice"));
  EXPECT_NE(cgroup, cgroup_of_copy("my_copy"));
  for (const bool has_systemd : {false, true}) {
    cluster.testbed->compose->has_systemd_cgroups = has_systemd;
    const json copy = model_of_copy(cluster, "my-copy");
    for (const json& service : copy["services"]) EXPECT_EQ(service["cgroup_parent"], (has_systemd ? "" : "/") + cgroup);
  }
}

TEST_F(ComposeProject, HoldersOwnTheNetworksOfACopy) {
  json services = model_of_copy(read().value(), "copy")["services"];
  EXPECT_EQ(services["app.2"]["network_mode"], "service:app-2-holder");
  EXPECT_EQ(services["exporter"]["network_mode"], "service:db-1-holder");
  EXPECT_EQ(services["db-1-holder"]["networks"]["back"]["aliases"],
            json::array({"sql", "db", "the-db", "sql.shop_back", "db.shop_back", "the-db.shop_back"}));
  EXPECT_TRUE(services["proxy-1-holder"].contains("ports"));
  EXPECT_TRUE(services["proxy"]["depends_on"].contains("app.2"));
  EXPECT_FALSE(services["migrate"].contains("network_mode"));
}

TEST_F(ComposeProject, AHookRunsOnceAsAJobOfTheCopy) {
  model_["services"]["app"]["pre_start"] = parse_json(R"([{"command": ["seed"], "environment": {"ROWS": "3"}}])");
  model_["services"]["app"]["depends_on"]["tracing"] = {{"required", false}};
  json services = model_of_copy(read().value(), "copy")["services"];
  json job = services["app.pre-start-1"];
  EXPECT_EQ(job["environment"], parse_json(R"({"PASSWORD": "hunter2", "ROWS": "3"})"));
  EXPECT_EQ(job["cgroup_parent"], services["app"]["cgroup_parent"]);
  for (const char* const replica : {"app", "app.2"}) {
    EXPECT_FALSE(services[replica].contains("pre_start"));
    EXPECT_TRUE(services[replica]["depends_on"].contains("app.pre-start-1"));
    EXPECT_FALSE(services[replica]["depends_on"].contains("tracing")) << "its profile is not active";
  }
}

TEST_F(ComposeProject, ServicesWithLikeNamesAreTwoNodes) {
  for (const char* const name : {"db-1", "db_1"}) model_["services"][name] = model_["services"]["migrate"];
  EXPECT_EQ(zones_with().size(), 6U);
}

TEST_F(ComposeProject, AUrlOfAServiceWithoutItsOwnNetworkIsRefusedWithTheWay) {
  const auto refusal = [&](const char* mode) {
    model_["services"]["sidecar"] = {{"image", "sidecar"}, {"network_mode", mode}};
    return cluster_of("compose.yaml", "", {}, planned_containers(model_), {"http://sidecar/"}).error().message;
  };
  EXPECT_THAT(refusal("service:db"), testing::HasSubstr("it listens in that of db"));
  EXPECT_THAT(refusal("host"), testing::HasSubstr("remove that key"));
}

TEST(ComposeModel, KeepsTheTypesOfItsYaml) {
  const auto model = model_of_yaml(
      "x-secret: a\nservices:\n  app:\n    scale: 2\n    init: true\n    build: {ssh: ['k: /key']}\n"
      "    environment: {PORT: \"80\", ON: \"true\", NONE: null, TEXT: 1.2.3}\n");
  EXPECT_EQ(model.value(), parse_json(R"({"services": {"app": {"scale": 2, "init": true, "build": {"ssh": ["k=/key"]},
      "environment": {"PORT": "80", "ON": "true", "NONE": null, "TEXT": "1.2.3"}}}})"));
}

TEST_F(ComposeProject, ACopyAlwaysBuildsAndTakesNoTagOfTheUser) {
  model_["services"]["app"]["build"]["tags"] = json::array({"shop:stable"});
  model_["services"]["migrate"]["image"] = "shop-app:latest";
  json services = model_of_copy(read().value(), "copy")["services"];
  for (const std::string name : {"app", "app.2", "migrate"}) {
    EXPECT_EQ(services[name]["image"], "copy-build:app");
    EXPECT_EQ(services[name]["pull_policy"], name == "app" ? "build" : "never");
  }
  EXPECT_FALSE(services["app"]["build"].contains("tags"));
  EXPECT_EQ(services["db"]["image"], "db");
}

TEST_F(ComposeProject, ACopyCanHaveTheAddressesOfAStoredRun) {
  Cluster stored =
      parse_cluster_offline(with_addresses(read().value(), running()).value().text, "compose.yaml").value();
  stored.testbed->compose->model = model_.dump();
  json copy = model_of_copy(stored, "copy");
  EXPECT_EQ(copy["networks"]["back"]["ipam"]["config"][0]["subnet"], "10.89.2.0/24");
  EXPECT_EQ(copy["services"]["db-1-holder"]["networks"]["back"]["ipv4_address"], "10.89.2.4");
}

TEST_F(ComposeProject, NamesAServiceWithoutANetworkAsNeverLost) {
  model_["services"]["signer"]["network_mode"] = "none";
  EXPECT_THAT(without_db({}).texts(FindingEffect::kNote), ElementsAre("signer"));
}

TEST_F(ComposeProject, TakesAllButStoresForApplications) {
  const auto applications = [&] { return names_of(read().value().applications); };
  model_["services"]["app"]["command"] = json::array({"/usr/bin/redis-server"});
  EXPECT_THAT(applications(), ElementsAre("proxy"));
  model_["services"]["app"]["command"] = json::array({"serve", "--cache", "redis://db"});
  EXPECT_THAT(applications(), ElementsAre("app", "proxy"));
  model_["services"]["app"]["volumes"] = parse_json(R"([{"type": "volume", "target": "/var/log"}])");
  EXPECT_THAT(applications(), ElementsAre("app", "proxy"));
  model_["services"]["app"]["privileged"] = true;
  EXPECT_THAT(applications(), ElementsAre()) << "on a real cluster, the user names them";
}

TEST_F(ComposeProject, ListsTheContainersWithoutAReplica) {
  EXPECT_THAT(single_containers(read().value()), testing::Contains("db-1"));
  EXPECT_THAT(single_containers(read().value()), testing::Each(testing::Not(testing::AnyOf("app-1", "proxy-1"))));
  EXPECT_THAT(single_containers(read({{"db", kNeverLostZone}}).value()), testing::Not(testing::Contains("db-1")));
}

TEST_F(ComposeProject, TheLossOfAFinishedJobIsNoPass) {
  const RunningContainer app{"app-1", "app"}, db{"db-1", "db"};
  EXPECT_FALSE(without_db({app, db}).has(FindingEffect::kInconclusive));
  EXPECT_THAT(without_db({app}).codes(), testing::Contains(FindingCode::kNothingLost));
}

TEST_F(ComposeProject, ASocketInASharedVolumeLeadsAroundANetworkFault) {
  const std::vector mounts{ContainerMount{"data", "/var/run/db"}};
  const RunningContainer app{"app-1", "app", "", mounts}, db{"db-1", "db", "0001 01 4711 /run/db/socket\n", mounts};
  EXPECT_THAT(without_db({app, db}).codes(), testing::Contains(FindingCode::kServiceAroundFault));
  EXPECT_FALSE(without_db({app, db}, /*kills=*/true).has(FindingEffect::kInconclusive));
  EXPECT_FALSE(without_db({db}).has(FindingEffect::kInconclusive));
  const RunningContainer client{"app-1", "app", "00000000 0001 03 4712 /run/db/socket\n", mounts};
  EXPECT_THAT(without_db({client, db}).texts(FindingEffect::kInconclusive), ElementsAre(HasSubstr("socket of db-1")));
  const Findings only_files =
      without_db({app, RunningContainer{"db-1", "db", "0001 01 4711 /run/dbus/socket\n", mounts}});
  EXPECT_FALSE(only_files.has(FindingEffect::kInconclusive));
  EXPECT_THAT(only_files.texts(FindingEffect::kNote), ElementsAre(HasSubstr("the shared volume data")));
}

// The model lacks those of images and of `volumes_from`.
TEST_F(ComposeProject, DockerReportsTheMounts) {
  const auto containers = inspected_containers(parse_json(R"([{"Mounts": [
    {"Type": "volume", "Name": "4f2a", "Source": "/var/lib/docker/volumes/4f2a/_data", "Destination": "/a", "RW": true},
    {"Type": "bind", "Source": "/srv", "Destination": "/b", "RW": false},
    {"Type": "tmpfs", "Source": "", "Destination": "/c", "RW": true}]}])"));
  EXPECT_THAT(containers.at(0).mounts,
              ElementsAre(testing::FieldsAre("4f2a", "/a", true), testing::FieldsAre("/srv", "/b", false)));
}

TEST_F(ComposeProject, ACallThroughAPublishedPortAvoidsAFaultThatSparesTheHost) {
  const Cluster cluster = read().value();
  ConnectionGroup call{.node = "app-1", .address = "10.89.2.4", .port = 5432, .peer_node = "db-1"};
  Plan plan;
  plan.faults.emplace_back().packets = true;
  const auto avoids = [&](const char* lost) {
    plan.faults.front().sides = {NodeSet{id_of(cluster, lost)}};
    return assess_published_ports(facts_of(cluster, plan), {&call, 1}).has(FindingEffect::kInconclusive);
  };
  EXPECT_FALSE(avoids("db-1"));
  call.dialed_port = 15432;
  EXPECT_TRUE(avoids("db-1"));
  EXPECT_TRUE(avoids("app-1"));
  EXPECT_FALSE(avoids("app-2"));
  for (const char* const node : {"app-1", "db-1"}) plan.faults.front().sides.push_back(NodeSet{id_of(cluster, node)});
  EXPECT_TRUE(assess_published_ports(facts_of(cluster, plan), {&call, 1}).has(FindingEffect::kInconclusive))
      << "between later sides";
  plan.external_ids.outside = 2;
  EXPECT_FALSE(avoids("db-1"));
}

TEST(ComposeFiles, AreAllRefusedIfOthersCanWriteThem) {
  namespace fs = std::filesystem;
  const std::map<std::string, std::string> files{{"compose.yaml", R"(
include: [sub/short.yaml, "oci://remote", {path: [long.yaml], env_file: long.env, project_directory: sub}]
x-shared: &shared {env_file: [{path: merged.env}, missing.env], <<: *shared}
services: {a: {<<: [*shared], extends: {file: sub/base.yaml}}}
---
include: ["$NAME"])"},
                                                 {"sub/short.yaml", "include: [../compose.yaml]"},
                                                 {"long.yaml", "services: {b: {label_file: labels}}"},
                                                 {"sub/base.yaml", "services: {c: {env_file: base.env}}"},
                                                 {"named.yaml", ""},
                                                 {".env", ""},
                                                 {"long.env", ""},
                                                 {"merged.env", ""},
                                                 {"sub/.env", ""},
                                                 {"sub/labels", ""},
                                                 {"sub/base.env", ""},
                                                 {"Dockerfile", ""}};
  const test::TemporaryDirectory folder;
  fs::create_directory(folder.file("sub"));
  for (const auto& [name, text] : files) std::ofstream(folder.file(name)) << text;
  json model;
  model["services"]["a"]["build"] = {{"context", folder.file("")}, {"dockerfile", "Dockerfile"}};
  const Interpolate named = [](const auto&, const auto&) { return std::string("named.yaml"); };
  const auto is_trusted = [&] {
    return check_project_files({folder.file("compose.yaml")}, named) && check_dockerfiles(model);
  };
  EXPECT_TRUE(is_trusted());
  for (const auto& [name, text] : files) {
    fs::permissions(folder.file(name), fs::perms::all);
    EXPECT_FALSE(is_trusted()) << name;
    fs::permissions(folder.file(name), fs::perms::owner_all);
  }
}

TEST(ComposeNames, StayApartWhenTheyAreShortened) {
  const Container first{.service = "A_very_long_name_of_a_service"}, second{.service = first.service, .number = 2};
  EXPECT_EQ(first.name().size(), 24U);
  EXPECT_NE(first.name(), second.name());
}

TEST(ComposeEngine, MustRunAsRootOnThisMachine) {
  const std::string socket = "unix:///run/docker.sock";
  EXPECT_TRUE(check_engine(socket, parse_json(R"({"SecurityOptions": ["name=seccomp,profile=default"]})")));
  EXPECT_FALSE(check_engine(socket, parse_json(R"({"SecurityOptions": ["name=rootless"]})")));
  EXPECT_FALSE(check_engine(socket, parse_json(R"({"OperatingSystem": "Docker Desktop"})")));
  EXPECT_FALSE(check_engine("ssh://builder", {}));
}

}  // namespace
}  // namespace zq::compose
