#include "agent/base/impairment.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace zq {
namespace {

std::string format_value(Nanos duration) { return format_duration(duration); }
std::string format_value(double share) { return format_share(share); }
std::string format_value(std::uint64_t rate) { return format_rate(rate); }

Status check_delay(const Impairment& impairment) {
  if (impairment.delay < Nanos{0} || impairment.jitter < Nanos{0}) {
    return fail(ErrorCode::kInput, "delay and jitter must not be negative");
  }
  if (impairment.delay > kMaxDelay || impairment.delay + impairment.jitter > kMaxDelay) {
    return fail(ErrorCode::kInput, "delay plus jitter is {}; expected at most {}",
                format_duration(impairment.delay + impairment.jitter), format_duration(kMaxDelay));
  }
  if (impairment.jitter > Nanos{0} && impairment.jitter >= impairment.delay) {
    return fail(ErrorCode::kInput, "jitter {} must be less than the delay, which is {}",
                format_duration(impairment.jitter), format_duration(impairment.delay));
  }
  if (impairment.jitter == Nanos{0} && impairment.delay_correlation > 0) {
    return fail(ErrorCode::kInput, "correlation applies to the jitter, but no jitter is set");
  }
  if (impairment.jitter == Nanos{0} && impairment.distribution != Distribution::kUniform) {
    return fail(ErrorCode::kInput, "distribution applies to the jitter, but no jitter is set");
  }
  const std::size_t entries = impairment.table.size();
  if (impairment.distribution != Distribution::kCustom && entries > 0) {
    return fail(ErrorCode::kInput,
                "a named distribution cannot have a table of delay values; only a custom distribution can");
  }
  if (impairment.distribution == Distribution::kCustom && (entries < kMinTable || entries > kMaxTable)) {
    return fail(ErrorCode::kInput, "the delay distribution's table has {} values; expected {} to {}", entries,
                kMinTable, kMaxTable);
  }
  return {};
}

Status check_bounds(const Impairment& impairment) {
  Status status;
  for_each_field([&](const auto& field) {
    const auto value = impairment.*field.member;
    const bool within = value >= field.least && value <= field.most;  // false for NaN
    if (!status || within || !field.set_in(impairment)) return;
    status = fail(ErrorCode::kInput, "{} is {}; expected {} to {}", field.key, format_value(value),
                  format_value(field.least), format_value(field.most));
  });
  return status;
}

std::string describe_delay(const Impairment& impairment) {
  std::string text = "delay " + format_duration(impairment.delay);
  if (impairment.jitter > Nanos{0}) {
    text += fmt::format(
        " +-{} {}", format_duration(impairment.jitter),
        impairment.distribution == Distribution::kCustom ? "from a table" : to_string(impairment.distribution));
  }
  if (impairment.delay_correlation > 0) {
    text += " correlation " + format_share(impairment.delay_correlation);
  }
  return text;
}

}  // namespace

bool Impairment::uses(Means means) const {
  bool used = false;
  for_each_field([&](const auto& field) { used = used || (field.means == means && field.set_in(*this)); });
  return used;
}

bool Impairment::queues() const { return uses(Means::kDelay) || uses(Means::kNetem) || uses(Means::kRate); }

double Impairment::missing_share() const { return loss.expected() * (1 - duplicate); }

double Impairment::doubled_share() const {
  const double arriving = 1 - missing_share();
  return arriving > 0 ? duplicate * (1 - loss.expected()) / arriving : 0;
}

Status check(const Impairment& impairment) {
  ZQ_RETURN_IF_ERROR(check_delay(impairment));
  ZQ_RETURN_IF_ERROR(check(impairment.loss));
  ZQ_RETURN_IF_ERROR(check_bounds(impairment));
  if (impairment.reorder > 0 && impairment.delay == Nanos{0}) {
    return fail(ErrorCode::kInput, "reorder lets packets skip the delay, but there is no delay; add one");
  }
  if (impairment.queues() || impairment.uses(Means::kGate) || impairment.loss.expected() > 0) {
    return {};
  }
  std::vector<std::string_view> others;
  for_each_field([&](const auto& field) {
    if (field.means != Means::kDelay) others.push_back(field.key);
  });
  return fail(ErrorCode::kInput, "nothing is impaired; set a delay, a loss or one of {} above zero",
              fmt::join(others, ", "));
}

std::string to_string(const Impairment& impairment) {
  std::vector<std::string> parts;
  if (impairment.delay > Nanos{0}) parts.push_back(describe_delay(impairment));
  if (std::string text = to_string(impairment.loss); !text.empty()) {
    parts.push_back(std::move(text));
  }
  for_each_field([&](const auto& field) {
    if (field.means == Means::kDelay || !field.set_in(impairment)) return;  // printed above
    parts.push_back(fmt::format("{} {}", field.key, format_value(impairment.*field.member)));
  });
  if (parts.empty()) return "nothing";
  return fmt::format("{}", fmt::join(parts, ", "));
}

bool same_parts(const Impairment& first, const Impairment& second) {
  bool same = first.distribution == second.distribution && first.loss.kind == second.loss.kind;
  for_each_field([&](const auto& field) { same = same && field.set_in(first) == field.set_in(second); });
  return same;
}

const std::vector<std::int16_t>& delay_table(const Impairment& impairment) {
  return impairment.distribution == Distribution::kCustom ? impairment.table
                                                          : distribution_table(impairment.distribution);
}

}  // namespace zq
