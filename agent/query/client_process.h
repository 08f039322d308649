// Runs zonequake-load as an unprivileged child of the agent.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"
#include "agent/os/client_place.h"
#include "agent/os/names.h"
#include "agent/os/subprocess.h"
#include "agent/query/attempt.h"

namespace zq {

// The variable for a client program, whose folder may be closed to the client's user.
inline constexpr const char* kClientVariable = "ZONEQUAKE_CLIENT";

// Begins a line of standard input that replaces the client's pins. Each of PinnedNames::texts() follows a space.
inline constexpr const char* kPinsLine = "pins";

// Copies the fields of a service's client that can change without its restart.
void copy_progress(const zonequake::Query& from, zonequake::Query& to);

struct ClientReport {
  MonoTime at;  // when the program produced the report
  std::string body;
};

class ClientProcess {
 public:
  // Starts zonequake-load from the path `program` for a query with a `load` or a `service`, with the pinned
  // `names`. It gets SIGTERM when the calling thread ends. Only for an `exec` that is not `unprivileged`, it keeps the
  // caller's user, folder and environment.
  static Result<std::unique_ptr<ClientProcess>> start(const std::string& program, const zonequake::Query& wanted,
                                                      const PinnedNames& names, const ClientPlace& place = {});
  // Sends SIGTERM, gives the program 5 s to clean up, and then kills it.
  ~ClientProcess();
  ClientProcess(const ClientProcess&) = delete;
  ClientProcess& operator=(const ClientProcess&) = delete;

  // Appends the descriptors to wait for before the next advance().
  void collect(std::vector<DescriptorWait>& waits) const;
  // Transfers pending input and output without blocking. Returns the reports that arrived since the last call.
  std::vector<ClientReport> advance();
  // Returns why zonequake-load ended or its output is unusable, or nullopt while it runs. The text never changes.
  [[nodiscard]] const std::optional<std::string>& end() const { return end_; }

  // Passes changed `names` and the query's new `input_lines` to zonequake-load, and then closes its standard input if
  // `read_back` is set. To a service's client, it passes the fields of copy_progress() instead.
  void follow(const zonequake::Query& wanted, const PinnedNames& names);

  void request_stop();
  // After request_stop(), returns whether the destructor can run without waiting.
  [[nodiscard]] bool finished() const;
  [[nodiscard]] MonoTime stop_deadline() const { return stop_deadline_; }

 private:
  ClientProcess(Subprocess child, UniqueFd input, UniqueFd output, UniqueFd errors, std::string settings,
                const PinnedNames& names);
  void send_settings();
  void take_line(const std::string& line, std::vector<ClientReport>& reports);

  Subprocess child_;
  UniqueFd input_, output_, errors_;
  UniqueFd pod_;          // see ClientPod::connection; invalid if it runs in none
  std::string settings_;  // standard input that is not written yet
  std::vector<std::string> pins_;
  int lines_taken_ = 0;
  bool input_ends_ = false;
  std::string printed_;     // an incomplete line of standard output
  std::string error_text_;  // the tail of standard error
  std::optional<std::string> end_;
  MonoTime stop_deadline_ = MonoTime::max();
};

// Checks that zonequake-load runs on this node, with its libraries, and has the agent's version. Returns kUnavailable
// with the reason otherwise.
Status try_load_program(const std::string& program);

}  // namespace zq
