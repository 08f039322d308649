#include "controller/systems/kubernetes/label_index.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <set>

#include "controller/systems/common/json.h"

namespace zq::kubernetes {

void LabelIndex::add(std::size_t item, LabelMap labels) {
  for (const auto& label : labels) by_label_[label].push_back(entries_.size());
  entries_.emplace_back(item, std::move(labels));
}

std::vector<std::size_t> LabelIndex::selected_by(const nlohmann::json* selector) const {
  if (selector == nullptr) return {};
  // Each requirement for certain values rules most entries out, and the strictest one gives the candidates.
  std::vector<std::pair<std::string, nlohmann::json>> required;
  for (const auto& [key, value] : json_texts(*selector, {"matchLabels"}))
    required.emplace_back(key, nlohmann::json::array({value}));
  for (const nlohmann::json& expression : json_list(*selector, {"matchExpressions"})) {
    if (text_at(expression, {"operator"}) == "In")
      required.emplace_back(text_at(expression, {"key"}), json_list(expression, {"values"}));
  }
  std::vector<const std::vector<std::size_t>*> candidates;
  std::optional<std::size_t> fewest;
  for (const auto& [key, values] : required) {
    std::vector<const std::vector<std::size_t>*> lists;
    std::size_t count = 0;
    for (const nlohmann::json& value : values) {
      if (const auto found = by_label_.find({key, text_at(value, {})}); found != by_label_.end())
        count += lists.emplace_back(&found->second)->size();
    }
    if (fewest && count >= *fewest) continue;
    fewest = count;
    candidates = std::move(lists);
  }
  std::set<std::size_t> items;
  const auto try_entry = [&](std::size_t at) {
    if (selects(selector, entries_[at].second)) items.insert(entries_[at].first);
  };
  if (!fewest) std::ranges::for_each(std::views::iota(0UZ, entries_.size()), try_entry);
  for (const std::vector<std::size_t>* const list : candidates) std::ranges::for_each(*list, try_entry);
  return {items.begin(), items.end()};
}

}  // namespace zq::kubernetes
