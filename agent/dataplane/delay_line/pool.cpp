#include "agent/dataplane/delay_line/pool.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "agent/dataplane/delay_line/frame.h"

namespace zq {
namespace {

// The frame pool's initially resident memory. It holds 100 Mbit/s for over a second, or 8,000 small packets.
constexpr std::size_t kResidentBytes = std::size_t{16} << 20;

}  // namespace

Result<FramePool> FramePool::make(std::uint64_t max_bytes) {
  const std::size_t chunks = std::max<std::uint64_t>(max_bytes, kMaxFrameSize * 2) / kChunkSize;
  if (chunks >= kNone)
    return fail(ErrorCode::kInput, "cannot start the user-space delay queue: a buffer of {} bytes is too large",
                max_bytes);
  const std::size_t size = chunks * kChunkSize;
  void* memory = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) {
    return fail_errno(errno, fmt::format("cannot reserve {} MiB for delayed packets", size >> 20));
  }
  // After a fork, copy-on-write faults would delay packets.
  (void)::madvise(memory, size, MADV_DONTFORK);
  // Locking the memory is optional: without it swapping may make packets late, and lateness is recorded.
  (void)::mlock2(memory, size, MLOCK_ONFAULT);
  (void)::mlock(memory, std::min(size, kResidentBytes));
  return FramePool(static_cast<std::uint8_t*>(memory), chunks);
}

FramePool::FramePool(FramePool&& other) noexcept
    : memory_(std::exchange(other.memory_, nullptr)),
      next_(std::move(other.next_)),
      free_(other.free_),
      untouched_(other.untouched_) {}

FramePool::~FramePool() {
  if (memory_ != nullptr) ::munmap(memory_, next_.size() * kChunkSize);
}

FramePool::Chunk FramePool::take() {
  if (free_ != kNone) return std::exchange(free_, next_[free_]);
  if (untouched_ == next_.size()) return kNone;
  return static_cast<Chunk>(untouched_++);
}

LineReader::LineReader(int fd, FramePool& pool) : fd_(fd), pool_(&pool) {
  constexpr std::size_t kParts = kMaxFrameSize / FramePool::kChunkSize + 1;
  for (std::size_t i = 0; i < kParts; ++i) {
    chunks_.push_back(pool.take());
    parts_.push_back({pool.data(chunks_.back()), FramePool::kChunkSize});
  }
  fresh_.resize(kParts);
}

LineReader::Outcome LineReader::read() {
  const ssize_t size = ::readv(fd_, parts_.data(), static_cast<int>(parts_.size()));
  if (size > 0) {
    size_ = static_cast<std::size_t>(size);
    return Outcome::kFrame;
  }
  size_ = 0;
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return Outcome::kNothing;
  return size < 0 && errno == EINVAL ? Outcome::kLost : Outcome::kGone;
}

std::span<std::uint8_t> LineReader::head() const {
  return {pool_->data(chunks_.front()), std::min(size_, FramePool::kChunkSize)};
}

FramePool::Chunk LineReader::keep() {
  const std::size_t used = (size_ + FramePool::kChunkSize - 1) / FramePool::kChunkSize;
  for (std::size_t i = 0; i < used; ++i) {
    fresh_[i] = pool_->take();
    if (fresh_[i] == FramePool::kNone) {
      while (i > 0) pool_->give(fresh_[--i]);
      return FramePool::kNone;
    }
  }
  const FramePool::Chunk first = chunks_.front();
  for (std::size_t i = 0; i < used; ++i) {
    pool_->set_next(chunks_[i], i + 1 < used ? chunks_[i + 1] : FramePool::kNone);
    chunks_[i] = fresh_[i];
    parts_[i].iov_base = pool_->data(fresh_[i]);
  }
  return first;
}

}  // namespace zq
