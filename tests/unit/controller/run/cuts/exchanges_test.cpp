#include "controller/run/cuts/exchanges.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <random>

#include "controller/run/cuts/exchange_words.h"

namespace zq {
namespace {

using namespace std::string_literals;

MessageHead head_with(const std::string& bytes) {
  MessageHead head{};
  std::ranges::copy(bytes.substr(0, head.size()), head.begin());
  return head;
}

// Each request is on the connection with that port, and gets a reply.
SeenExchanges requests_on(const std::vector<std::pair<std::uint16_t, std::string>>& requests) {
  std::vector<SeenMessage> messages;
  for (const auto& [port, text] : requests) {
    messages.push_back({.client = {{}, port}, .head = head_with(text)});
    messages.push_back({.kind = SeenMessage::Kind::kReply, .client = {{}, port}});
  }
  return exchanges_in(messages);
}

// Does what the gate does, and returns the position of the hit.
std::optional<std::size_t> hit_with(const MessageAim& aim, SeenExchanges& journey) {
  std::uint32_t passes = aim.passes;
  for (std::size_t at = 0; at < journey.size(); ++at) {
    const std::optional<std::size_t> previous = journey[at].previous;
    if (!aim.request.matches(journey[at].head) ||
        !aim.previous.matches(previous ? journey[*previous].head : MessageHead()))
      continue;
    journey[at].is_hit = passes-- == 0;
    if (journey[at].is_hit) return at;
  }
  return std::nullopt;
}

TEST(JourneyExchanges, IncludeTheJobThatAWaitingWorkerGets) {
  constexpr auto kReply = SeenMessage::Kind::kReply;
  const MessageHead pop = head_with("BRPOP jobs 1");
  const std::vector<SeenMessage> idle{{.kind = kReply, .client = {{}, 2}, .head = pop},
                                      {.client = {{}, 2}, .head = pop}};
  std::vector<SeenMessage> messages{{.client = {{}, 1}, .head = head_with("lpush jobs order")},
                                    {.kind = kReply, .client = {{}, 1}},
                                    {.kind = kReply, .client = {{}, 2}, .head = pop},
                                    {.client = {{}, 2}, .head = pop}};
  const JourneyExchanges learned(exchanges_in(idle), std::vector(2, exchanges_in(messages)));
  ASSERT_EQ(learned.size(), 2U) << "the worker's next wait is background";
  EXPECT_FALSE(learned.aim_at(0, true).is_delivery);
  EXPECT_TRUE(learned.aim_at(1, true).is_delivery);
  messages[2].is_hit = true;
  EXPECT_TRUE(learned.has_hit(1, exchanges_in(messages)));
  EXPECT_FALSE(learned.has_hit(0, exchanges_in(messages)));
}

TEST(JourneyExchanges, AreHitAmongABackgroundTaskAndOnAnyConnection) {
  const std::vector<std::string> poll{"BEGIN", "SELECT job FROM queue FOR UPDATE", "COMMIT"};
  for (unsigned seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    std::vector<std::size_t> own;  // the positions of the journey's requests
    const auto journey = [&] {
      const auto port = static_cast<std::uint16_t>(10 + random() % 5);
      const std::string insert = fmt::format("INSERT INTO orders VALUES ('{:08x}')", random());
      std::vector<std::pair<std::uint16_t, std::string>> requests;
      own.clear();
      std::size_t polled = 0;
      for (const std::string& text :
           {"SELECT price FROM items"s, "BEGIN"s, insert, "COMMIT"s, "BEGIN"s, insert, "COMMIT"s}) {
        while (random() % 2 == 0) requests.emplace_back(1, poll[polled++ % poll.size()]);
        if (text != "BEGIN") own.push_back(requests.size());  // losing it is like losing the request after it
        requests.emplace_back(port, text);
      }
      return requests_on(requests);
    };
    const JourneyExchanges learned(requests_on({{1, poll[0]}, {1, poll[1]}, {1, poll[2]}}),
                                   std::vector{journey(), journey(), journey(), journey()});
    ASSERT_EQ(learned.size(), 5U) << seed;
    for (std::size_t exchange = 0; exchange < learned.size(); ++exchange) {
      SeenExchanges aimed = journey();
      const std::optional<std::size_t> hit = hit_with(learned.aim_at(exchange, true), aimed);
      EXPECT_EQ(hit, own[exchange]) << seed << " " << exchange;
      EXPECT_TRUE(learned.has_hit(exchange, aimed));
    }
  }
}

TEST(JourneyExchanges, LeaveOutAPollThatSharesTheirConnection) {
  SeenExchanges idle = requests_on({{1, "LLEN jobs"}, {1, "LLEN jobs"}});
  idle[1].after = std::chrono::milliseconds(50);
  const SeenExchanges usual = requests_on({{1, "LLEN jobs"}, {1, "INCR order"}, {1, "LLEN jobs"}, {1, "LLEN jobs"}});
  EXPECT_EQ(JourneyExchanges(idle, std::vector{usual, usual}).size(), 1U);
}

TEST(JourneyExchanges, KnowWhenTheHitWasThatOfABackgroundTask) {
  const SeenExchanges usual = requests_on({{2, "INSERT INTO orders"}, {3, "COMMIT"}, {3, "SELECT 1"}});
  const JourneyExchanges learned(requests_on({{1, "PING"}}), std::vector{usual, usual});
  SeenExchanges aimed = requests_on({{1, "PING"}, {2, "INSERT INTO orders"}, {4, "SELECT 1"}});
  aimed[0].is_hit = true;
  EXPECT_FALSE(learned.has_hit(0, aimed));
  std::swap(aimed[0].is_hit, aimed[2].is_hit);
  EXPECT_FALSE(learned.has_hit(2, aimed)) << "it has not followed a COMMIT";
}

TEST(JourneyExchanges, TellTheCommitOfAWorkerFromThatOfTheRequestInEitherOrder) {
  const SeenExchanges worker_first =
      requests_on({{1, "delete from outbox"}, {1, "COMMIT"}, {2, "INSERT INTO orders"}, {2, "COMMIT"}});
  SeenExchanges worker_last =
      requests_on({{2, "INSERT INTO orders"}, {2, "COMMIT"}, {1, "delete from outbox"}, {1, "COMMIT"}});
  const JourneyExchanges learned({}, std::vector{worker_first, worker_last});
  EXPECT_EQ(hit_with(learned.aim_at(3, true), worker_last), 1U);
  EXPECT_TRUE(learned.has_hit(3, worker_last));
  EXPECT_FALSE(learned.has_hit(1, worker_last));
}

TEST(JourneyExchanges, AreToldApartByTheirLengthsUnderTls) {
  const auto journey = [](char noise) {
    return requests_on(
        {{1, "\x17\3\3\0\x20"s + noise}, {1, "\x17\3\3\0\x50"s + noise}, {1, "\x17\3\3\0\x20"s + noise}});
  };
  const JourneyExchanges learned({}, std::vector{journey('a'), journey('a')});
  SeenExchanges aimed = journey('b');
  EXPECT_EQ(hit_with(learned.aim_at(2, false), aimed), 2U);
}

TEST(JourneyExchanges, ForgetADigitOnceItHasChanged) {
  const auto journey = [](int number) { return requests_on({{1, fmt::format("GET order:{}", number)}}); };
  JourneyExchanges learned({}, std::vector{journey(17), journey(18)});
  SeenExchanges aimed = journey(20);
  EXPECT_EQ(hit_with(learned.aim_at(0, true), aimed), std::nullopt);
  learned.learn_from(aimed);
  aimed = journey(21);
  EXPECT_EQ(hit_with(learned.aim_at(0, true), aimed), 0U);
}

TEST(WordsOfRequest, NameTheCommandAndNoValue) {
  const std::map<std::string, std::string> cases{
      {"Q\0\0\0\x0b"
       "commit\0"s,
       "COMMIT"},
      {"Q\0\0\0\x44INSERT INTO \"public\".\"orders\" VALUES ('secret')"s, "INSERT INTO orders"},
      {"P\0\0\0\x40stmt_1\0update shop.stock set n = $1"s, "UPDATE stock"},
      {"\x07\0\0\0\x03"
       "COMMIT"s,
       "COMMIT"},
      {"\x17\0\0\0\x03"
       "DELETE FROM `jobs` WHERE"s,
       "DELETE FROM jobs"},
      {"*3\r\n$5\r\nrpush\r\n$4\r\njobs\r\n$6\r\nsecret\r\n"s, "RPUSH"},
      {"B\0\0\0\x20\0s1\0\0\0update"s, "a prepared statement"},
      {"\x17\3\3\0\x20"
       "COMMIT"s,
       ""},
      {"p\0\0\0\x0bsecret\0"s, ""}};
  for (const auto& [bytes, words] : cases) EXPECT_EQ(words_of_request(head_with(bytes)), words);
}

}  // namespace
}  // namespace zq
