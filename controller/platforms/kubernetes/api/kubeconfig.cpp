#include "controller/platforms/kubernetes/api/kubeconfig.h"

#include <yaml-cpp/yaml.h>

#include <cstdlib>
#include <filesystem>

#include "agent/base/base64.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/toml/hint.h"
#include "agent/toml/toml_document.h"
#include "controller/platforms/kubernetes/api/proxy.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/cluster/cluster.h"
#include "results/store/redact.h"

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

  // Returns the value of a key, which may also come from a mapping that is merged with `<<`.
  YAML::Node at(const std::string& key) const {
    std::vector<YAML::Node> maps{node};
    for (std::size_t i = 0; i < maps.size(); ++i) {
      const YAML::Node map = maps[i];
      if (map.IsNull()) continue;
      if (map[key]) return map[key];
      const YAML::Node merged = map["<<"];
      if (!merged) continue;
      if (!merged.IsSequence()) add_once(maps, merged);
      for (std::size_t part = 0; merged.IsSequence() && part < merged.size(); ++part) add_once(maps, merged[part]);
    }
    return {};
  }
  Section part(const std::string& key) const { return {at(key), file}; }
  bool has(const std::string& key) const { return !at(key).IsNull(); }
  std::string text(const std::string& key) const { return has(key) ? at(key).as<std::string>() : ""; }
  bool flag(const std::string& key) const { return has(key) && at(key).as<bool>(); }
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
};

// Returns the "context", "cluster" or "user" with that name.
Result<Section> find_entry(const std::vector<Section>& files, const std::string& kind, const std::string& name) {
  std::vector<std::string> names;
  for (const Section& file : files) {
    for (const YAML::Node& listed : file.at(kind + "s")) {
      const Section entry{listed, file.file};
      names.push_back(entry.text("name"));
      if (names.back() == name) return entry.part(kind);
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
  for (const YAML::Node& word : exec.at("args")) plugin.argv.push_back(word.as<std::string>());
  for (const YAML::Node& entry : exec.at("env"))
    plugin.env.push_back(entry["name"].as<std::string>() + "=" + entry["value"].as<std::string>());
  return plugin;
}

// An auth-provider of the kind oidc keeps its token in the file, where kubectl renews it.
Status read_login(const Section& user, Context& context) {
  ZQ_TRY(context.identity.cert_pem, user.pem("client-certificate"));
  ZQ_TRY(context.identity.key_pem, user.pem("client-key"));
  context.identity.token = user.text("token");
  context.token_file = user.path("tokenFile");
  if (user.has("exec")) context.plugin = read_plugin(user.part("exec"));
  if (context.plugin && context.plugin->argv.front().empty())
    return fail(ErrorCode::kInput, "the exec plugin of context '{}' has no command", context.name);
  if (!user.text("username").empty()) {
    const std::string login = to_base64(user.text("username") + ":" + user.text("password"));
    remember_secret(login);
    context.headers.emplace_back("Authorization", "Basic " + login);
  }
  if (!user.has("auth-provider")) return {};
  context.identity.token = user.part("auth-provider").part("config").text("id-token");
  if (!context.identity.token.empty()) return {};
  return fail(ErrorCode::kInput, "its auth-provider has no id-token; run `kubectl get nodes`, or use an exec plugin");
}

void read_impersonation(const Section& user, Context& context) {
  const auto add = [&](const std::string& header, const std::string& value) {
    if (!value.empty()) context.headers.emplace_back("Impersonate-" + header, value);
  };
  add("User", user.text("as"));
  add("Uid", user.text("as-uid"));
  for (const YAML::Node& group : user.at("as-groups")) add("Group", group.as<std::string>());
  for (const auto& extra : user.at("as-user-extra")) {
    for (const YAML::Node& value : extra.second)
      add("Extra-" + percent_encoded(extra.first.as<std::string>()), value.as<std::string>());
  }
}

Result<Context> read_context(const std::vector<Section>& files, std::string name) {
  for (const Section& file : files) {
    if (name.empty()) name = file.text("current-context");
  }
  if (name.empty()) return fail(ErrorCode::kInput, "it has no current context; run `kubectl config use-context`");
  ZQ_TRY(const Section entry, find_entry(files, "context", name));
  ZQ_TRY(const Section cluster, find_entry(files, "cluster", entry.text("cluster")));
  Context context;
  context.name = name;
  context.name_space = entry.text("namespace").empty() ? "default" : entry.text("namespace");
  context.server = cluster.text("server");
  if (context.server.ends_with('/')) context.server.pop_back();
  if (parse_http_url(context.server).host.empty())
    return fail(ErrorCode::kInput, "the server of context '{}' is not an HTTP(S) URL", name);
  ZQ_TRY(context.proxy, proxy_to(context.server, cluster.text("proxy-url")));
  context.server_name = cluster.text("tls-server-name");
  context.insecure = cluster.flag("insecure-skip-tls-verify");
  ZQ_TRY(context.ca_pem, cluster.pem("certificate-authority"));
  // Like kubectl, send no credentials without TLS.
  if (entry.text("user").empty() || parse_http_url(context.server).scheme != "https") return context;
  ZQ_TRY(const Section user, find_entry(files, "user", entry.text("user")));
  ZQ_RETURN_IF_ERROR(read_login(user, context));
  read_impersonation(user, context);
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
