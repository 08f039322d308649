#include "tests/calibration/scheduler/constraint.h"

#include <algorithm>
#include <array>

namespace zq::scheduler {

Result<Constraint> Constraint::parse(const nlohmann::json& list) {
  constexpr std::array kOperators{"UNIQUE", "GROUP_BY", "IS", "MAX_PER"};
  const auto words = list.get<std::vector<std::string>>();
  if (words.size() < 2 || words.size() > 3 || std::ranges::count(kOperators, words[1]) == 0) {
    return fail(ErrorCode::kInput, "{} is no constraint of {}", list.dump(), "UNIQUE, GROUP_BY, IS, MAX_PER");
  }
  Constraint constraint{words[0], words[1], words.size() == 3 ? words[2] : ""};
  const bool number =
      !constraint.value.empty() && std::ranges::all_of(constraint.value, [](char c) { return c >= '0' && c <= '9'; });
  if ((constraint.op == "MAX_PER" && !number) ||
      (constraint.op == "GROUP_BY" && !number && !constraint.value.empty())) {
    return fail(ErrorCode::kInput, "'{}' is not a number", constraint.value);
  }
  return constraint;
}

bool Constraint::allows(const Place& offer, const std::vector<Place>& placed) const {
  const auto offered = offer.find(field);
  if (offered == offer.end()) return false;
  if (op == "IS") return offered->second == value;
  std::map<std::string, int> groups;
  for (const Place& place : placed) {
    if (const auto found = place.find(field); found != place.end()) ++groups[found->second];
  }
  const auto own = groups.find(offered->second);
  if (own == groups.end()) return true;  // a new group may always begin
  if (op == "UNIQUE") return false;
  if (op == "MAX_PER") return own->second < std::stoi(value);
  // GROUP_BY: the smallest group may grow once there are as many as asked for.
  const bool enough = value.empty() || groups.size() >= std::stoul(value);
  return enough && std::ranges::all_of(groups, [&](const auto& group) { return group.second >= own->second; });
}

}  // namespace zq::scheduler
