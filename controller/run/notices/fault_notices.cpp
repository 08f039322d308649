#include "controller/run/notices/fault_notices.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/names.h"

namespace zq {
namespace {

using FaultState = FaultUpdate::State;

constexpr Nanos kDeliveryTimeout = std::chrono::seconds(10);

// Adds the texts to an update that has its state and times.
void describe_update(const RunContext& run, const PlannedFault& fault, FaultUpdate& update) {
  std::vector<std::string> nodes, zones;
  for (const NodeId node : fault.impact.harmed.empty() ? fault.nodes : fault.impact.harmed) {
    nodes.push_back(run.cluster.nodes[node].name);
    add_once(zones, run.cluster.nodes[node].zone);
  }
  const RunId id = run.records.run().id;
  const std::string what = fmt::format("{} on {} in zone{} {} of cluster {}", fault.kind,
                                       nodes.size() == 1 ? nodes.front() : plural(nodes.size(), "node"),
                                       zones.size() == 1 ? "" : "s", fmt::join(zones, ", "), run.cluster.name);
  const std::string origin =
      fmt::format("zonequake run {} on {}: {}, phase '{}'", id, own_host_name(), run.experiment.title, fault.phase);
  const std::string length = format_duration(std::chrono::round<std::chrono::seconds>(update.until - update.from));
  std::error_code error;
  const std::string& path = run.cluster.path;
  const std::string file =
      shell_word(path.starts_with(kContextPrefix) ? path : std::filesystem::absolute(path, error).string());
  std::string verb = "ended", remark = fmt::format("It lasted {}.", length);
  if (!update.is_over()) {
    verb = "started";
    remark = fmt::format("It is planned to last {}. To end it now: zonequake halt --cluster {}", length, file);
  } else if (update.state == FaultState::kAborted) {
    verb = "ended early";
  } else if (update.state == FaultState::kHealFailed) {
    verb = "may still be in force";
    remark = fmt::format("The heal is not confirmed. For the cause: zonequake show {}", id);
  }
  const nlohmann::json details{{"run", id},
                               {"experiment", run.experiment.title},
                               {"cluster", run.cluster.name},
                               {"labels", run.options.labels},
                               {"fault", update.fault},
                               {"kind", fault.kind},
                               {"phase", fault.phase},
                               {"nodes", nodes},
                               {"zones", zones},
                               {"from", format_wall(update.from.count())},
                               {"until", format_wall(update.until.count())},
                               {"healed", update.is_over() && update.state != FaultState::kHealFailed}};
  update.title = what + "; " + origin;
  update.tags = {"zonequake", "cluster:" + run.cluster.name, "fault:" + fault.kind};
  update.message = notice_message(
      {{"event", update.is_over() ? "fault-ended" : "fault-started"}},
      {.headline = fmt::format("Fault {}: {}", verb, what), .lines = {origin, remark}, .details = details});
}

// Waits for the receiver's previous delivery, and makes the next. Returns the first problem of both.
std::string deliver_after(std::future<std::string> previous, FaultReceiver* receiver, const FaultUpdate& update,
                          MonoTime deadline, RunListener* listener) {
  std::string problem = previous.valid() ? previous.get() : "";
  const Status sent = catch_exceptions([&] { return receiver->deliver(update, deadline); });
  if (!sent && problem.empty()) {
    problem = cannot_notify(receiver->notice(), sent.error().message);
    listener->step(problem);
  }
  return problem;
}

}  // namespace

Result<std::vector<NoticeSpec>> fault_receivers(const Cluster& cluster, const RunOptions& options) {
  std::vector<NoticeSpec> notices = cluster.notices;
  std::ranges::copy_if(options.notices, std::back_inserter(notices), &NoticeSpec::faults);
  for (const NoticeSpec& notice : notices) {
    if (const Status possible = check_notice(notice, /*now=*/true); !possible) {
      return fail(ErrorCode::kInput, "{}: {}", notice.position.to_string(),
                  cannot_notify(notice, possible.error().message));
    }
  }
  return notices;
}

FaultNotices::FaultNotices(const RunContext& run, const std::vector<NoticeSpec>& notices) : run_(run) {
  for (const NoticeSpec& notice : notices) channels_.push_back({FaultReceiver(notice)});
}

void FaultNotices::follow(const Plan& plan, MonoTime start, MonoTime now) {
  if (channels_.empty()) return;
  for (std::size_t i = 0; i < plan.faults.size(); ++i) {
    if (now < start + plan.faults[i].window.from) continue;
    const MonoTime until = start + plan.end_of(plan.faults[i]);
    if (!reported_.contains(i)) send(plan, i, start, until, FaultState::kStarted);
    if (reported_[i].is_over) continue;
    if (now >= until && until < start + plan.phases.back().from) {
      send(plan, i, start, until, FaultState::kEnded);
    } else if (now >= reported_[i].at + kSilenceLease / 3) {
      send(plan, i, start, until, FaultState::kInForce);
    }
  }
}

void FaultNotices::healed(const Plan& plan, MonoTime start, MonoTime at, FaultState how) {
  follow(plan, start, at);
  for (const auto& [i, reported] : reported_) {
    const bool corrects = how == FaultState::kHealFailed && plan.faults[i].processes && !reported.is_in_doubt;
    if (!reported.is_over || corrects) send(plan, i, start, std::min(at, start + plan.end_of(plan.faults[i])), how);
  }
}

void FaultNotices::send(const Plan& plan, std::size_t fault, MonoTime start, MonoTime until, FaultState state) {
  const Nanos to_wall = run_.clock.offsets().wall;
  FaultUpdate update{.state = state,
                     .fault = fault,
                     .from = start.time_since_epoch() + plan.faults[fault].window.from + to_wall,
                     .until = until.time_since_epoch() + to_wall};
  describe_update(run_, plan.faults[fault], update);
  reported_[fault] = {
      .at = run_.clock.now(), .is_over = update.is_over(), .is_in_doubt = state == FaultState::kHealFailed};
  // The time in the queue counts, so that a receiver that hangs builds up no backlog.
  const MonoTime deadline = real_clock.now() + kDeliveryTimeout;
  for (Channel& channel : channels_) {
    channel.latest = std::async(std::launch::async, deliver_after, std::move(channel.latest), &channel.receiver, update,
                                deadline, &run_.listener);
  }
}

void FaultNotices::finish() {
  for (Channel& channel : channels_) {
    if (!channel.latest.valid()) continue;
    if (channel.latest.wait_for(Nanos{}) != std::future_status::ready)
      run_.listener.step("waiting for a receiver of notifications");
    if (std::string problem = channel.latest.get(); !problem.empty())
      run_.log.add({FindingCode::kNoticeFailed, std::move(problem)});
  }
}

}  // namespace zq
