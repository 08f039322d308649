#include "results/records/setup.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::array<std::string_view, 11> kSetupKindNames{
    "experiment", "cluster", "system", "recipe", "parameter", "program", "file", "version", "option", "sysctl", "disk"};

}  // namespace

std::string_view to_string(SetupKind kind) { return kSetupKindNames.at(static_cast<std::size_t>(kind)); }

void read_stored(std::string_view name, SetupKind& kind) {
  const auto found = std::ranges::find(kSetupKindNames, name);
  kind = found == kSetupKindNames.end() ? SetupKind::kFile : static_cast<SetupKind>(found - kSetupKindNames.begin());
}

std::string SetupPart::describe() const {
  const bool is_setting = kind == SetupKind::kParameter || kind == SetupKind::kVersion || kind == SetupKind::kOption ||
                          kind == SetupKind::kSysctl || kind == SetupKind::kDisk;
  return is_setting ? fmt::format("{}={}", name, value) : fmt::format("{} {:.8}", name, value);
}

std::string digest_of(std::string_view content) { return fmt::format("{:016x}", short_hash(content)); }

std::string setup_hash(const RunSetup& setup) {
  std::string all;
  for (const SetupPart& part : setup)
    all += fmt::format("{} {} {}\n", to_string(part.kind), digest_of(part.name), digest_of(part.value));
  return digest_of(all);
}

}  // namespace zq
