// The controller's side of the clients of one [[service]]: their queries, and what becomes of their reports.
//
// This folder manages the services' clients, and keeps their state during a run.
#pragma once

#include <map>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "controller/run/services/earlier_writes.h"
#include "controller/run/services/request_window.h"
#include "controller/run/signals/client_log.h"
#include "controller/systems/adapter.h"
#include "results/verdict/services/objective.h"

namespace zq {

// `shift` converts the times of the node to the controller's.
[[nodiscard]] RequestInterval recorded_interval(const std::string& service, const std::string& node,
                                                const zonequake::ServiceReport::Interval& interval, Nanos shift);

class ServiceClients final : public QuerySource {
 public:
  // `cluster` and `log` must outlive this object. Without a log, the queries are ordinary periodic ones. They measure
  // nothing and cause no load, but show to which addresses the clients would connect.
  // With `proves_failure`, a program must first show that it fails while it cannot reach anything.
  ServiceClients(const Cluster& cluster, ServiceSpec spec, ClientLog* log, bool proves_failure = false);

  [[nodiscard]] const std::string& name() const { return spec_.name; }
  [[nodiscard]] std::vector<NodeQuery> queries() const override;
  // Gives the clients their rates for these stages, and the end of the baseline. Earlier writes are read from
  // `recover_within` into the first fault, or from `settle` if that is longer.
  void expect_stages(std::vector<ServiceStage> stages, Nanos recover_within = {});
  [[nodiscard]] std::vector<NodeQuery> take_changed_queries() override;
  // Adds a report's records to the log, and returns the samples of the service's signals.
  std::vector<Sample> interpret(const Answer& answer) override;
  [[nodiscard]] std::string trouble(NodeId node) const override;

 private:
  struct Client {
    PlannedClient planned;
    RequestWindow window;
    std::string last_failure = {};
    bool is_sending = true;
    Nanos shift{};  // roughly converts its times to the controller's
    std::map<std::pair<FailureCause, std::int32_t>, MonoTime> next_example = {};  // by cause and status
  };
  void describe_client(const Client& client, zonequake::ServiceClient& service) const;
  void describe_earlier_writes(const Client& client, zonequake::ServiceClient& service) const;
  [[nodiscard]] const ServiceStage* first_fault() const;
  [[nodiscard]] MonoTime cutoff_for(MonoTime fault) const;
  [[nodiscard]] FailedRequest recorded_failure(const Client& client, const zonequake::ServiceReport::Failure& reported,
                                               Nanos shift) const;
  void add_failure(Client& client, const zonequake::ServiceReport::Failure& reported, Nanos shift,
                   RequestBatch& batch) const;
  void add_writes(const Client& client, const zonequake::ServiceReport& report, Nanos shift, RequestBatch& batch);

  const Cluster& cluster_;
  const ServiceSpec spec_;
  ClientLog* const log_;
  const bool proves_failure_;
  const std::vector<PlannedClient> planned_;
  std::map<NodeId, Client> clients_;
  std::vector<ServiceStage> stages_;
  Nanos recover_within_{};
  std::set<std::string> departed_;     // as the clients were last told
  std::optional<std::uint32_t> turn_;  // the last that this service has had, or 0 once any has had one
  bool has_changed_ = false, reads_back_ = false, are_writes_abandoned_ = false;
  // They stay in memory, and only one that two writes have got is stored.
  std::unordered_set<std::string> unique_values_;
  std::map<std::pair<std::string, std::string>, std::string> repeats_;  // by ServiceWrite::unique and step
  std::string repeat_in_baseline_;
  EarlierWrites earlier_;
};

}  // namespace zq
