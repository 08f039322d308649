// What a campaign needs of the cluster that it runs on. ClusterTarget is the real thing, and unit tests simulate it.
#pragma once

#include "controller/run/runner.h"
#include "results/records/requests.h"

namespace zq {

// Receives a line of progress, without a newline.
using PrintLine = std::function<void(const std::string&)>;

struct CampaignContext {
  Store& store;
  std::stop_token stop;  // aborts a run, and the start of a testbed
  PrintLine print;
};

class RunTarget {
 public:
  using Versions = std::map<std::string, std::string>;  // by system

  virtual ~RunTarget() = default;

  // The reference stays valid, but start() may change the nodes.
  [[nodiscard]] virtual const Cluster& cluster() const = 0;
  // Returns the parts of a run's setup that do not depend on its experiment. It needs no start().
  [[nodiscard]] virtual RunSetup setup() const = 0;
  // Queries the versions of the systems whose programs are not in setup(), which are those of a real cluster.
  virtual Result<Versions> live_versions(const CampaignContext& context, const Experiment& experiment) = 0;
  // Returns whether it is a testbed that start() creates.
  [[nodiscard]] virtual bool is_disposable() const = 0;
  // Returns whether nothing of a run remains after discard().
  [[nodiscard]] bool is_replaceable() const { return is_disposable() && !cluster().is_real(); }
  // Sets the `recover_within` and `rejoin_within` of a service, from the next start() on.
  virtual void set_recovery_times(const std::string& service, const Objective& objective) = 0;

  // Creates a disposable testbed unless it is up, lists the current nodes, and heals what a dead controller has left.
  virtual Status start(const CampaignContext& context) = 0;
  // Works like Testbed::prepare_run(), and then spreads the canaries. A disposable testbed arranges them as the
  // experiment says, until the next start(). Does nothing on a real cluster.
  virtual Status prepare(const CampaignContext& context, const Experiment& experiment) = 0;
  // Works like run_experiment().
  virtual Result<RunOutcome> run(const CampaignContext& context, const Experiment& experiment,
                                 const RunOptions& options, RunListener& listener) = 0;

  // Copies the logs of a testbed's processes to `folder`/NODE, as far as it can.
  virtual void save_logs(const std::string& folder) const = 0;
  // Both remove a disposable testbed that is up. release() leaves one that the user wants to keep.
  virtual Status discard() = 0;
  virtual Status release() = 0;
};

}  // namespace zq
