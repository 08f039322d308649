// Writes to etcd through its JSON gateway.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/url.h"
#include "agent/load/write.h"
#include "agent/probe/cloud_secrets.h"
#include "agent/probe/http.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr int kPage = 1000;

// Returns the first key after all keys that begin with `start`.
std::string range_end(std::string start) {
  while (!start.empty() && start.back() == '\xff') start.pop_back();
  if (!start.empty()) start.back() = static_cast<char>(start.back() + 1);
  return start;
}

class EtcdTarget : public WriteTarget {
 public:
  explicit EtcdTarget(WriteTargetOptions options) : options_(std::move(options)) {
    client_.set_names(options_.names);
  }

  Status put(const std::string& name, const std::string& value) override {
    const MonoTime deadline = mono_now() + options_.timeout;
    if (lease_.empty()) {
      const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(kKeptFor).count();
      ZQ_TRY(const json lease, call("lease/grant", {{"TTL", std::to_string(seconds)}}, deadline));
      lease_ = lease.value("ID", std::string());
    }
    const auto written = call("kv/put",
                              {{"key", to_base64(options_.prefix + name)},
                               {"value", to_base64(value)},
                               {"lease", lease_}},
                              deadline);
    if (!written) {
      if (written.error().message.find("lease not found") != std::string::npos) lease_.clear();
      return tl::unexpected<Error>(written.error());
    }
    const json& reply = *written;
    const auto header = reply.find("header");
    if (header == reply.end() || !header->is_object() || !header->contains("revision"))
      return fail(ErrorCode::kUnavailable, "etcd's response to a write has no revision");
    return {};
  }

  Result<std::unordered_map<std::string, std::string>> read(const std::string& start) override {
    std::unordered_map<std::string, std::string> found;
    std::string from = options_.prefix + start;
    const std::string until = to_base64(range_end(from));
    while (true) {
      // A linearizable read returns the quorum's state, not this member's possibly stale copy.
      ZQ_TRY(const json reply, call("kv/range", {{"key", to_base64(from)},
                                                 {"range_end", until},
                                                 {"limit", kPage},
                                                 {"serializable", false}}));
      const json entries = reply.value("kvs", json::array());
      for (const json& entry : entries) {
        const std::string key = from_base64(entry.value("key", std::string()));
        if (!key.starts_with(options_.prefix))
          return fail(ErrorCode::kUnavailable, "etcd returned the out-of-range key '{}'", key);
        found[key.substr(options_.prefix.size())] =
            from_base64(entry.value("value", std::string()));
        from = key + '\0';
      }
      if (!reply.value("more", false) || entries.empty()) return found;
    }
  }

  Status clean(const std::string& start) override {
    const std::string from = options_.prefix + start;
    ZQ_CHECK(call("kv/deleterange",
                  {{"key", to_base64(from)}, {"range_end", to_base64(range_end(from))}}));
    if (!lease_.empty()) ZQ_CHECK(call("lease/revoke", {{"ID", lease_}}));
    lease_.clear();
    return {};
  }

  Result<std::set<std::string>> prefixes(const std::string& root) override {
    std::set<std::string> found;
    const std::string until = to_base64(range_end(root));
    // Fetch only the first key of each prefix, then skip to the next prefix.
    for (std::string from = root;;) {
      ZQ_TRY(const json reply, call("kv/range", {{"key", to_base64(from)},
                                                 {"range_end", until},
                                                 {"limit", 1},
                                                 {"keys_only", true}}));
      const json entries = reply.value("kvs", json::array());
      if (entries.empty()) return found;
      const std::string key = from_base64(entries.front().value("key", std::string()));
      if (key < from)
        return fail(ErrorCode::kUnavailable, "etcd returned the unexpected key '{}'", key);
      const std::string prefix = prefix_below(root, key);
      from = prefix.empty() ? key + '\0' : range_end(prefix);
      if (!prefix.empty()) found.insert(prefix);
    }
  }

 private:
  Result<json> call(const char* what, const json& body) {
    return call(what, body, mono_now() + options_.timeout);
  }
  Result<json> call(const char* what, const json& body, MonoTime deadline) try {
    zonequake::HttpProbe request;
    if (!options_.given.requests().empty()) request = options_.given.requests(0);
    request.set_url(fmt::format("{}/v3/{}", options_.endpoint, what));
    request.set_method("POST");
    request.set_body(body.dump());
    ZQ_TRY(const ProbeResult result, http_exchange(client_, request, deadline, options_.stop));
    json reply = parse_json(result.body);
    if (result.status < 200 || result.status > 299)
      return fail(ErrorCode::kUnavailable, "HTTP {}: {}", result.status,
                  reply.is_object() ? reply.value("error", std::string()) : std::string());
    if (!reply.is_object())
      return fail(ErrorCode::kUnavailable, "etcd's response is not a JSON object");
    return reply;
  } catch (const json::exception& error) {
    return fail(ErrorCode::kUnavailable, "cannot parse etcd's response: {}", error.what());
  }

  const WriteTargetOptions options_;
  std::string lease_;  // the etcd lease of the written keys; empty = none yet
  HttpClient client_{refuse_cloud_secrets};
};

Result<std::unique_ptr<WriteTarget>> open_etcd(WriteTargetOptions options) {
  while (options.endpoint.ends_with('/')) options.endpoint.pop_back();
  if (parse_http_url(options.endpoint).host.empty())
    return fail(ErrorCode::kInput,
                "the endpoint of etcd must begin with http:// or https://, not '{}'",
                options.endpoint);
  return std::make_unique<EtcdTarget>(std::move(options));
}

}  // namespace

const WriteStore kEtcdStore = {"etcd", "http://HOST:PORT", open_etcd};

}  // namespace zq
