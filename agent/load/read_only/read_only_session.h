// Makes one connection to a primary behave like one to its read-only replica. It does no I/O.
//
// The primary answers everything, so reads are current, as on a replica without lag, and no write can be lost.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace zq {

class ReadOnlySession {
 public:
  // Until both ends know whether they use TLS, they speak in turns.
  enum class Next { kClient, kServer, kTls, kEither };

  ReadOnlySession(const ReadOnlySession&) = delete;
  ReadOnlySession& operator=(const ReadOnlySession&) = delete;
  virtual ~ReadOnlySession() = default;

  // Moves all whole messages from the two inputs to the outputs, and changes those that would show a primary.
  virtual void advance() = 0;

  std::string from_client, from_server, to_client, to_server;
  // At kTls, the caller makes both handshakes, beginning with what is left in `from_client`, and sets kEither.
  Next next;

  // The caller may take these counts, and reset them.
  std::uint64_t refused_writes = 0, accepted_writes = 0;
  bool has_command = false;     // the client has got beyond its login
  bool is_turned_away = false;  // the server has refused what makes the session read-only

 protected:
  explicit ReadOnlySession(Next first) : next(first) {}

  // Sets kTls, and returns true, if the client's first bytes begin a handshake.
  bool begins_with_tls() {
    constexpr char kHandshakeRecord = 0x16;
    if (next == Next::kClient && from_client.starts_with(kHandshakeRecord)) next = Next::kTls;
    return next == Next::kTls;
  }
};

// Replaces each occurrence of `what`, which is in lower case, whatever its case in the text.
void replace_in_any_case(std::string& text, std::string_view what, std::string_view by);

// Changes an SQL statement that asks for a writable transaction, which would undo the session's default.
void keep_transaction_read_only(std::string& statement);

}  // namespace zq
