#include "agent/load/client.h"

#include <unistd.h>

#include <csignal>
#include <cstdlib>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/template.h"
#include "agent/base/text.h"
#include "agent/jq/expressions.h"
#include "agent/load/program.h"
#include "agent/query/cloud_secrets.h"

namespace zq {
namespace {

using nlohmann::json;

// How late a program's reply may be. It covers the start of an interpreter on a busy node.
constexpr Nanos kReplyGrace = std::chrono::seconds(8);
constexpr std::int64_t kNanosPerMilli = 1'000'000, kLongestLeaseMs = 86'400'000;

// Translates the calls of WriteTarget into requests of the protocol.
class DescribedClient : public WriteTarget {
 public:
  explicit DescribedClient(WriteTargetOptions options) : options_(std::move(options)) {}

  Status perform(Operation& operation) override {
    json request{{"op", to_string(operation.kind)}};
    if (operation.value) request["value"] = *operation.value;
    if (operation.old) request["old"] = *operation.old;
    if (operation.lease_ns > 0) request["lease_ms"] = operation.lease_ns / kNanosPerMilli;
    // Only the store can say that a lock expires.
    operation.lease_ns = 0;
    ZQ_TRY(const ClientReply reply, call(operation.key, std::move(request)));
    if (!operation.value) operation.value = reply.value;
    operation.revision = reply.revision;
    operation.session = static_cast<std::uint64_t>(reply.session.value_or(0));
    operation.lease_ns = std::min(reply.lease_ms.value_or(0), kLongestLeaseMs) * kNanosPerMilli;
    return {};
  }
  bool has_cas() const override { return contains(spec().operations(), "cas"); }
  Result<StoredValues> read(const std::string& name) override { return read_with("read", name); }
  Result<StoredValues> read_own_copy(const std::string& name) override {
    return read_with(contains(spec().operations(), "read_local") ? "read_local" : "read", name);
  }
  Status clean(const std::string& start) override {
    for (const char* const op : {"clean", "delete"}) {
      if (contains(spec().operations(), op)) return call(start, {{"op", op}}).transform([](const auto&) {});
    }
    return {};
  }
  Result<std::set<std::string>> prefixes(const std::string& /*root*/) override { return {}; }

 protected:
  // Fails with kInternal if the client itself is broken.
  virtual Result<ClientReply> send(json request) = 0;
  [[nodiscard]] const zonequake::Client& spec() const { return options_.given.client(); }

  const WriteTargetOptions options_;

 private:
  Result<StoredValues> read_with(const char* op, const std::string& name) {
    ZQ_TRY(const ClientReply reply, call(name, {{"op", op}}));
    return reply.value ? StoredValues{{name, *reply.value}} : StoredValues();
  }

  Result<ClientReply> call(const std::string& name, json request) {
    request["key"] = options_.prefix.substr(1) + name;
    ZQ_TRY(ClientReply reply, send(std::move(request)));
    if (reply.outcome == OperationOutcome::kOk) return reply;
    return fail(reply.outcome == OperationOutcome::kFail ? ErrorCode::kRefused : ErrorCode::kUnavailable, "{}",
                reply.error);
  }
};

class ProgramClient final : public DescribedClient {
 public:
  using DescribedClient::DescribedClient;

 private:
  Result<ClientReply> send(json request) override {
    Result<ClientReply> reply = program_.send(std::move(request), options_.timeout).and_then([this] {
      return program_.await_reply(options_.timeout + kReplyGrace, options_.stop);
    });
    if (reply || reply.error().code == ErrorCode::kCancelled) return reply;
    return fail(ErrorCode::kInternal, "{} {}", spec().command(0), reply.error().message);
  }

  ClientProgram program_{std::vector<std::string>(spec().command().begin(), spec().command().end())};
};

std::vector<std::string> expressions_of(const zonequake::Client& client) {
  std::vector<std::string> all;
  for (const auto& entry : client.templates())
    all.insert(all.end(), {entry.json(), entry.ok(), entry.fail(), entry.missing(), entry.value()});
  std::erase(all, "");
  return all;
}

class TemplateClient final : public DescribedClient {
 public:
  explicit TemplateClient(WriteTargetOptions options)
      : DescribedClient(std::move(options)), jq_(spec().functions(), expressions_of(spec())) {
    http_.set_names(options_.names);
    if (const json context = parse_json(spec().context()); context.is_object()) jq_.share(context.dump());
  }

 private:
  Result<ClientReply> send(json request) override {
    const std::string op = request["op"];
    const auto index = static_cast<int>(std::ranges::find(spec().operations(), op) - spec().operations().begin());
    if (index >= std::min(spec().templates_size(), options_.given.requests_size()))
      return fail(ErrorCode::kInternal, "there is no template for '{}'", op);
    const zonequake::Client::Template& form = spec().templates(index);
    zonequake::HttpQuery http = options_.given.requests(index);
    PlaceholderValues values;
    for (const char* name : {"key", "value", "old"}) values[name] = request.value(name, "");
    const auto fill = [&](std::string& text) { text = expand_template(text, values, TemplatePass::kPartial); };
    fill(*http.mutable_url());
    fill(*http.mutable_body());
    for (auto& [header, text] : *http.mutable_headers()) fill(text);
    if (!form.json().empty()) {
      ZQ_TRY(const json body, evaluate(form.json(), request));
      http.set_body(body.dump());
    }
    KeptConnection* const kept = op == "read" || op == "read_local" ? &read_connection_ : nullptr;
    ZQ_TRY(QueryResult response, http_exchange(http_, http, mono_now() + options_.timeout, options_.stop, kept));
    ClientReply reply{.error = fmt::format("HTTP {}: {}", response.status, response.body)};
    request.update(jq_input(observation_of(std::move(response))));
    return read_response(form, request, std::move(reply));
  }

  Result<ClientReply> read_response(const zonequake::Client::Template& form, const json& input, ClientReply reply) {
    ZQ_TRY(const json missing, evaluate(form.missing(), input));
    if (missing == true) return ClientReply{.outcome = OperationOutcome::kOk};
    ZQ_TRY(const json failed, evaluate(form.fail(), input));
    if (failed == true) reply.outcome = OperationOutcome::kFail;
    ZQ_TRY(const json ok, failed == true ? json() : evaluate(form.ok(), input));
    if (ok != true) return reply;
    if (!returns_value(input["op"])) return ClientReply{.outcome = OperationOutcome::kOk};
    ZQ_TRY(const json value, evaluate(form.value(), input));
    if (!value.is_string())
      return fail(ErrorCode::kUnavailable, "'{}' is not a string in {}", form.value(), reply.error);
    return ClientReply{.outcome = OperationOutcome::kOk, .value = value.get<std::string>()};
  }

  Result<json> evaluate(const std::string& expression, const json& input) {
    if (expression.empty()) return json();
    return jq_.evaluate(expression, input.dump()).transform_error([&](Error error) {
      error.code = error.code == ErrorCode::kInput ? ErrorCode::kUnavailable : ErrorCode::kInternal;
      return std::move(error).with_context(fmt::format("cannot evaluate '{}'", expression));
    });
  }

  Jq jq_;
  HttpClient http_{refuse_cloud_secrets};
  KeptConnection read_connection_;  // with a TLS handshake for each key, the read-back would miss its deadline
};

}  // namespace

Result<std::unique_ptr<WriteTarget>> open_client(WriteTargetOptions options) {
  if (options.given.client().command().empty()) return std::make_unique<TemplateClient>(std::move(options));
  return std::make_unique<ProgramClient>(std::move(options));
}

}  // namespace zq
