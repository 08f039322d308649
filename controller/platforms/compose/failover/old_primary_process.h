// Runs the read-only old primary of a store, which is zonequake-load without privileges, and reads its counts.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/base/ip.h"
#include "agent/base/store_protocol.h"
#include "agent/os/subprocess.h"
#include "results/records/failover.h"

namespace zq::compose {

// Returns the private keys in PEM below a container's root. It follows no link, and skips the folders of programs.
[[nodiscard]] std::string find_private_keys(const std::string& root);

class OldPrimaryProcess {
 public:
  struct Options {
    std::string program;
    StoreProtocol protocol;
    IpAddress server;
    std::string keys;
    int listener, netns, cgroup;  // see SubprocessOptions
    bool closes_after_refusal = false;
  };

  // Returns once it serves. It ends with the object, or with the calling thread.
  static Result<OldPrimaryProcess> start(const Options& options);

  // Returns its latest counts, with `last_refusals` by address. It does not block.
  [[nodiscard]] const OldPrimaryRecord& read();
  [[nodiscard]] bool has_ended() const { return child_.has_ended(); }

 private:
  OldPrimaryProcess(Subprocess child, UniqueFd output) : child_(std::move(child)), output_(std::move(output)) {}

  Subprocess child_;
  UniqueFd output_;
  std::string unread_;
  OldPrimaryRecord counts_;
};

}  // namespace zq::compose
