// A real cluster or a testbed as the target of a campaign.
#pragma once

#include <memory>

#include "controller/campaign/target.h"
#include "controller/platforms/testbed/testbed.h"
#include "controller/run/live_reading.h"

namespace zq {

class ClusterTarget final : public RunTarget {
 public:
  enum class Lifetime {
    kExisting,   // a real cluster, or a testbed that was up before
    kTemporary,  // a testbed that is created for the first run, and removed by the destructor at the latest
    kKept,       // a testbed that is created for the first run, and stays up
  };

  // Reads the setup and changes nothing. `running` is the testbed of kExisting, if there is one. Fails like
  // Testbed::check().
  static Result<std::unique_ptr<ClusterTarget>> open(Cluster cluster, Lifetime lifetime, TestbedOptions options,
                                                     std::unique_ptr<Testbed> running);
  ~ClusterTarget() override;

  [[nodiscard]] const Cluster& cluster() const override { return current_; }
  [[nodiscard]] RunSetup setup() const override;
  Result<Versions> live_versions(const CampaignContext& context, const Experiment& experiment) override;
  [[nodiscard]] bool is_disposable() const override { return lifetime_ != Lifetime::kExisting; }
  void set_recovery_times(const std::string& service, const Objective& objective) override;
  Status start(const CampaignContext& context) override;
  Status prepare(const CampaignContext& context, const Experiment& experiment) override;
  Result<RunOutcome> run(const CampaignContext& context, const Experiment& experiment, const RunOptions& options,
                         RunListener& listener) override;
  void save_logs(const std::string& folder) const override;
  Status discard() override;
  Status release() override { return lifetime_ == Lifetime::kKept ? Status() : discard(); }

  // Notes that the user has agreed; see TestbedOptions::has_consent.
  void accept_consent() { options_.has_consent = true; }
  // Replaces those of the cluster, from the next start() on.
  void use_services(std::vector<ServiceSpec> services) {
    configured_.services = current_.services = std::move(services);
  }
  // Lets the testbeds that start from now on run beside each other; see TestbedSpec::publishes_ports.
  void publish_no_ports();
  // Does the part of start() that needs no store: it creates a disposable testbed, and updates the nodes.
  Status bring_up(const PrintLine& print, const std::stop_token& stop);
  // Returns a temporary testbed like this one, whose name ends with the number. It is not up yet.
  [[nodiscard]] Result<std::unique_ptr<ClusterTarget>> copy(std::size_t number) const;
  // Calls start(), and works like read_live().
  Result<LiveReading> read(const CampaignContext& context, const Experiment& experiment);
  // Returns null for a real cluster, and while a disposable testbed is not up.
  [[nodiscard]] const Testbed* testbed() const { return testbed_.get(); }

 private:
  ClusterTarget() = default;
  [[nodiscard]] TestbedOptions options_with(const PrintLine& print, const std::stop_token& stop) const {
    return {.agent_binary = options_.agent_binary,
            .bin_dir = options_.bin_dir,
            .progress = print,
            .stop = stop,
            .is_temporary = lifetime_ == Lifetime::kTemporary,
            .has_consent = options_.has_consent};
  }

  Cluster configured_;  // as given to open()
  Cluster current_;     // with the nodes that start() has found
  Lifetime lifetime_{};
  TestbedOptions options_;
  std::unique_ptr<Testbed> testbed_;
  bool has_failed_over_ = false;  // the testbed's programs may have learnt from that
  RunSetup own_setup_;            // the cluster file, its system files and this program
  RunSetup planned_setup_;        // of a testbed that is not up yet
};

}  // namespace zq
