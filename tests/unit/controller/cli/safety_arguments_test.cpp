#include "controller/cli/safety_arguments.h"

#include <gmock/gmock.h>

namespace zq {
namespace {

// Returns the keys of [limits] that these options allow.
std::string allowed_by(const std::string& options) {
  CLI::App command;
  ClusterLimits flags;
  add_limit_options(command, flags);
  command.parse(options);
  const auto named = [](std::optional<bool> flag, const char* key) { return flag == true ? key : ""; };
  return fmt::format("{}{}{}{}{}", named(flags.quorum_loss, "quorum_loss"), named(flags.node_kills, "node_kills"),
                     named(flags.evictions, "evictions"), named(flags.bystanders, "bystanders"),
                     named(flags.sparing, "sparing"));
}

TEST(LimitOptions, AllowOnlyWhatTheyName) {
  EXPECT_EQ(allowed_by("--max-zones-cut 2"), "");
  for (const std::string key : {"quorum_loss", "node_kills", "evictions", "bystanders", "sparing"})
    EXPECT_EQ(allowed_by("--allow " + key), key);
  EXPECT_EQ(allowed_by("--allow node_kills,evictions"), allowed_by("--allow evictions --allow node_kills"));
  EXPECT_THROW(allowed_by("--allow all"), CLI::ValidationError);
}

}  // namespace
}  // namespace zq
