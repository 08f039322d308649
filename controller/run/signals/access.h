// The credentials and TLS settings for requests to a system. Secrets exist only here and in the requests, never in
// messages, records or reports.
#pragma once

#include <functional>
#include <string>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/template.h"
#include "agent/query/attempt.h"
#include "controller/run/hosting.h"
#include "controller/run/signals/secrets.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

class Access {
 public:
  // Creates empty credentials, which leave requests unchanged.
  Access() = default;

  // Adds the Authorization header and the TLS settings to a query's HTTP requests, and fills in the secrets that its
  // command and headers refer to. An existing Authorization header is kept. A system's programs get a zonequake::Login.
  // See also ApiLogin::attach().
  void attach(zonequake::Query& query) const;
  void attach(zonequake::HttpQuery& request) const;
  // Returns a number that grows whenever the credentials have been renewed.
  [[nodiscard]] std::uint64_t revision() const;
  // Logs in to the API if the system has a kubeconfig.
  Status log_in(ClusterApi& api, const SystemSpec& system);
  // After that, gets tokens for the agents of the system's masters, if it has any.
  Status log_in_agents(const Cluster& cluster, const SystemSpec& system);

 private:
  friend class AccessReader;
  void attach(zonequake::Login& login) const;
  void attach(zonequake::Journey& journey) const;
  // Returns the lines that are not blank, each with a newline.
  [[nodiscard]] std::string accounts(const std::string& reference) const;
  // Replaces a reference to a secret, or else {user} and {password}.
  [[nodiscard]] std::string fill_in(const std::string& text) const;

  PlaceholderValues login_;    // "user" and "password"; only a system has them
  std::string authorization_;  // the header's value
  std::string signing_key_, signing_region_;
  std::map<std::string, std::string> uploads_;  // by path
  std::string ca_pem_, cert_pem_, key_pem_;
  bool insecure_ = false;
  Secrets secrets_;  // used in a query's command or HTTP headers
  std::shared_ptr<const ApiLogin> api_;
};

// Sends a login request. Tests replace the HTTP implementation.
using Login = std::function<Result<QueryResult>(const zonequake::HttpQuery&)>;

// Reads the files and environment variables that the access settings, or a signal's command or headers, refer to. Logs
// in to DC/OS if they contain a login. Unless `auth` is set, the form of the credentials decides:
//   user:password                        -> Basic (RFC 7617)
//   {"uid", "password", "login_url"}     -> POST uid and password to login_url for a DC/OS ACS token
//   anything else                        -> a DC/OS ACS token: "token=..."
// Fails with kInput and the position in the file if something is missing or malformed, or kUnavailable if login fails.
Result<Access> resolve_access(const SystemSpec& system, const Login& login, const FindSecret& find = {});
Result<Access> resolve_access(const SystemSpec& system);
// Also reads the Secrets of a system in pods, and logs in to the cluster's API.
Result<Access> resolve_access(const Cluster& cluster, const SystemSpec& system, const Hosting& hosting);
Result<Access> resolve_access(const ServiceSpec& service);
Result<Access> resolve_access(const SignalSpec& signal);
Result<Access> resolve_access(const NoticeSpec& notice);

}  // namespace zq
