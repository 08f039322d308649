// Messages between controllers and agents, with the codecs that both use. A message that a codec
// has accepted must be the same after it was encoded and decoded again.
#include <nlohmann/json.hpp>

#include "agent/api/address_codec.h"
#include "agent/api/address_map_codec.h"
#include "agent/api/arm_codec.h"
#include "agent/api/process_codec.h"
#include "agent/api/schedule_codec.h"
#include "agent/base/text.h"
#include "results/store/message_json.h"
#include "tests/fuzz/fuzz.h"

namespace zq {
namespace {

constexpr std::uint32_t kGroups = 4;

template <class Message, class Read>
void check(const std::string& bytes, const Read& read) {
  Message message;
  if (!message.ParseFromString(bytes)) return;
  const auto value = read(message);
  if (!value) return;
  const auto again = read(to_wire(*value));
  fuzz::require(again.has_value(), "a codec refuses what it wrote");
  fuzz::require(*again == *value, "a value is another after the wire");
}

// Counters are stored as JSON. Their texts come back as they may be printed.
template <class Message>
void check_stored(const std::string& bytes) {
  Message message;
  if (!message.ParseFromString(bytes)) return;
  Message again;
  fuzz::require(parse_message(message_json(message).dump(), again).has_value(), "a stored message is not read");
  const auto& fields = *message.GetReflection();
  for (int i = 0; i < message.GetDescriptor()->field_count(); ++i) {
    const auto* const field = message.GetDescriptor()->field(i);
    if (field->type() != google::protobuf::FieldDescriptor::TYPE_STRING || field->is_repeated()) continue;
    fields.SetString(&message, field, to_plain_text(fields.GetString(message, field)));
  }
  fuzz::require(again.SerializeAsString() == message.SerializeAsString() || !fields.GetUnknownFields(message).empty(),
                "a stored message is another");
}

}  // namespace
}  // namespace zq

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace zq;
  fuzz::Input input(data, size);
  const int kind = input.byte() % 6;
  const std::string bytes = input.rest();
  if (kind == 0) check<zonequake::ArmRequest>(bytes, read_arm);
  if (kind == 1) {
    check<zonequake::FaultSchedule>(bytes, [](const auto& m) { return read_schedule(m, kGroups); });
  }
  if (kind == 2) {
    check<zonequake::AddressMapRequest>(bytes, [](const auto& m) { return read_address_map_change(m, kGroups); });
  }
  if (kind == 3) check<zonequake::Inventory>(bytes, read_inventory);
  if (kind == 4) {
    zonequake::ProcessRequest request;
    if (request.ParseFromString(bytes)) (void)read_process_actions(request.actions());
  }
  if (kind == 5) {
    check_stored<zonequake::WindowEvidence>(bytes);
    check_stored<zonequake::QueueEvidence>(bytes);
  }
  return 0;
}
