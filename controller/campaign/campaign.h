// A campaign is all runs of one command. It prepares the cluster for each, stores its setup, finds the recorded runs
// that can stand in for it, and decides whether a further fault may be injected. Its callers only choose the next
// experiment: a series (series.h), a search, or a game day.
#pragma once

#include "controller/campaign/target.h"

namespace zq {

struct RunRequest {
  RunTarget& target;
  const Experiment& experiment;
  // Its `setup` has the command's options that affect the result. The campaign adds all other parts.
  RunOptions options = {};
  // A generated experiment is identified by those options instead of its file, so that a search has one hash.
  bool is_generated = false;
};

class Campaign {
 public:
  // The store and all targets must outlive the campaign.
  Campaign(Store& store, std::stop_token stop, PrintLine print) : context_{store, std::move(stop), std::move(print)} {}

  // Performs and records one run, after releasing the previous target if that is another. Without a listener, the run
  // and its preparation are silent. An error means that no run was recorded, and that the campaign must end: the user
  // has stopped it (kCancelled), restore() has failed, or the testbed is busy (kExists) or cannot be created.
  Result<RunOutcome> run(const RunRequest& request, RunListener* listener);
  // Returns the recorded runs that have the request's setup hash and labels, newest first and without texts. Runs
  // that found other versions than a real cluster has now are left out.
  Result<std::vector<RunRecord>> recorded(const RunRequest& request);

  // Marks the target of the last run as damaged. run() does so itself if a node was not healed or restored.
  void report_damage(RunId run, const std::string& cause);
  // Discards a damaged testbed, so that the next run creates a new one. Fails with kUnavailable if the damaged cluster
  // is not disposable. run() begins with it; call it earlier to end without waiting for the next run.
  Status restore();
  // Releases the target of the last run.
  Status release() { return last_ == nullptr ? Status() : last_->release(); }

  [[nodiscard]] const Store& store() const { return context_.store; }

 private:
  Status prepare(RunTarget& target, bool is_silent);
  void look_for_damage(RunId run);

  const CampaignContext context_;
  RunTarget* last_ = nullptr;
  std::string damage_;  // of `last_`; empty if there is none
  std::map<const RunTarget*, RunTarget::Versions> live_versions_;
};

}  // namespace zq
