#include "agent/load/mesos.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/base/url.h"
#include "agent/load/launched_tasks.h"
#include "agent/os/thread.h"
#include "agent/query/cloud_secrets.h"
#include "agent/query/event_stream.h"
#include "agent/query/http.h"

namespace zq {
namespace {

using nlohmann::json;
using zonequake::Observation;

constexpr Nanos kPollInterval = std::chrono::seconds(1);  // polling and resubscribing interval
constexpr Nanos kTimeLimit = std::chrono::seconds(2);     // for one request
constexpr Nanos kTick = std::chrono::milliseconds(100);
constexpr std::uint32_t kSilenceMs = 45'000;  // three heartbeats
// How long a master keeps a disconnected framework and its tasks. Must exceed the time of a leader election.
constexpr double kFailoverSeconds = 60;
constexpr double kRefuseOthers = 30;  // seconds to refuse offers of non-target Mesos agents
constexpr std::pair<const char*, double> kNeeds[] = {{"cpus", kTaskCpus}, {"mem", kTaskMemoryMib}};
constexpr const char* kStreamId = "Mesos-Stream-Id";
constexpr const char* kLocation = "Location";

std::string describe_failure(const QueryResult& result) {
  if (result.outcome != Observation::ANSWER) return result.error;
  return fmt::format("status {}: {}", result.status, result.body);
}

// Repeats one HTTP request, with at most one in flight.
class PolledRequest {
 public:
  explicit PolledRequest(zonequake::HttpQuery request) : request_(std::move(request)) {}

  // Returns the response or the failure of each request exactly once, and nullopt in between.
  std::optional<QueryResult> advance(HttpClient& http, MonoTime now) {
    if (!transfer_) {
      if (now < next_) return std::nullopt;
      next_ = now + kPollInterval;
      give_up_ = now + kTimeLimit;
      transfer_ = http.start(request_, kTimeLimit);
    }
    std::optional<QueryResult> result = std::move(transfer_->result());
    if (!result && now >= give_up_) result = transfer_->time_out();
    if (result) transfer_.reset();
    return result;
  }

 private:
  zonequake::HttpQuery request_;
  MonoTime next_{}, give_up_{};
  std::unique_ptr<HttpTransfer> transfer_;
};

// Returns the resources for one task. They are copied from the offer because they name the allocated role.
std::optional<json> take_share(const json& offer) {
  json share = json::array();
  for (const auto& [name, amount] : kNeeds) {
    for (const json& resource : offer.at("resources")) {
      if (resource.value("name", "") != name || resource.value("type", "") != "SCALAR" ||
          resource.at("scalar").value("value", 0.0) < amount)
        continue;
      share.push_back(resource);
      share.back()["scalar"]["value"] = amount;
      break;
    }
  }
  if (share.size() < std::size(kNeeds)) return std::nullopt;
  return share;
}

double offered_amount(const json& offer, const char* name) {
  double total = 0;
  for (const json& resource : offer.at("resources")) {
    if (resource.value("name", "") == name && resource.contains("scalar"))
      total += resource["scalar"].value("value", 0.0);
  }
  return total;
}

class LaunchClient : public RunningClient {
 public:
  explicit LaunchClient(LaunchOptions options)
      : options_(std::move(options)),
        task_start_(fmt::format("{}-{:08x}-", options_.name, std::random_device()())),
        tasks_(options_.agents.size()) {
    http_.set_names(options_.names);
    for (const LaunchOptions::Master& master : options_.masters) {
      zonequake::HttpQuery redirect = master.base;
      redirect.mutable_url()->append("/redirect");
      redirect.clear_want_headers();
      redirect.add_want_headers(kLocation);
      masters_.emplace_back(std::move(redirect));
    }
    for (const LaunchOptions::Agent& agent : options_.agents) agents_.emplace_back(agent.state);
    thread_ = Thread(std::bind_front(&LaunchClient::run, this));
  }

  std::string report() override {
    const MutexLock lock(mutex_);
    return json_line(report_);
  }

 private:
  struct Call {
    std::unique_ptr<HttpTransfer> transfer;
    MonoTime give_up;
    bool launches = false;
  };

  void run(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { http_.wake(); });
    while (!stop.stop_requested()) {
      http_.perform();
      const MonoTime now = mono_now();
      try {
        find_leader(now);
        poll_agents(now);
        end_calls(now);
        follow(now);
      } catch (const json::exception& error) {
        last_error_ = fmt::format("cannot parse a Mesos response: {}", error.what());
      }
      publish(now);
      http_.wait({}, now + kTick);
    }
    tear_down();
  }

  [[nodiscard]] bool subscribed() const { return stream_ && !stream_id_.empty(); }

  // The event stream of a partitioned leader stays silent for a long time, so poll the nearest master that knows a
  // leader. A partitioned master that still leads returns itself.
  void find_leader(MonoTime now) {
    const auto answer = masters_[polled_master_].advance(http_, now);
    if (!answer) return;
    const auto location = answer->headers.find(kLocation);
    if (location == answer->headers.end()) {
      polled_master_ = (polled_master_ + 1) % masters_.size();
      return;
    }
    // "//HOST:PORT", without a scheme.
    std::string leader = location->second.substr(std::min(location->second.find("//"), location->second.size()));
    if (leader == leader_) return;
    leader_ = std::move(leader);
    pin_leader();
    leave(now);
  }

  // Caches the leading master's IP addresses. Only the first leader can be resolved before a fault may block DNS.
  void pin_leader() {
    const std::string host = parse_http_url("http:" + leader_).host;
    PinnedNames names = http_.names();
    if (!is_host_name(host) || !names.addresses_of(host).empty()) return;
    for (FoundName& found : look_up_names({host}, kTimeLimit)) {
      if (!found.addresses.empty()) names.pin(host, std::move(found.addresses));
    }
    http_.set_names(std::move(names));
  }

  void leave(MonoTime subscribe_at) {
    stream_.reset();
    stream_id_.clear();
    subscribe_at_ = subscribe_at;
  }

  void poll_agents(MonoTime now) {
    for (std::size_t i = 0; i < agents_.size(); ++i) {
      const auto answer = agents_[i].advance(http_, now);
      if (answer && answer->outcome == Observation::ANSWER && answer->status == 200)
        tasks_.take_state(i, answer->body, now);
    }
  }

  void follow(MonoTime now) {
    if (!stream_) {
      if (!leader_.empty() && now >= subscribe_at_) subscribe();
      return;
    }
    for (const StreamEvent& event : stream_->take_events()) take_event(parse_json(event.body), now);
    if (const auto end = stream_->end(now)) {
      last_error_ = describe_failure(*end);
      // The master removed the framework while it was disconnected.
      if (end->status == 403) framework_ = nullptr;
      leave(now + kPollInterval);
      return;
    }
    if (!subscribed() || now < reconcile_at_) return;
    reconcile_at_ = now + kPollInterval;
    if (json tasks = tasks_.to_reconcile(now); !tasks.empty())
      call("RECONCILE", "reconcile", {{"tasks", std::move(tasks)}});
  }

  [[nodiscard]] zonequake::HttpQuery scheduler_call(const json& body) const {
    zonequake::HttpQuery request = leading_master();
    request.mutable_url()->append("/api/v1/scheduler");
    request.set_method("POST");
    request.set_body(body.dump());
    (*request.mutable_headers())["Content-Type"] = "application/json";
    (*request.mutable_headers())["Accept"] = "application/json";
    return request;
  }

  // Uses the leader's URL from the cluster file if the advertised name is listed there, which avoids a DNS query.
  [[nodiscard]] zonequake::HttpQuery leading_master() const {
    zonequake::HttpQuery first = options_.masters.front().base;
    const std::string scheme = first.url().substr(0, first.url().find("//"));
    const std::string host = parse_http_url(scheme + leader_).host;
    for (const LaunchOptions::Master& master : options_.masters) {
      if (contains(master.hosts, host) && master.base.unix_socket().empty()) return master.base;
    }
    first.set_url(scheme + leader_);
    first.clear_unix_socket();
    return first;
  }

  void subscribe() {
    json info = {{"user", "nobody"},
                 {"name", options_.name},
                 {"checkpoint", true},
                 {"failover_timeout", kFailoverSeconds},
                 {"capabilities", json::array({{{"type", "PARTITION_AWARE"}}, {{"type", "REGION_AWARE"}}})}};
    json body = {{"type", "SUBSCRIBE"}};
    if (!framework_.is_null()) info["id"] = body["framework_id"] = framework_;
    body["subscribe"] = {{"framework_info", std::move(info)}};
    zonequake::StreamQuery stream;
    *stream.mutable_request() = scheduler_call(body);
    stream.mutable_request()->add_want_headers(kStreamId);
    stream.set_framing(zonequake::StreamQuery::RECORD_IO);
    stream.set_silence_ms(kSilenceMs);
    stream_ = std::make_unique<EventStream>(stream, kTimeLimit, http_);
  }

  void take_event(const json& event, MonoTime now) {
    const std::string type = event.at("type");
    if (type == "SUBSCRIBED") {
      framework_ = event.at("subscribed").at("framework_id");
      stream_id_ = stream_->headers()[kStreamId];
      last_error_.clear();
    } else if (type == "OFFERS") {
      take_offers(event.at("offers").at("offers"), now);
    } else if (type == "UPDATE") {
      const json& status = event.at("update").at("status");
      tasks_.take_status(status, now);
      // Updates without a uuid come from the master and must not be acknowledged.
      if (status.contains("uuid"))
        call("ACKNOWLEDGE", "acknowledge",
             {{"agent_id", status.at("agent_id")}, {"task_id", status.at("task_id")}, {"uuid", status.at("uuid")}});
    } else if (type == "ERROR") {
      // The master has removed this framework and closes the stream.
      last_error_ = event.at("error").value("message", "");
      framework_ = nullptr;
    }
  }

  void take_offers(const json& offers, MonoTime now) {
    json early = json::array();
    json others = json::array();
    for (const json& offer : offers) {
      const auto agent = agent_of(offer);
      const auto share = agent && make_room(offer, *agent, now) && now >= launch_at_ ? take_share(offer) : std::nullopt;
      if (share) {
        launch(offer, *agent, *share, now);
      } else {
        (agent ? early : others).push_back(offer.at("id"));
      }
    }
    decline(early, to_seconds(std::max(launch_at_ - now, options_.interval / 2)));
    decline(others, kRefuseOthers);
  }

  // Returns whether the agent may have another task. Only the newest tasks stay, so that launches need not pause for
  // those that are starting or ending.
  bool make_room(const json& offer, std::size_t agent, MonoTime now) {
    const std::size_t held = tasks_.held_on(agent, now);
    const std::size_t limit = task_limit(offered_amount(offer, "cpus"), offered_amount(offer, "mem"), held);
    for (json& task : tasks_.take_oldest(agent, limit / 3, now)) call("KILL", "kill", std::move(task));
    if (limit == 0) last_error_ = "the agents have too little room for tasks";
    return held < limit;
  }

  [[nodiscard]] std::optional<std::size_t> agent_of(const json& offer) const {
    std::vector<std::string> names{offer.value("hostname", "")};
    if (const auto url = offer.find("url"); url != offer.end()) {
      const json& address = url->at("address");
      names.push_back(address.value("hostname", ""));
      names.push_back(address.value("ip", ""));
    }
    for (std::size_t i = 0; i < options_.agents.size(); ++i) {
      if (std::ranges::find_first_of(names, options_.agents[i].hosts) != names.end()) return i;
    }
    return std::nullopt;
  }

  void launch(const json& offer, std::size_t agent, const json& share, MonoTime now) {
    launch_at_ = now + options_.interval;
    const std::string id = task_start_ + std::to_string(++launches_);
    const json& agent_id = offer.at("agent_id");
    const json task = {{"name", options_.name},
                       {"task_id", {{"value", id}}},
                       {"agent_id", agent_id},
                       {"command", {{"shell", true}, {"value", fmt::format("exec sleep {}", options_.task_seconds)}}},
                       {"resources", share}};
    tasks_.add(id, agent, agent_id.at("value"), now);
    call("ACCEPT", "accept",
         {{"offer_ids", json::array({offer.at("id")})},
          {"operations", json::array({{{"type", "LAUNCH"}, {"launch", {{"task_infos", json::array({task})}}}}})},
          {"filters", {{"refuse_seconds", to_seconds(options_.interval)}}}});
    calls_.back().launches = true;
  }

  void decline(const json& offers, double refuse_seconds) {
    if (offers.empty()) return;
    call("DECLINE", "decline", {{"offer_ids", offers}, {"filters", {{"refuse_seconds", refuse_seconds}}}});
  }

  void call(const char* type, const char* key, json value) {
    json body = {{"type", type}, {"framework_id", framework_}};
    if (!value.is_null()) body[key] = std::move(value);
    zonequake::HttpQuery request = scheduler_call(body);
    (*request.mutable_headers())[kStreamId] = stream_id_;
    calls_.push_back({.transfer = http_.start(request, kTimeLimit), .give_up = mono_now() + kTimeLimit});
  }

  void end_calls(MonoTime now) {
    std::erase_if(calls_, [&](Call& call) {
      std::optional<QueryResult> result = std::move(call.transfer->result());
      if (!result && now >= call.give_up) result = call.transfer->time_out();
      if (!result) return false;
      if (result->status != 202)
        last_error_ = describe_failure(*result);
      else if (call.launches)
        accepted_at_ = now;
      return true;
    });
  }

  void publish(MonoTime now) {
    const bool lately = accepted_at_ && now - *accepted_at_ < 3 * options_.interval + kTimeLimit;
    const auto untracked = tasks_.untracked(now);
    json report = {{"subscribed", subscribed()},
                   {"accepts", subscribed() && lately},
                   {"started", tasks_.started()},
                   {"untracked", untracked ? json(*untracked) : json()},
                   {"last_error", last_error_}};
    const MutexLock lock(mutex_);
    report_ = std::move(report);
  }

  // If no master receives TEARDOWN, the tasks exit on their own and the framework's failover timeout expires.
  void tear_down() {
    if (!subscribed()) return;
    calls_.clear();
    call("TEARDOWN", "", nullptr);
    while (!calls_.empty()) {
      http_.wait({}, mono_now() + kTick);
      http_.perform();
      end_calls(mono_now());
    }
  }

  const LaunchOptions options_;
  const std::string task_start_;  // unique prefix of task IDs

  // Only thread_ uses these members, except that a stop request wakes `http_`.
  HttpClient http_{refuse_cloud_secrets};
  std::vector<PolledRequest> masters_, agents_;
  std::size_t polled_master_ = 0;  // index of the master being polled
  std::string leader_;             // "//HOST:PORT"
  std::unique_ptr<EventStream> stream_;
  std::string stream_id_;
  MonoTime subscribe_at_{};
  json framework_;  // FrameworkID; null until a master assigns one
  std::vector<Call> calls_;
  LaunchedTasks tasks_;
  std::uint64_t launches_ = 0;
  MonoTime launch_at_{};
  MonoTime reconcile_at_{};
  std::optional<MonoTime> accepted_at_;
  std::string last_error_;

  Mutex mutex_;
  json report_ ZQ_GUARDED_BY(mutex_) = json::object();

  Thread thread_;  // declared last, so that it starts after all members are initialised
};

}  // namespace

Result<std::unique_ptr<RunningClient>> start_launches(LaunchOptions options) {
  if (options.masters.empty() || options.agents.empty() || options.name.empty() || options.task_seconds == 0) {
    return fail(ErrorCode::kInput,
                "cannot launch tasks: a Mesos master, a Mesos agent, --name and --task-seconds > 0 are required");
  }
  return std::make_unique<LaunchClient>(std::move(options));
}

}  // namespace zq
