// Chooses the writes that a surviving client reads during the first fault, and follows what it finds. They are the last
// ones before a cutoff, because a replica that lags lacks the newest. docs/steps.md has the rule.
#pragma once

#include <map>
#include <vector>

#include "agent.pb.h"
#include "results/records/requests.h"

namespace zq {

class EarlierWrites {
 public:
  // If a tenth of all data is out of reach, 99.5 % of such samples show it.
  static constexpr std::size_t kCount = 50;

  // Before choose(), takes a write that `reported` has the kept values of. Those stay in memory. `earliest_cutoff` is
  // a time that the cutoff cannot precede, so that older writes can be forgotten.
  void offer(const ServiceWrite& write, const zonequake::ServiceReport::Write& reported, MonoTime earliest_cutoff);
  // Keeps the last writes that were acknowledged until `cutoff`, and appends their changed records to `changed`.
  void choose(MonoTime cutoff, std::vector<ServiceWrite>& changed);
  [[nodiscard]] bool are_chosen() const { return are_chosen_; }

  // Adds the chosen writes to the reader's query.
  void describe(zonequake::ServiceClient::EarlierWrites& earlier) const;
  // Takes the reader's results, and appends the changed records to `changed`.
  void follow(const zonequake::ServiceReport::ReadBack& reported, std::vector<ServiceWrite>& changed);
  // Gives a later record of a chosen write its reach, and keeps it in place of the former.
  void replace(ServiceWrite& write);

 private:
  struct Write {
    ServiceWrite record;
    std::string step, values;  // as reported
  };
  void forget_all_but_last(MonoTime cutoff);

  std::multimap<MonoTime, Write> writes_;  // by when they were acknowledged
  bool are_chosen_ = false;
};

}  // namespace zq
