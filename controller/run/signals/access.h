// What requests to a system must carry so that they are let in. Secrets live here and in what is
// sent, nowhere else: no message, record or report has them.
#pragma once

#include <functional>
#include <string>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/probe/attempt.h"
#include "controller/run/signals/secrets.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

class Access {
 public:
  // Nothing: requests stay as they are.
  Access() = default;

  // Adds the header Authorization, the certificates and the laxness to an HTTP probe, the
  // request of a stream or those of launches, and to commands and headers the secrets that they refer
  // to; other probes stay as they are. A header of the probe's own stays.
  void attach(zonequake::Probe& probe) const;
  void attach(zonequake::HttpProbe& request) const;

  // What a command printed, without the secrets that it was given.
  [[nodiscard]] std::string take_secrets_out_of(std::string text) const {
    return secrets_.take_out_of(std::move(text));
  }

 private:
  friend class AccessReader;
  std::string authorization_;  // the header's value
  std::string ca_pem_, cert_pem_, key_pem_;
  bool insecure_ = false;
  Secrets secrets_;  // of a command or of headers
};

// Answers a login request: by HTTP, except in tests.
using Login = std::function<Result<ProbeResult>(const zonequake::HttpProbe&)>;

// Reads the files and variables that `access`, or a signal's command or headers, refers to, and logs in at DC/OS where
// they hold a login. The forms, unless `auth` says which:
//   user:password                        -> Basic (RFC 7617)
//   {"uid", "password", "login_url"}     -> POST login_url {"uid","password"}; the token of the
//                                           answer as with the next
//   anything else                        -> a DC/OS ACS token: "token=..."
// kInput with the system's position for what is missing or in no such form; kUnavailable when the
// login fails.
Result<Access> resolve_access(const SystemSpec& system, const Login& login);
Result<Access> resolve_access(const SystemSpec& system);
Result<Access> resolve_access(const SignalSpec& signal);

}  // namespace zq
