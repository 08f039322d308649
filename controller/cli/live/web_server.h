// The read-only HTTP server of `zonequake serve` and of --listen. It has the site over the results, and /metrics with
// the runs of this process. Clients never block a run.
#pragma once

#include <CLI/CLI.hpp>
#include <atomic>

#include "agent/os/http_server.h"
#include "agent/os/thread.h"
#include "controller/cli/live/results_site.h"
#include "controller/cli/live/runs.h"
#include "controller/run/judging.h"
#include "results/store/log_mask.h"

namespace zq {

// Parses "", "9000", "192.0.2.1:9000" or "[::1]:9000". Defaults to loopback and a free port. Fails with kInput.
Result<HttpServer::Place> parse_listen(const std::string& text);

// Returns whether a Host header is safe from DNS rebinding: an IP address, localhost or this machine's host name.
[[nodiscard]] bool is_own_host(std::string_view host);

struct ListenArguments {
  std::string address = {};             // empty without --listen, and "true" if it has no value
  std::string token = {};               // a reference to a secret
  LogDetail logs = LogDetail::kMasked;  // also for the command's own page and JSON
  bool keeps_address = false;           // links to these results go on working after a restart

  // Adds --listen, --token and --logs to a command that runs experiments.
  void add_options(CLI::App& command);
  void add_token_option(CLI::App& command);
};

class WebServer {
 public:
  // Starts a thread that serves the results in `db` until the object is destroyed. Fails like HttpServer::listen(), and
  // with kInput if the address is not a loopback address and there is no token.
  static Result<std::unique_ptr<WebServer>> open(const ListenArguments& arguments, std::string db);
  // Like open(), and prints the address of the live view. Returns null without --listen.
  static Result<std::unique_ptr<WebServer>> open_live(const ListenArguments& arguments, std::string db, std::FILE* out);
  WebServer(const WebServer&) = delete;
  WebServer& operator=(const WebServer&) = delete;
  // If a browser follows this process's runs, it first waits three seconds, so that the browser gets the verdict.
  ~WebServer();

  [[nodiscard]] const std::string& url() const { return url_; }
  // Returns the runs that /metrics describes.
  [[nodiscard]] LiveRuns& runs() { return runs_; }

 private:
  WebServer(std::string db, std::vector<Deviation> deviations);

  // These methods run on the HTTP server's thread.
  HttpAnswer answer(const IncomingRequest& requested);
  Result<std::string> page(const std::string& name, std::string_view query);
  // Returns the site as it is now. Call release_site() when the request is answered.
  Result<ResultsSite*> current_site();
  void release_site();
  Result<std::string> live(std::optional<RunId> run);
  [[nodiscard]] std::string metrics();
  // Returns the provisional status of each expectation, or none before the first successful evaluation.
  std::vector<Standing> standings_of(const LiveMoment& moment);

  struct CachedStandings {
    std::vector<Standing> standings;
    MonoTime until;
  };
  struct CachedAnswer {
    std::string text;
    MonoTime until;
  };

  const std::string db_;
  const std::vector<Deviation> deviations_;
  LogDetail logs_ = LogDetail::kMasked;
  std::string token_, url_;
  std::string folder_;  // without a token: the secret start of all paths, which keeps other local users out
  std::map<RunId, CachedStandings> standings_;
  std::optional<ResultsSite> site_;
  LiveRuns runs_;
  std::map<std::optional<RunId>, CachedAnswer> live_;
  std::atomic<MonoTime> polled_at_{};
  std::atomic<bool> is_closing_ = false;
  std::optional<HttpServer> server_;
  Thread thread_;  // declared last, because the thread uses the fields above
};

}  // namespace zq
