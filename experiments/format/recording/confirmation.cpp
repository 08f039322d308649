#include "experiments/format/recording/confirmation.h"

#include <algorithm>
#include <string_view>

#include "agent/base/text.h"
#include "experiments/format/plain_words.h"
#include "experiments/format/recording/value_source.h"

namespace zq::recording {
namespace {

constexpr std::size_t kShortestConfirmation = 5, kLongestConfirmation = 80;
// Each may be searched for in all responses.
constexpr int kMostPhrasesTried = 300;

// Numbers change from one write to the next, and other signs belong to scripts and styles.
bool is_plain_phrase(std::string_view text) {
  const auto is_of_words = [](char letter) {
    constexpr unsigned char kLastAscii = 127;
    return is_letter(letter) || static_cast<unsigned char>(letter) > kLastAscii ||
           std::string_view(" .,!").contains(letter);
  };
  return text.size() >= kShortestConfirmation && text.size() <= kLongestConfirmation &&
         std::ranges::all_of(text, is_of_words);
}

}  // namespace

std::optional<std::string> confirmation_of(std::span<const Exchange> exchanges, std::size_t write,
                                           std::span<const std::string> typed) {
  int tried = 0;
  for (const std::string_view tag_and_text : parts_between(exchanges[write].response.body, "<")) {
    const std::string_view phrase = trim(tag_and_text.substr(tag_and_text.find('>') + 1));
    if (!tag_and_text.contains('>') || !is_plain_phrase(phrase)) continue;
    if (++tried > kMostPhrasesTried) break;
    const auto is_in_phrase = [&](const std::string& text) { return !text.empty() && phrase.contains(text); };
    const auto shows_it_too = [&](const Exchange& other) {
      return &other != &exchanges[write] && find_fast(other.response.body, phrase) != std::string_view::npos;
    };
    if (std::ranges::none_of(typed, is_in_phrase) && std::ranges::none_of(exchanges, shows_it_too))
      return std::string(phrase);
  }
  return std::nullopt;
}

}  // namespace zq::recording
