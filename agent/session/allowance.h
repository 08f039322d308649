// Observers share an allowance of the agent's descriptors, threads and memory, so that enough is left to heal and to
// serve operators.
#pragma once

#include <atomic>
#include <cstddef>

#include "agent.pb.h"
#include "agent/base/error.h"

namespace zq {

// Any thread may call. The unit is a descriptor; all together get 4,096, or a quarter of what the process may open.
class Allowance {
 public:
  // What one call has of it, until this is destroyed. One thread at a time.
  class Share {
   public:
    explicit Share(Allowance& of) : of_(of) {}
    ~Share() { of_.taken_ -= size_; }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // Grows to what a call with these probes needs. kRefused when too little is left.
    Status cover(const zonequake::ProbeSet& probes = zonequake::ProbeSet::default_instance());

   private:
    Allowance& of_;
    std::size_t size_ = 0;
  };

 private:
  std::atomic<std::size_t> taken_{0};
};

}  // namespace zq
