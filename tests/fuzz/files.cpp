// Fuzzes the TOML files (clusters, experiments, game days, deviations, the DC/OS guide) and their stored forms.
#include <vector>

#include "agent/toml/toml_document.h"
#include "experiments/format/cluster/cluster_parse.h"
#include "experiments/format/experiment/deviations.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/experiment/guide.h"
#include "experiments/format/gameday/gameday_parse.h"
#include "experiments/format/inline_secrets.h"
#include "tests/fuzz/fuzz.h"

namespace {

// Kinds of systems, by the names in the files that the fuzzer starts from.
const zq::KnownKinds kKinds{{"swarm", {.scheduler = true, .masters = true, .voters = zq::Voters::kMasters}},
                            {"mesos", {.masters = true, .launches = true}},
                            {"marathon", {.scheduler = true}},
                            {"etcd", {.coordinator = true, .voters = zq::Voters::kAll, .writes = true}}};

// A resolver that queries no name server.
std::vector<zq::FoundName> resolve_nothing(const std::vector<std::string>& names) {
  std::vector<zq::FoundName> found;
  for (const std::string& name : names) found.push_back({.name = name});
  return found;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = zq::fuzz::Input(data, size).rest();
  (void)zq::parse_cluster(text, "f", kKinds, resolve_nothing);
  (void)zq::parse_experiment(text, "f", kKinds);
  (void)zq::parse_game_day(text, "f");
  (void)zq::parse_deviations(text, "f", kKinds);
  (void)zq::parse_guide(text, "f");
  const char* searched = text.data();
  for (const zq::InlineSecret& secret : zq::find_inline_secrets(text)) {
    zq::fuzz::require(secret.value.data() >= searched, "inline secrets overlap");
    searched = secret.value.data() + secret.value.size();
  }
  return 0;
}
