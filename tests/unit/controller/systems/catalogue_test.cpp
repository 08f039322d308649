// Checks that the catalogue's experiments parse, and use only signals and bounds that the adapters provide.
#include <algorithm>
#include <filesystem>
#include <set>

#include "agent/base/list.h"
#include "agent/os/file.h"
#include "controller/systems/described/system_file.h"
#include "experiments/format/experiment/experiment.h"
#include "tests/unit/controller/systems/support.h"

namespace zq::test {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> catalogue() {
  std::vector<std::string> files;
  const fs::path folder = fs::path(ZQ_SOURCE_DIR) / "experiments" / "catalogue";
  for (const auto& entry : fs::directory_iterator(folder)) files.push_back(entry.path());
  std::sort(files.begin(), files.end());
  return files;
}

std::shared_ptr<const described::SystemFile> system_file(const std::string& kind) {
  const std::string path = ZQ_SOURCE_DIR "/experiments/systems/" + kind + ".toml";
  return described::parse_system_file(read_file(path).value(), path).value();
}

// Returns the names of the bounds of a healthy system of the kind.
std::set<std::string> bounds_of(const std::string& kind) {
  std::set<std::string> names;
  std::unique_ptr<Adapter> adapter;
  if (kind == "swarm") {
    adapter = adapter_of(swarm_cluster());
    adapter->interpret(answer(0, "swarm/info", fixture("swarm-info.json")));
    adapter->interpret(answer(0, "swarm/services", fixture("swarm-services.json")));
  } else if (kind == "zookeeper") {
    adapter = adapter_of(coordinator_cluster(kind, "{ip}:2181"));
    adapter->interpret(answer(0, "zookeeper/conf", fixture("zookeeper-conf.txt"), 0));
    adapter->interpret(answer(0, "zookeeper/tcp", "1000\n", 0));
  } else {
    const auto file = system_file(kind);
    for (const described::BoundSpec& bound : file->bounds) names.insert(bound.name);
    return names;
  }
  for (const auto& [name, bound] : adapter->bounds()) {
    EXPECT_GT(bound.seconds, 0) << name;
    EXPECT_FALSE(bound.derivation.empty()) << name;
    names.insert(name);
  }
  return names;
}

class CatalogueTest : public ::testing::TestWithParam<std::string> {};

bool meets_all_needs(const std::string& kind, const Experiment& experiment) {
  return std::ranges::all_of(experiment.needs.systems,
                             [&](const std::string& need) { return meets_need(kind, known_kinds().at(kind), need); });
}

// Returns the kinds that meet all needs of the experiment by themselves.
std::vector<std::string> kinds_for(const Experiment& experiment) {
  std::vector<std::string> kinds;
  for (const char* kind :
       {"swarm", "zookeeper", "consul", "etcd", "mongodb", "nats", "nomad", "patroni", "rabbitmq", "redis-sentinel"}) {
    if (meets_all_needs(kind, experiment)) kinds.emplace_back(kind);
  }
  return kinds;
}

TEST_P(CatalogueTest, IsReadableAndOwesNoTimer) {
  const auto experiment = load_experiment(GetParam());
  ASSERT_TRUE(experiment) << experiment.error().message;
  std::vector<Expression> expressions = experiment->steady.holds;
  if (experiment->limits.abort_if) expressions.push_back(*experiment->limits.abort_if);
  for (const Phase& phase : experiment->phases) expressions.push_back(phase.lasts);
  for (const Expectation& expectation : experiment->expectations) {
    expressions.push_back(expectation.condition);
    if (expectation.within) expressions.push_back(*expectation.within);
  }
  for (const std::string& kind : kinds_for(*experiment)) {
    std::set<std::string> known = bounds_of(kind);
    known.insert("replicas");
    known.insert("predicted_waiting");  // from what adapters report about members and apps
    for (const Expression& expression : expressions) {
      for (const std::string& name : expression.variables()) {
        EXPECT_TRUE(known.contains(name))
            << expression.position().to_string() << ": no " << kind << " provides '" << name << "'";
      }
    }
  }
}

// Nomad reports less than the other schedulers, and an experiment that asks for more could never pass on it.
TEST_P(CatalogueTest, AsksNomadOnlyWhatItReports) {
  const Experiment experiment = load_experiment(GetParam()).value();
  if (!meets_all_needs("nomad", experiment)) return;
  const auto nomad = system_file("nomad");
  for (const Expectation& expectation : experiment.expectations) {
    for_each_node(expectation.condition.root(), [&](const ExprNode& node) {
      const auto* const aggregate = std::get_if<AggregateExpr>(&node.value);
      if (!aggregate || !zq::contains(described::signals_of_queries(), aggregate->signal)) return;
      EXPECT_TRUE(nomad->has_signal(aggregate->signal)) << expectation.id << " needs " << aggregate->signal;
      for (const LabelMatcher& matcher : aggregate->matchers) {
        EXPECT_FALSE(matcher.label == "source" && matcher.op == MatchOp::kEqual && matcher.value == "node")
            << expectation.id << " asks the clients";
      }
    });
  }
}

// Another test checks the quotations against the DC/OS guide (guide.toml).
TEST_P(CatalogueTest, QuotesTheGuideUnlessItIsAControl) {
  const auto experiment = load_experiment(GetParam());
  ASSERT_TRUE(experiment) << experiment.error().message;
  const bool faults = std::ranges::any_of(experiment->phases, [](const Phase& phase) { return !phase.faults.empty(); });
  EXPECT_EQ(experiment->caveat == "control", !faults);
  const bool quotes = !experiment->quote.empty() ||
                      std::ranges::any_of(experiment->expectations,
                                          [](const Expectation& expectation) { return !expectation.quote.empty(); });
  // The guide does not cover what is special about Kubernetes.
  EXPECT_EQ(quotes, faults && experiment->caveat != "kubernetes");
}

// Titles stand in one line with the measured value.
TEST_P(CatalogueTest, SaysInFewWordsWhatEachExpectationMeans) {
  const auto experiment = load_experiment(GetParam());
  ASSERT_TRUE(experiment) << experiment.error().message;
  std::set<std::string> titles;
  for (const Expectation& expectation : experiment->expectations) {
    EXPECT_NE(experiment->text.find("\"" + expectation.id + "\"\ntitle "), std::string::npos)
        << expectation.id << " has no title";
    EXPECT_LE(expectation.title.size(), 45U) << expectation.title;
    EXPECT_TRUE(titles.insert(expectation.title).second) << "twice: " << expectation.title;
  }
}

INSTANTIATE_TEST_SUITE_P(All, CatalogueTest, ::testing::ValuesIn(catalogue()), [](const auto& file) {
  std::string name = fs::path(file.param).stem();
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
});

}  // namespace
}  // namespace zq::test
