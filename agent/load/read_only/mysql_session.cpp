#include "agent/load/read_only/mysql_session.h"

#include <optional>

namespace zq {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t kHeaderSize = 4, kLongestPacket = 0xffffff, kTlsRequestSize = 32;
constexpr char kOk = 0, kError = '\xff';
constexpr char kQuery = 0x03, kChangeUser = 0x11, kPrepare = 0x16, kExecute = 0x17, kResetConnection = 0x1f;
constexpr std::string_view kInReadOnlyTransaction = "\xff\x00\x07"sv;  // error 1792
constexpr std::string_view kOnReadOnlyServer =
    "\xff\x0a\x05#HY000The MySQL server is running with the --read-only option so it cannot execute this statement";

struct MysqlPacket {
  char number = 0;  // in its exchange; a command has 0
  std::string body = {};

  // Removes the first packet from `input`, if all of it is there.
  static std::optional<MysqlPacket> take(std::string_view& input) {
    if (input.size() < kHeaderSize) return std::nullopt;
    std::size_t length = 0;
    for (const std::size_t at : {2U, 1U, 0U}) length = length << 8U | static_cast<unsigned char>(input[at]);
    if (input.size() < kHeaderSize + length) return std::nullopt;
    MysqlPacket packet{input[kHeaderSize - 1], std::string(input.substr(kHeaderSize, length))};
    input.remove_prefix(kHeaderSize + length);
    return packet;
  }

  void append_to(std::string& output) const {
    for (const unsigned shift : {0U, 8U, 16U}) output += static_cast<char>(body.size() >> shift);
    output += number;
    output += body;
  }
};

// Compression would hide the packets, and query attributes would change their layout. Clients do without both.
void withhold_capabilities(std::string& greeting) {
  constexpr std::size_t kLowAfterVersion = 14, kHighestAfterVersion = 20;
  constexpr char kCompress = 0x20, kZstdAndAttributes = 0x0c;
  const std::size_t version_end = greeting.find('\0');
  if (version_end == std::string::npos || version_end + kHighestAfterVersion >= greeting.size()) return;
  greeting[version_end + kLowAfterVersion] &= ~kCompress;
  greeting[version_end + kHighestAfterVersion] &= ~kZstdAndAttributes;
}

// No replacement is longer than its original, so that a packet keeps within its limit.
void rewrite_mysql_statement(std::string& body) {
  std::string statement = body.substr(1);
  keep_transaction_read_only(statement);
  for (const std::string_view variable :
       {"@@global.read_only", "@@read_only", "@@global.innodb_read_only", "@@innodb_read_only"})
    replace_in_any_case(statement, variable, "1");
  body.replace(1, std::string::npos, statement);
}

class MysqlSession final : public ReadOnlySession {
 public:
  MysqlSession() : ReadOnlySession(Next::kServer) {}

  void advance() override {
    std::string_view input = from_server;
    while (auto packet = MysqlPacket::take(input)) take_from_server(*packet);
    from_server.erase(0, from_server.size() - input.size());
    input = from_client;
    // A client may send its first commands before the login has ended.
    while (next != Next::kTls && input.size() >= kHeaderSize && (is_ready() || input[kHeaderSize - 1] != 0)) {
      std::optional<MysqlPacket> packet = MysqlPacket::take(input);
      if (!packet) break;
      take_from_client(*packet);
    }
    from_client.erase(0, from_client.size() - input.size());
  }

 private:
  [[nodiscard]] bool is_ready() const { return !is_logging_in_ && !held_; }

  void take_from_client(MysqlPacket& packet) {
    if (next == Next::kClient) next = packet.body.size() == kTlsRequestSize ? Next::kTls : Next::kEither;
    if (packet.number == 0 && !packet.body.empty()) {
      command_ = packet.body.front();
      has_command = true;
      is_logging_in_ = command_ == kChangeUser || command_ == kResetConnection;  // both reset the session
      if ((command_ == kQuery || command_ == kPrepare) && packet.body.size() < kLongestPacket)
        rewrite_mysql_statement(packet.body);
    }
    packet.append_to(to_server);
  }

  void take_from_server(MysqlPacket& packet) {
    if (next == Next::kServer) {
      withhold_capabilities(packet.body);
      next = Next::kClient;
    } else if (held_) {
      is_turned_away |= packet.body.starts_with(kError);
      packet = *std::exchange(held_, std::nullopt);
    } else if (is_logging_in_ && packet.body.starts_with(kOk)) {
      is_logging_in_ = false;
      held_ = packet;
      return MysqlPacket{.body = std::string(1, kQuery) + "SET SESSION TRANSACTION READ ONLY"}.append_to(to_server);
    } else if (is_logging_in_) {
      is_logging_in_ = !packet.body.starts_with(kError);
    } else if (!continues_) {
      rewrite_reply(packet);
    }
    continues_ = packet.body.size() == kLongestPacket;
    packet.append_to(to_client);
  }

  void rewrite_reply(MysqlPacket& packet) {
    std::string& body = packet.body;
    // A prepared statement's OK has its ID where that of the others has the number of changed rows.
    const bool has_count = (command_ == kQuery || command_ == kExecute) && packet.number == 1 && body.size() > 1;
    if (has_count && body[0] == kOk && body[1] != 0) ++accepted_writes;
    if (body.starts_with(kInReadOnlyTransaction)) {
      ++refused_writes;
      body = kOnReadOnlyServer;
    }
    // These are rows of SHOW VARIABLES, in which each text follows its length.
    if (body == "\11read_only\3OFF" || body == "\20innodb_read_only\3OFF") body.replace(body.size() - 4, 4, "\2ON");
  }

  bool is_logging_in_ = true;
  std::optional<MysqlPacket> held_;  // the login's OK, until the session is read-only
  char command_ = 0;
  bool continues_ = false;  // the server's next packet is the rest of a long row
};

}  // namespace

std::unique_ptr<ReadOnlySession> read_only_mysql() { return std::make_unique<MysqlSession>(); }

}  // namespace zq
