// One connection of a StreamQuery. It yields events as they arrive and finally the reason why the stream ended.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "agent.pb.h"
#include "agent/base/time.h"
#include "agent/query/attempt.h"
#include "agent/query/framing.h"
#include "agent/query/http.h"

namespace zq {

struct StreamEvent {
  MonoTime at;  // when its last byte arrived
  std::string body;
};

// HttpClient::perform() drives the stream. The destructor closes it.
class EventStream {
 public:
  // Opens the stream. `answer_within` is the timeout for a 200 response to begin or any other response to complete.
  EventStream(const zonequake::StreamQuery& query, Nanos answer_within, HttpClient& http);

  // Returns the events that arrived since the last call, oldest first.
  [[nodiscard]] std::deque<StreamEvent> take_events();
  // Returns why the stream ended, or nullopt while it is open. Call take_events() first; an ended stream is unusable.
  [[nodiscard]] std::optional<QueryResult> end(MonoTime now);
  // Returns the latest time at which end() must be called.
  [[nodiscard]] MonoTime wake_at() const {
    return events_.empty() ? std::min(deadline(), transfer_->wake_at()) : opened_;
  }
  // Returns whether the stream has delivered at least one event.
  [[nodiscard]] bool had_event() const { return had_event_; }
  // Returns whether a LIST_AND_WATCH stream has finished its list, and its watch is open.
  [[nodiscard]] bool watches() const { return flows_ && kind_ == zonequake::StreamQuery::LIST_AND_WATCH; }
  // Returns whether the response was unusable: wrong content type, invalid framing or an oversized event.
  [[nodiscard]] bool was_unusable() const { return !trouble_.empty(); }
  [[nodiscard]] MonoTime opened() const { return opened_; }
  // Returns the response headers listed in HttpQuery.want_headers; empty before the response begins.
  [[nodiscard]] std::map<std::string, std::string> headers() const { return transfer_->headers(); }

 private:
  [[nodiscard]] MonoTime deadline() const;
  // Sends the request with `parameters` appended to its URL. The response to a list is not a stream, but one page.
  void request(const std::string& parameters);
  // Reports a page of the list, and requests the next page or the watch.
  void take_page(std::string page);
  bool take_bytes(std::string_view bytes);
  [[nodiscard]] std::optional<QueryResult> ended_by_itself();

  HttpClient& http_;
  zonequake::HttpQuery request_;
  const zonequake::StreamQuery::Framing kind_;
  const Nanos silence_;
  const Nanos answer_within_;
  const MonoTime opened_;
  std::unique_ptr<Framing> framing_;
  std::deque<StreamEvent> events_;
  MonoTime last_byte_;  // or when the request was sent
  bool lists_ = false;  // the request is for a page of the list
  bool flows_ = false;  // a response with status 200 has begun
  bool had_event_ = false;
  std::string trouble_;                     // why the response cannot be parsed
  std::unique_ptr<HttpTransfer> transfer_;  // declared last, because it calls take_bytes()
};

}  // namespace zq
