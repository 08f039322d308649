// Redirects requests that were built for a server's first address to the one that it has now.
#pragma once

#include <google/protobuf/message.h>

#include <map>
#include <string>
#include <string_view>

namespace zq {

// Maps an IP address to its replacement, both as IpAddress::to_string() writes them.
using MovedAddresses = std::map<std::string, std::string>;

// Replaces the whole addresses in a text: "10.0.0.1" is no part of "10.0.0.12". A replacement is not replaced again.
[[nodiscard]] std::string with_moved(std::string_view text, const MovedAddresses& moved);
// Does the same in all strings of a message.
void redirect(google::protobuf::Message& message, const MovedAddresses& moved);

}  // namespace zq
