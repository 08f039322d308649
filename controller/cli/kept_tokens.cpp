#include "controller/cli/kept_tokens.h"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>

#include "agent/base/text.h"
#include "experiments/format/inline_secrets.h"
#include "experiments/format/plain_words.h"
#include "results/store/redact.h"

namespace zq {
namespace {

constexpr std::size_t kShortestRandomToken = 12;
constexpr std::size_t kShortestReplacedToken = 4;  // a shorter one occurs by chance in other text

bool has_form_of_token(std::string_view value) {
  return std::ranges::any_of(parts_between(value, " \t\r\n\"&',/:;=?@[]{}"), [](std::string_view part) {
    // A journey's {unique} begins with the program's name.
    return part.size() >= kShortestRandomToken && !is_quantity(part) && part.find("zonequake") == part.npos &&
           !std::ranges::all_of(parts_between(part, "-._"), reads_like_word);
  });
}

bool is_sent_as_secret(const ServiceSpec& service, const std::string& name) {
  const auto sends_it = [&](const auto& header) {
    return suggests_secret(header.first) && header.second.find("{" + name + "}") != std::string::npos;
  };
  return std::ranges::any_of(service.headers, sends_it) ||
         std::ranges::any_of(service.all_steps(),
                             [&](const StepSpec* step) { return std::ranges::any_of(step->headers, sends_it); });
}

}  // namespace

void mask_kept_tokens(const ServiceSpec& service, zonequake::ServiceReport& report) {
  // The size, value and name of each. The longest come first, because one may contain another.
  std::set<std::tuple<std::size_t, std::string, std::string>, std::greater<>> tokens;
  for (zonequake::ServiceReport::Exchange& exchange : *report.mutable_exchanges()) {
    for (auto& [name, value] : *exchange.mutable_kept()) {
      if (!suggests_secret(name) && !has_form_of_token(value) && !is_sent_as_secret(service, name)) continue;
      if (value.size() >= kShortestReplacedToken) tokens.emplace(value.size(), value, name);
      value = kRedacted;
    }
  }
  for (const auto& [size, token, name] : tokens) {
    const std::string placeholder = "{" + name + "}";
    for (zonequake::ServiceReport::Exchange& exchange : *report.mutable_exchanges()) {
      for (std::string* const text :
           {exchange.mutable_request(), exchange.mutable_response(), exchange.mutable_failure()})
        *text = replace_secret(*text, token, placeholder);
      for (auto& kept : *exchange.mutable_kept()) kept.second = replace_secret(kept.second, token, placeholder);
    }
  }
}

}  // namespace zq
