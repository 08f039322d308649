// The network namespace in which the agent started. A recreated container gets a new namespace; an agent that was
// started from outside stays in the old one, where it can neither reach peers nor inject faults.
#pragma once

#include <string>
#include <utility>

#include "agent/base/error.h"

namespace zq {

class OwnNetwork {
 public:
  // `name` is as for open_netns(). An empty name means the namespace that the agent inherited.
  explicit OwnNetwork(std::string name = {}) : name_(std::move(name)) {}

  // Returns kRefused if the namespace is no longer in use. Call it in the agent's network namespace.
  [[nodiscard]] Status check() const;
  // The part of check() whose result can change without a notification about a device.
  [[nodiscard]] Status check_name() const;

 private:
  std::string name_;
};

}  // namespace zq
