// The setup of a run: all inputs that can change its result. Runs with the same hash are repetitions of each other.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

// kProgram and kFile are what a recipe's commands name, and zonequake's own programs. kOption is a command-line option.
// kSysctl is a kernel setting that a recipe or --set has changed on the nodes of a testbed.
// kDisk is a property of those nodes' disks, if they have any.
enum class SetupKind {
  kExperiment,
  kCluster,
  kSystem,
  kRecipe,
  kParameter,
  kProgram,
  kFile,
  kVersion,
  kOption,
  kSysctl,
  kDisk
};
[[nodiscard]] std::string_view to_string(SetupKind kind);
// Inverts to_string(). An unknown name yields kFile.
void read_stored(std::string_view name, SetupKind& kind);

struct SetupPart {
  SetupKind kind{};
  std::string name;       // has no directory, so that equal setups on two machines have one hash
  std::string value;      // for files and programs, the digest_of() their content
  std::string text = {};  // the content of a system file or recipe
  auto operator<=>(const SetupPart&) const = default;

  // Returns "pre_vote=false", or a file's name with the first digits of its digest: "etcd 3f9a61c2".
  [[nodiscard]] std::string describe() const;
};
using RunSetup = std::set<SetupPart>;

// Returns the words of an option's value, or none if the setup lacks the option.
[[nodiscard]] std::vector<std::string> option_values(const RunSetup& setup, std::string_view name);

// Returns the first 16 hexadecimal digits of the SHA-256, as `sha256sum` prints it.
[[nodiscard]] std::string digest_of(std::string_view content);
// Returns a digest of the kinds, names and values.
[[nodiscard]] std::string setup_hash(const RunSetup& setup);

}  // namespace zq
