// A WebSocket or a stream of server-sent events that a session holds open.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "agent/os/unique_fd.h"
#include "agent/query/client_attempt.h"
#include "agent/query/framing.h"

struct wslay_event_context;

namespace zq {

class MessageStream {
 public:
  // Begins to open it. `query` is a GET to an HTTP or HTTPS URL. `http` and the options' objects must outlive this.
  MessageStream(zonequake::Query query, bool is_websocket, HttpClient& http, ClientOptions options);
  MessageStream(const MessageStream&) = delete;
  MessageStream& operator=(const MessageStream&) = delete;
  ~MessageStream();

  // Sends and receives what it can without blocking. Call it after each HttpClient::perform().
  void advance();
  // Returns what to wait for, and what it has resolved. Only advance() may advance it.
  [[nodiscard]] Attempt& transfer() const { return *transfer_; }
  [[nodiscard]] bool is_open() const { return bytes_.is_open && !end_; }
  // Returns why it has closed or could not open. That is an ANSWER if the server has refused it.
  [[nodiscard]] const std::optional<QueryResult>& end() const { return end_; }

  // Queues a text message on a WebSocket.
  void send(const std::string& text);
  // Messages are numbered from 0, and only the latest are kept. Those of server-sent events are their data.
  [[nodiscard]] std::uint64_t received() const { return forgotten_ + messages_.size(); }
  // Returns the first kept message from `number` on, and sets that to the next one. Returns null if there is none.
  [[nodiscard]] const std::string* read(std::uint64_t& number) const;

 private:
  void open_websocket();
  void add(std::string message);
  void close(std::string why);

  HttpStream bytes_;
  std::unique_ptr<Attempt> transfer_;                                            // it uses bytes_
  std::unique_ptr<wslay_event_context, void (*)(wslay_event_context*)> frames_;  // null for server-sent events
  std::unique_ptr<Framing> events_;
  std::deque<std::string> messages_;
  std::size_t kept_bytes_ = 0;
  std::uint64_t forgotten_ = 0;
  std::optional<QueryResult> end_;
};

}  // namespace zq
