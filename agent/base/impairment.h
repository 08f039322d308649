// Impairments degrade traffic between two groups of nodes without a partition: delay, loss, rate limits and more.
// Experiments declare them, the plan combines them, and the data plane enforces them.
//
// To add one, add a member to Impairment, a row to kImpairmentFields, and its enforcement; see
// docs/CONTRIBUTING.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "agent/base/distribution_table.h"
#include "agent/base/error.h"
#include "agent/base/loss_model.h"
#include "agent/base/text.h"
#include "agent/base/time.h"

namespace zq {

// The mechanism that enforces an impairment, which determines the kernel features that a node needs.
enum class Means : std::uint8_t {
  kGate,   // the gate (our BPF packet filter) decides for each packet
  kDelay,  // a netem queue, or the user-space delay line at the sender
  kNetem,  // a netem queue
  kRate,   // an HTB queue
};

// The impairment of packets in one direction between two groups. At least one field is set.
struct Impairment {
  Nanos delay{};
  Nanos jitter{};                // scale of the distribution around `delay`; less than `delay`
  double delay_correlation = 0;  // correlation of successive delays
  Distribution distribution = Distribution::kUniform;
  std::vector<std::int16_t> table;  // kCustom: netem's format, kMinTable to kMaxTable values
  LossModel loss;
  double duplicate = 0;
  double gray = 0;             // share of connections that are dropped entirely; see flow.h
  double corrupt = 0;          // share of packets with one flipped bit
  double reorder = 0;          // share of packets that skip the delay; needs a delay
  std::uint64_t rate_bps = 0;  // limit in bit/s from a node to the peer group; 0 = no limit
  bool operator==(const Impairment&) const = default;

  // Returns whether any field that is set needs this mechanism.
  [[nodiscard]] bool uses(Means means) const;
  // Returns whether packets must pass through a queue, which is true for delay, corruption, reordering and rates.
  [[nodiscard]] bool queues() const;
  // Return the share of packets that never arrive, and the share of arriving packets that arrive twice, on connections
  // that no gray failure affects. As in netem, loss and duplication are each decided once per packet, and a packet that
  // is both lost and duplicated arrives once.
  [[nodiscard]] double missing_share() const;
  [[nodiscard]] double doubled_share() const;
};

inline constexpr Nanos kMaxDelay = std::chrono::seconds(60);  // delay + jitter
inline constexpr std::uint64_t kMinRateBps = 8'000;
inline constexpr std::uint64_t kMaxRateBps = 100'000'000'000;

// Functions that combine two values of a field when two impairments apply to the same packet.
namespace together {
template <class T>
constexpr T sum(T first, T second) {
  return first + second;
}
template <class T>
constexpr T higher(T first, T second) {
  return std::max(first, second);
}
// Returns the lower value, ignoring a value of 0 (not set).
template <class T>
constexpr T lower(T first, T second) {
  return first == T{} || second == T{} ? std::max(first, second) : std::min(first, second);
}
// Returns the probability that at least one of two independent events occurs.
constexpr double either(double first, double second) { return 1 - (1 - first) * (1 - second); }
}  // namespace together

// Describes one numeric field of Impairment. T is Nanos for a duration, double for a share of packets or connections in
// [0, 1], and std::uint64_t for a rate in bits per second. A value of 0 means that the field is not set.
template <class T>
struct ImpairmentField {
  std::string_view key;   // name in experiment files and messages
  std::string_view name;  // name with the unit, in JSON and protobuf
  T Impairment::* member;
  T least, most;       // the field's valid range, if it is set
  T (*combine)(T, T);  // one of zq::together
  Means means;

  [[nodiscard]] constexpr bool set_in(const Impairment& impairment) const { return impairment.*member != T{}; }
};

// This table drives parsing, range checks, printing, combining, capability checks, JSON and protobuf conversion. The
// loss model and the distribution are not single numbers and have their own functions.
inline constexpr std::tuple kImpairmentFields{
    ImpairmentField<Nanos>{"delay", "delay_ns", &Impairment::delay, Nanos{1}, kMaxDelay, together::sum, Means::kDelay},
    ImpairmentField<Nanos>{"jitter", "jitter_ns", &Impairment::jitter, Nanos{1}, kMaxDelay, together::sum,
                           Means::kDelay},
    ImpairmentField<double>{"correlation", "delay_correlation", &Impairment::delay_correlation, 0, 1, together::higher,
                            Means::kDelay},
    ImpairmentField<double>{"duplicate", "duplicate", &Impairment::duplicate, 0, 1, together::either, Means::kGate},
    // Of two gray failures, the larger drops all connections of the smaller. 100% is excluded: that is a partition.
    ImpairmentField<double>{"gray", "gray", &Impairment::gray, 0, 0.99, together::higher, Means::kGate},
    ImpairmentField<double>{"corrupt", "corrupt", &Impairment::corrupt, 0, 1, together::either, Means::kNetem},
    ImpairmentField<double>{"reorder", "reorder", &Impairment::reorder, 0, 1, together::either, Means::kNetem},
    ImpairmentField<std::uint64_t>{"rate", "rate_bps", &Impairment::rate_bps, kMinRateBps, kMaxRateBps, together::lower,
                                   Means::kRate},
};

// Calls visit(const ImpairmentField<T>&) for each row of kImpairmentFields, in order.
template <class Visit>
constexpr void for_each_field(Visit&& visit) {
  std::apply([&](const auto&... field) { (visit(field), ...); }, kImpairmentFields);
}

// Converts a field's value to the plain number that JSON and protobuf carry.
constexpr std::int64_t to_number(Nanos value) { return value.count(); }
constexpr double to_number(double value) { return value; }
constexpr std::uint64_t to_number(std::uint64_t value) { return value; }

// Validates the impairment. Errors are kInput and have no file position.
Status check(const Impairment& impairment);
// Formats the impairment, for example "delay 50ms +-5ms normal, loss 1%, rate 100Mbit/s".
[[nodiscard]] std::string to_string(const Impairment& impairment);
// Returns whether two impairments set the same fields, possibly to different values, such as two delays.
[[nodiscard]] bool same_parts(const Impairment& first, const Impairment& second);

// Returns the table from which delays are sampled; empty for kUniform. The impairment must outlive the result.
[[nodiscard]] const std::vector<std::int16_t>& delay_table(const Impairment& impairment);

}  // namespace zq
