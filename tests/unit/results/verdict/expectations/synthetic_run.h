// A run of an experiment on an imaginary cluster, which is healthy unless a test changes its signals.
//
// The cluster has the zones a, b and c with the agents a1, a2, b1 to b4, c1 and c2. The nodes m1, m2 and m3 each run a
// master, a coordinator, a writer and the platform's components. Each agent has one `original` instance of each app
// that is placed on it, and room for a `copy`. As with Mesos, only the leading master reports members and instances.
//
// A list of changes is text, separated by semicolons. A later change overrides an earlier one.
//
//   change   = SIGNAL[,SIGNAL] [filter ...] ("=" | "+=") value ["from" time] ["to" time] ["for" SECONDS] ["times" N]
//   filter   = alternatives separated by commas: a node, a zone, a selection, a role below, or any other label's value
//   value    = a number, "unknown", or N, N+1, N-1, N*0.5 ..., where N is the first number in the expectation's title
//   time     = SECONDS or PERCENT% of the expectation's phase, or an anchor with an optional offset, like end-5
//   anchor   = "run", "fault" (end of the baseline), "start", "end" (of the phase), "heal" (end of the phase's fault)
//
// A change lasts from the start of the phase to the end of the run, unless it says otherwise. `times` spreads that many
// occurrences over the phase. For a counter, "=" sets the rate per second, and "+=" adds to it at once. "server.X" is
// "coordinator.X" in an experiment that needs only a coordinator, else "master.X".
//
// Roles: `hit` is the first side of the phase's first fault if that is a selection, else the experiment's first
// selection. `rest` is every other node. `dead` are the nodes whose apps the experiment kills, by default `hit`.
// `leader` leads in the baseline. `heir` is the last of m1, m2 and m3 that is not hit.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "results/verdict/expectations/judge.h"

namespace zq::test {

// The keys of titles/clusters.toml that apply to one experiment, with their values.
using ClusterLayout = std::map<std::string, std::string>;

class SyntheticRun {
 public:
  // The experiment must outlive this object. Throws if the layout lacks a selection or a bound of the experiment.
  SyntheticRun(const Experiment& experiment, ClusterLayout layout);

  // Judges an expectation without `among` after the changes. Throws if a change is malformed or matches no series.
  [[nodiscard]] Verdict judge_after(const Expectation& expectation, const std::string& changes);

 private:
  // The times of this class are seconds from the start of the run.
  struct Override {
    double from = 0;
    double until = 0;
    std::optional<double> value;
    bool adds = false;
  };
  struct Source {
    Labels labels;
    std::vector<Override> overrides = {};
  };

  void add_phases();
  void add_nodes();
  void add_selections();
  void add_sources();
  void add_kubernetes_sources();
  void assign_roles(const Phase& phase);

  [[nodiscard]] std::set<std::string> nodes_named(const std::string& names) const;
  [[nodiscard]] bool matches(const Source& source, const std::string& alternative) const;
  [[nodiscard]] double time_of(const std::string& text, std::size_t phase) const;
  void apply(const std::string& change, std::size_t phase, const std::string& title);

  [[nodiscard]] std::optional<double> value_at(const std::string& signal, const Source& source, double time) const;
  [[nodiscard]] std::optional<double> healthy_value(const std::string& signal, const Source& source, double time) const;
  [[nodiscard]] bool is_set(const std::string& signal, const std::string& node, double time) const;
  [[nodiscard]] double count_instances(const Labels& labels, double time) const;
  [[nodiscard]] double count_elections(double time) const;
  [[nodiscard]] Series record(const std::string& signal, const Source& source) const;

  const Experiment& experiment_;
  ClusterLayout layout_;
  JudgeContext context_;
  std::vector<double> phase_starts_;  // and the end of the run
  std::map<std::string, std::string> zone_of_;
  std::map<std::string, std::set<std::string>> groups_;  // nodes by zone, selection and role
  std::map<std::string, std::vector<Source>> sources_;   // by signal
  std::set<double> edges_;                               // the times at which a value may change
};

}  // namespace zq::test
