// Passes what the clients of stores and services report from the adapters' thread to that of the run.
// Threading: any thread may call the functions that add. Call everything else from one thread.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/base/mutex.h"
#include "agent/base/operation.h"
#include "controller/run/signals/recorder.h"
#include "results/records/requests.h"

namespace zq {

class ClientLog {
 public:
  // What a run keeps in memory about one service.
  struct Recent {
    std::vector<RequestInterval> requests;  // only the latest have latencies; a long run drops the oldest
    std::optional<FailedRequest> last_failure;
    std::map<std::string, std::size_t> failures_by_step;  // only the examples that the clients report
    std::map<std::string, MonoTime> reported_until;       // by PlannedClient::node
    std::map<std::string, ReadBackState> read_backs;      // likewise
  };

  void add(std::vector<Operation> operations);
  void add(RequestBatch batch);
  // A page on which a service's requests end, although its URL names another.
  struct OtherPage {
    std::string url = {};
    bool asks_for_login = false;
  };
  void add_other_page(const std::string& service, OtherPage page, MonoTime at);
  // Returns the latest of those pages, or one without a URL if there was none since then.
  [[nodiscard]] OtherPage other_page(const std::string& service, MonoTime since);

  // Asks the clients of services to stop and read their writes back. Any thread may call these two.
  void begin_read_back() { reads_back_ = true; }
  [[nodiscard]] bool reads_back() const { return reads_back_; }
  // Asks them instead to stop and only remove their writes. Likewise for any thread.
  void abandon_writes() { are_writes_abandoned_ = true; }
  [[nodiscard]] bool are_writes_abandoned() const { return are_writes_abandoned_; }
  // One journey of one service. From the first turn on, no client sends any other request.
  struct Turn {
    std::string service = {};  // empty = none
    std::uint32_t number = 0;
    std::optional<std::string> failure = {};  // set once it has ended; empty for a success
    bool operator==(const Turn&) const = default;
  };
  // Any thread may call these three.
  void give_turn(const std::string& service);
  void end_turn(std::uint32_t number, std::string failure);
  [[nodiscard]] Turn turn();
  // Notes that a node has left the run, so that the other clients make up for its own. Likewise for any thread.
  void depart(const std::string& node);
  [[nodiscard]] std::set<std::string> departed();

  // Each moves out what was added since its last call, for the store.
  [[nodiscard]] std::vector<Operation> take_operations();
  [[nodiscard]] RequestBatch take_requests();
  // The result changes with the next call of this function or of take_requests().
  [[nodiscard]] const Recent& recent(const std::string& service);

 private:
  void take_in();

  std::atomic<bool> reads_back_{false}, are_writes_abandoned_{false};
  Mutex mutex_;
  std::vector<Operation> operations_ ZQ_GUARDED_BY(mutex_);
  std::vector<RequestBatch> arrived_ ZQ_GUARDED_BY(mutex_);
  std::map<std::string, std::pair<MonoTime, OtherPage>> other_pages_ ZQ_GUARDED_BY(mutex_);
  std::set<std::string> departed_ ZQ_GUARDED_BY(mutex_);
  Turn turn_ ZQ_GUARDED_BY(mutex_);
  RequestBatch unstored_;
  std::map<std::string, Recent> recent_;  // by service
};

}  // namespace zq
