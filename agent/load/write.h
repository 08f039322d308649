// The write workload: unique values written one after the other into a replicated store, and read
// back afterwards. An acknowledged write that is not there any more was lost. Its report is
// {"attempted","acknowledged","failed","acknowledged_in_last_s","latency_ms" (median of those, null
// without any),"last_error","first_ack_mono_ns","last_ack_mono_ns","read_back"}; after reading back
// also {"lost","lost_keys","unexpected","cleaned"}.
#pragma once

#include <poll.h>

#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <unordered_map>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/load/workload.h"
#include "agent/os/names.h"

namespace zq {

// The store that is written to. One thread; every call ends within the time-out given at opening,
// or soon after a stop was requested.
class WriteTarget {
 public:
  WriteTarget() = default;
  virtual ~WriteTarget() = default;
  WriteTarget(const WriteTarget&) = delete;
  WriteTarget& operator=(const WriteTarget&) = delete;

  // `name` is appended to the prefix. Success only if the store said that the value is written; any
  // error leaves open whether it was.
  virtual Status put(const std::string& name, const std::string& value) = 0;
  // Everything under the prefix whose name begins with `start`, name -> value, as the store's
  // majority has it now.
  virtual Result<std::unordered_map<std::string, std::string>> read(const std::string& start) = 0;
  // Removes everything under the prefix whose name begins with `start`.
  virtual Status clean(const std::string& start) = 0;
  // The prefixes "ROOT/A/B/" under which there is something; `root` ends with '/'. Those whose values have gone by
  // themselves may be missing.
  virtual Result<std::set<std::string>> prefixes(const std::string& root) = 0;
};

struct WriteTargetOptions {
  std::string endpoint;
  PinnedNames names = {};  // that are not to be looked up
  std::string prefix;
  Nanos timeout;  // of one operation
  std::stop_token stop;
  zonequake::HttpProbe access = {};  // as in WriteOptions
};

// Values that nobody has removed within this time go by themselves, where a store can do that. Longer than any run
// writes: one that outlives it does not tell what was lost.
inline constexpr auto kKeptFor = std::chrono::hours(24);

// Longest wait of a target before it looks at `stop` again.
inline constexpr Nanos kStopCheck = std::chrono::milliseconds(100);
// Returns when one of the sockets is ready; fails when the time is up or a stop was requested.
Status wait_for(std::vector<pollfd>& sockets, MonoTime deadline, const std::stop_token& stop,
                const char* store);

// "ROOT/A/B/" of a name "ROOT/A/B/C", as WriteTarget::prefixes() tells it; empty where it has not so many parts.
[[nodiscard]] std::string prefix_below(const std::string& root, const std::string& name);

// A kind of store, in a file of its own.
struct WriteStore {
  const char* name;  // as kinds of systems are called
  const char* endpoint_help;
  Result<std::unique_ptr<WriteTarget>> (*open)(WriteTargetOptions options);
};
extern const WriteStore kEtcdStore, kPatroniStore, kRedisSentinelStore, kZooKeeperStore;

struct WriteOptions {
  std::string store;  // WriteStore::name
  std::string endpoint;
  PinnedNames names = {};  // that are not to be looked up
  std::string prefix;      // "/zonequake/RUN/NODE/", of nobody else
  Nanos interval = std::chrono::seconds(1);
  Nanos timeout = std::chrono::seconds(1);  // of one write
  // For stores that speak HTTP: the headers and certificates of every request.
  zonequake::HttpProbe access = {};
};

// Removes everything that workloads have written below `prefix` ("/zonequake/"), whoever they were. Returns the
// prefixes that were cleaned.
Result<std::vector<std::string>> sweep_writes(const WriteOptions& options);

// Writes until it is told to read back or to end, and then removes all that was written under the prefix; also what
// earlier workloads with such a prefix, "/ROOT/ANY/SAME/", have left when everybody died.
// kInput when the store, the endpoint or the prefix cannot be right.
Result<std::unique_ptr<RunningWorkload>> start_write(const WriteOptions& options);

// "etcd (http://...), ...", for messages and help.
[[nodiscard]] std::string write_stores();

}  // namespace zq
