#include "agent/load/following_target.h"

#include "agent/api/moved_addresses.h"

namespace zq {
namespace {

// Each client numbers its sessions from the start, and has far fewer than these.
constexpr std::uint64_t kSessionsPerClient = std::uint64_t{1} << 32;

class FollowingTarget final : public WriteTarget {
 public:
  FollowingTarget(const WriteStore& store, WriteTargetOptions options, std::shared_ptr<const CurrentPins> pins)
      : store_(store), options_(std::move(options)), pins_(std::move(pins)) {}

  Status follow() {
    std::vector<std::string> pins = pins_->get();
    if (client_ && pins == opened_with_) return {};
    WriteTargetOptions options = options_;
    MovedAddresses moved;
    for (const std::string& pin : pins) {
      ZQ_RETURN_IF_ERROR(options.names.pin(pin));
      const std::string name = pin.substr(0, pin.find('='));
      if (IpAddress::parse(name)) moved[name] = pin.substr(name.size() + 1);
    }
    options.endpoint = with_moved(options.endpoint, moved);
    redirect(options.given, moved);
    if (client_) first_session_ += kSessionsPerClient;
    ZQ_TRY(client_, store_.open(std::move(options)));
    opened_with_ = std::move(pins);
    return {};
  }

  Status perform(Operation& operation) override {
    // Only the client that took a lock can renew it, and closing that client may release the lock early.
    const bool ends_lease = operation.kind == OperationKind::kUnlock && operation.client == ClientKind::kLeases;
    if (operation.kind != OperationKind::kRenew && !ends_lease) ZQ_RETURN_IF_ERROR(follow());
    Status done = client_->perform(operation);
    operation.session += first_session_;
    return done;
  }
  bool has_cas() const override { return client_->has_cas(); }
  Result<StoredValues> read(const std::string& start) override {
    ZQ_RETURN_IF_ERROR(follow());
    return client_->read(start);
  }
  Result<StoredValues> read_own_copy(const std::string& start) override {
    ZQ_RETURN_IF_ERROR(follow());
    return client_->read_own_copy(start);
  }
  Status clean(const std::string& start) override {
    ZQ_RETURN_IF_ERROR(follow());
    return client_->clean(start);
  }
  Result<std::set<std::string>> prefixes(const std::string& root) override {
    ZQ_RETURN_IF_ERROR(follow());
    return client_->prefixes(root);
  }

 private:
  const WriteStore store_;
  const WriteTargetOptions options_;
  const std::shared_ptr<const CurrentPins> pins_;
  std::vector<std::string> opened_with_;
  std::uint64_t first_session_ = 0;
  std::unique_ptr<WriteTarget> client_;
};

}  // namespace

void CurrentPins::set(std::vector<std::string> texts) {
  const MutexLock lock(mutex_);
  texts_ = std::move(texts);
}

std::vector<std::string> CurrentPins::get() const {
  const MutexLock lock(mutex_);
  return texts_;
}

Result<std::unique_ptr<WriteTarget>> open_following(const WriteStore& store, WriteTargetOptions options,
                                                    std::shared_ptr<const CurrentPins> pins) {
  auto target = std::make_unique<FollowingTarget>(store, std::move(options), std::move(pins));
  ZQ_RETURN_IF_ERROR(target->follow());
  return std::unique_ptr<WriteTarget>(std::move(target));
}

}  // namespace zq
