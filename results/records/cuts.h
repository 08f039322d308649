// What happened when a run lost single messages between a store and its clients.
#pragma once

#include <string>

#include "agent/base/time.h"
#include "experiments/format/experiment/cuts.h"

namespace zq {

// One journey at which a cut was aimed.
struct MessageCut {
  enum class Outcome {
    kLanded,   // the gate has dropped that very message
    kStray,    // it has dropped one like it, such as that of a background task
    kMissed,   // in all tries, the journey sent no such message, or only strays were hit
    kSkipped,  // the client has no timeout, so silence would only have ended in the same reset
  };

  std::string service, store;  // the latter is a node
  CutChoice choice = {};
  std::size_t exchanges = 0;  // of one journey with the store
  std::string words = {};     // such as "COMMIT"; empty if they are encrypted or unknown
  Outcome outcome = Outcome::kMissed;
  std::string caller = {};         // the node whose connection was cut
  MonoTime from = {}, until = {};  // the journey began in this time
  bool has_stopped = false;        // the service did not serve again within its time to recover
  MonoTime watched_until = {};     // for that
};

}  // namespace zq
