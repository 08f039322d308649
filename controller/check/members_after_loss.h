// The members of a cluster once some zones are lost. The placement model prepares this once for all apps.
#pragma once

#include "controller/systems/facts.h"

namespace zq {

// Returns an empty string if the member lacks it.
[[nodiscard]] const std::string& attribute_of(const MemberFacts& member, const std::string& name);

class MembersAfterLoss {
 public:
  struct Host {
    const MemberFacts* member = nullptr;
    bool lost = false;
  };

  // `facts` must outlive it.
  MembersAfterLoss(const Cluster& cluster, const Facts& facts, const std::set<std::string>& zones);

  [[nodiscard]] const Facts& facts() const { return facts_; }
  // Returns the active members that are not lost.
  [[nodiscard]] const std::vector<const MemberFacts*>& survivors() const { return survivors_; }
  // Finds `id` in the app's own system, else in the others: Marathon apps run on agents that Mesos masters report.
  [[nodiscard]] Host find(const AppFacts& app, const std::string& id) const;
  // Returns the values of the rule's field that count as domains.
  [[nodiscard]] const std::set<std::string>& domains_of(const AppFacts& app, const SpreadLimit& rule) const;

 private:
  const Facts& facts_;
  std::vector<const MemberFacts*> survivors_;
  std::map<std::string, std::vector<Host>> by_id_;
  mutable std::map<std::tuple<const void*, std::string, bool>, std::set<std::string>> domains_;
};

}  // namespace zq
