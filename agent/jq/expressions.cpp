#include "agent/jq/expressions.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>

extern "C" {
#include <jq.h>
}

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/file.h"

namespace zq {
namespace {

using nlohmann::json;

constexpr std::string_view kChildName = "zonequake-jq";
// The budget of CPU time, which refills while the child is idle. The caller blocks during an evaluation, so many slow
// expressions are as harmful as an endless one. Unlike a limit on wall time, a busy machine does not exhaust it.
constexpr std::chrono::microseconds kCpuBudget = std::chrono::seconds(1);
constexpr rlim_t kMemoryMib = 512;
constexpr Nanos kWallTime = std::chrono::seconds(10);

constexpr const char* kFunctions = R"jq(
def is(values): if . == null then null else [values == .] | any end;
def seconds:
  {ns: 1e-9, us: 1e-6, "µs": 1e-6, ms: 1e-3, s: 1, m: 60, h: 3600} as $unit
  | [scan("([0-9.]+)([^0-9.]+)") | (.[0] | tonumber) * $unit[.[1]]] | add;
def metric($name): [("\n" + . | split("\n" + $name + " ")[1] // empty)[:40] | scan("^\\S+") | tonumber][0];
)jq";

// The functions down to become_child() run in the child. libjq's functions consume their jv arguments.

bool confine() {
  const rlim_t pages = std::strtoul(read_file("/proc/self/statm").value_or("").c_str(), nullptr, 10);
  const rlim_t bytes = pages * static_cast<rlim_t>(::getpagesize()) + (kMemoryMib << 20);
  const rlimit memory{bytes, bytes}, none{0, 0};
  // This fails if there are no privileges to drop, or in a user namespace that maps only root.
  if (::setgroups(0, nullptr) == 0 && ::setgid(kNobody) == 0 && ::setuid(kNobody) != 0) return false;
  return ::setrlimit(RLIMIT_AS, &memory) == 0 && ::setrlimit(RLIMIT_NOFILE, &none) == 0 &&
         ::setrlimit(RLIMIT_CORE, &none) == 0;
}

jv reply_with(const char* key, jv value) { return jv_object_set(jv_object(), jv_string(key), value); }

jv compile_in(jq_state* state, jv program) {
  jv errors = jv_array();
  const auto collect = [](void* list, jv error) {
    *static_cast<jv*>(list) = jv_array_append(*static_cast<jv*>(list), error);
  };
  jq_set_error_cb(state, collect, &errors);
  const bool compiled = jq_compile(state, jv_string_value(program)) != 0;
  jq_set_error_cb(state, nullptr, nullptr);
  jv_free(program);
  return compiled ? reply_with("value", errors) : reply_with("error", jv_array_get(errors, 0));
}

jv run_in(jq_state* state, jv input) {
  jq_start(state, input, 0);
  jv value = jv_null();
  jv next = jq_next(state);
  if (jv_is_valid(next)) value = std::exchange(next, jq_next(state));
  if (jv_is_valid(next)) {
    jv_free(next);
    next = jv_invalid_with_msg(jv_string("it has several results; collect them with [...]"));
  }
  if (!jv_invalid_has_msg(jv_copy(next))) return reply_with("value", value);
  jv_free(value);
  return reply_with("error", jv_invalid_get_msg(next));
}

// A request is a program as a JSON string, or [INDEX, INPUT, SHARED], whose missing elements keep their previous
// values. A reply has a "value" or an "error".
int serve_expressions() {
  jq_state* const state = jq_init();
  if (state == nullptr || !confine()) return 1;
  jv input = jv_array();
  char* line = nullptr;
  std::size_t size = 0;
  std::chrono::microseconds budget = kCpuBudget;
  for (MonoTime idle = mono_now(); ::getline(&line, &size, stdin) > 0; idle = mono_now()) {
    budget += std::chrono::duration_cast<std::chrono::microseconds>(mono_now() - idle);
    budget = line[0] == '"' ? kCpuBudget : std::min(budget, kCpuBudget);
    const itimerval limit{.it_interval = {}, .it_value = {budget.count() / 1'000'000, budget.count() % 1'000'000}};
    ::setitimer(ITIMER_PROF, &limit, nullptr);
    const std::clock_t began = std::clock();  // in microseconds
    const jv request = jv_parse(line);
    const jv_kind kind = jv_get_kind(request);
    if (kind == JV_KIND_INVALID) return 1;
    if (kind == JV_KIND_ARRAY) {
      for (int i = 0; i < jv_array_length(jv_copy(request)); ++i)
        input = jv_array_set(input, i, jv_array_get(jv_copy(request), i));
      jv_free(request);
    }
    jv_dump(kind == JV_KIND_STRING ? compile_in(state, request) : run_in(state, jv_copy(input)), 0);
    budget -= std::chrono::microseconds(std::clock() - began);
    if (budget.count() <= 0) std::raise(SIGPROF);
    std::putchar('\n');
    std::fflush(stdout);
  }
  return 0;
}

// The child is this program, started again under another name, so there is no second file to install and to find. glibc
// calls this before main() and the other static constructors.
__attribute__((constructor(101))) void become_child(int argc, char** argv) {
  if (argc == 1 && argv[0] == kChildName) ::_exit(serve_expressions());
}

// Locates a compile error in `source`, which the program has after `prefix`. libjq has no other form than the text
// "jq: error: WHAT at <top-level>, line N:\nLINE", followed by as many spaces as the column.
Jq::Mistake locate(std::string message, const std::string& prefix, const std::string& source) {
  constexpr std::string_view kLine = " at <top-level>, line ";
  std::size_t offset = 0;
  if (const std::size_t at = message.find(kLine); at != std::string::npos) {
    const auto line = static_cast<std::size_t>(std::strtol(&message[at + kLine.size()], nullptr, 10) -
                                               std::ranges::count(prefix, '\n') - 1);
    const auto lines = split(source, '\n');
    const std::size_t quoted = message.size() - message.find('\n', at) - 1;
    offset = line >= lines.size()
                 ? source.size()
                 : static_cast<std::size_t>(lines[line].data() - source.data()) + quoted - lines[line].size();
    message.erase(at);
  }
  replace_all(message, "jq: error: ", "");
  replace_all(message, " (Unix shell quoting issues?)", "");
  return {.expression = {}, .offset = std::min(offset, source.size()), .message = message};
}

}  // namespace

Jq::Jq(std::string functions, std::vector<std::string> expressions)
    : functions_(std::move(functions)), expressions_(std::move(expressions)) {}

std::string Jq::whole_program() const {
  std::string program = kFunctions + functions_ + "\n", choice;
  for (std::size_t i = 0; i < expressions_.size(); ++i) {
    program += fmt::format("def _zq{}: {}\n;", i, expressions_[i]);
    choice += fmt::format(" elif .[0] == {0} then .[2] + .[1] | _zq{0}", i);
  }
  return program + " if false then empty" + choice + " else empty end";
}

Result<json> Jq::send(std::string request) {
  const auto line = child_->exchange(std::move(request), kWallTime);
  if (!line) {
    const bool too_slow = child_->killed_by() == SIGPROF;
    child_.reset();
    if (too_slow)
      return fail(ErrorCode::kRefused, "it is too slow: the expressions used up their {} of CPU time",
                  format_duration(kCpuBudget));
    return fail(ErrorCode::kRefused, "jq, which may use {} MiB, {}", kMemoryMib, line.error().message);
  }
  json reply = parse_json(*line);
  if (!reply.is_object()) return fail(ErrorCode::kInput, "its result is nested too deeply");
  if (!reply.contains("error")) return std::move(reply["value"]);
  const json& error = reply["error"];
  return fail(ErrorCode::kInput, "{}", error.is_string() ? error.get<std::string>() : error.dump());
}

Result<json> Jq::compile(const std::string& program) {
  if (!child_) {
    ZQ_TRY(const UniqueFd self, open_file("/proc/self/exe", O_PATH));
    ZQ_TRY(child_, Coprocess::start({.argv = {std::string(kChildName)},
                                     .env = std::vector<std::string>(),
                                     .program = self.get(),
                                     .directory = "/"}));
  }
  return send(json(to_plain_text(program)).dump());
}

Result<std::optional<Jq::Mistake>> Jq::check() {
  const auto whole = compile(whole_program());
  if (whole) return std::nullopt;
  std::optional<Mistake> mistake;
  const std::string prefix = kFunctions + functions_ + "\n";
  if (const auto part = compile(prefix + "def _zq: .; _zq"); !part)
    mistake = locate(part.error().message, kFunctions, functions_);
  for (std::size_t i = 0; i < expressions_.size() && !mistake; ++i) {
    if (const auto part = compile(prefix + expressions_[i]); !part) {
      mistake = locate(part.error().message, prefix, expressions_[i]);
      mistake->expression = i;
    }
  }
  child_.reset();
  if (!mistake || whole.error().code != ErrorCode::kInput) return std::unexpected(whole.error());
  return mistake;
}

Result<json> Jq::evaluate(const std::string& expression, const std::string& input) {
  if (is_stopped_) return fail(ErrorCode::kInput, "stopped, because an expression exceeded a limit");
  if (const auto compiled = child_ ? Result<json>() : compile(whole_program()); !compiled) {
    is_stopped_ = true;
    return fail(ErrorCode::kRefused, "{}", compiled.error().message);
  }
  const auto index = std::ranges::find(expressions_, expression) - expressions_.begin();
  std::string request = std::to_string(index);
  if (input != input_ || !unsent_shared_.empty()) request += "," + input;
  if (!unsent_shared_.empty()) request += "," + std::exchange(unsent_shared_, {});
  auto result = send("[" + request + "]");
  input_ = input;
  is_stopped_ = !child_;
  return result;
}

json jq_input(const zonequake::Observation& answer) {
  json headers = json::object();
  for (const auto& [name, value] : answer.headers()) headers[name] = to_plain_text(value);
  json body = parse_json(answer.body());
  if (body.is_discarded()) body = to_plain_text(answer.body());
  return {{"status", answer.status()},
          {"headers", std::move(headers)},
          {"body", std::move(body)},
          {"error", to_plain_text(answer.error())}};
}

}  // namespace zq
