// The bytes that an old primary changes. The test compose.failover has real clients and servers behind it.
#include <gmock/gmock.h>

#include <random>

#include "agent/load/read_only/mysql_session.h"
#include "agent/load/read_only/postgres_session.h"
#include "agent/load/read_only/redis_session.h"

namespace zq {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;
using testing::Not;

// Delivers the bytes in pieces of random sizes, and returns what the other end gets.
class RelayedSession {
 public:
  explicit RelayedSession(std::unique_ptr<ReadOnlySession> session) : session_(std::move(session)) {}

  std::string from_client(std::string_view bytes) { return pass(bytes, session_->from_client, session_->to_server); }
  std::string from_server(std::string_view bytes) { return pass(bytes, session_->from_server, session_->to_client); }
  ReadOnlySession* operator->() { return session_.get(); }

 private:
  std::string pass(std::string_view bytes, std::string& input, std::string& output) {
    while (!bytes.empty()) {
      const std::size_t size = std::min<std::size_t>(bytes.size(), 1 + (random_() % 7));
      input += bytes.substr(0, size);
      bytes.remove_prefix(size);
      session_->advance();
    }
    return std::exchange(output, {});
  }

  std::unique_ptr<ReadOnlySession> session_;
  std::mt19937 random_{static_cast<unsigned>(testing::UnitTest::GetInstance()->random_seed())};
};

std::string postgres_message(const std::string& type, const std::string& body) {
  return type + "\0\0\0"s + static_cast<char>(body.size() + 4) + body;
}

std::string mysql_packet(char number, const std::string& body) {
  return static_cast<char>(body.size()) + "\0\0"s + number + body;
}

TEST(OldPrimary, OfPostgresStartsEachSessionReadOnlyAndSaysThatItIsAStandby) {
  RelayedSession session(read_only_postgres());
  EXPECT_EQ(session.from_client(postgres_message("", "\0\3\0\0user\0shop\0\0"s)),
            postgres_message("", "\0\3\0\0user\0shop\0default_transaction_read_only\0on\0\0"s));
  EXPECT_EQ(session.from_server(postgres_message("S", "in_hot_standby\0off\0"s)),
            postgres_message("S", "in_hot_standby\0on\0"s));
  EXPECT_THAT(session.from_client(postgres_message("Q", "SELECT PG_IS_IN_RECOVERY()\0"s)), HasSubstr("SELECT true"));
  EXPECT_THAT(session.from_client(postgres_message("Q", "BEGIN READ WRITE\0"s)), Not(HasSubstr("WRITE")));

  const std::string refusal = postgres_message("E", "SERROR\0C25006\0Mcannot execute INSERT\0\0"s);
  EXPECT_EQ(session.from_server(refusal), refusal);
  session.from_server(postgres_message("C", "SELECT 1\0"s));
  EXPECT_EQ(session->refused_writes, 1U);
  EXPECT_EQ(session->accepted_writes, 0U);
  session.from_server(postgres_message("C", "INSERT 0 1\0"s));
  EXPECT_EQ(session->accepted_writes, 1U) << "the imitation has failed";
}

TEST(OldPrimary, OfPostgresLetsTheServerDecideOnTls) {
  for (const auto& [answer, next] :
       {std::pair("S", ReadOnlySession::Next::kTls), {"N", ReadOnlySession::Next::kClient}}) {
    RelayedSession session(read_only_postgres());
    const std::string request = postgres_message("", "\x04\xd2\x16\x2f");
    EXPECT_EQ(session.from_client(request), request);
    EXPECT_EQ(session.from_server(answer), answer);
    EXPECT_EQ(session->next, next);
  }
}

TEST(OldPrimary, OfMysqlHoldsTheLoginBackUntilTheSessionIsReadOnly) {
  RelayedSession session(read_only_mysql());
  const std::string ok = "\0\0\0\2\0\0\0"s, insert = mysql_packet(0, "\3INSERT INTO orders VALUES (1)");
  session.from_server(mysql_packet(0, "\n11.4\0"s + std::string(40, '\0')));
  session.from_client(mysql_packet(1, std::string(50, 'x')));
  EXPECT_EQ(session.from_server(mysql_packet(2, ok)), "");
  EXPECT_EQ(session.from_client(insert), mysql_packet(0, "\3SET SESSION TRANSACTION READ ONLY"));
  EXPECT_EQ(session.from_server(mysql_packet(1, ok)), mysql_packet(2, ok));
  EXPECT_EQ(session->to_server, insert);

  EXPECT_THAT(session.from_server(mysql_packet(1, "\xff\x00\x07#25006Cannot execute"s)), HasSubstr("\xff\x0a\x05"));
  EXPECT_EQ(session->refused_writes, 1U);
  EXPECT_FALSE(session->is_turned_away);
}

TEST(OldPrimary, OfRedisRefusesWritesAndLeavesValuesAlone) {
  RelayedSession session(read_only_redis());
  EXPECT_EQ(session.from_client("*2\r\n$3\r\nget\r\n$3\r\nset\r\n"), "*2\r\n$3\r\nget\r\n$3\r\nset\r\n");
  const std::string value = "$18\r\n-zonequake-write\r\n\r\n";
  EXPECT_EQ(session.from_server(value), value);
  EXPECT_EQ(session->refused_writes, 0U);

  EXPECT_THAT(session.from_client("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"), Not(HasSubstr("INCR")));
  EXPECT_THAT(session.from_server("-ERR unknown command 'zonequake-write'\r\n"), testing::StartsWith("-READONLY "));
  EXPECT_EQ(session->refused_writes, 1U);
  EXPECT_THAT(session.from_server("$28\r\n# Replication\r\nrole:master\r\n\r\n"), HasSubstr("role:slave"));
}

}  // namespace
}  // namespace zq
