#include "experiments/format/plain_words.h"

#include <gmock/gmock.h>

#include <random>

namespace zq {
namespace {

TEST(PlainWords, AreThoseOfMessagesAndSettings) {
  for (const char* const word : {"refused", "ECONNREFUSED", "ETIMEDOUT", "SocketTimeoutException", "getaddrinfo",
                                 "HTTPConnectionPool", "postgresql", "rabbitmq", "READONLY", "PSQLException"})
    EXPECT_TRUE(reads_like_word(word)) << word;
  for (const char* const value : {"production", "development", "eu-west-1", "en_US.UTF-8", "Europe/Berlin", "WARNING"})
    EXPECT_TRUE(is_plain_value(value)) << value;
  for (const char* const value : {"hunter2", "SuperSecret", "correct horse battery staple", "summer-2024", "k7!q"})
    EXPECT_FALSE(is_plain_value(value)) << value;
  EXPECT_TRUE(is_plain_value("worker1", WordForm::kNumbered));
}

TEST(PlainWords, AreRarelyRandomLetters) {
  std::mt19937 random(20270105);
  const auto passing = [&](std::string_view letters, std::size_t size, const auto& passes) {
    int count = 0;
    for (int round = 0; round < 1000; ++round) {
      std::string text;
      while (text.size() < size) text += letters[random() % letters.size()];
      count += passes(text) ? 1 : 0;
    }
    return count;
  };
  constexpr std::string_view kBoth = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ",
                             kSmall = kBoth.substr(0, 26);
  const auto is_plain = [](const std::string& text) { return is_plain_value(text); };
  EXPECT_LT(passing(kSmall, 8, is_plain), 80);
  EXPECT_EQ(passing(kSmall, 12, is_plain), 0);
  EXPECT_LT(passing(kSmall, 16, reads_like_word), 30);
  EXPECT_LT(passing(kBoth, 16, reads_like_word), 30);
  EXPECT_EQ(passing(kSmall, 20, reads_like_word), 0);
}

TEST(PlainWords, OfANameSuggestASecret) {
  for (const char* const name : {"APP_KEY", "SECRET_KEY_BASE", "PGPASSWORD", "authToken", "X-CSRF", "export SALT"})
    EXPECT_TRUE(suggests_secret(name)) << name;
  for (const char* const name : {"AUTH_METHOD", "PASSWORD_FILE", "KEYCLOAK_HOST", "VALKEY_SET", ""})
    EXPECT_FALSE(suggests_secret(name)) << name;
}

}  // namespace
}  // namespace zq
