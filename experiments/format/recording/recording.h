// What a HAR file or a curl command says about some HTTP requests. All of it is untrusted text.
//
// This folder turns such a recording into a file of steps; import.h is its entrance.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace zq::recording {

// The limits of a recording. Browsers' files of a long visit have some thousand requests, and some 100 MB.
inline constexpr std::size_t kMostRecordingMib = 512;
inline constexpr std::size_t kMostRequests = 100'000;
inline constexpr std::size_t kLargestRequestBody = std::size_t{1} << 20;

struct NamedText {
  std::string name, value;
};

// A field of a multipart body.
struct Part {
  std::string name, value = {};
  std::string file_name = {}, type = {};  // of an upload
};

struct Response {
  int status = 0;  // 0 = none was recorded
  std::string type = {}, body = {};
  std::vector<NamedText> headers = {};  // the names are in lower case
  std::vector<NamedText> cookies = {};  // those that it sets, or that the redirects before it have set
  std::string redirect = {};            // an absolute URL
  std::string url = {};                 // where redirects led; empty if there was none
  std::string fragment = {};            // that the last redirect had, without the '#'; `url` lacks it
};

struct Exchange {
  std::string method = "GET", url = {};
  std::vector<NamedText> headers = {};  // the names are in lower case
  std::string body = {};
  std::vector<Part> parts = {};  // instead of `body`
  Response response = {};
  bool is_unverified = false;  // the server's certificate was not checked

  [[nodiscard]] bool may_write() const { return method != "GET" && method != "HEAD"; }
};

// Returns the value of the first with that name, or nothing.
[[nodiscard]] inline std::string_view value_named(const std::vector<NamedText>& all, std::string_view name) {
  for (const NamedText& each : all) {
    if (each.name == name) return each.value;
  }
  return {};
}

}  // namespace zq::recording
