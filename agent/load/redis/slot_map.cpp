#include "agent/load/redis/slot_map.h"

#include <boost/crc.hpp>

namespace zq {
namespace {

constexpr unsigned kSlots = 16'384;
constexpr Nanos kQuestionEach = std::chrono::milliseconds(250);

}  // namespace

std::uint16_t redis_slot_of(std::string_view key) {
  boost::crc_xmodem_t checksum;
  checksum.process_bytes(key.data(), key.size());
  return static_cast<std::uint16_t>(checksum.checksum() % kSlots);
}

std::optional<HostPort> RedisSlotMap::master_of(std::string_view key) {
  const MutexLock lock(mutex_);
  const auto found = layout_.masters.lower_bound(redis_slot_of(key));
  return found == layout_.masters.end() ? std::nullopt : std::optional(found->second);
}

void RedisSlotMap::replace(Layout layout) {
  const MutexLock lock(mutex_);
  layout_ = std::move(layout);
  is_in_doubt_ = false;
}

void RedisSlotMap::doubt(const std::optional<HostPort>& member) {
  const MutexLock lock(mutex_);
  if (member) layout_.members.insert(*member);
  is_in_doubt_ = !layout_.members.empty();
}

std::optional<HostPort> RedisSlotMap::next_to_ask(MonoTime now) {
  const MutexLock lock(mutex_);
  if (!is_in_doubt_ || now < next_question_) return std::nullopt;
  next_question_ = now + kQuestionEach;
  return *std::next(layout_.members.begin(), static_cast<std::ptrdiff_t>(questions_++ % layout_.members.size()));
}

bool RedisSlotMap::has_room(const HostPort& server) {
  const MutexLock lock(mutex_);
  return with_room_.contains(server);
}

void RedisSlotMap::note_room(const HostPort& server) {
  const MutexLock lock(mutex_);
  with_room_.insert(server);
}

}  // namespace zq
