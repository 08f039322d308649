#include "controller/cli/kept_tokens.h"

#include <gmock/gmock.h>

namespace zq {
namespace {

TEST(KeptTokens, AreMaskedByNameFormOrUse) {
  ServiceSpec service;
  service.headers["Authorization"] = "Token {t}";
  zonequake::ServiceReport report;
  zonequake::ServiceReport::Exchange& login = *report.add_exchanges();
  login.set_response(R"({"a": "short\/1", "b": "Xq81LmZp0wNa", "c": "open sesame", "number": 48213})");
  login.mutable_kept()->insert({{"csrf", "short/1"},
                                {"ticket", "Xq81LmZp0wNa"},
                                {"t", "open sesame"},
                                {"number", "48213"},
                                {"place", "/orders/zonequake1a38065d0000001"}});
  report.add_exchanges()->set_request("GET /orders/48213?x=short%2F1&y=open+sesame&z=Xq81Lm");

  mask_kept_tokens(service, report);
  EXPECT_EQ(login.response(), R"({"a": "{csrf}", "b": "{ticket}", "c": "{t}", "number": 48213})");
  EXPECT_EQ(report.exchanges(1).request(), "GET /orders/48213?x={csrf}&y={t}&z={ticket}");
  for (const char* const name : {"csrf", "ticket", "t"}) EXPECT_EQ(login.kept().at(name), "[redacted]");
  EXPECT_EQ(login.kept().at("number"), "48213");
  EXPECT_EQ(login.kept().at("place"), "/orders/zonequake1a38065d0000001");
}

}  // namespace
}  // namespace zq
