#include "agent/load/program.h"

#include <signal.h>
#include <unistd.h>

#include <map>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/query/client_process.h"
#include "agent/query/login.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr std::size_t kQuotedReply = 120;  // bytes

// Returns the paths of the secret files and of the program by their variables. The agent passes them as descriptors.
std::map<std::string, std::string> passed_files() {
  std::map<std::string, std::string> paths;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::vector<std::string_view> parts = split(*variable, '=');
    if (parts.back().starts_with(kDescriptorPath)) paths.emplace(parts.front(), parts.back());
  }
  return paths;
}

// The program's errors are stored with the run, and only the node knows what its secret files contain.
void hide_passed_secrets(std::string& error) {
  constexpr std::size_t kShortest = 4;
  if (error.empty()) return;
  for (const auto& [name, path] : passed_files()) {
    if (name == kClientVariable || name == kCaVariable) continue;
    std::string text = read_file(path).value_or("");
    std::ranges::replace_if(text, [](char letter) { return contains(":=\"' \t\r", letter); }, '\n');
    for (const std::string_view word : lines_of(text)) {
      if (word.size() >= kShortest) replace_all(error, word, "[redacted]");
    }
  }
  if (const std::string password = from_environment(kPasswordVariable); !password.empty())
    replace_all(error, password, "[redacted]");
}

}  // namespace

bool returns_value(const json& op) { return op == "read" || op == "read_local" || op == "event"; }

Result<ClientReply> parse_client_reply(const std::string& line, std::uint64_t id, bool is_read) {
  const auto expected = [&](const std::string& what) {
    return fail(ErrorCode::kInput, "printed '{}'; expected {}", to_plain_text(line.substr(0, kQuotedReply)), what);
  };
  json object = parse_json(line);
  if (!object.is_object() || object["id"] != id) return expected(fmt::format("a JSON object with \"id\": {}", id));
  ClientReply reply;
  reply.saw_wrong_data = object["outcome"] == "wrong";
  try {
    if (!reply.saw_wrong_data) read_stored(object["outcome"], reply.outcome);
  } catch (const std::exception&) {
    return expected(R"(the "outcome" "ok", "fail" or "unknown")");
  }
  if (object["error"].is_string()) object["error"].get_to(reply.error);
  for (const auto& [key, number] : {std::pair{"revision", &reply.revision},
                                    {"session", &reply.session},
                                    {"lease_ms", &reply.lease_ms},
                                    {"found", &reply.found}}) {
    if (object[key].is_null()) continue;
    if (!object[key].is_number_unsigned() || object[key].get_to(number->emplace()) < 0)
      return expected(fmt::format("a whole number as \"{}\"", key));
  }
  if (!is_read || reply.outcome != OperationOutcome::kOk) return reply;
  const json value = object.value("value", json(false));
  if (!value.is_string() && !value.is_null()) return expected("a string or null as \"value\"");
  if (value.is_string()) value.get_to(reply.value.emplace());
  return reply;
}

SubprocessOptions client_child(std::vector<std::string> command) {
  SubprocessOptions child{.argv = std::move(command), .death_signal = SIGKILL};
  for (const auto& [name, path] : passed_files()) {
    child.kept.push_back(parse_integer<int>(path.substr(kDescriptorPath.size())).value_or(0));
    if (name == kClientVariable && ::access(child.argv[0].c_str(), X_OK) != 0) child.argv[0] = path;
  }
  return child;
}

Status ClientProgram::send(json request, Nanos timeout) {
  if (!process_) {
    SubprocessOptions child = client_child(command_);
    child.is_offline = is_offline_;
    Result<Coprocess> started = Coprocess::start(std::move(child));
    if (!started) return std::unexpected(std::move(started).error().with_context("must be executable for all users"));
    process_ = std::move(*started);
  }
  request["id"] = ++last_id_;
  request["timeout_ms"] = timeout / std::chrono::milliseconds(1);
  awaits_value_ = returns_value(request["op"]);
  process_->send(request.dump());
  return {};
}

Result<std::optional<ClientReply>> ClientProgram::receive() {
  const Result<std::optional<std::string>> line = process_->receive();
  if (line && !line->has_value()) return std::optional<ClientReply>();
  ZQ_TRY(ClientReply reply, read_reply(line.transform([](const std::optional<std::string>& text) { return *text; })));
  return std::optional(std::move(reply));
}

Result<ClientReply> ClientProgram::await_reply(Nanos timeout, const std::stop_token& stop) {
  return read_reply(process_->await_reply(timeout, stop));
}

Result<ClientReply> ClientProgram::read_reply(const Result<std::string>& line) {
  Result<ClientReply> reply =
      line.and_then([this](const std::string& text) { return parse_client_reply(text, last_id_, awaits_value_); });
  hide_passed_secrets(reply ? reply->error : reply.error().message);
  if (!reply) process_.reset();
  return reply;
}

}  // namespace zq
