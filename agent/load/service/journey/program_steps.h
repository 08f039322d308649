// The steps that a command, a client program or the driver of a store performs. A success is an ANSWER with the status
// 0. After a read-back, its body is the number of times that the write was found.
#pragma once

#include <memory>
#include <string>

#include "agent/load/redis/slot_map.h"
#include "agent/load/service/journey/session.h"

namespace zq {

// Runs the query's command, or asks the session's copy of its client program. `session` must outlive the attempt.
[[nodiscard]] std::unique_ptr<Attempt> start_program_step(const zonequake::Query& query, const JourneyStep& step,
                                                          UserSession& session, const std::string& unique);

// Writes, reads and deletes keys at the URL of a store.
class StoreSteps {
 public:
  // Puts the user of the URL and the secret "password" into the environment, so call it before starting threads.
  explicit StoreSteps(const zonequake::Journey& journey);

  // `session` must outlive the attempt. The drivers block, so it has a thread, which ends within the step's timeout.
  [[nodiscard]] std::unique_ptr<Attempt> start(const JourneyStep& step, UserSession& session,
                                               const std::string& unique);

 private:
  bool has_table_ = false;  // a write has succeeded
  std::shared_ptr<RedisSlotMap> slots_ = std::make_shared<RedisSlotMap>();
};

}  // namespace zq
