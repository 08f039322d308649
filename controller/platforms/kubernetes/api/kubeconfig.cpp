#include "controller/platforms/kubernetes/api/kubeconfig.h"

#include <yaml-cpp/yaml.h>

#include <cstdlib>
#include <filesystem>

#include "agent/base/base64.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/toml/hint.h"
#include "agent/toml/toml_document.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::kubernetes {
namespace {

namespace fs = std::filesystem;

constexpr const char* kServiceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount";

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// A mapping of a kubeconfig. Its methods throw YAML::Exception if the file has another structure.
struct Section {
  YAML::Node node;
  fs::path file;

  bool has(const std::string& key) const { return node && node[key] && !node[key].IsNull(); }
  std::string text(const std::string& key) const { return has(key) ? node[key].as<std::string>() : ""; }
  bool flag(const std::string& key) const { return has(key) && node[key].as<bool>(); }
  std::string path(const std::string& key) const {
    return text(key).empty() ? "" : (file.parent_path() / text(key)).string();
  }
  // Returns the value of KEY-data, or else the contents of the file that KEY names.
  Result<std::string> pem(const std::string& key) const {
    std::string encoded = text(key + "-data");
    if (encoded.empty()) return path(key).empty() ? Result<std::string>() : read_text_file(path(key));
    std::erase_if(encoded, [](char c) { return c == '\n' || c == '\r'; });
    std::string decoded = from_base64(encoded);
    if (to_base64(decoded) == encoded) return decoded;
    return fail(ErrorCode::kInput, "'{}-data' is not base64", key);
  }
  // Ignoring these keys would make zonequake act as another user, or take another route, than kubectl.
  Status refuse(std::initializer_list<const char*> keys) const {
    for (const char* const key : keys) {
      if (!has(key)) continue;
      return fail(ErrorCode::kInput, "zonequake does not support '{}'; use a context without it", key);
    }
    return {};
  }
};

// Returns the "context", "cluster" or "user" with that name.
Result<Section> find_entry(const std::vector<Section>& files, const std::string& kind, const std::string& name) {
  std::vector<std::string> names;
  for (const Section& file : files) {
    for (const YAML::Node& entry : file.node[kind + "s"]) {
      names.push_back(entry["name"].as<std::string>());
      if (names.back() == name) return Section{entry[kind], file.file};
    }
  }
  return fail(ErrorCode::kInput, "there is no {} '{}'{}", kind, name, nearest_hint(name, names, "it has"));
}

ExecPlugin read_plugin(const Section& exec) {
  const bool is_path = exec.text("command").find('/') != std::string::npos;
  ExecPlugin plugin{.argv = {is_path ? exec.path("command") : exec.text("command")},
                    .env = {},
                    .api_version = exec.text("apiVersion"),
                    .install_hint = exec.text("installHint"),
                    .wants_cluster = exec.flag("provideClusterInfo")};
  for (const YAML::Node& word : exec.node["args"]) plugin.argv.push_back(word.as<std::string>());
  for (const YAML::Node& entry : exec.node["env"])
    plugin.env.push_back(entry["name"].as<std::string>() + "=" + entry["value"].as<std::string>());
  return plugin;
}

Result<Context> read_context(const std::vector<Section>& files, std::string name) {
  for (const Section& file : files) {
    if (name.empty()) name = file.text("current-context");
  }
  if (name.empty()) return fail(ErrorCode::kInput, "it has no current context; run `kubectl config use-context`");
  ZQ_TRY(const Section entry, find_entry(files, "context", name));
  ZQ_TRY(const Section cluster, find_entry(files, "cluster", entry.text("cluster")));
  ZQ_RETURN_IF_ERROR(cluster.refuse({"proxy-url"}));
  Context context;
  context.name = name;
  context.name_space = entry.text("namespace").empty() ? "default" : entry.text("namespace");
  context.server = cluster.text("server");
  if (context.server.ends_with('/')) context.server.pop_back();
  if (parse_http_url(context.server).host.empty())
    return fail(ErrorCode::kInput, "the server of context '{}' is not an HTTP(S) URL", name);
  context.server_name = cluster.text("tls-server-name");
  context.insecure = cluster.flag("insecure-skip-tls-verify");
  ZQ_TRY(context.ca_pem, cluster.pem("certificate-authority"));
  // Like kubectl, send no credentials without TLS.
  if (entry.text("user").empty() || parse_http_url(context.server).scheme != "https") return context;
  ZQ_TRY(const Section user, find_entry(files, "user", entry.text("user")));
  ZQ_RETURN_IF_ERROR(user.refuse({"as", "auth-provider", "username"}));
  ZQ_TRY(context.identity.cert_pem, user.pem("client-certificate"));
  ZQ_TRY(context.identity.key_pem, user.pem("client-key"));
  context.identity.token = user.text("token");
  context.token_file = user.path("tokenFile");
  if (user.has("exec")) context.plugin = read_plugin({user.node["exec"], user.file});
  if (context.plugin && context.plugin->argv.front().empty())
    return fail(ErrorCode::kInput, "the exec plugin of context '{}' has no command", name);
  return context;
}

Result<Context> service_account() {
  const std::string host = variable("KUBERNETES_SERVICE_HOST");
  if (host.empty()) {
    return fail(ErrorCode::kInput,
                "cannot find a kubeconfig in $KUBECONFIG or ~/.kube/config; set KUBECONFIG to the "
                "file that kubectl uses");
  }
  const fs::path dir = kServiceAccountDir;
  Context context;
  context.server = fmt::format("https://{}:{}", host_in_url(host), variable("KUBERNETES_SERVICE_PORT"));
  ZQ_TRY(context.name_space, read_file(dir / "namespace"));
  ZQ_TRY(context.ca_pem, read_file(dir / "ca.crt"));
  context.token_file = dir / "token";
  return context;
}

}  // namespace

Result<Context> parse_context(const std::vector<KubeconfigFile>& files, const std::string& name) {
  std::string paths, cause;
  try {
    std::vector<Section> documents;
    for (const KubeconfigFile& file : files) {
      paths += (paths.empty() ? "" : ":") + file.path;
      documents.push_back({YAML::Load(file.text), file.path});
    }
    Result<Context> context = read_context(documents, name);
    if (context) return context;
    cause = context.error().message;
  } catch (const YAML::Exception& error) {
    cause = error.what();
  }
  return fail(ErrorCode::kInput, "cannot use the kubeconfig {}: {}", paths, to_plain_text(cause));
}

std::string first_server(const std::string& text) {
  try {
    return YAML::Load(text)["clusters"][0]["cluster"]["server"].as<std::string>();
  } catch (const YAML::Exception&) {
    return "";
  }
}

std::vector<std::string> kubeconfig_paths(const std::string& kubeconfig) {
  const bool is_default = kubeconfig == kDefaultKubeconfig;
  std::string paths = is_default ? variable("KUBECONFIG") : kubeconfig;
  if (paths.empty()) paths = variable("HOME") + "/.kube/config";
  std::vector<std::string> found;
  for (const std::string_view path : split(paths, ':')) {
    std::error_code error;
    if (!is_default || fs::exists(path, error) || error) found.push_back(fs::absolute(path, error));
  }
  return found;
}

Result<Context> load_context(const std::string& kubeconfig, const std::string& name) {
  std::vector<KubeconfigFile> files;
  for (const std::string& path : kubeconfig_paths(kubeconfig)) {
    Result<std::string> text = read_trusted_file(path);
    if (!text) return fail(ErrorCode::kInput, "cannot read the kubeconfig: {}", text.error().message);
    files.push_back({path, std::move(*text)});
  }
  if (files.empty() && !name.empty()) {
    return fail(ErrorCode::kInput,
                "cannot use context '{}': there is no kubeconfig; set KUBECONFIG, or name no context to use a pod's "
                "service account",
                name);
  }
  return files.empty() ? service_account() : parse_context(files, name);
}

}  // namespace zq::kubernetes
