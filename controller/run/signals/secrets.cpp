#include "controller/run/signals/secrets.h"

#include <cstdlib>
#include <string_view>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/toml/hint.h"
#include "experiments/format/cluster/secret_reference.h"
#include "results/store/redact.h"

namespace zq {
namespace {

constexpr std::size_t kMostMibOfSmallFile = 1;
// A shorter text after a colon may be the port of HOST:PORT.
constexpr std::size_t kShortestPasswordPart = 6;

}  // namespace

Result<std::string> read_small_file(const std::string& path) { return read_file(path, kMostMibOfSmallFile); }

Result<std::string> read_secret(const std::string& reference, const FindSecret& find) {
  constexpr std::string_view kFile = "file:", kEnvironment = "env:";
  std::string secret;
  if (const auto entry = secret_key_in(reference)) {
    if (!find) {
      return fail(ErrorCode::kInput,
                  "cannot read {}: only a [[system]] with 'namespace' and 'selector' has Secrets; "
                  "use \"file:/PATH\" or \"env:NAME\"",
                  reference);
    }
    ZQ_TRY(const auto entries, find(entry->name));
    if (!entries.contains(entry->key)) {
      return fail(ErrorCode::kInput, "the Secret {} has no key '{}'{}", entry->name, entry->key,
                  nearest_hint(entry->key, names_of(entries), "it has"));
    }
    secret = entries.at(entry->key);
  } else if (reference.starts_with(kFile)) {
    auto text = read_small_file(reference.substr(kFile.size()));
    if (!text) return fail(ErrorCode::kInput, "{}", text.error().message);
    secret = std::move(*text);
    remove_byte_order_mark(secret);
  } else {
    const std::string name = reference.substr(kEnvironment.size());
    const char* const value = std::getenv(name.c_str());
    if (value == nullptr)
      return fail(ErrorCode::kInput, "the environment variable {} is not set; export it for this command", name);
    secret = value;
  }
  while (secret.ends_with('\n') || secret.ends_with('\r')) secret.pop_back();
  remember_secret(secret);
  return secret;
}

void Secrets::add_defaults(const std::map<std::string, std::string>& values) {
  for (const auto& [reference, value] : values) {
    if (value.empty() || read_secret(reference)) continue;
    remember_secret(value);
    values_.emplace(reference, value);
  }
}

Status Secrets::read(const std::vector<std::string>& words, const FindSecret& find) {
  for (const std::string& word : words) {
    const std::string reference(secret_reference_in(word));
    if (reference.empty() || values_.contains(reference)) continue;
    ZQ_TRY(std::string secret, read_secret(reference, find));
    if (secret.empty() || secret.find('\0') != std::string::npos) {
      return fail(ErrorCode::kInput, "{} {}", reference,
                  secret.empty() ? "is empty" : "contains a NUL byte, which cannot be passed to a program");
    }
    // A program that gets USER:PASSWORD may print only the password.
    if (const std::string password = secret.substr(secret.find(':') + 1); password.size() >= kShortestPasswordPart)
      remember_secret(password);
    values_.emplace(reference, std::move(secret));
  }
  return {};
}

std::string Secrets::put_into(const std::string& word) const {
  const std::string_view reference = secret_reference_in(word);
  const auto secret = reference.empty() ? values_.end() : values_.find(reference);
  if (secret == values_.end()) return word;
  return word.substr(0, word.size() - reference.size()) + secret->second;
}

std::vector<Member> redact_members(std::vector<Member> members) {
  for (Member& member : members) {
    member.name = redact_remembered(member.name);
    for (TopologyLabels& where : member.where) {
      where.zone = redact_remembered(where.zone);
      where.region = redact_remembered(where.region);
    }
  }
  return members;
}

}  // namespace zq
