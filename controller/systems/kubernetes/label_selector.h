// Kubernetes' label selectors, in their three forms.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq::kubernetes {

using LabelMap = std::map<std::string, std::string>;

// Returns whether the labels meet every entry of a list such as matchExpressions.
[[nodiscard]] bool meets_all(const LabelMap& labels, const nlohmann::json& expressions);

// Returns whether the labels match an object with matchLabels and matchExpressions. As in Kubernetes, an empty object
// matches all labels, and null matches none.
[[nodiscard]] bool selects(const nlohmann::json* selector, const LabelMap& labels);

// Turns kubectl's form, such as "app=web,tier in (a, b),!test", into such an object. Fails with kInput.
Result<nlohmann::json> parse_label_selector(std::string_view text);

}  // namespace zq::kubernetes
