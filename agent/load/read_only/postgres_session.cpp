#include "agent/load/read_only/postgres_session.h"

#include <algorithm>
#include <array>
#include <optional>

namespace zq {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t kWordSize = 4;
// These stand where a startup message has the protocol's version.
constexpr std::uint32_t kCancelRequest = 80877102, kTlsRequest = 80877103, kKerberosRequest = 80877104;

std::uint32_t word_at(std::string_view bytes, std::size_t at) {
  std::uint32_t word = 0;
  for (const char byte : bytes.substr(at, kWordSize)) word = word << 8U | static_cast<unsigned char>(byte);
  return word;
}

struct PostgresMessage {
  std::string type;  // one letter; a startup message has none
  std::string body;

  // Removes the first message from `input`, if all of it is there.
  static std::optional<PostgresMessage> take(std::string_view& input, std::size_t type_size) {
    if (input.size() < type_size + kWordSize) return std::nullopt;
    const std::size_t length = std::max<std::size_t>(word_at(input, type_size), kWordSize);
    if (input.size() < type_size + length) return std::nullopt;
    PostgresMessage message{std::string(input.substr(0, type_size)),
                            std::string(input.substr(type_size + kWordSize, length - kWordSize))};
    input.remove_prefix(type_size + length);
    return message;
  }

  void append_to(std::string& output) const {
    output += type;
    for (const unsigned shift : {24U, 16U, 8U, 0U}) output += static_cast<char>((body.size() + kWordSize) >> shift);
    output += body;
  }
};

// `from` is where the statement begins in the body.
void rewrite_postgres_statement(std::string& body, std::size_t from) {
  const std::size_t length = body.find('\0', from) - from;
  std::string statement = body.substr(from, length);
  keep_transaction_read_only(statement);
  for (const std::string_view call : {"pg_catalog.pg_is_in_recovery()", "pg_is_in_recovery()"})
    replace_in_any_case(statement, call, "(SELECT true AS pg_is_in_recovery)");
  body.replace(from, length, statement);
}

class PostgresSession final : public ReadOnlySession {
 public:
  PostgresSession() : ReadOnlySession(Next::kClient) {}

  void advance() override {
    if (begins_with_tls()) return;
    if (next == Next::kServer) return take_answer_on_tls();
    std::string_view input = from_client;
    while (auto message = PostgresMessage::take(input, has_started_ ? 1 : 0)) take_from_client(*message);
    from_client.erase(0, from_client.size() - input.size());
    input = from_server;
    while (auto message = PostgresMessage::take(input, 1)) take_from_server(*message);
    from_server.erase(0, from_server.size() - input.size());
  }

 private:
  void take_answer_on_tls() {
    if (from_server.empty()) return;
    next = from_server.front() == 'S' ? Next::kTls : Next::kClient;
    to_client += std::exchange(from_server, {});
  }

  void take_from_client(PostgresMessage& message) {
    if (message.type.empty()) return take_startup(message);
    has_command |= message.type == "Q" || message.type == "P";
    if (message.type == "Q") rewrite_postgres_statement(message.body, 0);
    if (message.type == "P") rewrite_postgres_statement(message.body, message.body.find('\0') + 1);
    message.append_to(to_server);
  }

  void take_startup(PostgresMessage& message) {
    const std::uint32_t code = word_at(message.body, 0);
    if (code == kKerberosRequest) {
      to_client += 'N';  // its encryption would hide the session
      return;
    }
    next = code == kTlsRequest ? Next::kServer : Next::kEither;
    has_started_ = code != kTlsRequest;
    // The list of parameters ends with a zero.
    if (has_started_ && code != kCancelRequest && !message.body.empty())
      message.body.insert(message.body.size() - 1, "default_transaction_read_only\0on\0"sv);
    message.append_to(to_server);
  }

  void take_from_server(PostgresMessage& message) {
    std::string& body = message.body;
    if (message.type == "S" && body == "in_hot_standby\0off\0"sv) body = "in_hot_standby\0on\0"sv;
    if (message.type == "E") {
      if (body.contains("\0C25006\0"sv)) ++refused_writes;
      is_turned_away |= !has_command && body.contains("default_transaction_read_only");  // as by a pooler
    }
    const auto is_its_tag = [&](std::string_view tag) { return body.starts_with(tag); };
    if (message.type == "C" && std::ranges::any_of(std::array{"INSERT ", "UPDATE ", "DELETE ", "MERGE "}, is_its_tag))
      ++accepted_writes;
    message.append_to(to_client);
  }

  bool has_started_ = false;
};

}  // namespace

std::unique_ptr<ReadOnlySession> read_only_postgres() { return std::make_unique<PostgresSession>(); }

}  // namespace zq
