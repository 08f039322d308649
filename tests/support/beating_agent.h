// An agent that answers heartbeats and nothing else, with clocks that a test sets.
#pragma once

#include <atomic>

#include "agent.grpc.pb.h"
#include "agent/base/time.h"

namespace zq::test {

class BeatingAgent : public zonequake::Agent::Service {
 public:
  grpc::Status Heartbeat(grpc::ServerContext*,
                         grpc::ServerReaderWriter<zonequake::BeatReply, zonequake::Beat>* stream) override {
    zonequake::Beat beat;
    while (stream->Read(&beat)) {
      zonequake::BeatReply reply;
      reply.set_sequence(beat.sequence());
      reply.set_controller_mono_ns(beat.controller_mono_ns());
      const std::int64_t now = to_ns(mono_now() + ahead.load());
      reply.set_received_mono_ns(now);
      reply.set_sent_mono_ns(now);
      reply.set_wall_ns(wall.load().count());
      ++beats;
      if (!stream->Write(reply)) break;
    }
    return grpc::Status::OK;
  }

  std::atomic<Nanos> ahead = Nanos{0};  // its monotonic clock, of ours
  std::atomic<Nanos> wall = Nanos{0};
  std::atomic<int> beats = 0;
};

}  // namespace zq::test
