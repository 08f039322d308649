#include "controller/cli/live/standings.h"

#include <algorithm>
#include <utility>

namespace zq {
namespace {

// Evaluate expectations at most every kJudgeEach, and pause kTimeBetween times as long as that took (about 5 % CPU).
constexpr Nanos kJudgeEach = std::chrono::seconds(2);
constexpr int kTimeBetween = 20;

}  // namespace

LiveStandings::LiveStandings(std::string db, std::vector<Deviation> deviations)
    : db_(std::move(db)), deviations_(std::move(deviations)) {}

const std::vector<Standing>& LiveStandings::of(const LiveMoment& moment) {
  CachedStandings& judged = judged_[moment.run];
  const MonoTime began = mono_now();
  if (moment.phase.empty() || began < judged.again_at) return judged.standings;
  if (!store_) {
    if (auto opened = Store::open(db_)) store_.emplace(std::move(*opened));
  }
  if (store_) {
    // On an error keep the previous status of the expectations and retry next time.
    if (auto known = judge_so_far(*store_, moment.run, *moment.experiment, deviations_, began)) {
      judged.standings = std::move(*known);
    }
  }
  const MonoTime now = mono_now();
  judged.again_at = moment.outcome ? MonoTime::max() : now + std::max(kJudgeEach, kTimeBetween * (now - began));
  return judged.standings;
}

}  // namespace zq
