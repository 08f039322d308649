// Turns the steps of a service into requests, and judges their responses.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "agent/jq/expressions.h"
#include "agent/load/service/http_rules.h"
#include "agent/load/service/journey/placed_value.h"
#include "agent/load/service/journey/program_steps.h"
#include "agent/load/service/journey/session.h"

namespace zq {

// `values` is always an object with what a journey knows so far. This must outlive its attempts and sessions.
class StepSender {
 public:
  // Both arguments must outlive it.
  StepSender(const zonequake::Query& query, HttpClient& http);

  [[nodiscard]] std::shared_ptr<UserSession> new_session(std::size_t caller);
  // Lets the transfers and the open streams make progress.
  void perform(const LoopState& state);
  // Appends the descriptors of those streams, and returns when perform() is due.
  [[nodiscard]] MonoTime prepare_wait(std::vector<DescriptorWait>& waits) const;
  [[nodiscard]] Nanos running() const { return state_.running; }
  [[nodiscard]] Nanos timeout_of(const JourneyStep& step) const;
  // Returns the values with which a journey of the session begins.
  [[nodiscard]] nlohmann::json first_values(const UserSession& session, const std::string& unique) const;

  // Sends the step's request once. `next_message` is the first of the session's stream that it may accept, and moves
  // past those that it reads. All arguments must outlive the attempt.
  [[nodiscard]] std::unique_ptr<Attempt> start(const JourneyStep& step, UserSession& session,
                                               const nlohmann::json& values, std::uint64_t& next_message);
  // Returns the failure that an ANSWER is, which is never an ANSWER itself. Otherwise it adds what the step keeps.
  [[nodiscard]] std::optional<QueryResult> check(const JourneyStep& step, const QueryResult& answer,
                                                 nlohmann::json& values);
  // Returns whether the step's `wrong` holds for the response.
  [[nodiscard]] Result<bool> has_wrong_data(const JourneyStep& step, const QueryResult& answer,
                                            const nlohmann::json& values);
  // Returns whether the step's `refused` holds for the response. That of a page after the write says nothing.
  [[nodiscard]] bool is_refusal(const JourneyStep& step, const QueryResult& answer, const nlohmann::json& values);
  // Returns how often an ANSWER to the `read_back` of `write` has that write. Fails if it does not say.
  [[nodiscard]] Result<std::uint32_t> count_copies(const JourneyStep& write, const QueryResult& answer,
                                                   const nlohmann::json& values);

  // Returns the request for people to read, with its headers and body.
  [[nodiscard]] std::string describe(const JourneyStep& step, const nlohmann::json& values);
  // Returns the text without the secrets, and without `values` other than the unique one.
  [[nodiscard]] std::string masked(std::string text, const nlohmann::json& values) const;
  // See describe_page(); only steps that read are expected to stay on their page.
  void describe_pages(zonequake::ServiceReport& report) const;

 private:
  [[nodiscard]] const nlohmann::json& secrets_of(const nlohmann::json& values) const;
  [[nodiscard]] Result<zonequake::Query> query_of(const JourneyStep& step, const nlohmann::json& values);
  [[nodiscard]] Result<nlohmann::json> evaluate(const std::string& expression, const QueryResult& answer,
                                                const nlohmann::json& values);
  // Like evaluate(), for a result that is going to be sent. Fails with kRefused if jq has changed its characters.
  [[nodiscard]] Result<nlohmann::json> evaluate_exactly(const std::string& expression, const QueryResult& answer,
                                                        const nlohmann::json& values);
  // Fails with kRefused if jq has stopped, and with kInput if the response is not the expected one.
  [[nodiscard]] Status check_content(const JourneyStep& step, const QueryResult& answer, const nlohmann::json& values);
  [[nodiscard]] Status keep(const JourneyStep& step, const QueryResult& answer, nlohmann::json& values);

  const zonequake::Query& query_;
  HttpClient& http_;
  Callers callers_;
  StoreSteps store_;
  std::vector<nlohmann::json> secrets_;  // for each account; never empty
  Jq jq_;
  std::optional<Error> jq_failure_;            // it has exceeded a limit
  std::map<std::string, ExpectedPage> pages_;  // by step; the readers' login shares those of the journeys
  std::vector<std::weak_ptr<MessageStream>> streams_;
  LoopState state_;
};

}  // namespace zq
