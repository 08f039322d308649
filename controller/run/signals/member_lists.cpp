#include "controller/run/signals/member_lists.h"

#include <algorithm>

namespace zq {

Adapter& MemberLists::adapter_of(const std::string& system) const {
  return *std::ranges::find(*systems_, system, &SystemsView::System::name)->adapter;
}

std::vector<Member> MemberLists::of(const std::string& system, bool waits) {
  queue_->post([this, system] {
    auto listed = redact_members(adapter_of(system).members());
    const MutexLock lock(mutex_);
    if (!listed.empty()) listed_[system].swap(listed);  // a system without a quorum may list none
  });
  if (waits) queue_->catch_up();
  const MutexLock lock(mutex_);
  return listed_[system];
}

void MemberLists::relocate(const std::string& system, const std::vector<MemberPod>& pods) {
  queue_->post([this, system, pods] { adapter_of(system).move_members(pods); });
}

}  // namespace zq
