// Ties the protocol version to the wire format, which protocol-N.txt beside this file lists. Never edit the file of a
// protocol that has been released.
#include "agent/api/protocol.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <functional>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"

namespace zq {
namespace {

using google::protobuf::DescriptorProto;
using google::protobuf::FieldDescriptorProto;
using google::protobuf::FileDescriptorProto;

// One line for each call, field and enum value. It has their names too, to detect two fields that swap their numbers.
using WireFormat = std::set<std::string>;

template <typename Parent>
void list_enums(const Parent& parent, const std::string& scope, WireFormat& format) {
  for (const auto& type : parent.enum_type()) {
    for (const auto& value : type.value()) {
      format.insert(fmt::format("enum {}.{} {} = {}", scope, type.name(), value.name(), value.number()));
    }
  }
}

void list_fields(const DescriptorProto& type, const std::string& scope, WireFormat& format) {
  const std::string name = scope + "." + type.name();
  for (const FieldDescriptorProto& field : type.field()) {
    format.insert(
        fmt::format("field {} {} = {}: {}{}{}", name, field.name(), field.number(),
                    field.label() == FieldDescriptorProto::LABEL_REPEATED ? "repeated " : "",
                    field.has_type_name() ? field.type_name() : FieldDescriptorProto::Type_Name(field.type()),
                    field.has_oneof_index() ? " in oneof " + type.oneof_decl(field.oneof_index()).name() : ""));
  }
  list_enums(type, name, format);
  for (const DescriptorProto& nested : type.nested_type()) list_fields(nested, name, format);
}

// Returns the wire format of agent.proto, after an optional change to it.
WireFormat wire_format(const std::function<void(FileDescriptorProto&)>& change = {}) {
  FileDescriptorProto file;
  zonequake::RunRef::descriptor()->file()->CopyTo(&file);
  if (change) change(file);
  WireFormat format;
  for (const auto& service : file.service()) {
    for (const auto& call : service.method()) {
      format.insert(fmt::format("call {}.{}/{}: {}{} -> {}{}", file.package(), service.name(), call.name(),
                                call.client_streaming() ? "stream " : "", call.input_type(),
                                call.server_streaming() ? "stream " : "", call.output_type()));
    }
  }
  list_enums(file, file.package(), format);
  for (const DescriptorProto& type : file.message_type()) list_fields(type, file.package(), format);
  return format;
}

std::string format_file(std::uint32_t protocol) { return fmt::format("protocol-{}.txt", protocol); }

WireFormat recorded_format(std::uint32_t protocol) {
  std::ifstream file(ZQ_SOURCE_DIR "/tests/unit/agent/api/" + format_file(protocol));
  WireFormat format;
  for (std::string line; std::getline(file, line);) format.insert(line);
  return format;
}

std::vector<std::string> only_in(const WireFormat& first, const WireFormat& second) {
  std::vector<std::string> lines;
  std::ranges::set_difference(first, second, std::back_inserter(lines));
  return lines;
}

TEST(Protocol, ARemovalOrChangeNeedsANewProtocolNumber) {
  EXPECT_THAT(only_in(recorded_format(kProtocol), wire_format()), testing::IsEmpty());
}

// Without a new number, a controller could not know which agents ignore a new field.
TEST(Protocol, AnAdditionNeedsANewProtocolNumber) {
  const std::vector<std::string> added = only_in(wire_format(), recorded_format(kProtocol));
  if (added.empty()) return;
  const std::string path = testing::TempDir() + format_file(kProtocol);
  std::ofstream(path) << fmt::format("{}\n", fmt::join(wire_format(), "\n"));
  ADD_FAILURE() << fmt::format(
      "protocol {} lacks '{}'. If it has been released, raise kProtocol. Otherwise copy {} to tests/unit/agent/api",
      kProtocol, added.front(), path);
}

TEST(Protocol, IncompatibleChangesAreDetected) {
  using File = FileDescriptorProto;
  const auto field = [](File& file) { return file.mutable_message_type(0)->mutable_field(0); };
  const auto call = [](File& file) { return file.mutable_service(0)->mutable_method(0); };
  const std::vector<std::function<void(File&)>> changes{
      [&](File& file) { field(file)->set_number(99); },
      [&](File& file) { field(file)->set_type(FieldDescriptorProto::TYPE_SINT32); },
      [&](File& file) { field(file)->set_label(FieldDescriptorProto::LABEL_REPEATED); },
      [&](File& file) { call(file)->set_name("Other"); },
      [&](File& file) { call(file)->set_server_streaming(true); },
      [](File& file) { file.mutable_message_type(0)->mutable_field()->RemoveLast(); },
      [](File& file) { file.mutable_enum_type(0)->mutable_value(1)->set_number(99); }};
  for (std::size_t i = 0; i < changes.size(); ++i) {
    EXPECT_EQ(only_in(wire_format(), wire_format(changes[i])).size(), 1U) << "change " << i;
  }
  const auto add = [](File& file) { file.mutable_message_type(0)->add_field()->set_number(99); };
  EXPECT_THAT(only_in(wire_format(), wire_format(add)), testing::IsEmpty());
}

}  // namespace
}  // namespace zq
