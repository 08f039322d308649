// The [[system]] options that describe how a system labels the zones and regions of its nodes.
#pragma once

#include <array>
#include <map>
#include <string>

#include "controller/systems/adapter.h"
#include "controller/systems/common/options.h"

namespace zq {

// Options for systems that report the zones of their own nodes. See controller/systems/topology_labels.h.
inline constexpr std::array kZoneNameOptions{
    Option{"zone_names", Option::Type::kNamePairs, "",
           "maps the system's zone names to the cluster file's, if zonequake cannot infer the "
           "mapping: \"east-1a=a, east-1b=b\"; \"none\" turns off the comparison of zones"},
    Option{"region_names", Option::Type::kNamePairs, "",
           "maps the system's region names to the cluster file's, like zone_names"},
};

// Options of the kinds of systems whose nodes carry labels, attributes or tags.
inline constexpr std::array kZoneLabelOptions = join(
    std::array{
        Option{"zone_label", Option::Type::kText, "zone", "the label, attribute or tag that names a node's zone"},
        Option{"region_label", Option::Type::kText, "region", "the label, attribute or tag that names a node's region"},
    },
    kZoneNameOptions);

class ZoneLabels {
 public:
  // `options` must include kZoneLabelOptions. `by` is the system's term for a label, such as "attribute" or "tag".
  ZoneLabels(const Options& options, std::string by);

  // Adds the zone and region in `labels`, if any, to the member's topology labels.
  void read(const std::map<std::string, std::string>& labels, Member& member) const;

 private:
  std::string by_, zone_, region_;
};

}  // namespace zq
