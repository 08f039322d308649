// Recognises the errors that APIs send as JSON with the status 200, as GraphQL servers do.
#pragma once

#include <string_view>

namespace zq {

// Returns whether the body has an "error" or "errors", and no value under any key that has one in the `usual` body. A
// service that degrades still has some of its data.
[[nodiscard]] bool has_error_instead_of_data(std::string_view body, std::string_view usual);

}  // namespace zq
