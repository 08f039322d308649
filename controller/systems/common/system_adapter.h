// The base class of the system adapters. An adapter creates each query in its constructor, together with the handler
// for the query's answers.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "controller/systems/common/endpoint.h"
#include "controller/systems/common/placement.h"

namespace zq {

class SystemAdapter : public Adapter {
 public:
  SystemAdapter(const SystemAdapter&) = delete;  // the handlers capture `this`
  SystemAdapter& operator=(const SystemAdapter&) = delete;

  std::vector<NodeQuery> queries() const override { return queries_; }
  void stop_writing() override { leave_out(kUpdateQuery); }
  std::vector<NodeQuery> take_changed_queries() override;
  // Passes the answer to the handler of its query.
  std::vector<Sample> interpret(const Answer& answer) override;
  // Returns all versions that the nodes have reported, separated by commas.
  std::string version() const override;
  std::vector<Contact> contacts() const override { return contacts_; }

 protected:
  using Handler = std::function<std::vector<Sample>(const Answer&)>;
  using Unnamed = SeriesTracker::Unnamed;

  SystemAdapter(std::string system, std::vector<SystemNode> nodes)
      : system_(std::move(system)), nodes_(std::move(nodes)) {}

  // Adds the query "SYSTEM/NAME" on the node `node`, which must live as long as the adapter. The caller fills in the
  // request. `take` is the member function that converts the query's answers to samples.
  template <class Self>
  zonequake::Query& add_query(const SystemNode& node, std::string_view name, Nanos interval, Nanos timeout,
                              std::vector<Sample> (Self::*take)(const Answer&, const SystemNode&)) {
    return add(new_query(node, fmt::format("{}/{}", system_, name), interval, timeout),
               [this, take, &node](const Answer& answer) { return (static_cast<Self*>(this)->*take)(answer, node); });
  }
  zonequake::Query& add(NodeQuery query, Handler take);
  // Returns the node's query "SYSTEM/NAME" for the caller to change its request. The agent then restarts the query.
  zonequake::Query& change_query(NodeId node, std::string_view name);
  // Removes the query "SYSTEM/NAME" from all nodes.
  void leave_out(std::string_view name);

  // Adds queries that read each node's maximum TCP retransmission timeout. This kernel setting accounts for much of the
  // recovery time after a partition heals. Pods do not inherit it from their nodes, so they get the kernel's default.
  void add_tcp_rto_queries(const SystemSpec& system, const std::vector<SystemNode>& nodes);
  // Returns the nodes' largest maximum TCP retransmission timeout in seconds, or nullopt until a node has reported one.
  [[nodiscard]] std::optional<double> rto_max() const;

  // Returns the samples for an answer: `signals`, labelled with the node `node`, and the series in `others`.
  std::vector<Sample> make_samples(const Answer& answer, const SystemNode& node,
                                   std::initializer_list<std::pair<const char*, std::optional<double>>> signals,
                                   SeriesValues others = {}, Unnamed unnamed = Unnamed::kUnknown);

  // Returns 1 for any response and 0 for a refused connection. A connection without a response shows a new process if
  // the port was closed before, and otherwise nothing: a proxy or a socket unit may hold the port of a dead server.
  [[nodiscard]] std::optional<double> listens(const SystemNode& node, const zonequake::Observation& seen);
  // Returns the node's process.up and process.restarts series. Call it from only one query per node. `up` is the result
  // of listens(). A server has restarted if it listens again after being down, or if its identity has changed.
  [[nodiscard]] SeriesValues process_series(const SystemNode& node, std::optional<double> up);
  // Returns whether the node's process.up was 0 when it was last known.
  [[nodiscard]] bool is_down(NodeId node) const { return processes_.contains(node) && processes_.at(node).is_down; }
  // Records a value that changes when the node's server restarts, such as its start time, so that a restart between two
  // polls is counted too. An empty identity is ignored.
  void identify_process(const SystemNode& node, const std::string& identity);

  // These return the ids of series reported by the node `seen_by`: a member's state, an app's instances in a zone
  // ("" if on no node), and an app's unscheduled instances. `source` is "scheduler", "master" or "node".
  [[nodiscard]] SeriesId member_series(const std::string& signal, const SystemNode& member,
                                       const SystemNode& seen_by) const;
  [[nodiscard]] SeriesId instance_series(const std::string& app, const std::string& zone, const std::string& state,
                                         const std::string& source, const SystemNode& seen_by) const;
  [[nodiscard]] SeriesId waiting_series(const std::string& app, const SystemNode& seen_by) const;

  // Adds bounds() to the facts.
  void add_bounds(Facts& facts) const;

  // Records evidence that one node's server received a message from another's. Keeps one per pair and second at most.
  void note_contact(const Contact& contact);

  const std::string system_;
  const std::vector<SystemNode> nodes_;
  SeriesTracker series_;
  std::set<std::string> versions_;
  std::map<NodeId, double> rto_max_;  // seconds

 private:
  std::vector<Sample> tcp(const Answer& answer, const SystemNode& node);

  struct ServerProcess {
    std::string identity;
    bool is_down = false;
    double restarts = 0;
  };

  std::map<NodeId, ServerProcess> processes_;
  std::vector<NodeQuery> queries_;
  std::map<std::pair<NodeId, std::string>, std::size_t> positions_;  // in queries_
  std::set<std::size_t> changed_;
  std::map<std::pair<NodeId, std::string>, Handler> handlers_;
  std::vector<Contact> contacts_;
  std::map<std::pair<NodeId, NodeId>, MonoTime> last_contact_;
};

// Returns the zone for add_count(). `node` is null if it is not in the cluster file.
[[nodiscard]] inline std::string zone_of(const SystemNode* node) { return node != nullptr ? node->zone : kUnknownZone; }

// Sets the request's URL and Unix socket.
zonequake::HttpQuery& address_to(zonequake::HttpQuery& request, const HttpEndpoint& endpoint, std::string_view path);
// Configures `query` to send an HTTP request for `path` to the endpoint.
zonequake::HttpQuery& set_http_request(zonequake::Query& query, const HttpEndpoint& endpoint, std::string_view path);
// Configures `query` to run a command.
void set_command(zonequake::Query& query, const std::vector<std::string>& arguments);
// Configures the request as a POST that sends and accepts JSON.
void post_json(zonequake::HttpQuery& request, std::string_view body);

// Returns whether the query received an HTTP response with status 200.
[[nodiscard]] bool is_ok(const zonequake::Observation& seen);
// Parses the answer's body if it has the given HTTP status or exit code. Returns nullopt otherwise.
template <class Parse>
[[nodiscard]] auto read_answer(const Answer& answer, Parse parse, int status = 200) {
  const zonequake::Observation& seen = answer.observation;
  const bool good = seen.outcome() == zonequake::Observation::ANSWER && seen.status() == status;
  return good ? parse(seen.body()) : std::nullopt;
}
// Returns 1 for any response, 0 for a refused connection or a timeout, and nullopt (unknown) otherwise.
[[nodiscard]] std::optional<double> answers(const zonequake::Observation& seen);
// Returns 1 if the query's command succeeded, 0 if it failed or timed out, and nullopt if it could not run.
[[nodiscard]] std::optional<double> succeeds(const zonequake::Observation& seen);

}  // namespace zq
