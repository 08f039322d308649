#include "controller/verify/path_measure.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>

#include "controller/verify/tolerance.h"
#include "results/records/records.h"

namespace zq {
namespace {

constexpr std::uint64_t kFewLatencies = 20;  // fewest samples for a reliable median
constexpr std::uint64_t kFewEchoes = 10;     // fewest RTT samples; only some probes are echoed
constexpr std::uint64_t kFewProbes = 30;     // fewest samples for a reliable ratio
constexpr double kRelativeTolerance = 0.05;
// The largest combined clock uncertainty for measuring a delay one way. Above it, the RTT is used.
constexpr Nanos kClockUncertainty = std::chrono::milliseconds(2);
// Allowance for probes that are in flight when the agents read their counters at a measurement's start and end.
constexpr double kSlackProbes = 2;

std::optional<double> fraction(std::uint64_t part, std::uint64_t whole) {
  if (whole == 0) return std::nullopt;
  return static_cast<double>(part) / static_cast<double>(whole);
}

double ns_to_ms(std::int64_t ns) { return static_cast<double>(ns) / 1e6; }

void judge(MeasurementRecord& record, std::uint64_t enough) {
  if (!record.measured || record.samples < enough) return;
  const bool within = record.low <= *record.measured && *record.measured <= record.high;
  record.within = within ? "yes" : "no";
}

bool is_rate_limited(const RequestedPath& path) { return path.rate_bps.high > 0; }

// The cluster's own traffic may fill a rate limit, whose queue then delays and drops the probes too. That is the
// requested fault, so only the lower end of the tolerance applies.
void allow_full_queue(MeasurementRecord& record) { record.high = std::max(record.high, record.measured.value_or(0)); }

// Compares the requested and the measured impairments of one node-to-node path in one interval of the run.
class Path {
 public:
  Path(const MeasuredStage& measured, const Cluster& cluster, const PlannedPath& path, const RequestedPath& requested,
       const RequestedPath& back, const MeasureSettings& settings, double error_rate)
      : measured_(measured),
        path_(path),
        requested_(requested),
        back_(back),
        settings_(settings),
        error_rate_(error_rate),
        counted_(measured.last.at(path.key).since(measured.first.at(path.key))),
        reference_(measured.reference.at(path.key)) {
    base_.stage = measured.stage.name;
    base_.from = cluster.nodes[path.key.from].name;
    base_.to = cluster.nodes[path.key.to].name;
    base_.address = path.address.to_string();
  }

  std::vector<MeasurementRecord> records() {
    std::vector<MeasurementRecord> records{loss()};
    if (!measured_.stage.window && measured_.stage.name == "before") return records;
    if (requested_.loss.low < 0.9) {
      records.push_back(delay());
      if (requested_.only != nullptr && requested_.jitter_ms > 0 && requested_.reorder.high == 0 && !path_.agentless) {
        records.push_back(jitter(*requested_.only));
      }
    }
    if (path_.agentless) return records;  // pings cannot measure duplication or reordering
    if (requested_.duplicate.high > 0) records.push_back(duplicate());
    if (requested_.only != nullptr && requested_.reorder.high > 0 && requested_.jitter_ms == 0) {
      records.push_back(reorder(*requested_.only));
    }
    return records;
  }

 private:
  [[nodiscard]] MeasurementRecord row(const char* quantity, double requested, std::uint64_t samples) const {
    MeasurementRecord record = base_;
    record.quantity = quantity;
    record.requested = requested;
    record.samples = samples;
    return record;
  }

  // Returns the tolerated range of a ratio, allowing for sampling error and for probes in flight at counter readings.
  [[nodiscard]] Range probability(const Range& requested, std::uint64_t trials, double variance) const {
    Range range = share_range(requested.low, trials, variance, error_rate_);
    range.include(share_range(requested.high, trials, variance, error_rate_));
    const double jitter_probes = 2 * requested_.jitter_ms / 1e3 * measured_.stage.probe_rate;
    const double skew_probes =
        path_.agentless ? 0 : measured_.stage.probe_rate * counting_skew(path_.key, measured_.first, measured_.last);
    const double slack =
        (kSlackProbes + jitter_probes + skew_probes) / static_cast<double>(std::max<std::uint64_t>(trials, 1));
    return {std::max(0.0, range.low - slack), std::min(1.0, range.high + slack)};
  }

  MeasurementRecord loss() {
    MeasurementRecord record = row("loss", requested_.mean_loss, counted_.sent);
    const Impairment* only = requested_.only;
    Range range = probability(requested_.loss, counted_.sent, only != nullptr ? loss_variance(only->loss) : 1);
    // Corrupted packets are lost too if a checksum covers the flipped bit.
    if (requested_.corrupt.high > 0) {
      range.high = std::min(1.0, range.high + probability(requested_.corrupt, counted_.sent, 1).high);
    }
    // The measurement may start at any point in the period of a flapping fault.
    if (requested_.flapping > 0 && measured_.stage.window) {
      const double turns = requested_.flapping * (1 - requested_.flapping) * 2 * flap_weight();
      range = {std::max(0.0, range.low - turns), std::min(1.0, range.high + turns)};
    }
    // The network's own loss, such as that of a testbed's emulated links, adds to the requested loss.
    if (reference_.sent >= kFewProbes && reference_.received < reference_.sent) {
      const double own = 1 - *fraction(reference_.received, reference_.sent);
      range.high = std::min(1.0, range.high + probability({own, own}, reference_.sent, 1).high);
    }
    record.low = range.low;
    record.high = std::min(1.0, range.high + (requested_.loss.high == 0 ? kAllowedLoss : 0.0));
    if (const auto arrived = fraction(counted_.received, counted_.sent)) {
      record.measured = 1 - std::min(1.0, *arrived);
    }
    if (is_rate_limited(requested_) && counted_.received > 0) allow_full_queue(record);
    judge(record, kFewProbes);
    return record;
  }

  // Returns the longest flapping period as a fraction of the time during which the path is measured.
  [[nodiscard]] double flap_weight() const {
    const auto& window = *measured_.stage.window;
    const double length = to_seconds(window.until_t - window.from_t);
    return length > 0 ? std::min(1.0, to_seconds(requested_.longest_period) / length) : 1.0;
  }

  // Returns the receiver's clock minus the sender's.
  [[nodiscard]] Nanos offset_at(const PathSnapshot& snapshot) const {
    return snapshot.clock(path_.key.to).offset - snapshot.clock(path_.key.from).offset;
  }
  // Returns how far the clocks drifted or jumped while measuring, which bounds the error of one-way latencies.
  [[nodiscard]] Nanos clocks_moved() const {
    return std::chrono::abs(offset_at(measured_.last) - offset_at(measured_.first));
  }

  MeasurementRecord delay() {
    const auto& nodes = path_.key;
    const auto uncertainty_at = [&](const PathSnapshot& snapshot) {
      return snapshot.clock(nodes.from).uncertainty + snapshot.clock(nodes.to).uncertainty;
    };
    const Nanos uncertainty =
        std::max(uncertainty_at(measured_.reference), uncertainty_at(measured_.last)) + clocks_moved();
    const bool one_way = !path_.agentless && uncertainty <= kClockUncertainty;
    const zonequake::Latency& now = one_way ? counted_.one_way : counted_.rtt;
    const zonequake::Latency& then = one_way ? reference_.one_way : reference_.rtt;
    MeasurementRecord record = row("delay_ms", requested_.mean_delay_ms, now.count());
    double tolerance = to_milliseconds(settings_.delay_tolerance) + kRelativeTolerance * requested_.delay_ms.high;
    record.low = requested_.delay_ms.low;
    record.high = requested_.delay_ms.high;
    if (one_way) {
      tolerance += to_milliseconds(uncertainty);
    } else if (!path_.agentless) {  // the RTT includes the return path
      tolerance += kRelativeTolerance * back_.delay_ms.high + (back_.delay_ms.high - back_.delay_ms.low);
      widen_by_jitter(record, back_, now.count());
    }
    widen_by_jitter(record, requested_, now.count());
    if (requested_.reorder.high > 0.4) record.low = 0;  // reordered packets are not delayed
    record.low -= tolerance;
    record.high += tolerance;
    if (now.count() > 0 && then.count() > 0) {
      std::int64_t change = now.p50_ns() - then.p50_ns();
      if (one_way) change -= (offset_at(measured_.last) - offset_at(measured_.reference)).count();
      record.measured = ns_to_ms(change);
      if (!one_way && !path_.agentless) *record.measured -= back_.mean_delay_ms;
    }
    if (is_rate_limited(requested_) || (!one_way && is_rate_limited(back_))) allow_full_queue(record);
    judge(record, one_way ? kFewLatencies : kFewEchoes);
    if (then.count() < kFewEchoes) record.within = "unknown";
    return record;
  }

  // Widens the tolerance by the sampling error of the median under jitter.
  void widen_by_jitter(MeasurementRecord& record, const RequestedPath& requested, std::uint64_t count) const {
    if (requested.jitter_ms <= 0) return;
    if (requested.only == nullptr) {
      record.low -= requested.jitter_ms;
      record.high += requested.jitter_ms;
      return;
    }
    const double low = quantile_range(*requested.only, 0.5, count, false).low;
    const double high = quantile_range(*requested.only, 0.5, count, true).high;
    record.low += std::min(0.0, low * requested.jitter_ms);
    record.high += std::max(0.0, high * requested.jitter_ms);
  }

  // Returns the confidence interval of a jitter quantile. With `waits`, probes keep their order, so each waits for
  // earlier ones. In reality late or lost probes hold up no others, so the true value lies between the results with
  // and without `waits`.
  [[nodiscard]] Range quantile_range(const Impairment& impairment, double rank, std::uint64_t count, bool waits) const {
    const double correlation = std::min(0.99, impairment.delay_correlation);
    double draws = static_cast<double>(count) * (1 - correlation) / (1 + correlation);
    const double interval = 1 / (measured_.stage.probe_rate * to_seconds(impairment.jitter));
    waits = waits && impairment.reorder == 0;
    // Probes queued behind the same delayed probe share its delay, so there are fewer independent samples.
    if (waits) draws /= std::max(1.0, (1 + jitter_reach(impairment)) / interval);
    const double reach = normal_distance(error_rate_) * std::sqrt(rank * (1 - rank) / std::max(1.0, draws));
    const auto quantile = [&](double at) {
      return waits ? waiting_quantile(impairment, at, interval) : jitter_quantile(impairment, at);
    };
    return {quantile(rank - reach), quantile(rank + reach)};
  }

  MeasurementRecord jitter(const Impairment& impairment) {
    MeasurementRecord record = row("jitter_ms", requested_.jitter_ms, counted_.one_way.count());
    // The distance from the median to the 90th percentile gives the scale of the distribution.
    const double scale = jitter_quantile(impairment, 0.9) - jitter_quantile(impairment, 0.5);
    if (scale <= 0) return record;
    Range spread{std::numeric_limits<double>::max(), 0};
    for (const bool waits : {false, true}) {
      const Range middle = quantile_range(impairment, 0.5, counted_.one_way.count(), waits);
      const Range upper = quantile_range(impairment, 0.9, counted_.one_way.count(), waits);
      spread.include({upper.low - middle.high, upper.high - middle.low});
    }
    const double tolerance = to_milliseconds(settings_.delay_tolerance) +
                             kRelativeTolerance * (requested_.jitter_ms + requested_.delay_ms.high);
    // Correlated delays spread less than independent ones.
    const double least = impairment.delay_correlation > 0 ? 0 : spread.low / scale;
    record.low = std::max(0.0, least) * requested_.jitter_ms - tolerance;
    record.high = spread.high / scale * requested_.jitter_ms + tolerance;
    if (counted_.one_way.count() > 0 && reference_.one_way.count() > 0) {
      const double now = ns_to_ms(counted_.one_way.p90_ns() - counted_.one_way.p50_ns());
      const double then = ns_to_ms(reference_.one_way.p90_ns() - reference_.one_way.p50_ns());
      record.measured = std::max(0.0, now - then) / scale;
    }
    if (is_rate_limited(requested_)) allow_full_queue(record);
    judge(record, kFewLatencies);
    if (clocks_moved() > kClockUncertainty) record.within = "unknown";
    return record;
  }

  MeasurementRecord duplicate() {
    MeasurementRecord record = row("duplicate", requested_.duplicate.high, counted_.received);
    const Range range = probability(requested_.duplicate, counted_.received, 1);
    record.low = range.low;
    record.high = range.high;
    record.measured = fraction(counted_.duplicates, counted_.received);
    judge(record, kFewProbes);
    return record;
  }

  MeasurementRecord reorder(const Impairment& impairment) {
    // Reordering is measured as the share of probes that are overtaken by those that netem sends without delay.
    const double ahead = to_seconds(impairment.delay) * measured_.stage.probe_rate;
    MeasurementRecord record = row("reorder", overtaken_share(impairment.reorder, ahead), counted_.received);
    const Range skips = probability(requested_.reorder, counted_.received, 1);
    record.low = 1;
    record.high = 0;
    constexpr int kSteps = 20;
    for (int i = 0; i <= kSteps; ++i) {
      const double share = skips.low + (skips.high - skips.low) * i / kSteps;
      // Probes are not sent at exact intervals.
      for (const double distance : {ahead - 1, ahead, ahead + 1}) {
        const double value = overtaken_share(share, distance);
        record.low = std::min(record.low, value);
        record.high = std::max(record.high, value);
      }
    }
    const double slack = kSlackProbes / static_cast<double>(std::max<std::uint64_t>(counted_.received, 1));
    record.low = std::max(0.0, record.low - slack);
    record.high = std::min(1.0, record.high + slack);
    record.measured = fraction(counted_.out_of_order, counted_.received);
    judge(record, kFewProbes);
    return record;
  }

  const MeasuredStage& measured_;
  const PlannedPath& path_;
  const RequestedPath& requested_;
  const RequestedPath& back_;
  const MeasureSettings& settings_;
  const double error_rate_;
  const PathSnapshot::Counters counted_;  // counted during the stage
  const PathSnapshot::Counters& reference_;
  MeasurementRecord base_;
};

bool answered(const PathSnapshot& snapshot, const PlannedPath& path) {
  return snapshot.answered(path.key.from) && (path.agentless || snapshot.answered(path.key.to));
}

std::string with_unit(const std::string& quantity, double value) {
  if (quantity == "rate_mbps") return fmt::format("{:.3f} Mbit/s", value);
  if (quantity.ends_with("_ms")) return fmt::format("{:.3f} ms", value);
  return fmt::format("{:.2f} %", value * 100);
}

}  // namespace

bool ever_impaired(const Plan& plan, const PlannedPath& path, std::uint16_t port) {
  const Nanos end = plan.phases.empty() ? Nanos{0} : plan.phases.back().until;
  const PathStage whole{
      .name = {},
      .window = PathStage::Inside{.from = {}, .until = {}, .from_t = Nanos{0}, .until_t = std::max(end, Nanos{1})},
      .port = port};
  return requested_in(whole, plan, path).impaired;
}

std::vector<MeasurementRecord> measure_requested(const MeasuredStage& measured, const Cluster& cluster,
                                                 const Plan& plan, const MeasureSettings& settings) {
  struct ChosenPath {
    PlannedPath path;
    RequestedPath requested, back;
  };
  std::vector<ChosenPath> chosen;
  for (const PlannedPath& path : planned_paths(cluster, plan)) {
    RequestedPath requested = requested_in(measured.stage, plan, path);
    const bool about = measured.stage.window ? requested.impaired : ever_impaired(plan, path, measured.stage.port);
    if (!about || requested.cut || requested.mixed) continue;
    if (!answered(measured.first, path) || !answered(measured.last, path)) continue;
    PlannedPath reverse = path;
    std::swap(reverse.key.from, reverse.key.to);
    RequestedPath back = requested_in(measured.stage, plan, reverse);
    // A full queue on the return path distorts the RTT too.
    if (probes_starve(requested, measured.stage.probe_rate, measured.stage.with_bulk) ||
        (measured.stage.with_bulk && probes_starve(back, measured.stage.probe_rate, true)))
      continue;
    chosen.push_back({path, requested, back});
  }
  std::vector<MeasurementRecord> records;
  if (chosen.empty()) return records;
  // The accepted probability of a false "out of tolerance" is divided among all paths (Bonferroni correction).
  const double error_rate = kErrorRate / static_cast<double>(chosen.size());
  for (const ChosenPath& candidate : chosen) {
    Path path(measured, cluster, candidate.path, candidate.requested, candidate.back, settings, error_rate);
    std::ranges::move(path.records(), std::back_inserter(records));
  }
  return records;
}

Findings assess_measurements(const std::vector<MeasurementRecord>& measurements) {
  Findings findings;
  for (const MeasurementRecord& measurement : measurements) {
    const std::string what = fmt::format("{}: {} of {} -> {} ({})", measurement.stage,
                                         measurement.quantity.substr(0, measurement.quantity.find('_')),
                                         measurement.from, measurement.to, measurement.address);
    if (measurement.within == "no") {
      findings.add({FindingCode::kImpairmentOutOfTolerance,
                    fmt::format("{} was {} instead of the requested {} (tolerance: {} to {})", what,
                                with_unit(measurement.quantity, *measurement.measured),
                                with_unit(measurement.quantity, measurement.requested),
                                with_unit(measurement.quantity, measurement.low),
                                with_unit(measurement.quantity, measurement.high))});
    } else if (measurement.within == "unknown") {
      findings.add({FindingCode::kPathNotMeasured,
                    fmt::format("{}: {} samples are too few to compare it with the requested {}", what,
                                measurement.samples, with_unit(measurement.quantity, measurement.requested))});
    }
  }
  return findings;
}

void allow_losses(std::vector<PathRecord>& records, const std::vector<MeasurementRecord>& measurements) {
  using Key = std::tuple<std::string, std::string, std::string, std::string>;
  std::map<Key, double> allowed;
  for (const MeasurementRecord& measurement : measurements) {
    if (measurement.quantity == "loss")
      allowed[{measurement.stage, measurement.from, measurement.to, measurement.address}] = measurement.high;
  }
  for (PathRecord& record : records) {
    const auto found = allowed.find({record.stage, record.from, record.to, record.address});
    if (found != allowed.end()) record.allowed_loss = found->second;
  }
}

MeasurementRecord throughput_record(const std::string& stage, const std::string& from, const std::string& to,
                                    const std::string& address, double requested_bps, double measured_bps,
                                    bool held_back) {
  constexpr double kLeast = 0.9;
  MeasurementRecord record;
  record.stage = stage;
  record.from = from;
  record.to = to;
  record.address = address;
  record.quantity = "rate_mbps";
  record.requested = requested_bps / 1e6;
  record.measured = measured_bps / 1e6;
  record.low = held_back ? 0 : kLeast * record.requested;
  record.high = record.requested;
  record.samples = 1;
  judge(record, 1);
  return record;
}

}  // namespace zq
