// The controller's side of the clients of one [[service]]: their probes, and what becomes of their reports.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "controller/run/services/request_window.h"
#include "controller/run/signals/client_log.h"
#include "controller/systems/adapter.h"

namespace zq {

class ServiceProber {
 public:
  // `cluster` and `log` must outlive this object. Without a log, the probes are ordinary periodic ones. They measure
  // nothing and cause no load, but show to which addresses the clients would connect.
  ServiceProber(const Cluster& cluster, ServiceSpec spec, ClientLog* log);

  [[nodiscard]] const std::string& name() const { return spec_.name; }
  [[nodiscard]] std::vector<NodeProbe> probes() const;
  // Adds a report's records to the log, and returns the samples of the service's signals.
  std::vector<Sample> interpret(const Answer& answer);
  // Returns why a client's recent requests have failed, "shop from b1: status 503", or an empty string.
  [[nodiscard]] std::string trouble(NodeId node) const;

 private:
  struct Client {
    PlannedClient planned;
    RequestWindow window;
    std::string last_failure = {};
    bool is_sending = true;
    std::map<std::pair<FailureCause, std::int32_t>, MonoTime> next_example = {};  // by cause and status
  };
  // `shift` converts the agent's times to the controller's.
  void add_failure(Client& client, const zonequake::ServiceReport::Failure& reported, Nanos shift,
                   RequestBatch& batch) const;

  const Cluster& cluster_;
  const ServiceSpec spec_;
  ClientLog* const log_;
  std::map<NodeId, Client> clients_;
};

}  // namespace zq
