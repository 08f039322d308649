#include "controller/cli/variants/order.h"

#include <algorithm>
#include <ranges>

namespace zq {

VariantOrder::VariantOrder(std::size_t experiments, std::size_t variants, std::size_t repeat)
    : progress_(experiments, std::vector<Progress>(variants)), variants_(variants), repeat_(repeat) {}

std::optional<VariantOrder::Turn> VariantOrder::next() const {
  for (std::size_t round = 0; round < repeat_; ++round) {
    for (std::size_t experiment = 0; experiment < progress_.size(); ++experiment) {
      if (is_abandoned(experiment)) continue;
      for (std::size_t i = 0; i < variants_; ++i) {
        const std::size_t variant = round % 2 == 0 ? i : variants_ - 1 - i;
        if (progress_[experiment][variant].counted == round) return Turn{experiment, variant};
      }
    }
  }
  return std::nullopt;
}

void VariantOrder::add(Turn turn, bool counts, Nanos took) {
  Progress& progress = progress_[turn.experiment][turn.variant];
  progress.counted += counts ? 1 : 0;
  progress.tries = counts ? 0 : progress.tries + 1;
  progress.spent += took;
}

bool VariantOrder::is_abandoned(std::size_t experiment) const {
  return std::ranges::count(progress_[experiment], kMostTries, &Progress::tries) > 0;
}

std::size_t VariantOrder::requested() const { return progress_.size() * variants_ * repeat_; }

std::size_t VariantOrder::done() const {
  std::size_t runs = 0;
  for (const Progress& progress : std::views::join(progress_)) runs += std::min(progress.counted, repeat_);
  return runs;
}

std::optional<Nanos> VariantOrder::time_left() const {
  Progress all;
  for (const Progress& progress : std::views::join(progress_)) {
    all.counted += progress.counted;
    all.spent += progress.spent;
  }
  if (all.counted == 0) return std::nullopt;
  Nanos left{};
  for (std::size_t experiment = 0; experiment < progress_.size(); ++experiment) {
    for (const Progress& progress : progress_[experiment]) {
      if (is_abandoned(experiment) || progress.counted >= repeat_) continue;
      const Progress& sample = progress.counted > 0 ? progress : all;
      const Nanos each = sample.spent / static_cast<Nanos::rep>(sample.counted);
      left += each * static_cast<Nanos::rep>(repeat_ - progress.counted);
    }
  }
  return left;
}

}  // namespace zq
