#include "controller/run/services/earlier_writes.h"

#include <iterator>
#include <utility>

namespace zq {

void EarlierWrites::forget_all_but_last(MonoTime cutoff) {
  while (writes_.size() > kCount && std::next(writes_.begin(), kCount)->first <= cutoff) writes_.erase(writes_.begin());
}

void EarlierWrites::offer(const ServiceWrite& write, const zonequake::ServiceReport::Write& reported,
                          MonoTime earliest_cutoff) {
  if (are_chosen_ || reported.values().empty()) return;
  writes_.emplace(mono_from_ns(write.until_mono_ns), Write{write, reported.step(), reported.values()});
  forget_all_but_last(earliest_cutoff);
}

void EarlierWrites::choose(MonoTime cutoff, std::vector<ServiceWrite>& changed) {
  are_chosen_ = true;
  writes_.erase(writes_.upper_bound(cutoff), writes_.end());
  forget_all_but_last(cutoff);
  for (auto& [at, write] : writes_) {
    write.record.reach = WriteReach::kUnread;
    changed.push_back(write.record);
  }
}

void EarlierWrites::describe(zonequake::ServiceClient::EarlierWrites& earlier) const {
  for (const auto& [at, write] : writes_) {
    zonequake::ServiceReport::Write& added = *earlier.add_writes();
    added.set_step(write.step);
    added.set_values(write.values);
  }
}

void EarlierWrites::follow(const zonequake::ServiceReport::ReadBack& reported, std::vector<ServiceWrite>& changed) {
  if (!are_chosen_ || std::cmp_not_equal(reported.earlier_size(), writes_.size())) return;
  int index = 0;
  for (auto& [at, write] : writes_) {
    const int seen = reported.earlier(index++);
    // A client that has restarted reports all as unread.
    if (seen == zonequake::ServiceReport::ReadBack::UNREAD || !zonequake::ServiceReport::ReadBack::Reach_IsValid(seen))
      continue;
    const auto reach = static_cast<WriteReach>(seen);
    if (std::exchange(write.record.reach, reach) != reach) changed.push_back(write.record);
  }
}

void EarlierWrites::replace(ServiceWrite& write) {
  if (!are_chosen_) return;
  for (auto& [at, chosen] : writes_) {
    if (chosen.record.unique != write.unique || chosen.record.step != write.step) continue;
    write.reach = chosen.record.reach;
    chosen.record = write;
  }
}

}  // namespace zq
