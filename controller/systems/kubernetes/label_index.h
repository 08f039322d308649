// Finds what a label selector matches without trying every object, which would take quadratic time in a large
// namespace.
#pragma once

#include <vector>

#include "controller/systems/kubernetes/label_selector.h"

namespace zq::kubernetes {

class LabelIndex {
 public:
  // Several calls may have the same `item`, which then has each of these sets of labels.
  void add(std::size_t item, LabelMap labels);

  // Returns the items with labels that the selector selects(), in ascending order.
  [[nodiscard]] std::vector<std::size_t> selected_by(const nlohmann::json* selector) const;

 private:
  std::vector<std::pair<std::size_t, LabelMap>> entries_;
  std::map<std::pair<std::string, std::string>, std::vector<std::size_t>> by_label_;  // positions in entries_
};

}  // namespace zq::kubernetes
