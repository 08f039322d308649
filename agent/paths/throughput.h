// Measures TCP goodput between agents, over the network in which faults are injected. The receiver ignores the first
// third of the time, which covers TCP slow start and a queue's initial burst, and counts the bytes of the rest.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct Goodput {
  std::uint64_t bytes = 0;  // payload received during `took`
  Nanos took{};
};

// Sends and receives one node's throughput tests, from the node's preparation for a run until stop(). Thread-safe.
class Throughput {
 public:
  static constexpr Nanos kShortest = std::chrono::milliseconds(100);
  static constexpr Nanos kLongest = std::chrono::seconds(60);

  // Listens on `port` at every address in `own`, or nowhere if the port is 0. Uses the calling thread's network
  // namespace, also for measure(). Returns kRefused if an address is not local or the port is in use.
  static Result<std::unique_ptr<Throughput>> start(const std::string& run, const std::vector<IpAddress>& own,
                                                   std::uint16_t port);
  ~Throughput();  // calls stop()
  Throughput(const Throughput&) = delete;
  Throughput& operator=(const Throughput&) = delete;

  // Sends data to the agent at `peer` for `length`. Returns kRefused if the node lacks the peer's IP family or already
  // measures that peer, kTimeout or kUnavailable if the peer does not respond, and kCancelled after cancel() or stop().
  Result<Goodput> measure(const IpAddress& peer, Nanos length);

  // Cancels running measurements and waits until they have ended.
  void cancel();
  // Cancels running measurements and rejects new ones.
  void stop();

 private:
  Throughput(std::uint64_t run, std::vector<IpAddress> own, std::uint16_t port, UniqueFd stopped, UniqueFd cancelled);
  Result<Goodput> send_to(const IpAddress& peer, const IpAddress& from, Nanos length) const;
  void accept_all();

  const std::uint64_t run_;
  const std::vector<IpAddress> own_;
  const std::uint16_t port_;
  const UniqueFd stopped_;    // eventfd, for the accepting thread
  const UniqueFd cancelled_;  // eventfd, for the threads in measure()
  UniqueFd netns_;
  std::vector<UniqueFd> listeners_;
  Mutex mutex_;
  std::condition_variable idle_;
  std::set<IpAddress> under_way_ ZQ_GUARDED_BY(mutex_);
  bool ended_ ZQ_GUARDED_BY(mutex_) = false;
  Thread thread_;
};

}  // namespace zq
