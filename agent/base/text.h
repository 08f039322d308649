// Small things done to text, and numbers as people write them; durations are in time.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

// Puts `by` where `what`, which is not empty, stands; what it puts there is not searched again.
void replace_all(std::string& text, std::string_view what, std::string_view by);

// The text with "\uFFFD" for each byte that is not part of a character in UTF-8, and for each control character but
// tabs and ends of lines, since terminals obey them. Whatever others wrote has to go through this before it is a string
// of a message or of JSON, or is printed.
[[nodiscard]] std::string to_plain_text(std::string_view text);

// Escapes text for XML and HTML, also inside of double quotes. XML 1.0 has no way to write most control characters.
[[nodiscard]] std::string escape_markup(std::string_view text);

// Views of its lines, without their ends. No line behind a newline at the end.
[[nodiscard]] std::vector<std::string_view> lines_of(std::string_view text);

// The first eight bytes of the SHA-256 of a text, to tell runs apart in small packets.
[[nodiscard]] std::uint64_t short_hash(std::string_view text);

// "1 node", "2 nodes": of words that take an s.
[[nodiscard]] std::string plural(std::size_t count, std::string_view one);
// At most three decimals, without zeros at the end.
[[nodiscard]] std::string short_number(double value);
// "100Mbit/s", "1.5Gbit/s".
[[nodiscard]] std::string format_rate(std::uint64_t bits_per_second);
// A share in [0, 1] as "1%", "0.125%".
[[nodiscard]] std::string format_share(double share);

}  // namespace zq
