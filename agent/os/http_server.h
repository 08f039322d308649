// A small HTTP/1.1 server for GET requests, meant for few clients and responses that fit in memory.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "agent/base/error.h"

namespace zq {

struct IncomingRequest {
  std::string path;                // including the query string
  std::string host;                // the Host header, such as "localhost:9000"
  std::string authorization = {};  // that header
};
struct HttpAnswer {
  unsigned status = 200;
  std::string type = "text/plain; charset=utf-8";
  std::string body = {};
};

class HttpServer {
 public:
  using Answer = std::function<HttpAnswer(const IncomingRequest&)>;
  // Where to listen. The server takes the first free port of the range; 0 to 0 means any port.
  struct Place {
    std::string address;  // IPv4 or IPv6
    std::uint16_t first = 0, last = 0;
  };

  // Starts listening. `answer` runs on the thread that calls serve(). The server handles the signals in `until` from
  // now on, and each ends serve(). Returns kInput for an invalid address or range, kUnavailable if no port is free.
  static Result<HttpServer> listen(const Place& place, Answer answer, std::span<const int> until = {});
  HttpServer(HttpServer&&) noexcept;
  HttpServer& operator=(HttpServer&&) noexcept;
  ~HttpServer();

  [[nodiscard]] std::uint16_t port() const;
  // Serves requests until stop() is called or one of the signals arrives.
  void serve();
  // Ends serve(). Any thread may call it, even before serve().
  void stop();

 private:
  struct Impl;
  explicit HttpServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace zq
