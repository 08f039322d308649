// Exchanges the systems' members with the adapters, without waiting for them.
#pragma once

#include "controller/run/signals/adapter_queue.h"
#include "controller/run/signals/systems_view.h"

namespace zq {

class MemberLists {
 public:
  // Only jobs of the queue use `systems`. It must run none after this object is gone.
  MemberLists(const std::vector<SystemsView::System>* systems, AdapterQueue* queue)
      : systems_(systems), queue_(queue) {}

  // Returns the members that the system of this name lists. The list may be the one that an earlier call requested,
  // unless this one `waits`.
  [[nodiscard]] std::vector<Member> of(const std::string& system, bool waits);
  // Queues a call of Adapter::move_members().
  void relocate(const std::string& system, const std::vector<MemberPod>& pods);

 private:
  [[nodiscard]] Adapter& adapter_of(const std::string& system) const;

  const std::vector<SystemsView::System>* const systems_;
  AdapterQueue* const queue_;
  Mutex mutex_;
  std::map<std::string, std::vector<Member>> listed_ ZQ_GUARDED_BY(mutex_);  // by system
};

}  // namespace zq
