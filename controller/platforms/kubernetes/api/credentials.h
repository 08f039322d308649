// The credentials of a kubeconfig's context, which renew themselves.
#pragma once

#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <stop_token>

#include "agent.pb.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"
#include "controller/platforms/kubernetes/api/kubeconfig.h"

namespace zq::kubernetes {

// Thread-safe. A thread rereads a token file, or runs an exec plugin again before its result expires, so that no caller
// waits for either. If that fails, the previous credentials stay in use and the thread tries again.
class Credentials {
 public:
  // Reads the token file or runs the plugin for the first time. Fails with kInput.
  static Result<std::shared_ptr<const Credentials>> make(Context context) { return log_in(std::move(context), {}); }
  // Like make(). A stop request ends the plugin.
  static Result<std::shared_ptr<const Credentials>> log_in(Context context, const std::stop_token& stop);
  // Returns an ExecCredential or a TokenRequest, whose `status` has the same form.
  using Issuer = std::function<Result<nlohmann::json>()>;
  // Makes credentials for the server of `context` that have nothing of its identity. Fails like `issuer`.
  static Result<std::shared_ptr<const Credentials>> from_issuer(Context context, Issuer issuer);

  [[nodiscard]] const Context& context() const { return context_; }
  [[nodiscard]] ClientIdentity current() const;
  // Adds the current token or client certificate, the TLS settings and the proxy to the request.
  void attach(zonequake::HttpQuery& request) const;
  // Returns a number that grows whenever attach() starts to add something else.
  [[nodiscard]] std::uint64_t revision() const;

 private:
  explicit Credentials(Context context, Issuer issuer = {})
      : context_(std::move(context)), issuer_(std::move(issuer)) {}
  Status start(const std::stop_token& stop);
  // Returns how long to wait before the next renewal, or nullopt if none is needed.
  Result<std::optional<Nanos>> renew(const std::stop_token& stop);
  void keep_renewing(Nanos first_wait, const std::stop_token& stop);

  const Context context_;
  const Issuer issuer_;
  mutable Mutex mutex_;
  ClientIdentity identity_ ZQ_GUARDED_BY(mutex_);
  std::uint64_t revision_ ZQ_GUARDED_BY(mutex_) = 0;
  Thread renewer_;  // declared last, because it uses the other members
};

}  // namespace zq::kubernetes
