// The interface between the write client (write.h) and the drivers of stores, and the helpers that those share.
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
#include "agent/base/operation.h"
#include "agent/base/store_protocol.h"
#include "agent/base/time.h"
#include "agent/os/names.h"
#include "agent/query/http.h"

namespace zq {

class RedisSlotMap;

using StoredValues = std::unordered_map<std::string, std::string>;  // by name

inline constexpr const char* kNameStart = "w-";  // of all keys of a client, after its prefix

// A client of one store. Not thread-safe. Every call returns within the timeout given at opening, or soon after a stop
// request. kRefused means that an operation certainly had no effect, and kInternal that the client itself is broken.
class WriteTarget {
 public:
  WriteTarget() = default;
  virtual ~WriteTarget() = default;
  WriteTarget(const WriteTarget&) = delete;
  WriteTarget& operator=(const WriteTarget&) = delete;

  // Performs an operation on the key prefix plus its key, and fills in the results: the value of a read or an event,
  // the revision, the session and the granted lease. A kEvent gets no revision if none is waiting. A built-in client
  // may assume that ClientKind::kWrites writes only new keys.
  virtual Status perform(Operation& operation) {
    return fail(ErrorCode::kInternal, "it has no operation '{}'", to_string(operation.kind));
  }
  [[nodiscard]] virtual bool has_cas() const { return false; }
  // Returns the names and values under the prefix whose name begins with `start`, as the store's quorum has them.
  virtual Result<StoredValues> read(const std::string& /*start*/) { return only_single_keys(); }
  // Like read(), but from the data of the member on this node, which may lag. A client that talks only to that member
  // needs no other request.
  virtual Result<StoredValues> read_own_copy(const std::string& start) { return read(start); }
  // Removes every value under the client's key prefix whose name begins with `start`.
  virtual Status clean(const std::string& /*start*/) { return only_single_keys(); }
  // Returns the key prefixes two levels below `root` that hold data, such as "/zonequake/NODE/RUN/" for "/zonequake/".
  // `root` ends with '/'. Prefixes whose values expire by themselves may be missing.
  virtual Result<std::set<std::string>> prefixes(const std::string& /*root*/) { return only_single_keys(); }

 private:
  // The client of a service needs no more.
  static std::unexpected<Error> only_single_keys() {
    return fail(ErrorCode::kInternal, "it works on single keys only");
  }
};

struct WriteTargetOptions {
  std::string endpoint;
  PinnedNames names = {};  // addresses to use instead of DNS
  std::string prefix;
  Nanos timeout;  // of one operation
  std::stop_token stop;
  zonequake::LoadClient given = {};  // as in WriteOptions, like the next one
  std::shared_ptr<std::set<std::string>> written = {};
  std::string owner = prefix;                // the prefix of the client that writes; another one for shared keys
  std::shared_ptr<RedisSlotMap> slots = {};  // of all targets of one service; may be null
};

// The time to live of written values, in stores that support expiry. A client that runs longer than this does not
// report lost writes.
inline constexpr auto kKeptFor = std::chrono::hours(24);

// The lease that clients request for a lock, which is short enough to expire during most faults, and their pace.
inline constexpr Nanos kRequestedLease = std::chrono::seconds(3), kRenewEach = std::chrono::milliseconds(500);

// The longest time that a store's client blocks before it checks for a stop request again.
inline constexpr Nanos kStopCheck = std::chrono::milliseconds(100);
// Returns when one of the sockets is ready; fails when the time is up or a stop was requested.
Status wait_for(std::vector<pollfd>& sockets, MonoTime deadline, const std::stop_token& stop, const char* store);
// Sends an HTTP request and returns the response, whatever its status. Fails without a response. Pass `kept` only for
// a request that may take effect twice: libcurl silently sends it again if a reused connection breaks.
Result<QueryResult> http_exchange(HttpClient& client, const zonequake::HttpQuery& request, MonoTime deadline,
                                  const std::stop_token& stop, KeptConnection* kept = nullptr);

// Returns "ROOT/A/B/" for the name "ROOT/A/B/C", or an empty string if the name has too few components.
[[nodiscard]] std::string prefix_below(const std::string& root, const std::string& name);

// Returns the name of the table in which a store of SQL keeps the keys of that prefix.
[[nodiscard]] std::string table_for_prefix(const std::string& prefix);

// Describes one kind of store. Each kind is implemented in its own file.
struct WriteStore {
  const char* name;  // the system's `kind` in a cluster file, or the scheme of a service's URL
  const char* endpoint_help;
  Result<std::unique_ptr<WriteTarget>> (*open)(WriteTargetOptions options);
};
extern const WriteStore kEtcdStore, kPatroniStore, kRedisSentinelStore, kZooKeeperStore;
// MySQL, and Redis without sentinels, for services. Their clients support only perform().
extern const WriteStore kMysqlStore, kRedisServerStore;
// Returns the store behind a service's URL; see StoreUrl.
[[nodiscard]] const WriteStore& store_of_protocol(StoreProtocol protocol);

}  // namespace zq
