// Writes to ZooKeeper, one znode per value. The client library runs callbacks on its own threads, and every call here
// waits for them with a deadline.
#include <fmt/format.h>
#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <optional>
#include <vector>

#include "agent/base/mutex.h"
#include "agent/base/url.h"
#include "agent/load/write_target.h"
#include "agent/os/unique_fd.h"
#include "agent/query/login.h"

namespace zq {
namespace {

// The session timeout; the server may raise it. The client drops a silent server after two thirds of it, so a short
// timeout makes the client reconnect sooner after a partition.
constexpr int kSessionMs = 4000;
constexpr std::size_t kInFlight = 128;  // concurrent reads or deletes

struct ZookeeperReply {
  int code = ZSYSTEMERROR;
  std::string value{};
  std::vector<std::string> children{};
  Stat stat{};
};

// A future reply. It is shared with the library, because it may arrive after the caller has timed out.
class PendingReply {
 public:
  void set(ZookeeperReply reply) {
    const MutexLock lock(mutex_);
    reply_ = std::move(reply);
    arrived_.notify_all();
  }
  // Returns the reply, or nullopt at the deadline or on a stop request.
  std::optional<ZookeeperReply> wait(MonoTime deadline, const std::stop_token& stop) {
    MutexLock lock(mutex_);
    arrived_.wait_until(lock, stop, deadline, [this]() ZQ_REQUIRES(mutex_) { return reply_.has_value(); });
    return reply_;
  }

 private:
  Mutex mutex_;
  std::condition_variable_any arrived_;
  std::optional<ZookeeperReply> reply_ ZQ_GUARDED_BY(mutex_);
};

// Each call hands the library one heap-allocated reference, which its completion takes back.
using PendingRef = std::shared_ptr<PendingReply>;

void complete(const void* data, ZookeeperReply reply) {
  const std::unique_ptr<PendingRef> ref(static_cast<PendingRef*>(const_cast<void*>(data)));
  (*ref)->set(std::move(reply));
}
void on_void(int code, const void* data) { complete(data, {.code = code}); }
void on_string(int code, const char*, const void* data) { complete(data, {.code = code}); }
void on_data(int code, const char* value, int length, const Stat* stat, const void* data) {
  ZookeeperReply reply{.code = code, .stat = code == ZOK ? *stat : Stat{}};
  if (code == ZOK && length > 0) reply.value.assign(value, static_cast<std::size_t>(length));
  complete(data, std::move(reply));
}
void on_stat(int code, const Stat* stat, const void* data) { on_data(code, "", 0, stat, data); }
void on_children(int code, const String_vector* names, const void* data) {
  ZookeeperReply reply{.code = code};
  if (code == ZOK) reply.children.assign(names->data, names->data + names->count);
  complete(data, std::move(reply));
}

// The session's state, as the library reports it.
struct Session {
  Mutex mutex;
  std::condition_variable_any changed;
  bool connected ZQ_GUARDED_BY(mutex) = false;
  std::atomic<bool> is_watching = false;  // a watch is set and has not fired
};

void on_session(zhandle_t*, int type, int state, const char*, void* context) {
  auto& session = *static_cast<Session*>(context);
  if (type != ZOO_SESSION_EVENT) {
    session.is_watching = false;
    return;
  }
  const MutexLock lock(session.mutex);
  session.connected = state == ZOO_CONNECTED_STATE;
  session.changed.notify_all();
}

void ignore_log(const char*) {}

std::unexpected<Error> fail_code(int code) {
  return fail(code == ZNONODE ? ErrorCode::kNotFound : ErrorCode::kUnavailable, "ZooKeeper: {}", zerror(code));
}

class ZooKeeperTarget : public WriteTarget {
 public:
  // `servers` is the library's connection string, with host names replaced by the addresses resolved before the fault.
  ZooKeeperTarget(WriteTargetOptions options, std::string servers)
      : options_(std::move(options)), servers_(std::move(servers)) {
    while (options_.prefix.ends_with('/')) options_.prefix.pop_back();
  }
  ~ZooKeeperTarget() override { close(); }

  Status perform(Operation& operation) override {
    const MonoTime deadline = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(connect(deadline));
    operation.session = sessions_;
    const std::string path = path_of(operation.key);
    if (operation.kind == OperationKind::kDelete) return delete_key(path).transform([](const auto&) {});
    if (operation.kind == OperationKind::kEvent) return next_event(path, operation);
    if (operation.kind == OperationKind::kRead) {
      // A server that lags would make an expiry look late.
      if (operation.client == ClientKind::kLeases) ZQ_RETURN_IF_ERROR(catch_up());
      ZQ_TRY(const ZookeeperReply reply, get(path, false));
      if (reply.code == ZOK) operation.value = reply.value;
      return {};
    }
    if (operation.kind != OperationKind::kWrite) return use_lock(path, operation, deadline);
    if (operation.client == ClientKind::kWrites) return create_key(path, *operation.value, deadline, ZOO_PERSISTENT);
    ZQ_TRY(const ZookeeperReply reply, set(path, *operation.value));
    if (reply.code == ZNONODE) return create_key(path, *operation.value, deadline, ZOO_PERSISTENT);
    operation.revision = reply.stat.mzxid;
    return {};
  }

  Result<StoredValues> read(const std::string& start) override {
    StoredValues found;
    ZQ_TRY(const std::vector<std::string> names, list(start));
    const auto get = [this](const std::string& name, PendingRef* ref) {
      return zoo_aget(handle_.get(), path_of(name).c_str(), 0, on_data, ref);
    };
    ZQ_RETURN_IF_ERROR(for_all(names, get, [&found](const std::string& name, ZookeeperReply& reply) {
      if (reply.code == ZOK) found[name] = std::move(reply.value);
    }));
    return found;
  }

  Status clean(const std::string& start) override {
    ZQ_TRY(const std::vector<std::string> names, list(start));
    const auto remove = [this](const std::string& name, PendingRef* ref) {
      return zoo_adelete(handle_.get(), path_of(name).c_str(), -1, on_void, ref);
    };
    ZQ_RETURN_IF_ERROR(for_all(names, remove, [](const std::string&, const ZookeeperReply&) {}));
    // Delete the parent znodes too, as long as they are empty.
    parents_made_ = false;
    for (std::string path = options_.prefix; !path.empty(); path.resize(path.rfind('/'))) {
      const auto reply = delete_key(path);
      if (!reply || reply->code != ZOK) break;
    }
    return {};
  }

  Result<std::set<std::string>> prefixes(const std::string& root) override {
    ZQ_RETURN_IF_ERROR(connect(mono_now() + options_.timeout));
    std::set<std::string> found;
    const std::string top = root.substr(0, root.size() - 1);
    ZQ_TRY(const std::vector<std::string> nodes, children(top));
    for (const std::string& node : nodes) {
      ZQ_TRY(const std::vector<std::string> runs, children(root + node));
      for (const std::string& run : runs) found.insert(root + node + "/" + run + "/");
    }
    return found;
  }

 private:
  [[nodiscard]] std::string path_of(const std::string& name) const { return options_.prefix + "/" + name; }

  // Makes a call whose reply must be ZOK or ZNONODE.
  template <class Start>
  Result<ZookeeperReply> call_on_key(const Start& start) {
    ZQ_TRY(ZookeeperReply reply, call(start));
    if (reply.code != ZOK && reply.code != ZNONODE) return fail_code(reply.code);
    return reply;
  }

  Result<ZookeeperReply> get(const std::string& path, bool watch) {
    return call_on_key(
        [&](PendingRef* ref) { return zoo_aget(handle_.get(), path.c_str(), watch ? 1 : 0, on_data, ref); });
  }

  Result<ZookeeperReply> set(const std::string& path, const std::string& value) {
    return call_on_key([&](PendingRef* ref) {
      return zoo_aset(handle_.get(), path.c_str(), value.data(), static_cast<int>(value.size()), -1, on_stat, ref);
    });
  }

  Result<ZookeeperReply> delete_key(const std::string& path) {
    return call_on_key([&](PendingRef* ref) { return zoo_adelete(handle_.get(), path.c_str(), -1, on_void, ref); });
  }

  // Waits until the server has what its leader has committed.
  Status catch_up() {
    ZQ_TRY(const ZookeeperReply caught_up,
           call([this](PendingRef* ref) { return zoo_async(handle_.get(), options_.prefix.c_str(), on_string, ref); }));
    if (caught_up.code != ZOK) return fail_code(caught_up.code);
    return {};
  }

  // A watch fires once and carries no value, so the event is what the read that sets the next watch returns.
  Status next_event(const std::string& path, Operation& operation) {
    if (session_.is_watching.exchange(true)) return {};
    const auto reply = get(path, true);
    if (!reply || reply->code != ZOK) {
      session_.is_watching = false;
    } else if (std::exchange(watched_zxid_, reply->stat.mzxid) != reply->stat.mzxid) {
      operation.value = reply->value;
      operation.revision = reply->stat.mzxid;
    }
    return reply.transform([](const auto&) {});
  }

  // The lock is an ephemeral znode. A follower reports a session's activity to the leader only with its next ping, so
  // the client relies on half of the session timeout.
  Status use_lock(const std::string& path, Operation& operation, MonoTime deadline) {
    operation.lease_ns = Nanos(std::chrono::milliseconds(zoo_recv_timeout(handle_.get()))).count() / 2;
    if (operation.kind == OperationKind::kLock) {
      Status created = create_key(path, *operation.value, deadline, ZOO_EPHEMERAL);
      if (!created && created.error().code == ErrorCode::kExists) created.error().code = ErrorCode::kRefused;
      return created;
    }
    ZQ_TRY(ZookeeperReply reply, get(path, false));
    if (reply.stat.ephemeralOwner == zoo_client_id(handle_.get())->client_id) {
      // Only a write proves that the leader still knows the session.
      ZQ_TRY(reply, operation.kind == OperationKind::kRenew ? set(path, *operation.value) : delete_key(path));
      if (reply.code == ZOK) return {};
    }
    return fail(ErrorCode::kRefused, "this session does not have the lock");
  }

  Status create_key(const std::string& path, const std::string& value, MonoTime deadline, int mode) {
    if (!parents_made_) ZQ_RETURN_IF_ERROR(make_parents(deadline));
    Status created = create(path, value, deadline, mode);
    if (!created && created.error().code == ErrorCode::kNotFound) parents_made_ = false;
    return created;
  }

  // Waits for a session, and creates a new one if the old one has expired. Without a session no request is queued,
  // because the library would send it at an unknown time after reconnecting.
  Status connect(MonoTime deadline) {
    if (handle_ && is_unrecoverable(handle_.get()) == ZINVALIDSTATE) close();
    if (!handle_) {
      on_session(nullptr, ZOO_SESSION_EVENT, ZOO_CONNECTING_STATE, "", &session_);
      session_.is_watching = false;
      ++sessions_;
      zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
      zoo_deterministic_conn_order(1);  // try the addresses in the given order
      handle_.reset(zookeeper_init2(servers_.c_str(), on_session, kSessionMs, nullptr, &session_, 0, ignore_log));
      if (!handle_) return fail_errno(errno, fmt::format("cannot open a ZooKeeper session with {}", options_.endpoint));
      ZQ_RETURN_IF_ERROR(log_in());
    }
    MutexLock lock(session_.mutex);
    if (session_.changed.wait_until(lock, options_.stop, deadline,
                                    [this]() ZQ_REQUIRES(session_.mutex) { return session_.connected; }))
      return {};
    return fail(ErrorCode::kUnavailable, "cannot connect to ZooKeeper at {}", options_.endpoint);
  }

  // zookeeper_close() can end the thread that runs completions before it has queued those of the pending calls, which
  // then leak. Calls complete in order, and at the latest when the library drops a silent server.
  void close() {
    if (last_call_) last_call_->wait(mono_now() + std::chrono::milliseconds(kSessionMs), {});
    handle_.reset();
  }

  // The library repeats the login on each connection. Debian builds it without SASL, which leaves the scheme "digest".
  Status log_in() {
    const std::string user = from_environment(kUserVariable);
    if (user.empty()) return {};
    const std::string login = user + ":" + from_environment(kPasswordVariable);
    const int code =
        zoo_add_auth(handle_.get(), "digest", login.data(), static_cast<int>(login.size()), nullptr, nullptr);
    if (code == ZOK) return {};
    return fail_code(code);
  }

  // Starts an asynchronous call of the ZooKeeper client library.
  template <class Start>
  PendingRef begin(const Start& start) {
    auto pending = std::make_shared<PendingReply>();
    auto ref = std::make_unique<PendingRef>(pending);
    const int code = start(ref.get());
    if (code == ZOK) {
      (void)ref.release();  // the completion callback owns it now
      last_call_ = pending;
    } else {
      pending->set({.code = code});
    }
    return pending;
  }

  Result<ZookeeperReply> end(PendingReply& pending, MonoTime deadline) {
    std::optional<ZookeeperReply> reply = pending.wait(deadline, options_.stop);
    if (reply) return std::move(*reply);
    if (options_.stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
    return fail(ErrorCode::kTimeout, "ZooKeeper did not respond in time");
  }

  template <class Start>
  Result<ZookeeperReply> call(const Start& start) {
    return end(*begin(start), mono_now() + options_.timeout);
  }

  Status create(const std::string& path, const std::string& value, MonoTime deadline, int mode) {
    const PendingRef pending = begin([&](PendingRef* ref) {
      return zoo_acreate(handle_.get(), path.c_str(), value.data(), static_cast<int>(value.size()),
                         &ZOO_OPEN_ACL_UNSAFE, mode, on_string, ref);
    });
    ZQ_TRY(const ZookeeperReply reply, end(*pending, deadline));
    if (reply.code == ZNODEEXISTS) return fail(ErrorCode::kExists, "{} exists already", path);
    if (reply.code != ZOK) return fail_code(reply.code);
    return {};
  }

  Status make_parents(MonoTime deadline) {
    for (std::size_t slash = 0; slash != std::string::npos;) {
      slash = options_.prefix.find('/', slash + 1);
      Status made = create(options_.prefix.substr(0, slash), "", deadline, ZOO_PERSISTENT);
      if (!made && made.error().code != ErrorCode::kExists) return made;
    }
    parents_made_ = true;
    return {};
  }

  // Returns the names of the znodes that begin with `start`, after syncing with the leader.
  Result<std::vector<std::string>> list(const std::string& start) {
    ZQ_RETURN_IF_ERROR(connect(mono_now() + options_.timeout));
    ZQ_RETURN_IF_ERROR(catch_up());
    ZQ_TRY(std::vector<std::string> names, children(options_.prefix));
    std::erase_if(names, [&start](const std::string& name) { return !name.starts_with(start); });
    return names;
  }

  // Returns an empty list if the znode does not exist.
  Result<std::vector<std::string>> children(const std::string& path) {
    ZQ_TRY(ZookeeperReply listed, call_on_key([&](PendingRef* ref) {
             return zoo_aget_children(handle_.get(), path.c_str(), 0, on_children, ref);
           }));
    return std::move(listed.children);
  }

  // Makes one call per name, up to kInFlight concurrently. A missing znode is not an error.
  template <class Start, class Done>
  Status for_all(const std::vector<std::string>& names, const Start& start, const Done& done) {
    std::deque<PendingRef> under_way;
    for (std::size_t next = 0, oldest = 0; oldest < names.size(); ++oldest) {
      for (; next < names.size() && under_way.size() < kInFlight; ++next)
        under_way.push_back(begin([&](PendingRef* ref) { return start(names[next], ref); }));
      ZQ_TRY(ZookeeperReply reply, end(*under_way.front(), mono_now() + options_.timeout));
      under_way.pop_front();
      if (reply.code != ZOK && reply.code != ZNONODE) return fail_code(reply.code);
      done(names[oldest], reply);
    }
    return {};
  }

  WriteTargetOptions options_;
  const std::string servers_;
  bool parents_made_ = false;
  std::uint64_t sessions_ = 0;
  std::int64_t watched_zxid_ = 0;  // of the last event
  PendingRef last_call_;
  Session session_;  // must outlive the ZooKeeper handle, whose threads use it
  std::unique_ptr<zhandle_t, FreedBy<zookeeper_close>> handle_;
};

// Returns the server list for the library: all addresses of the host, IPv6 without brackets.
std::string servers_at(const WriteTargetOptions& options) {
  const auto server = split_host_port(options.endpoint);
  if (!server) return options.endpoint;
  std::string servers;
  for (const IpAddress& address : options.names.addresses_of(server->host))
    servers += fmt::format("{}{}:{}", servers.empty() ? "" : ",", address.to_string(), server->port);
  return servers.empty() ? options.endpoint : servers;
}

Result<std::unique_ptr<WriteTarget>> open_zookeeper(WriteTargetOptions options) {
  if (options.endpoint.empty() || options.endpoint.find("://") != std::string::npos)
    return fail(ErrorCode::kInput, "the endpoint of ZooKeeper must be host:port, not '{}'", options.endpoint);
  if (options.prefix.find("//") != std::string::npos)
    return fail(ErrorCode::kInput, "the prefix '{}' has an empty component, which ZooKeeper rejects", options.prefix);
  std::string servers = servers_at(options);
  return std::make_unique<ZooKeeperTarget>(std::move(options), std::move(servers));
}

}  // namespace

const WriteStore kZooKeeperStore = {"zookeeper", "HOST:PORT", open_zookeeper};

}  // namespace zq
