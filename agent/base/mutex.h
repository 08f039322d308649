// Mutex is std::mutex with the attributes that libstdc++ omits, so that clang's -Wthread-safety checks that guarded
// data is only used under its lock: https://clang.llvm.org/docs/ThreadSafetyAnalysis.html.
// absl::Mutex has them too, but ThreadSanitizer cannot see the locks of Debian's uninstrumented Abseil.
#pragma once

#include <mutex>

#ifdef __clang__
#define ZQ_LOCK_ATTRIBUTE(attribute) __attribute__((attribute))
#else
#define ZQ_LOCK_ATTRIBUTE(attribute)
#endif

// Follows the name of a member or a global variable that may only be used while `mutex` is held.
#define ZQ_GUARDED_BY(mutex) ZQ_LOCK_ATTRIBUTE(guarded_by(mutex))
// Follows the parameters of a function whose caller holds the mutexes. The analysis takes a lambda for a separate
// function, so the predicate of a condition variable needs it too.
#define ZQ_REQUIRES(...) ZQ_LOCK_ATTRIBUTE(requires_capability(__VA_ARGS__))

namespace zq {

// Is locked with a MutexLock.
class ZQ_LOCK_ATTRIBUTE(capability("mutex")) Mutex {
 public:
  // Locks the mutex if it is free. The caller then passes it to a MutexLock with std::adopt_lock.
  [[nodiscard]] bool try_lock() ZQ_LOCK_ATTRIBUTE(try_acquire_capability(true)) { return mutex_.try_lock(); }

 private:
  friend class MutexLock;
  std::mutex mutex_;
};

// Holds a Mutex until the end of its scope. std::condition_variable and std::condition_variable_any can wait with it.
class ZQ_LOCK_ATTRIBUTE(scoped_lockable) MutexLock : public std::unique_lock<std::mutex> {
 public:
  explicit MutexLock(Mutex& mutex) ZQ_LOCK_ATTRIBUTE(acquire_capability(mutex)) : unique_lock(mutex.mutex_) {}
  MutexLock(Mutex& mutex, std::adopt_lock_t adopt) ZQ_REQUIRES(mutex) : unique_lock(mutex.mutex_, adopt) {}
  // Holds `queue` while it waits. If all threads do so, one that releases `mutex` only briefly cannot starve others.
  MutexLock(Mutex& mutex, Mutex& queue) ZQ_LOCK_ATTRIBUTE(acquire_capability(mutex))
      : unique_lock(mutex.mutex_, std::defer_lock) {
    const std::lock_guard waiting(queue.mutex_);
    unique_lock::lock();
  }
  ~MutexLock() ZQ_LOCK_ATTRIBUTE(release_capability()) = default;

  void lock() ZQ_LOCK_ATTRIBUTE(acquire_capability()) { unique_lock::lock(); }
  void unlock() ZQ_LOCK_ATTRIBUTE(release_capability()) { unique_lock::unlock(); }
};

}  // namespace zq
