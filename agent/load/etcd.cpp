// A client of etcd, through its JSON gateway.
#include <fmt/format.h>

#include <deque>
#include <nlohmann/json.hpp>
#include <sstream>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/load/write_target.h"
#include "agent/query/cloud_secrets.h"
#include "agent/query/http.h"
#include "agent/query/login.h"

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

// The gateway writes 64-bit numbers as strings, and omits zeros.
std::int64_t number_at(const json& object, const char* path) {
  return parse_integer<std::int64_t>(object.value(json::json_pointer(path), "0")).value_or(0);
}

// Removes and returns the complete messages of a stream. Before 3.4, etcd puts no newline between them.
std::vector<json> take_messages(std::string& received) {
  std::vector<json> messages;
  std::istringstream stream(received);
  std::size_t taken = 0;
  try {
    for (json message; !(stream >> std::ws).eof(); taken = static_cast<std::size_t>(stream.tellg())) {
      stream >> message;
      messages.push_back(std::move(message));
    }
  } catch (const json::parse_error&) {  // NOLINT(bugprone-empty-catch): the rest of the message has yet to arrive
  }
  received.erase(0, taken);
  return messages;
}

// A token expires, and a restart of the member or a change of any user or role makes it invalid. The texts are those of
// etcd's rpctypes/error.go, by which its own client recognises these errors too.
bool asks_for_login(const std::string& error) {
  return error.find("invalid auth token") != std::string::npos ||
         error.find("revision of auth store is old") != std::string::npos ||
         error.find("revision in header is old") != std::string::npos;
}

// Returns the ID of the one lease of a client's keys. Any connection can thus revoke it, also in a later run.
std::string lease_id_of(const std::string& prefix) {
  return std::to_string((std::hash<std::string>{}(prefix) >> 1) | 1);
}

// Takes the error with this text for a success.
Status tolerate(const Result<json>& reply, std::string_view error) {
  if (reply || reply.error().message.find(error) != std::string::npos) return {};
  return std::unexpected(reply.error());
}

struct EtcdSettings {
  std::string api = "v3";     // the first component of the gateway's paths
  bool serializable = false;  // registers are read from the member's own copy
};

class EtcdTarget : public WriteTarget {
 public:
  EtcdTarget(WriteTargetOptions options, EtcdSettings settings)
      : options_(std::move(options)), settings_(std::move(settings)) {
    client_.set_names(options_.names);
  }

  Status perform(Operation& operation) override try {
    const std::string key = to_base64(options_.prefix + operation.key);
    switch (operation.kind) {
      case OperationKind::kWrite:
      case OperationKind::kCas:
        return write(key, operation);
      case OperationKind::kRead:
        return get(key, settings_.serializable && shares_keys(operation.client)).transform([&](const auto& value) {
          operation.value = value;
        });
      case OperationKind::kDelete:
        return call("kv/deleterange", {{"key", key}}).and_then(revision_of).transform([](std::int64_t) {});
      case OperationKind::kReadLocal:
        break;
      case OperationKind::kEvent:
        return next_event(key, operation);
      case OperationKind::kLock:
        return lock(key, operation);
      case OperationKind::kRenew:
        return renew();
      case OperationKind::kUnlock:
        return commit(has_value(key, *operation.value), {{"request_delete_range", {{"key", key}}}}, operation,
                      mono_now() + options_.timeout);
    }
    return WriteTarget::perform(operation);
  } catch (const json::exception& error) {
    return fail(ErrorCode::kUnavailable, "cannot parse etcd's response: {}", error.what());
  }
  bool has_cas() const override { return true; }

  Result<StoredValues> read(const std::string& start) override {
    StoredValues found;
    std::string from = options_.prefix + start;
    const std::string until = to_base64(range_end(from));
    while (true) {
      // A linearizable read returns the quorum's state, not this member's possibly stale copy.
      ZQ_TRY(const json reply,
             call("kv/range",
                  {{"key", to_base64(from)}, {"range_end", until}, {"limit", kPage}, {"serializable", false}}));
      const json entries = reply.value("kvs", json::array());
      for (const json& entry : entries) {
        const std::string key = from_base64(entry.value("key", std::string()));
        if (!key.starts_with(options_.prefix))
          return fail(ErrorCode::kUnavailable, "etcd returned the out-of-range key '{}'", key);
        found[key.substr(options_.prefix.size())] = from_base64(entry.value("value", std::string()));
        from = key + '\0';
      }
      if (!reply.value("more", false) || entries.empty()) return found;
    }
  }

  Status clean(const std::string& start) override {
    const std::string from = options_.prefix + start;
    ZQ_RETURN_IF_ERROR(call("kv/deleterange", {{"key", to_base64(from)}, {"range_end", to_base64(range_end(from))}}));
    if (start != kNameStart) return {};  // other keys still have the lease
    has_lease_ = false;
    return tolerate(call("kv/lease/revoke", {{"ID", lease_}}), "lease not found");
  }

  Result<std::set<std::string>> prefixes(const std::string& root) override {
    std::set<std::string> found;
    const std::string until = to_base64(range_end(root));
    // Fetch only the first key of each prefix, then skip to the next prefix.
    for (std::string from = root;;) {
      ZQ_TRY(const json reply,
             call("kv/range", {{"key", to_base64(from)}, {"range_end", until}, {"limit", 1}, {"keys_only", true}}));
      const json entries = reply.value("kvs", json::array());
      if (entries.empty()) return found;
      const std::string key = from_base64(entries.front().value("key", std::string()));
      if (key < from) return fail(ErrorCode::kUnavailable, "etcd returned the unexpected key '{}'", key);
      const std::string prefix = prefix_below(root, key);
      from = prefix.empty() ? key + '\0' : range_end(prefix);
      if (!prefix.empty()) found.insert(prefix);
    }
  }

 private:
  struct WatchStream {
    KeptConnection connection;  // a watch sends nothing, so only keepalive shows that its server has lost power
    std::string received;
    std::unique_ptr<HttpTransfer> transfer;
  };

  static json has_value(const std::string& key, const std::string& value) {
    return {{"key", key}, {"target", "VALUE"}, {"value", to_base64(value)}};
  }

  Result<std::optional<std::string>> get(const std::string& key, bool serializable) {
    ZQ_TRY(const json reply, call("kv/range", {{"key", key}, {"serializable", serializable}}));
    ZQ_RETURN_IF_ERROR(revision_of(reply));
    if (!reply.contains("kvs")) return std::nullopt;
    return from_base64(reply["kvs"].at(0).value("value", ""));
  }

  static Result<std::int64_t> revision_of(const json& reply) {
    if (const std::int64_t revision = number_at(reply, "/header/revision")) return revision;
    return fail(ErrorCode::kUnavailable, "etcd's response has no revision");
  }

  // Returns the ID of a new lease, and updates `lease_ns`: with a long election timeout, etcd grants more.
  Result<std::string> grant(std::int64_t& lease_ns, MonoTime deadline) {
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(Nanos{lease_ns}).count();
    ZQ_TRY(const json lease, call("lease/grant", {{"TTL", std::to_string(seconds)}}, deadline));
    lease_ns = std::max(lease_ns, Nanos(std::chrono::seconds(number_at(lease, "/TTL"))).count());
    return lease.value("ID", "");
  }

  // Runs a transaction, and fails with kRefused if its condition is false.
  Status commit(const json& condition, const json& request, Operation& operation, MonoTime deadline) {
    ZQ_TRY(const json reply,
           call("kv/txn", {{"compare", json::array({condition})}, {"success", json::array({request})}}, deadline));
    ZQ_TRY(const std::int64_t revision, revision_of(reply));
    if (!reply.value("succeeded", false)) return fail(ErrorCode::kRefused, "the key has changed");
    operation.revision = revision;
    return {};
  }

  Status write(const std::string& key, Operation& operation) {
    const MonoTime deadline = mono_now() + options_.timeout;
    if (!has_lease_) {
      const json wanted{{"ID", lease_}, {"TTL", std::to_string(std::chrono::seconds(kKeptFor).count())}};
      ZQ_RETURN_IF_ERROR(tolerate(call("lease/grant", wanted, deadline), "lease already exists"));
      has_lease_ = true;
    }
    const json request{{"key", key}, {"value", to_base64(*operation.value)}, {"lease", lease_}};
    if (operation.old) return commit(has_value(key, *operation.old), {{"request_put", request}}, operation, deadline);
    const auto written = call("kv/put", request, deadline);
    if (!written && written.error().message.find("lease not found") != std::string::npos) has_lease_ = false;
    ZQ_TRY(operation.revision, written.and_then(revision_of));
    return {};
  }

  Status lock(const std::string& key, Operation& operation) {
    const MonoTime deadline = mono_now() + options_.timeout;
    ZQ_TRY(const auto holder, get(key, true));  // saves a lease for each futile attempt
    if (holder) return fail(ErrorCode::kRefused, "{} has the lock", *holder);
    ZQ_TRY(lock_lease_, grant(operation.lease_ns, deadline));
    const json request{{"key", key}, {"value", to_base64(*operation.value)}, {"lease", lock_lease_}};
    return commit({{"key", key}, {"target", "CREATE"}, {"create_revision", "0"}}, {{"request_put", request}}, operation,
                  deadline);
  }

  Status renew() {
    ZQ_TRY(const json reply, call("lease/keepalive", {{"ID", lock_lease_}}));
    if (number_at(reply.at("result"), "/TTL") > 0) return {};
    return fail(ErrorCode::kRefused, "the lease has expired");
  }

  // A watch starts at the present, resumes in the past after a broken connection, or waits for a future revision. The
  // second stream does the last, so any event on it is a duplicate.
  Status next_event(const std::string& key, Operation& operation) {
    constexpr std::int64_t kFarFuture = std::int64_t{1} << 50;
    if (events_.empty()) {
      ZQ_RETURN_IF_ERROR(log_in(mono_now() + options_.timeout));
      receive(watches_[0], key, resume_at_);
      receive(watches_[1], key, kFarFuture);
    }
    if (events_.empty()) return {};
    operation.value = events_.front().value;
    operation.revision = events_.front().revision;
    operation.session = events_.front().session;
    events_.pop_front();
    return {};
  }

  void receive(WatchStream& stream, const std::string& key, std::int64_t revision) {
    if (!stream.transfer) {
      stream.received.clear();
      const json body{{"create_request", {{"key", key}, {"start_revision", std::to_string(revision)}}}};
      const auto append = [&stream](std::string_view data) {
        stream.received += data;
        return true;
      };
      stream.transfer = client_.start(request_for("watch", body), options_.names, options_.timeout, append,
                                      {.kept = &stream.connection});
    }
    client_.perform();
    if (stream.transfer->result()) stream.transfer.reset();
    for (const json& message : take_messages(stream.received)) {
      if (!message.contains("result")) continue;
      const json& result = message["result"];
      for (const json& event : result.value("events", json::array())) {
        resume_at_ = number_at(event, "/kv/mod_revision") + 1;
        events_.push_back({.value = from_base64(event.at("kv").value("value", "")),
                           .session = watch_session_,
                           .revision = resume_at_ - 1});
      }
      if (!result.value("canceled", false) && !result.contains("compact_revision")) continue;
      stream.transfer.reset();
      if (asks_for_login(result.value("cancel_reason", ""))) token_.reset();
      // Only a compaction excuses a gap, and only up to its revision. Any other cancelled watch resumes where it was.
      const std::int64_t compacted = number_at(result, "/compact_revision");
      if (compacted <= std::max(revision, resume_at_)) continue;
      resume_at_ = compacted;
      ++watch_session_;
    }
  }

  [[nodiscard]] zonequake::HttpQuery request_for(const char* what, const json& body) const {
    zonequake::HttpQuery request;
    if (!options_.given.requests().empty()) request = options_.given.requests(0);
    request.set_url(fmt::format("{}/{}/{}", options_.endpoint, settings_.api, what));
    request.set_method("POST");
    request.set_body(body.dump());
    if (rejects_basic_) request.mutable_headers()->erase("Authorization");
    if (token_ && !token_->empty()) (*request.mutable_headers())["Authorization"] = *token_;
    return request;
  }

  Result<json> call(const char* what, const json& body) { return call(what, body, mono_now() + options_.timeout); }
  Result<json> call(const char* what, const json& body, MonoTime deadline) {
    const auto attempt = [&] { return log_in(deadline).and_then([&] { return post(what, body, deadline); }); };
    Result<json> reply = attempt();
    if (reply || !asks_for_login(reply.error().message)) return reply;
    token_.reset();
    return attempt();  // the rejected request had no effect
  }

  // A login needs the quorum, so a token is kept until etcd rejects it.
  Status log_in(MonoTime deadline) {
    const std::string user = from_environment(kUserVariable);
    if (token_ || user.empty()) return {};
    const auto reply =
        post("auth/authenticate", {{"name", user}, {"password", from_environment(kPasswordVariable)}}, deadline);
    // etcd takes a header for HTTP Basic for an invalid token, even in a login. The next attempt leaves it out.
    if (!reply && asks_for_login(reply.error().message)) rejects_basic_ = true;
    // If etcd needs no login, the credentials may be those of a proxy.
    if (!reply && reply.error().message.find("authentication is not enabled") == std::string::npos)
      return std::unexpected(reply.error());
    token_ = reply ? reply->value("token", "") : "";
    return {};
  }

  Result<json> post(const char* what, const json& body, MonoTime deadline) try {
    ZQ_TRY(const QueryResult result, http_exchange(client_, request_for(what, body), deadline, options_.stop));
    json reply = parse_json(result.body);
    if (result.status < 200 || result.status > 299)
      return fail(ErrorCode::kUnavailable, "HTTP {}: {:.200}", result.status,
                  reply.is_object() ? reply.value("error", result.body) : result.body);
    if (!reply.is_object()) return fail(ErrorCode::kUnavailable, "etcd's response is not a JSON object");
    return reply;
  } catch (const json::exception& error) {
    return fail(ErrorCode::kUnavailable, "cannot parse etcd's response: {}", error.what());
  }

  const WriteTargetOptions options_;
  const EtcdSettings settings_;
  const std::string lease_ = lease_id_of(options_.owner);
  bool has_lease_ = false;
  HttpClient client_{refuse_cloud_secrets};
  std::optional<std::string> token_;  // empty if etcd needs none
  bool rejects_basic_ = false;
  std::string lock_lease_;
  std::array<WatchStream, 2> watches_;
  std::deque<Operation> events_;
  std::int64_t resume_at_ = 0;  // a revision; 0 = the present
  std::uint64_t watch_session_ = 0;
};

Result<std::unique_ptr<WriteTarget>> open_etcd(WriteTargetOptions options) {
  const std::string given = options.endpoint;
  const std::vector<std::string_view> words = split(given, ' ');
  options.endpoint = words.front();
  EtcdSettings settings;
  for (const std::string_view word : std::span(words).subspan(1)) {
    if (word.starts_with("api=")) {
      settings.api = split(word, '=').back();
    } else if (word == "serializable=true") {
      settings.serializable = true;
    } else if (word != "serializable=false") {
      return fail(ErrorCode::kInput, "unknown setting '{}' in the endpoint of etcd", word);
    }
  }
  while (options.endpoint.ends_with('/')) options.endpoint.pop_back();
  if (parse_http_url(options.endpoint).host.empty())
    return fail(ErrorCode::kInput, "the endpoint of etcd must begin with http:// or https://, not '{}'",
                options.endpoint);
  return std::make_unique<EtcdTarget>(std::move(options), std::move(settings));
}

}  // namespace

const WriteStore kEtcdStore = {"etcd", "http://HOST:PORT [api=v3beta] [serializable=true]", open_etcd};

}  // namespace zq
