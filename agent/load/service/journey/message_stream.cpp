#include "agent/load/service/journey/message_stream.h"

#include <sys/random.h>
#include <wslay/wslay.h>

#include <algorithm>
#include <new>
#include <utility>

#include "agent/base/base64.h"
#include "agent/base/json.h"

namespace zq {
namespace {

// A journey waits only for recent messages. One message may be as large as all of them.
constexpr std::size_t kKeptMessages = 1000, kKeptMessageBytes = std::size_t{1} << 20;

std::string random_websocket_key() {
  std::string key(16, '\0');  // RFC 6455, section 4.1
  (void)!::getrandom(key.data(), key.size(), 0);
  return to_base64(key);
}

}  // namespace

MessageStream::MessageStream(zonequake::Query query, bool is_websocket, HttpClient& http, ClientOptions options)
    : bytes_{.is_upgrade = is_websocket}, frames_(nullptr, wslay_event_context_free) {
  auto& headers = *query.mutable_http()->mutable_headers();
  if (is_websocket) {
    headers["Connection"] = "Upgrade";
    headers["Upgrade"] = "websocket";
    headers["Sec-WebSocket-Version"] = "13";
    headers["Sec-WebSocket-Key"] = random_websocket_key();
    options.transport.http2 = false;
    open_websocket();
  } else {
    if (!has_header(query.http(), "accept")) headers["Accept"] = "text/event-stream";
    events_ = make_server_sent();
  }
  options.transport.stream = &bytes_;
  transfer_ = start_as_client(query, http, options);
}

MessageStream::~MessageStream() = default;

void MessageStream::open_websocket() {
  wslay_event_callbacks calls{};
  calls.recv_callback = [](wslay_event_context* frames, std::uint8_t* data, std::size_t size, int, void* self) {
    std::string& received = static_cast<MessageStream*>(self)->bytes_.received;
    const std::size_t length = received.copy(reinterpret_cast<char*>(data), size);
    received.erase(0, length);
    if (length == 0) wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
    return length == 0 ? ssize_t{-1} : static_cast<ssize_t>(length);
  };
  calls.send_callback = [](wslay_event_context*, const std::uint8_t* data, std::size_t size, int, void* self) {
    static_cast<MessageStream*>(self)->bytes_.unsent.append(reinterpret_cast<const char*>(data), size);
    return static_cast<ssize_t>(size);
  };
  calls.genmask_callback = [](wslay_event_context*, std::uint8_t* mask, std::size_t size, void*) {
    return ::getrandom(mask, size, 0) < 0 ? -1 : 0;
  };
  calls.on_msg_recv_callback = [](wslay_event_context*, const wslay_event_on_msg_recv_arg* message, void* self) {
    if (message->opcode != WSLAY_TEXT_FRAME && message->opcode != WSLAY_BINARY_FRAME) return;  // wslay answers pings
    static_cast<MessageStream*>(self)->add({message->msg, message->msg + message->msg_length});
  };
  wslay_event_context* frames = nullptr;
  if (wslay_event_context_client_init(&frames, &calls, this) != 0) throw std::bad_alloc();
  frames_.reset(frames);
  wslay_event_config_set_max_recv_msg_length(frames, kKeptMessageBytes);
}

void MessageStream::advance() {
  if (end_) return;
  const bool was_open = bytes_.is_open || !bytes_.received.empty();
  if (frames_) {
    const bool is_sound = wslay_event_recv(frames_.get()) == 0 && wslay_event_send(frames_.get()) == 0;
    if (!is_sound || wslay_event_want_read(frames_.get()) == 0) return close("the WebSocket was closed");
  } else {
    const auto take = [this](const std::string& event) { add(parse_exact_json(event).value("data", "")); };
    if (const Status taken = events_->take(std::exchange(bytes_.received, {}), take); !taken)
      return close(taken.error().message);
  }
  end_ = transfer_->advance();
  if (end_ && was_open) close("the stream was closed");
}

void MessageStream::close(std::string why) {
  end_ = QueryResult{.outcome = zonequake::Observation::CLIENT_ERROR, .error = std::move(why)};
}

void MessageStream::send(const std::string& text) {
  const wslay_event_msg message{WSLAY_TEXT_FRAME, reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
  if (!frames_ || wslay_event_queue_msg(frames_.get(), &message) != 0) return close("cannot send on this stream");
  advance();
}

void MessageStream::add(std::string message) {
  kept_bytes_ += message.size();
  messages_.push_back(std::move(message));
  for (; messages_.size() > 1 && (messages_.size() > kKeptMessages || kept_bytes_ > kKeptMessageBytes); ++forgotten_) {
    kept_bytes_ -= messages_.front().size();
    messages_.pop_front();
  }
}

const std::string* MessageStream::read(std::uint64_t& number) const {
  number = std::max(number, forgotten_);
  return number < received() ? &messages_[number++ - forgotten_] : nullptr;
}

}  // namespace zq
