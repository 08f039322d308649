#include "results/store/redact.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "agent/base/json.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/inline_secrets.h"

namespace zq {
namespace {

constexpr std::size_t kShortestFragment = 4;     // shorter parts of a secret would match any text
constexpr std::size_t kShortestSecretLine = 16;  // a shorter line may be mere syntax
constexpr std::size_t kShortestToken = 8;

Mutex remembered_mutex;
// The size and value of each secret to mask. The longest come first, because one secret may contain another.
std::set<std::pair<std::size_t, std::string>, std::greater<>> remembered_secrets ZQ_GUARDED_BY(remembered_mutex);

// Adds the text as it is, and as JSON and URLs escape it.
void remember_spellings(const std::string& text) ZQ_REQUIRES(remembered_mutex) {
  const std::string quoted = json_line(nlohmann::json(text));
  const std::string in_json = quoted.substr(1, quoted.size() - 2);
  std::string with_slashes = in_json;
  replace_all(with_slashes, "/", "\\/");
  for (const std::string& spelling : {text, in_json, with_slashes, percent_encoded(text)}) {
    if (!spelling.empty()) remembered_secrets.emplace(spelling.size(), spelling);
  }
}

}  // namespace

void remember_secret(const std::string& value) {
  if (value.empty()) return;
  const MutexLock lock(remembered_mutex);
  remember_spellings(value);
  // A log is redacted line by line, and may have a header's token without its "Bearer".
  for (const std::string_view line : lines_of(value)) {
    if (line.size() >= kShortestSecretLine) remember_spellings(std::string(line));
  }
  const std::vector<std::string_view> words = split(value, ' ');
  if (words.size() == 2 && words[1].size() >= kShortestToken) remember_spellings(std::string(words[1]));
}

std::string redact_remembered(std::string_view text) {
  std::string line(text);
  const MutexLock lock(remembered_mutex);
  for (const auto& [whole, secret] : remembered_secrets) replace_all(line, secret, kRedacted);
  return line;
}

std::string redact_line(std::string_view text) {
  std::string line = redact_remembered(text);
  const MutexLock lock(remembered_mutex);
  for (const auto& [whole, secret] : remembered_secrets) {
    for (std::size_t size = std::min(whole - 1, line.size()); size >= kShortestFragment; --size) {
      if (line.starts_with(std::string_view(secret).substr(whole - size))) line.replace(0, size, kRedacted);
      if (line.ends_with(std::string_view(secret).substr(0, size))) line.replace(line.size() - size, size, kRedacted);
    }
  }
  return redact_inline(line, false);
}

std::string redact_urls(std::string_view text) {
  return text.find("://") == text.npos ? std::string(text) : redact_inline(text, true);
}

}  // namespace zq
