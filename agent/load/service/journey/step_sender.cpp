#include "agent/load/service/journey/step_sender.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <functional>

#include "agent/api/protocol.h"
#include "agent/base/json.h"
#include "agent/base/template.h"
#include "agent/base/text.h"

namespace zq {
namespace {

using nlohmann::json;
using zonequake::Observation;
using zonequake::ServiceReport;

// Masking shorter values would damage every message.
constexpr std::size_t kShortestMaskedValue = 4;

// jq has only doubles, which would round the IDs of many databases.
void quote_large_integers(json& value) {
  constexpr std::uint64_t kLargestExact = std::uint64_t{1} << 53;
  if (value.is_number_unsigned() && value.get<std::uint64_t>() > kLargestExact) value = value.dump();
  if (value.is_number_integer() && value.get<std::int64_t>() < -std::int64_t{kLargestExact}) value = value.dump();
  if (!value.is_structured()) return;
  for (json& item : value) quote_large_integers(item);
}

// A text like 1e5 may be an ID, so only objects and arrays count as JSON.
json body_for_jq(const std::string& text) {
  json body = parse_exact_json(text);
  if (!body.is_structured()) return text;
  quote_large_integers(body);
  return body;
}

// The last two fields of a line are the name and the value.
json cookies_for_jq(std::span<const std::string> lines) {
  json cookies = json::object();
  for (const std::string& line : lines) {
    const std::vector<std::string_view> fields = split(line, '\t');
    if (fields.size() > 2) cookies[std::string(fields[fields.size() - 2])] = fields.back();
  }
  return cookies;
}

bool is_true(const json& value) { return !value.is_null() && value != false; }

// Returns whether no string in it has invalid UTF-8, or a control character other than a tab or a line end.
bool has_only_plain_text(const json& value) {
  if (value.is_string()) return value == to_plain_text(value.get<std::string>());
  return !value.is_structured() || std::ranges::all_of(value, has_only_plain_text);
}

QueryResult failure_of(const Error& error, const QueryResult& answer) {
  if (error.code == ErrorCode::kRefused) return failed_result(error.message);
  return {.outcome = Observation::CLIENT_ERROR,
          .status = answer.status,
          .error = error.message,
          .peer = answer.peer,
          .cause = ServiceReport::RESPONSE};
}

// Returns whether the response to a step of the journey is the page on which its session has logged in.
bool shows_login_again(const zonequake::Journey& journey, const JourneyStep& step, const QueryResult& answer) {
  if (step.once() || answer.final_url.empty() || !has_password_field(answer.body)) return false;
  const std::string path = parse_url(answer.final_url).path;
  return std::ranges::any_of(journey.steps(), [&](const JourneyStep& login) {
    return login.once() && parse_url(login.http().url()).path == path;
  });
}

// Waits until the stream is open, sends a text, and waits for a message. The last two are optional.
class MessageStep : public Attempt {
 public:
  // Returns whether it is the awaited message, or fails if that cannot be known.
  using Accept = std::function<Result<bool>(const QueryResult&)>;
  MessageStep(std::shared_ptr<MessageStream> stream, std::string text, Accept accept, std::uint64_t& next)
      : stream_(std::move(stream)), text_(std::move(text)), accept_(std::move(accept)), next_(next) {}

  [[nodiscard]] std::set<std::string> addresses() const override { return stream_->transfer().addresses(); }

  std::optional<QueryResult> advance() override {
    if (!text_.empty() && stream_->is_open()) stream_->send(std::exchange(text_, {}));
    if (!accept_ && stream_->is_open()) return QueryResult{.outcome = Observation::ANSWER, .status = 200};
    for (const std::string* text = nullptr; accept_ && text_.empty() && (text = stream_->read(next_)) != nullptr;) {
      QueryResult message{.outcome = Observation::ANSWER, .status = 200, .body = *text};
      const Result<bool> is_awaited = accept_(message);
      if (!is_awaited) return failed_result(is_awaited.error().message);
      if (*is_awaited) return message;
    }
    const std::optional<QueryResult>& end = stream_->end();
    if (end && end->outcome == Observation::ANSWER) return failure_of({ErrorCode::kInput, end->body}, *end);
    return end;
  }

  QueryResult time_out() override {
    if (!stream_->is_open() && !stream_->end()) return stream_->transfer().time_out();
    return {.outcome = Observation::TIMED_OUT, .error = "the stream is open, but the message did not come in time"};
  }

 private:
  const std::shared_ptr<MessageStream> stream_;
  std::string text_;
  const Accept accept_;
  std::uint64_t& next_;
};

}  // namespace

StepSender::StepSender(const zonequake::Query& query, HttpClient& http)
    : query_(query),
      http_(http),
      callers_(query.service()),
      store_(query.service().journey()),
      jq_("", {query.service().journey().expressions().begin(), query.service().journey().expressions().end()}) {
  const zonequake::Journey& journey = query.service().journey();
  json shared = json::object();
  for (const auto& [name, secret] : journey.secrets()) shared[name] = secret;
  for (const std::string_view line : lines_of(journey.accounts())) {
    const std::size_t colon = line.find(':');
    secrets_.emplace_back(shared).update({{"user", line.substr(0, colon)}, {"password", line.substr(colon + 1)}});
  }
  if (secrets_.empty()) secrets_.push_back(std::move(shared));
  if (!journey.expressions().empty()) (void)jq_.check();  // compiling them later would stall a request
  for (const JourneyStep& step : journey.steps()) {
    if (step.kind() != JourneyStep::HTTP || !step.contains().empty() || !step.expect().empty()) continue;
    zonequake::Query single = query;
    *single.mutable_http() = step.http();
    if (step.once()) single.mutable_service()->clear_kept_rate();
    pages_.try_emplace(step.name(), single);
  }
}

const json& StepSender::secrets_of(const json& values) const {
  return secrets_[values.value(kAccountValue, std::size_t{0}) % secrets_.size()];
}

json StepSender::first_values(const UserSession& session, const std::string& unique) const {
  json values{{kUniqueValue, unique}};
  if (secrets_.size() > 1) values[kAccountValue] = session.caller % secrets_.size();
  return values;
}

Nanos StepSender::timeout_of(const JourneyStep& step) const {
  const bool is_turn = query_.service().has_turn() && !query_.service().reads_back();
  return std::chrono::milliseconds(step.timeout_ms()) + (is_turn ? kExtraTimeOfTurn : Nanos{});
}

std::shared_ptr<UserSession> StepSender::new_session(std::size_t caller) {
  return std::make_shared<UserSession>(caller, callers_.detect_dead_peer());
}

void StepSender::perform(const LoopState& state) {
  state_ = state;
  http_.perform();
  std::erase_if(streams_, [](const auto& stream) { return stream.expired(); });
  for (const auto& stream : streams_) stream.lock()->advance();
}

MonoTime StepSender::prepare_wait(std::vector<DescriptorWait>& waits) const {
  MonoTime until = MonoTime::max();
  for (const auto& held : streams_) {
    const std::shared_ptr<MessageStream> stream = held.lock();
    if (!stream || stream->end()) continue;
    stream->transfer().collect(waits);
    until = std::min(until, stream->transfer().wake_at());
  }
  return until;
}

Result<zonequake::Query> StepSender::query_of(const JourneyStep& step, const json& values) {
  const PlacedValues placed(secrets_of(values), values);
  zonequake::Query query;
  query.set_timeout_ms(step.timeout_ms());
  zonequake::HttpQuery& request = *query.mutable_http() = step.http();
  ZQ_TRY(*request.mutable_url(), placed.in_url(step.http().url()));
  std::string content_type;
  for (auto& header : *request.mutable_headers()) {
    ZQ_TRY(header.second, placed.in_header(header.first, header.second));
    if (lower_case(header.first) == "content-type") content_type = header.second;
  }
  ZQ_TRY(*request.mutable_body(), placed.in_body(step.http().body(), content_type));
  for (zonequake::HttpQuery::Part& part : *request.mutable_parts()) {
    part.set_file_name(placed.in_text(part.file_name()));
    if (!part.path().empty()) continue;
    ZQ_TRY(*part.mutable_content(), placed.in_body(part.content(), part.type().empty() ? "text/plain" : part.type()));
  }
  request.add_want_headers("*");
  if (!step.json().empty()) {
    ZQ_TRY(const json body, evaluate_exactly(step.json(), {}, values));
    request.set_body(json_line(body));
  }
  if (step.form().empty()) return query;
  std::set<std::string> fields;
  for (const auto& [name, value] : step.form()) {
    ZQ_TRY(const std::string text, placed.in_body(value, "text/plain"));  // a field may hold JSON
    fields.insert(percent_encoded(name) + "=" + percent_encoded(text));
  }
  request.set_body(fmt::to_string(fmt::join(fields, "&")));
  if (!has_header(request, "content-type"))
    (*request.mutable_headers())["Content-Type"] = "application/x-www-form-urlencoded";
  return query;
}

std::unique_ptr<Attempt> StepSender::start(const JourneyStep& step, UserSession& session, const json& values,
                                           std::uint64_t& next_message) {
  if (step.kind() == JourneyStep::PROGRAM) return start_program_step(query_, step, session, values.at(kUniqueValue));
  if (step.kind() == JourneyStep::STORE) return store_.start(step, session, values.at(kUniqueValue));
  if (step.kind() != JourneyStep::MESSAGE) {
    const Result<zonequake::Query> query = query_of(step, values);
    if (!query) return start_known(failed_result(query.error().message));
    ClientOptions options = callers_.options(session.caller, &session.connection);
    options.transport.sends_once = may_write(query->http()) || step.has_read_back() || !step.unique().empty();
    if (step.kind() == JourneyStep::HTTP) return start_as_client(*query, http_, options);
    session.stream = std::make_shared<MessageStream>(*query, step.kind() == JourneyStep::WEBSOCKET, http_, options);
    streams_.push_back(session.stream);
    next_message = 0;
  }
  if (!session.stream) return start_known(failed_result("no earlier step opens a stream"));
  Result<std::string> text = PlacedValues(secrets_of(values), values).in_message(step.send());
  if (!text) return start_known(failed_result(text.error().message));
  MessageStep::Accept accept;
  if (!step.contains().empty() || !step.expect().empty()) {
    accept = [this, &step, &values](const QueryResult& message) -> Result<bool> {
      const bool is_awaited = check_content(step, message, values).has_value();
      if (jq_failure_) return std::unexpected(*jq_failure_);
      return is_awaited;
    };
  }
  return std::make_unique<MessageStep>(session.stream, std::move(*text), std::move(accept), next_message);
}

Result<json> StepSender::evaluate(const std::string& expression, const QueryResult& answer, const json& values) {
  if (jq_failure_) return std::unexpected(*jq_failure_);
  json input{{"status", answer.status},
             {"headers", answer.headers},
             {"body", body_for_jq(answer.body)},
             {"url", answer.final_url},
             {"cookies", cookies_for_jq(answer.cookies)},
             {"values", values}};
  input["values"].update(secrets_of(values));
  Result<json> result = jq_.evaluate(expression, json_line(input));
  if (!result && result.error().code == ErrorCode::kRefused) jq_failure_ = result.error();
  return result;
}

Result<json> StepSender::evaluate_exactly(const std::string& expression, const QueryResult& answer,
                                          const json& values) {
  ZQ_TRY(json result, evaluate(expression, answer, values));
  if (json_line(result).find("\uFFFD") == std::string::npos ||
      has_only_plain_text(json::array({body_for_jq(answer.body), answer.headers, values, secrets_of(values)})))
    return result;
  return fail(ErrorCode::kRefused, "jq cannot pass on control characters or invalid UTF-8");
}

Status StepSender::check_content(const JourneyStep& step, const QueryResult& answer, const json& values) {
  const PlacedValues placed(secrets_of(values), values);
  if (!placed.is_shown(step.contains(), answer.body))
    return fail(ErrorCode::kInput, "the body lacks '{}': {}", placed.in_text(step.contains()), answer.body);
  if (step.expect().empty()) return {};
  Result<json> holds = evaluate(step.expect(), answer, values);
  if (!holds) return std::unexpected(std::move(holds).error().with_context("`expect`"));
  if (is_true(*holds)) return {};
  return fail(ErrorCode::kInput, "`expect` does not hold: {}", answer.body);
}

Status StepSender::keep(const JourneyStep& step, const QueryResult& answer, json& values) {
  json kept = json::object();
  for (const auto& [name, expression] : step.keep()) {
    Result<json> value = evaluate_exactly(expression, answer, values);
    if (!value) return std::unexpected(std::move(value).error().with_context(fmt::format("cannot keep '{}'", name)));
    // In a URL, an empty one would name the whole collection.
    if (value->is_null() || *value == "")
      return fail(ErrorCode::kInput, "the response has no value to keep as '{}'", name);
    kept[name] = std::move(*value);
  }
  values.update(kept);
  return {};
}

std::optional<QueryResult> StepSender::check(const JourneyStep& step, const QueryResult& answer, json& values) {
  const auto refuse = [&](const std::string& why) { return failure_of({ErrorCode::kInput, why}, answer); };
  if (step.kind() == JourneyStep::PROGRAM || step.kind() == JourneyStep::STORE) {
    if (answer.status == 0) return std::nullopt;
    return refuse(answer.error.empty() ? answer.body : answer.error);
  }
  if (step.kind() == JourneyStep::HTTP && !has_wanted_status(step.http(), step.status(), answer))
    return refuse(answer.body);
  const Result<bool> is_wrong = has_wrong_data(step, answer, values);
  if (!is_wrong) return failure_of(is_wrong.error(), answer);
  if (*is_wrong) {
    QueryResult failure = refuse("`wrong` holds for the response");
    failure.cause = ServiceReport::WRONG_DATA;
    return failure;
  }
  if (step.kind() == JourneyStep::HTTP) {
    if (const Status content = check_content(step, answer, values); !content) {
      // The response may have the very token that the step was going to keep.
      const bool hides = !step.keep().empty() && !jq_failure_;
      return hides ? refuse("`contains` or `expect` does not hold") : failure_of(content.error(), answer);
    }
  }
  if (const auto page = pages_.find(step.name()); page != pages_.end()) {
    // The baseline must not learn that page, or a write that ends there would count as acknowledged.
    const std::optional<RequestFlaw> flaw =
        shows_login_again(query_.service().journey(), step, answer)
            ? RequestFlaw{"answered with the login page; if users then log in again, set `new_login`",
                          ServiceReport::PAGE}
            : flaw_of_page(page->second, step.http(), answer, state_.is_baseline);
    if (flaw) {
      QueryResult failure = refuse(flaw->detail);
      failure.cause = flaw->cause;
      return failure;
    }
  }
  const Status kept = keep(step, answer, values);
  return kept ? std::nullopt : std::optional(failure_of(kept.error(), answer));
}

Result<bool> StepSender::has_wrong_data(const JourneyStep& step, const QueryResult& answer, const json& values) {
  if (step.wrong().empty()) return false;
  Result<json> is_wrong = evaluate(step.wrong(), answer, values);
  if (!is_wrong) return std::unexpected(std::move(is_wrong).error().with_context("`wrong`"));
  return is_true(*is_wrong);
}

bool StepSender::is_refusal(const JourneyStep& step, const QueryResult& answer, const json& values) {
  return answer.outcome == Observation::ANSWER && !answer.is_of_later_get && !step.refused().empty() &&
         is_true(evaluate(step.refused(), answer, values).value_or(json()));
}

Result<std::uint32_t> StepSender::count_copies(const JourneyStep& write, const QueryResult& answer,
                                               const json& values) {
  const JourneyStep& read = write.read_back();
  if (read.kind() != JourneyStep::HTTP) {
    if (answer.status != 0) return fail(ErrorCode::kInput, "status {}: {}", answer.status, answer.error);
    if (const auto copies = parse_integer<std::uint32_t>(trim(answer.body))) return *copies;
    return fail(ErrorCode::kInput, "the program did not say how often it found the write");
  }
  if (answer.status == 404 || answer.status == 410) return 0U;
  if (answer.status / 100 != 2) return fail(ErrorCode::kInput, "status {}", answer.status);
  if (!PlacedValues(secrets_of(values), values).is_shown(read.contains(), answer.body)) return 0U;
  if (write.found().empty()) return 1U;
  Result<json> found = evaluate(write.found(), answer, values);
  if (!found) return std::unexpected(std::move(found).error().with_context("`found`"));
  if (found->is_number_unsigned()) return found->get<std::uint32_t>();
  if (found->is_boolean() || found->is_null()) return is_true(*found) ? 1U : 0U;
  return fail(ErrorCode::kInput, "`found` is neither true, false nor a count");
}

std::string StepSender::describe(const JourneyStep& step, const json& values) {
  if (step.kind() == JourneyStep::PROGRAM || step.kind() == JourneyStep::STORE)
    return step.operation() + " " + text_of_value(values.at(kUniqueValue));
  std::vector<std::string> lines;
  if (const auto query = query_of(step, values); query && step.kind() != JourneyStep::MESSAGE) {
    const zonequake::HttpQuery& request = query->http();
    for (const auto& [name, value] : request.headers()) lines.push_back(fmt::format("{}: {}", name, value));
    std::ranges::sort(lines);
    lines.insert(lines.begin(),
                 fmt::format("{} {}", request.method().empty() ? "GET" : request.method(), request.url()));
    lines.push_back(request.body());
    for (const zonequake::HttpQuery::Part& part : request.parts()) {
      lines.push_back(part.file_name().empty() ? fmt::format("{}: {}", part.name(), part.content())
                                               : fmt::format("{}: the file {}, {}", part.name(), part.file_name(),
                                                             plural(part.content().size(), "byte")));
    }
  }
  lines.push_back(PlacedValues(secrets_of(values), values).in_message(step.send()).value_or(""));
  std::erase(lines, "");
  return fmt::to_string(fmt::join(lines, "\n"));
}

std::string StepSender::masked(std::string text, const json& values) const {
  for (const json* const source : {&secrets_of(values), &values}) {
    for (const auto& [name, value] : source->items()) {
      const std::string plain = text_of_value(value);
      if (name == kUniqueValue || plain.size() < kShortestMaskedValue) continue;
      for (const std::string& form : escaped_forms(plain)) replace_all(text, form, "{" + name + "}");
    }
  }
  return text;
}

void StepSender::describe_pages(ServiceReport& report) const {
  for (const JourneyStep& step : query_.service().journey().steps()) {
    const auto page = pages_.find(step.name());
    if (page == pages_.end() || step.once() || may_write(step.http()) || !step.http().follow_redirects()) continue;
    describe_page(page->second, report);
    // A journey may begin with the form of its own login.
    const auto posts = [](const JourneyStep& other) { return !other.once() && may_write(other.http()); };
    if (std::ranges::any_of(query_.service().journey().steps(), posts)) report.set_ends_on_login(false);
    if (!report.other_page().empty()) return;
  }
}

}  // namespace zq
