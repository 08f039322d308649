#include "controller/systems/common/zone_labels.h"

#include <utility>

namespace zq {

ZoneLabels::ZoneLabels(const Options& options, std::string by)
    : by_(std::move(by)), zone_(options.text("zone_label")), region_(options.text("region_label")) {}

void ZoneLabels::read(const std::map<std::string, std::string>& labels, Member& member) const {
  const auto value_of = [&](const std::string& label) {
    const auto found = labels.find(label);
    return found == labels.end() ? std::string() : found->second;
  };
  TopologyLabels where{.by = by_, .zone = value_of(zone_), .region = value_of(region_)};
  if (!where.zone.empty() || !where.region.empty()) member.where.push_back(std::move(where));
}

}  // namespace zq
