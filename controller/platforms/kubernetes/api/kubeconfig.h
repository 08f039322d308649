// Reads kubeconfig files as kubectl does.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq::kubernetes {

// A program that prints an ExecCredential, such as `aws eks get-token`, gke-gcloud-auth-plugin or kubelogin.
struct ExecPlugin {
  std::vector<std::string> argv;
  std::vector<std::string> env;  // "NAME=value", in addition to zonequake's own environment
  std::string api_version;
  std::string install_hint;
  bool wants_cluster = false;               // provideClusterInfo
  Nanos timeout = std::chrono::minutes(1);  // of each call; enough for a login in a browser
};

// What a client presents to the API server. All members are secrets or empty.
struct ClientIdentity {
  std::string token, cert_pem, key_pem;
  bool operator==(const ClientIdentity&) const = default;
};

// One context of a kubeconfig, with the certificate files that it names already read.
struct Context {
  std::string name;        // empty for a pod's service account
  std::string name_space;  // "default" if the context names none
  std::string server;      // URL without a trailing slash
  std::string ca_pem;      // empty = the machine's trust store
  std::string server_name;
  bool insecure = false;
  std::string proxy;  // the URL of the proxy to the server, as libcurl takes it; empty = none
  // For impersonation and basic authentication. They are secrets too.
  std::vector<std::pair<std::string, std::string>> headers;
  ClientIdentity identity;
  std::string token_file;  // replaces the identity's token, and changes over time
  std::optional<ExecPlugin> plugin;
};

struct KubeconfigFile {
  std::string path;  // for messages, and the base of relative paths
  std::string text;
};

// Returns the context `name`, or the current one if `name` is empty. If several files define a name, the first wins.
// Without `proxy-url`, the proxy is that of the environment. Fails with kInput.
Result<Context> parse_context(const std::vector<KubeconfigFile>& files, const std::string& name);

// Returns the URL of the first cluster in a kubeconfig's text, or "" if there is none.
[[nodiscard]] std::string first_server(const std::string& text);

// Returns the absolute paths of the files that load_context() reads. Of the default files, these are the ones that
// exist.
[[nodiscard]] std::vector<std::string> kubeconfig_paths(const std::string& kubeconfig);

// Like parse_context(), for the file `kubeconfig` or for kDefaultKubeconfig.
Result<Context> load_context(const std::string& kubeconfig, const std::string& name);

}  // namespace zq::kubernetes
