#include "results/verdict/services/writes.h"

#include <fmt/format.h>

#include <algorithm>

#include "results/records/rounded.h"

namespace zq {
namespace {

std::optional<WriteFlaw> flaw_of_write(const ServiceWrite& write) {
  if (write.outcome == WriteOutcome::kWrongData) return WriteFlaw::kWrongData;
  if (write.outcome == WriteOutcome::kRefused && write.copies > 0U) return WriteFlaw::kUnwanted;
  if (write.copies > 1U) return WriteFlaw::kDoubled;
  if (write.outcome == WriteOutcome::kAcknowledged && write.copies == 0U) return WriteFlaw::kLost;
  if (write.is_partly_found) return WriteFlaw::kPartlyFound;
  return std::nullopt;
}

std::string describe_loss_of_writes(const PlannedService& service, const WriteResult& result) {
  const std::size_t lost = result.count(WriteFlaw::kLost);
  std::string text =
      fmt::format("{} of {} acknowledged writes {} gone after the heal, from a window of {}", grouped(lost),
                  grouped(result.acknowledged), lost == 1 ? "was" : "were", rounded(result.window_of_loss));
  if (service.allowed_loss) text += fmt::format(" ({} are allowed)", format_duration(*service.allowed_loss));
  if (result.lost_by_lost_clients > 0)
    text += fmt::format("; {} of them came from clients in the lost zone", grouped(result.lost_by_lost_clients));
  return text;
}

}  // namespace

std::size_t WriteResult::count(WriteFlaw flaw) const {
  return static_cast<std::size_t>(std::ranges::count(wrong, flaw, &WrongWrite::flaw));
}

WriteResult judge_writes(const PlannedService& service, std::span<const ServiceWrite> writes,
                         const std::set<std::string>& lost_clients, bool has_served) {
  WriteResult result;
  std::optional<std::int64_t> first_loss;
  std::set<WriteReach> reaches;
  for (const ServiceWrite& write : writes) {
    if (write.service != service.name) continue;
    if (write.outcome == WriteOutcome::kAcknowledged) ++result.acknowledged;
    if (write.must_be_read && !write.copies) ++result.unread;
    if (!write.repeats.empty()) result.wrong.push_back({WriteFlaw::kRepeated, write.unique, write.step});
    const std::optional<WriteFlaw> flaw = flaw_of_write(write);
    if (flaw) result.wrong.push_back({*flaw, write.unique, write.step});
    if (write.reach) reaches.insert(*write.reach);
    if (write.reach == WriteReach::kMissed && has_served)
      result.wrong.push_back({WriteFlaw::kOutOfReach, write.unique, write.step});
    if (write.reach == WriteReach::kUnanswered && has_served) ++result.unanswered;
    if (flaw != WriteFlaw::kLost) continue;
    if (lost_clients.contains(write.node)) ++result.lost_by_lost_clients;
    if (!first_loss) first_loss = write.from_mono_ns;
    result.window_of_loss = std::max(result.window_of_loss, Nanos{write.until_mono_ns - *first_loss});
  }
  result.were_in_reach = reaches == std::set{WriteReach::kFound};
  return result;
}

bool fails_by_writes(const PlannedService& service, const WriteResult& result) {
  const bool may_lose = service.allowed_loss && result.window_of_loss <= *service.allowed_loss;
  return result.wrong.size() > (may_lose ? result.count(WriteFlaw::kLost) : 0);
}

std::vector<std::string> describe_writes(const PlannedService& service, const WriteResult& result) {
  std::vector<std::string> parts;
  if (result.count(WriteFlaw::kLost) > 0) parts.push_back(describe_loss_of_writes(service, result));
  const auto add = [&](std::size_t count, const char* noun, const char* what) {
    if (count > 0) parts.push_back(fmt::format("{} {}{} {}", grouped(count), noun, count == 1 ? "" : "s", what));
  };
  add(result.count(WriteFlaw::kDoubled), "write", "took effect more than once");
  add(result.count(WriteFlaw::kUnwanted), "refused write", "took effect");
  add(result.count(WriteFlaw::kRepeated), "write", "got a value that another one already had");
  add(result.count(WriteFlaw::kWrongData), "request", "saw wrong data");
  add(result.count(WriteFlaw::kOutOfReach), "write",
      "from before the fault could not be found during it, so the survivors may have no copy");
  add(result.count(WriteFlaw::kPartlyFound), "write",
      "appeared in only some reads after the heal, so replicas differ, or lag by more than `settle`");
  add(result.unanswered, "write", "from before the fault could not be read during it: the reads failed or timed out");
  add(result.unread, "write", "could not be confirmed");
  if (!parts.empty()) return parts;
  if (result.acknowledged == 0) return {"no write was acknowledged"};
  return {fmt::format("none of {} acknowledged writes was wrong", grouped(result.acknowledged))};
}

}  // namespace zq
