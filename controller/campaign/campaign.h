// A campaign is all runs of one command. It prepares the cluster for each, stores its setup, finds the recorded runs
// that can stand in for it, and decides whether a further fault may be injected. Its callers only choose the next
// experiment: a series (series.h), a search, or a game day.
#pragma once

#include "controller/campaign/aftermath.h"
#include "controller/campaign/target.h"

namespace zq {

struct RunRequest {
  RunTarget& target;
  const Experiment& experiment;
  // Its `setup` has the command's options that affect the result. The campaign adds all other parts.
  RunOptions options = {};
  // A generated experiment is identified by those options instead of its file, so that a search has one hash.
  bool is_generated = false;
  std::string log_folder = {};  // if set, it receives the logs of a testbed that this run damages, in logs-of-run-N
};

class Campaign {
 public:
  // The store and all targets must outlive the campaign. restore() explains `keeps_going`.
  Campaign(Store& store, std::stop_token stop, PrintLine print, bool keeps_going)
      : context_{store, std::move(stop), std::move(print)}, keeps_going_(keeps_going) {}

  // Performs and records one run, after releasing the previous target if that is another. Without a listener, the run
  // and its preparation are silent. An error means that no run was recorded, and that the campaign must end: the user
  // has stopped it (kCancelled), restore() has failed, or the testbed is busy (kExists) or cannot be created.
  Result<RunOutcome> run(const RunRequest& request, RunListener* listener);
  // Returns the recorded runs that have the request's setup hash and labels, newest first and without texts. Runs
  // that found other versions than a real cluster has now are left out.
  Result<std::vector<RunRecord>> recorded(const RunRequest& request);

  // Decides from the last run whether a further fault may be injected, and discards a damaged testbed so that the next
  // run creates a new one. run() begins with it; call it earlier to end without waiting for the next run.
  // It always fails after a halt, and after a failed heal of a cluster that is not disposable. Unless the campaign
  // keeps going, it also fails on a real cluster after an abort, damage or a violation of safety. The code is
  // kCancelled for a halt or an abort, and otherwise kUnavailable.
  Status restore();
  // Releases the target of the last run.
  Status release() { return last_ == nullptr ? Status() : last_->release(); }

  [[nodiscard]] Store& store() const { return context_.store; }

 private:
  struct LastRun {
    RunOutcome outcome;
    bool is_generated;
    std::string log_folder;
  };

  Status prepare(const RunRequest& request, bool is_silent);
  [[nodiscard]] Status check_may_go_on(const LastRun& last, const Aftermath& left) const;
  Status replace_testbed(const LastRun& last, const std::string& damage);

  const CampaignContext context_;
  const bool keeps_going_;
  RunTarget* last_ = nullptr;
  std::optional<LastRun> unchecked_;  // on `last_`, until restore() has succeeded
  std::map<const RunTarget*, RunTarget::Versions> live_versions_;
};

}  // namespace zq
