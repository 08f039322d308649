#include "controller/run/signals/access.h"

#include <strings.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/query/dispatch.h"
#include "agent/query/login.h"
#include "controller/run/clock.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/options.h"
#include "controller/systems/common/placement.h"
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/plain_words.h"
#include "results/store/redact.h"

namespace zq {
namespace {

using nlohmann::json;

// Masking a shorter one would damage versions and messages.
constexpr std::size_t kShortestMaskedPassword = 4;
constexpr Nanos kLoginTimeout = std::chrono::seconds(10);

// Sends the request from the controller and returns the response, whatever its status. It does not follow redirects.
// Error messages contain neither headers nor the body.
Result<QueryResult> call_http(const zonequake::HttpQuery& request) {
  zonequake::Query query;
  *query.mutable_http() = request;
  QueryResult result = attempt_until(query, real_clock.now() + kLoginTimeout);
  if (result.outcome != zonequake::Observation::ANSWER)
    return fail(ErrorCode::kUnavailable, "{}: {}", redact_urls(request.url()), result.error);
  return result;
}

}  // namespace

class AccessReader {
 public:
  // `position` and `whose`, such as "system 'x'", identify the settings in error messages.
  AccessReader(const AccessSpec& spec, const Position& position, std::string whose, Login login, FindSecret find = {})
      : spec_(spec), position_(position), whose_(std::move(whose)), login_(std::move(login)), find_(std::move(find)) {}

  // Makes read() also keep the credentials for programs. `user` applies if they name none.
  AccessReader& with_user(const std::string& user) {
    access_.login_ = {{"user", user}, {"password", ""}};
    return *this;
  }

  // Makes read() also take what only a journey has. The service must outlive the reader.
  AccessReader& with_journey(const ServiceSpec& service) {
    service_ = &service;
    return *this;
  }

  // `words` are the table's secret_settings(). Errors name `key` for those that are not part of the AccessSpec.
  Result<Access> read(const char* key = "", const std::vector<std::string>& words = {}) {
    ZQ_TRY(access_.cert_pem_, read_pem("cert", spec_.cert, "-----BEGIN CERTIFICATE-----"));
    ZQ_TRY(access_.key_pem_, read_pem("key", spec_.key, "PRIVATE KEY-----"));
    access_.insecure_ = !spec_.tls_verify;
    if (!spec_.ca.empty()) {
      auto pem = secret_key_in(spec_.ca) ? read_secret(spec_.ca, find_) : read_small_file(spec_.ca);
      if (!pem) return wrong("ca", std::move(pem).error());
      if (pem->find("-----BEGIN CERTIFICATE-----") == std::string::npos)
        return wrong("ca", {ErrorCode::kInput, spec_.ca + " contains no certificate in PEM format"});
      access_.ca_pem_ = std::move(*pem);
    }
    if (!spec_.credentials.empty()) {
      const auto secret = read_credentials();
      if (!secret) return wrong("credentials", secret.error());
      if (Status read = take_secret(*secret); !read) return wrong("credentials", std::move(read).error());
    }
    if (service_ != nullptr) access_.secrets_.add_defaults(service_->recorded_secrets);
    if (Status read = access_.secrets_.read(words, find_); !read) return wrong(key, std::move(read).error());
    if (service_ == nullptr) return access_;
    if (Status read = check_accounts(); !read) return wrong("accounts", std::move(read).error());
    if (Status read = read_uploads(); !read) return wrong("multipart", std::move(read).error());
    return access_;
  }

 private:
  Status check_accounts() const {
    if (service_->accounts.empty()) return {};
    const std::string accounts = access_.accounts(service_->accounts);
    if (accounts.empty()) return fail(ErrorCode::kInput, "{} has no account", service_->accounts);
    for (const std::string_view line : lines_of(accounts)) {
      const std::size_t colon = line.find(':');
      if (colon == 0 || colon == line.npos)
        return fail(ErrorCode::kInput, "{} has a line that is not USER:PASSWORD", service_->accounts);
      if (line.size() > colon + kShortestMaskedPassword) remember_secret(std::string(line.substr(colon + 1)));
    }
    return {};
  }

  Status read_uploads() {
    for (const StepSpec* const step : service_->all_steps()) {
      for (const PartSpec& part : step->parts) {
        if (part.path.empty()) continue;
        ZQ_TRY(access_.uploads_[part.path], read_small_file(part.path));
      }
    }
    return {};
  }

  std::unexpected<Error> wrong(const char* what, Error error) const {
    if (error.code != ErrorCode::kUnavailable) error.code = ErrorCode::kInput;
    return std::unexpected<Error>(
        std::move(error).with_context(fmt::format("{}: {} of {}", position_.to_string(), what, whose_)));
  }

  // A Secret has the password in an entry of its own. "username" is the key of the type kubernetes.io/basic-auth.
  Result<std::string> read_credentials() const {
    ZQ_TRY(std::string secret, read_secret(spec_.credentials, find_));
    const auto entry = secret_key_in(spec_.credentials);
    if (!entry || secret.empty() || spec_.auth == "bearer") return secret;
    ZQ_TRY(const auto entries, find_(entry->name));
    const std::string user = entries.contains("username") ? entries.at("username") : access_.login_.at("user");
    return user.empty() ? secret : user + ":" + secret;
  }

  // Returns the PEM text of the secret `reference`, which must contain `mark`; empty if `reference` is empty.
  Result<std::string> read_pem(const char* key, const std::string& reference, std::string_view mark) const {
    if (reference.empty()) return "";
    auto pem = read_secret(reference, find_);
    if (!pem) return wrong(key, std::move(pem).error());
    if (pem->find(mark) == std::string::npos || pem->find("ENCRYPTED") != std::string::npos) {
      return wrong(key, {ErrorCode::kInput, fmt::format("{} is not an unencrypted {} in PEM format", reference, key)});
    }
    return *pem + "\n";
  }

  // Error messages name the secret's location, never its value.
  Status take_secret(const std::string& secret) {
    if (secret.empty()) return fail(ErrorCode::kInput, "{} is empty", spec_.credentials);
    const bool is_login = secret.starts_with('{') && (spec_.auth.empty() || spec_.auth == "dcos");
    if (is_login) return log_in(secret);
    if (std::ranges::any_of(secret, [](unsigned char letter) { return letter < ' ' || letter == 0x7f; })) {
      return fail(ErrorCode::kInput,
                  "{} contains several lines or control characters; expected USER:PASSWORD, a "
                  "token, or JSON with uid, password and login_url",
                  spec_.credentials);
    }
    if (!access_.login_.empty()) access_.login_["password"] = secret;
    const bool has_colon = secret.find(':') != std::string::npos;
    if (spec_.auth == AccessSpec::kSignedForS3) {
      if (!has_colon) return fail(ErrorCode::kInput, "{} is not in the form ACCESS_KEY:SECRET_KEY", spec_.credentials);
      access_.signing_key_ = secret;
      access_.signing_region_ = spec_.region;
      remember_secret(secret.substr(secret.find(':') + 1));
    } else if (spec_.auth == "basic" || (spec_.auth.empty() && has_colon)) {
      if (!has_colon) return fail(ErrorCode::kInput, "{} is not in the form USER:PASSWORD", spec_.credentials);
      access_.authorization_ = "Basic " + to_base64(secret);
      remember_secret(to_base64(secret));  // an error page may echo the request
      split_login(secret);
    } else if (spec_.auth == "bearer") {
      access_.authorization_ = "Bearer " + secret;
    } else {
      access_.authorization_ = "token=" + secret;
    }
    return {};
  }

  void split_login(const std::string& secret) {
    if (access_.login_.empty()) return;
    const std::size_t colon = secret.find(':');
    if (colon > 0) access_.login_["user"] = secret.substr(0, colon);
    const std::string& password = access_.login_["password"] = secret.substr(colon + 1);
    if (password.size() >= kShortestMaskedPassword) remember_secret(password);
  }

  Status log_in(const std::string& secret) {
    const std::string& where = spec_.credentials;
    const json login = parse_json(secret);
    const auto text = [&](const char* key) { return json_string(login, {key}).value_or(""); };
    if (text("uid").empty() || text("password").empty() || text("login_url").empty())
      return fail(ErrorCode::kInput, "{} is not JSON with uid, password and login_url", where);
    zonequake::HttpQuery request;
    access_.attach(request);  // adds the certificates
    request.set_url(text("login_url"));
    request.set_method("POST");
    request.set_body(json{{"uid", text("uid")}, {"password", text("password")}}.dump());
    ZQ_TRY(const QueryResult answer, login_(request));
    const json body = parse_json(answer.body);
    const auto token = json_string(body, {"token"});
    if (answer.status != 200 || !token) {
      return fail(ErrorCode::kUnavailable,
                  "cannot log in with {}: the server returned status {} and {}; expected 200 and a token", where,
                  answer.status, answer.status == 200 ? "no token" : "denied access");
    }
    access_.authorization_ = "token=" + *token;
    remember_secret(*token);
    return {};
  }

  const AccessSpec& spec_;
  const Position position_;
  const std::string whose_;
  const Login login_;
  const FindSecret find_;
  const ServiceSpec* service_ = nullptr;
  Access access_;
};

Status Access::log_in(ClusterApi& api, const SystemSpec& system) {
  if (system.access.kubeconfig.empty()) return {};
  ZQ_TRY(api_, api.log_in(system));
  return {};
}

Status Access::log_in_agents(const Cluster& cluster, const SystemSpec& system) {
  const auto queries = [&](const SystemNode& node) {
    return node.has_role("master") && cluster.nodes[node.id].has_agent();
  };
  if (!api_ || std::ranges::none_of(system_nodes(cluster, system), queries)) return {};
  ZQ_TRY(api_, api_->with_agents());
  return {};
}

std::uint64_t Access::revision() const { return api_ ? api_->revision() : 0; }

std::string Access::fill_in(const std::string& text) const {
  if (!secret_reference_in(text).empty()) return secrets_.put_into(text);
  return expand_template(text, login_, TemplatePass::kPartial);
}

void Access::attach(zonequake::Login& login) const {
  auto& variables = *login.mutable_variables();
  for (auto& [name, value] : variables) value = fill_in(value);
  variables[kUserVariable] = login_.at("user");
  variables[kPasswordVariable] = login_.at("password");
  if (!ca_pem_.empty() || !cert_pem_.empty()) variables[kTlsVariable] = kTlsVerified;
  if (insecure_) variables[kTlsVariable] = kTlsUnverified;
  login.set_ca_pem(ca_pem_);
  login.set_cert_pem(cert_pem_ + key_pem_);
}

std::string Access::accounts(const std::string& reference) const {
  const std::string text = secrets_.put_into(reference);
  std::string accounts;
  for (const std::string_view line : parts_between(text, "\r\n")) {
    if (!trim(line).empty()) accounts += fmt::format("{}\n", line);
  }
  return accounts;
}

void Access::attach(zonequake::Journey& journey) const {
  journey.set_accounts(accounts(journey.accounts()));
  for (auto& [name, secret] : *journey.mutable_secrets()) secret = fill_in(secret);
  for (zonequake::Journey::Step& step : *journey.mutable_steps()) {
    attach(*step.mutable_http());
    if (step.has_read_back()) attach(*step.mutable_read_back()->mutable_http());
    if (step.has_read_on_own_node()) attach(*step.mutable_read_on_own_node()->mutable_http());
    if (step.has_remove()) attach(*step.mutable_remove()->mutable_http());
  }
}

void Access::attach(zonequake::Query& query) const {
  if (query.has_http()) attach(*query.mutable_http());
  if (query.has_stream()) attach(*query.mutable_stream()->mutable_request());
  if (query.has_exec()) {
    for (std::string& word : *query.mutable_exec()->mutable_argv()) word = fill_in(word);
    if (query.exec().has_login() && !login_.empty()) attach(*query.mutable_exec()->mutable_login());
  }
  if (query.service().has_journey()) attach(*query.mutable_service()->mutable_journey());
  if (!query.has_load()) return;
  if (!login_.empty()) attach(*query.mutable_load()->mutable_login());
  for (zonequake::HttpQuery& request : *query.mutable_load()->mutable_requests()) attach(request);
}

void Access::attach(zonequake::HttpQuery& request) const {
  auto& headers = *request.mutable_headers();
  for (auto& [name, value] : headers) value = fill_in(value);
  const bool has_one = std::any_of(headers.begin(), headers.end(), [](const auto& header) {
    return strcasecmp(header.first.c_str(), "authorization") == 0;
  });
  if (api_) api_->attach(request, has_one);
  if (!authorization_.empty() && !has_one) headers["Authorization"] = authorization_;
  if (!signing_key_.empty() && !has_one) {
    request.set_signing_key(signing_key_);
    request.set_signing_region(signing_region_);
  }
  for (zonequake::HttpQuery::Part& part : *request.mutable_parts()) {
    if (!part.path().empty()) part.set_content(uploads_.at(part.path()));
  }
  if (!ca_pem_.empty()) request.set_ca_pem(ca_pem_);
  if (!cert_pem_.empty()) request.set_cert_pem(cert_pem_);
  if (!key_pem_.empty()) request.set_key_pem(key_pem_);
  if (insecure_) request.set_insecure(true);
}

Result<Access> resolve_access(const SystemSpec& system, const Login& login, const FindSecret& find) {
  return AccessReader(system.access, system.position, fmt::format("system '{}'", system.name), login, find)
      .with_user(option_text(system, "user"))
      .read("options", secret_settings(system));
}

Result<Access> resolve_access(const SystemSpec& system) { return resolve_access(system, call_http); }

Result<Access> resolve_access(const Cluster& cluster, const SystemSpec& system, const Hosting& hosting) {
  const std::unique_ptr<ClusterApi> api = hosting.open_api(cluster);
  const FindSecret find = [&](const std::string& name) { return api->read_secret(system.name_space, name); };
  ZQ_TRY(Access access, resolve_access(system, call_http, system.is_in_pods() ? find : FindSecret()));
  ZQ_RETURN_IF_ERROR(access.log_in(*api, system));
  return access;
}

Result<Access> resolve_access(const ServiceSpec& service) {
  return AccessReader(service.access, service.position, fmt::format("service '{}'", service.name), call_http)
      .with_journey(service)
      .read(!service.secrets.empty()  ? "secrets"
            : service.command.empty() ? "headers"
                                      : "command",
            secret_settings(service));
}

Result<Access> resolve_access(const SignalSpec& signal) {
  return AccessReader(signal.access, signal.position, fmt::format("signal '{}'", signal.name), call_http)
      .read(signal.command.empty() ? "headers" : "command", secret_settings(signal));
}

Result<Access> resolve_access(const NoticeSpec& notice) {
  return AccessReader(notice.access, notice.position, "[[notice]]", call_http).read();
}

}  // namespace zq
