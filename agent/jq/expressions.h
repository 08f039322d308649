// Evaluates jq expressions. libjq has no limits and aborts on some inputs, so it runs in a child process that has no
// environment, no privileges and no way to open a file.
//
// This folder provides jq to the controller and to zonequake-load.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/os/coprocess.h"

namespace zq {

// A set of expressions. They are compiled as one program, because libjq 1.6 needs about 50 ms for each program.
// Not thread-safe.
class Jq {
 public:
  // `functions` are jq definitions that all expressions may use.
  Jq(std::string functions, std::vector<std::string> expressions);

  struct Mistake {
    std::optional<std::size_t> expression;  // its index; unset for `functions`
    std::size_t offset = 0;                 // in bytes
    std::string message;                    // jq's own
  };
  // Compiles the expressions, and returns the first mistake in them. Fails if the child process does.
  Result<std::optional<Mistake>> check();

  // Adds the keys of a JSON object to the input of all later evaluations. The child parses it only once.
  void share(std::string object) { unsent_shared_ = std::move(object); }
  // Returns the result of one of the expressions for the JSON text `input`, or null if it has none. Fails with kInput
  // for an error of jq or several results. Fails with kRefused if it exceeds a limit, and then evaluates no more.
  Result<nlohmann::json> evaluate(const std::string& expression, const std::string& input);

 private:
  Result<nlohmann::json> send(std::string request);
  Result<nlohmann::json> compile(const std::string& program);
  [[nodiscard]] std::string whole_program() const;

  std::string functions_;
  std::vector<std::string> expressions_;
  std::optional<Coprocess> child_;
  std::string input_;  // the input that the child has parsed
  std::string unsent_shared_;
  bool is_stopped_ = false;
};

// Returns an answer as the input of expressions: {status, headers, body, error}.
[[nodiscard]] nlohmann::json jq_input(const zonequake::Observation& answer);

}  // namespace zq
