#include "results/store/message_json.h"

#include <absl/strings/ascii.h>
#include <google/protobuf/descriptor.h>

#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/text.h"

namespace zq {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;
using nlohmann::json;

// protobuf's own JSON conversion is several times slower, and writes 64-bit numbers as strings. Like set_field(), this
// supports the field types that stored messages have.
json field_json(const Message& message, const FieldDescriptor* field) {
  const Reflection& reflection = *message.GetReflection();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT64:
      return reflection.GetInt64(message, field);
    case FieldDescriptor::CPPTYPE_UINT64:
      return reflection.GetUInt64(message, field);
    case FieldDescriptor::CPPTYPE_UINT32:
      return reflection.GetUInt32(message, field);
    case FieldDescriptor::CPPTYPE_STRING:
      return to_plain_text(reflection.GetString(message, field));
    default:
      // An enumeration value that this version does not know stays a number.
      const int value = reflection.GetEnumValue(message, field);
      const auto* const known = field->enum_type()->FindValueByNumber(value);
      return known == nullptr ? json(value) : json(lower_case(known->name()));
  }
}

// Returns false if the value does not fit the field.
bool set_field(Message& message, const FieldDescriptor* field, const json& value) {
  const Reflection& reflection = *message.GetReflection();
  const FieldDescriptor::CppType type = field->cpp_type();
  if (type == FieldDescriptor::CPPTYPE_INT64 && value.is_number_integer()) {
    reflection.SetInt64(&message, field, value);
  } else if (type == FieldDescriptor::CPPTYPE_UINT64 && value.is_number_unsigned()) {
    reflection.SetUInt64(&message, field, value);
  } else if (type == FieldDescriptor::CPPTYPE_UINT32 && value.is_number_unsigned()) {
    reflection.SetUInt32(&message, field, value);
  } else if (type == FieldDescriptor::CPPTYPE_STRING && value.is_string()) {
    reflection.SetString(&message, field, value);
  } else if (type == FieldDescriptor::CPPTYPE_ENUM && value.is_number_integer()) {
    reflection.SetEnumValue(&message, field, value);
  } else if (type == FieldDescriptor::CPPTYPE_ENUM && value.is_string()) {
    const auto* const known = field->enum_type()->FindValueByName(absl::AsciiStrToUpper(value.get<std::string>()));
    if (known != nullptr) reflection.SetEnum(&message, field, known);
  } else {
    return value.is_null();
  }
  return true;
}

}  // namespace

json message_json(const Message& message) {
  json object = json::object();
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) object[type.field(i)->name()] = field_json(message, type.field(i));
  return object;
}

Status parse_message(const std::string& text, Message& message) {
  // The file may be untrusted, and parse_json() replaces control characters in its strings.
  const json object = parse_json(text);
  const auto refuse = [&](const std::string& why) {
    return fail(ErrorCode::kInput, "cannot parse a stored {}: {}", message.GetTypeName(), why);
  };
  if (!object.is_object()) return refuse("it is not a JSON object");
  message.Clear();
  for (const auto& [name, value] : object.items()) {
    const FieldDescriptor* const field = message.GetDescriptor()->FindFieldByName(name);
    if (field != nullptr && !set_field(message, field, value)) return refuse(name + " has the wrong type");
  }
  return {};
}

void to_controller_time(Message& message, Nanos offset) {
  const google::protobuf::Descriptor& type = *message.GetDescriptor();
  const Reflection& reflection = *message.GetReflection();
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor* const field = type.field(i);
    if (field->is_repeated() || field->cpp_type() != FieldDescriptor::CPPTYPE_INT64 ||
        !field->name().ends_with("_mono_ns")) {
      continue;
    }
    const std::int64_t reported = reflection.GetInt64(message, field);
    if (reported != 0) reflection.SetInt64(&message, field, reported - offset.count());
  }
}

}  // namespace zq
