// Reads the HAR files of Chromium, Firefox and Playwright.
#pragma once

#include <functional>

#include "agent/base/error.h"
#include "experiments/format/recording/recording.h"

namespace zq::recording {

// Returns the content of a file that Playwright has written beside the recording, or nothing.
using ReadAttachment = std::function<std::string(const std::string& name)>;

// Returns the requests in the order in which they began, without assets such as scripts and images. It keeps one entry
// in memory at a time. Fails with kInput if the text is no HAR file, or exceeds a limit.
Result<std::vector<Exchange>> parse_har(std::string_view text, const ReadAttachment& read_attachment);

// Returns the fields of a multipart/form-data body, or none if it is not one.
[[nodiscard]] std::vector<Part> parse_multipart(std::string_view body);

}  // namespace zq::recording
