// Packets that the agent itself reads: path probes, frames of the delay line, packets that it rejects.
#include <vector>

#include "agent/dataplane/delay_line/frame.h"
#include "agent/dataplane/reject/reject_answer.h"
#include "agent/paths/packet.h"
#include "tests/fuzz/fuzz.h"

namespace zq {
namespace {

void read_probe(const std::vector<std::uint8_t>& bytes) {
  const auto decoded = decode_path_packet(bytes);
  if (!decoded || decoded->damaged) return;
  std::vector<std::uint8_t> again(kPathPacketMax);
  again.resize(encode_path_packet(decoded->packet, again));
  const auto same = decode_path_packet(again);
  fuzz::require(same && !same->damaged && same->packet.sequence == decoded->packet.sequence &&
                    same->packet.node == decoded->packet.node,
                "a probe is another when it is sent on");
}

}  // namespace
}  // namespace zq

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::vector<std::uint8_t> bytes(data, data + size);  // shows reads past the end
  zq::read_probe(bytes);
  (void)zq::reject_answer(bytes);
  (void)zq::connection_resets(bytes);
  std::vector<std::uint8_t> frame = bytes;
  if (frame.size() >= zq::kVnetHeaderSize) (void)zq::take_steering_tag(frame, frame.size());
  return 0;
}
