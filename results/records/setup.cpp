#include "results/records/setup.h"

#include <fmt/format.h>

#include "agent/base/text.h"
#include "results/records/enum_names.h"

namespace zq {

std::string_view to_string(SetupKind kind) { return enum_name(kind); }

void read_stored(std::string_view name, SetupKind& kind) {
  kind = parse_enum<SetupKind>(name).value_or(SetupKind::kFile);
}

std::string SetupPart::describe() const {
  const bool is_setting = kind == SetupKind::kParameter || kind == SetupKind::kVersion || kind == SetupKind::kOption ||
                          kind == SetupKind::kSysctl || kind == SetupKind::kDisk;
  return is_setting ? fmt::format("{}={}", name, value) : fmt::format("{} {:.8}", name, value);
}

std::vector<std::string> option_values(const RunSetup& setup, std::string_view name) {
  std::vector<std::string> values;
  for (const SetupPart& part : setup) {
    if (part.kind != SetupKind::kOption || part.name != name) continue;
    for (const std::string_view value : split(part.value, ' ')) values.emplace_back(value);
  }
  return values;
}

std::string digest_of(std::string_view content) { return fmt::format("{:016x}", short_hash(content)); }

std::string setup_hash(const RunSetup& setup) {
  std::string all;
  for (const SetupPart& part : setup)
    all += fmt::format("{} {} {}\n", to_string(part.kind), digest_of(part.name), digest_of(part.value));
  return digest_of(all);
}

}  // namespace zq
