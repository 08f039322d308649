// A recursive-descent parser for selectors.
#include "experiments/format/expression/selector_parse.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

using Term = Selector::Term;

constexpr unsigned kDeepestSelector = 64;  // prevents a stack overflow

struct Token {
  enum class Kind { kName, kSymbol, kEnd };
  Kind kind = Kind::kEnd;
  std::string_view text;
  std::uint32_t offset = 0;

  [[nodiscard]] bool is(std::string_view symbol) const { return kind == Kind::kSymbol && text == symbol; }
  [[nodiscard]] std::string describe() const { return kind == Kind::kEnd ? "the end" : fmt::format("'{}'", text); }
};

const std::vector<std::string>& kinds() {
  static const std::vector<std::string> kKinds{"zone", "region", "role", "node"};
  return kKinds;
}
const std::vector<std::string>& functions() {
  static const std::vector<std::string> kNames{"one",       "majority", "minority", "zone_of",
                                               "region_of", "node_of",  "random",   "with_apps"};
  return kNames;
}

std::shared_ptr<Term> make_term(Term::Kind kind, std::string_view name, std::uint32_t offset) {
  auto term = std::make_shared<Term>();
  term->kind = kind;
  term->name = name;
  term->offset = offset;
  return term;
}

class SelectorParser {
 public:
  SelectorParser(std::string_view text, const Position& position) : text_(text), position_(position) {}

  Result<TermPtr> parse() {
    advance();
    if (token_.kind == Token::Kind::kEnd) {
      return problem(0, "an empty selector; expected something like zone:b or role:master");
    }
    ZQ_TRY(TermPtr result, either());
    if (token_.kind != Token::Kind::kEnd) {
      if (token_.is(")")) return problem(token_.offset, "a ')' without its '('");
      return problem(token_.offset, "expected '&', '|' or the end of the selector, but found {}", token_.describe());
    }
    return result;
  }

 private:
  template <class... Args>
  [[nodiscard]] std::unexpected<Error> problem(std::uint32_t offset, fmt::format_string<Args...> format,
                                               Args&&... args) const {
    return fail(ErrorCode::kInput, "{}: {}", position_at(position_, offset).to_string(),
                fmt::format(format, std::forward<Args>(args)...));
  }

  void advance() {
    at_ = std::min(text_.find_first_not_of(" \t\n\r", at_), text_.size());
    token_ = Token{Token::Kind::kEnd, {}, static_cast<std::uint32_t>(at_)};
    if (at_ == text_.size()) return;
    std::size_t length = 1;
    if (is_name_character(text_[at_])) {
      token_.kind = Token::Kind::kName;
      while (at_ + length < text_.size() && is_name_character(text_[at_ + length])) ++length;
    } else {
      token_.kind = Token::Kind::kSymbol;
      // Consume a whole UTF-8 character, so that messages can quote it.
      while (at_ + length < text_.size() && continues_code_point(text_[at_ + length])) {
        ++length;
      }
    }
    token_.text = text_.substr(at_, length);
    at_ += length;
  }

  Result<TermPtr> either() { return joined("|", Term::Kind::kOr, &SelectorParser::both); }
  Result<TermPtr> both() { return joined("&", Term::Kind::kAnd, &SelectorParser::negation); }

  Result<TermPtr> joined(std::string_view symbol, Term::Kind kind, Result<TermPtr> (SelectorParser::*operand)()) {
    const std::uint32_t start = token_.offset;
    ZQ_TRY(TermPtr first, (this->*operand)());
    if (!token_.is(symbol)) return first;
    auto result = make_term(kind, "", start);
    result->operands.push_back(std::move(first));
    while (token_.is(symbol)) {
      advance();
      if (token_.is(symbol)) {
        return problem(token_.offset, "a second '{0}'; a single '{0}' joins two sets", symbol);
      }
      ZQ_TRY(TermPtr next, (this->*operand)());
      result->operands.push_back(std::move(next));
    }
    return TermPtr(std::move(result));
  }

  Result<TermPtr> negation() {
    if (!token_.is("!")) return atom();
    if (++depth_ > kDeepestSelector) return too_deep();
    auto result = make_term(Term::Kind::kNot, "", token_.offset);
    advance();
    ZQ_TRY(TermPtr operand, negation());
    --depth_;
    result->operands.push_back(std::move(operand));
    return TermPtr(std::move(result));
  }

  Result<TermPtr> atom() {
    if (token_.is("(")) {
      if (++depth_ > kDeepestSelector) return too_deep();
      advance();
      ZQ_TRY(TermPtr inner, either());
      --depth_;
      ZQ_RETURN_IF_ERROR(expect(")"));
      return inner;
    }
    if (token_.kind != Token::Kind::kName) {
      return problem(token_.offset, "expected a set of nodes, like zone:b, role:master or all, but found {}",
                     token_.describe());
    }
    const Token name = token_;
    advance();
    if (token_.is(":")) return by_kind(name);
    if (token_.is("(")) return call(name);
    if (name.text == "all") return TermPtr(make_term(Term::Kind::kAll, "", name.offset));
    if (name.text == "outside") return TermPtr(make_term(Term::Kind::kOutside, "", name.offset));
    if (contains(functions(), name.text)) {
      return problem(token_.offset, "'{}' takes an argument in parentheses", name.text);
    }
    return TermPtr(make_term(Term::Kind::kSelection, name.text, name.offset));
  }

  Result<TermPtr> by_kind(const Token& kind) {
    const auto known = std::ranges::find(kinds(), kind.text);
    if (known == kinds().end()) {
      return problem(kind.offset, "unknown kind '{}' in front of ':'{}", kind.text,
                     nearest_hint(kind.text, kinds(), "known kinds"));
    }
    advance();
    if (token_.kind != Token::Kind::kName) {
      return problem(token_.offset, "expected the name of a {} after '{}:', but found {}", kind.text, kind.text,
                     token_.describe());
    }
    static constexpr std::array kTermKinds{Term::Kind::kZone, Term::Kind::kRegion, Term::Kind::kRole,
                                           Term::Kind::kNode};
    const auto index = static_cast<std::size_t>(known - kinds().begin());
    auto result = make_term(kTermKinds[index], token_.text, token_.offset);
    advance();
    return TermPtr(std::move(result));
  }

  // Parses a function call. The current token is the '(' after the name.
  Result<TermPtr> call(const Token& function) {
    if (function.text == "leader") {
      return problem(function.offset,
                     "leader() must be inside node_of() or zone_of(), to select the leader's "
                     "node or its zone");
    }
    if (!contains(functions(), function.text)) {
      return problem(function.offset, "unknown function '{}'{}", function.text,
                     nearest_hint(function.text, functions(), "known functions"));
    }
    if (++depth_ > kDeepestSelector) return too_deep();
    advance();
    auto result = make_term(Term::Kind::kOne, "", function.offset);
    if (function.text == "one" || function.text == "random" || function.text == "with_apps") {
      if (function.text == "with_apps") result->kind = Term::Kind::kWithApps;
      if (function.text == "random") ZQ_RETURN_IF_ERROR(read_amount(*result));
      ZQ_TRY(TermPtr operand, either());
      result->operands.push_back(std::move(operand));
    } else if (function.text == "majority" || function.text == "minority") {
      result->kind = function.text == "majority" ? Term::Kind::kMajority : Term::Kind::kMinority;
      ZQ_RETURN_IF_ERROR(read_system(*result));
    } else {
      ZQ_TRY(result, place_of(function));
    }
    ZQ_RETURN_IF_ERROR(expect(")"));
    --depth_;
    return TermPtr(std::move(result));
  }

  // Parses node_of(leader(SYSTEM)), or zone_of() or region_of() of a leader or of any selector.
  Result<std::shared_ptr<Term>> place_of(const Token& function) {
    const bool leader = token_.kind == Token::Kind::kName && token_.text == "leader";
    auto result =
        make_term(function.text == "region_of" ? Term::Kind::kRegionOf : Term::Kind::kZoneOf, "", function.offset);
    if (!leader && function.text == "node_of") {
      return problem(token_.offset, "expected leader(SYSTEM) inside node_of(), but found {}", token_.describe());
    }
    if (!leader) {
      ZQ_TRY(TermPtr operand, either());
      result->operands.push_back(std::move(operand));
      return result;
    }
    auto leads = make_term(Term::Kind::kNodeOfLeader, "", function.offset);
    advance();
    ZQ_RETURN_IF_ERROR(expect("("));
    ZQ_RETURN_IF_ERROR(read_system(*leads));
    ZQ_RETURN_IF_ERROR(expect(")"));
    if (function.text == "node_of") return leads;
    result->operands.push_back(std::move(leads));
    return result;
  }

  // Reads the "2," or "30%," with which the arguments of random() begin.
  Status read_amount(Term& term) {
    const Token number = token_;
    const char* const end = number.text.data() + number.text.size();
    const auto read = std::from_chars(number.text.data(), end, term.amount, std::chars_format::fixed);
    advance();
    term.kind = Term::Kind::kRandom;
    term.is_percent = token_.is("%");
    if (term.is_percent) advance();
    const bool fits = term.is_percent ? term.amount <= 100 : std::fmod(term.amount, 1) == 0;
    if (read.ptr != end || !(term.amount > 0) || !fits) {
      return problem(number.offset,
                     "expected a number of nodes or a share of up to 100%, like random(2, all) or "
                     "random(30%, all), but found {}",
                     number.describe());
    }
    return expect(",");
  }

  Status read_system(Term& term) {
    if (token_.kind != Token::Kind::kName) {
      return problem(token_.offset, "expected the name of a system, but found {}", token_.describe());
    }
    term.name = token_.text;
    term.offset = token_.offset;
    advance();
    return {};
  }

  Status expect(std::string_view symbol) {
    if (!token_.is(symbol)) {
      return problem(token_.offset, "expected '{}', but found {}", symbol, token_.describe());
    }
    advance();
    return {};
  }

  [[nodiscard]] std::unexpected<Error> too_deep() const {
    return problem(token_.offset, "nested more than {} levels deep; use names from [select]", kDeepestSelector);
  }

  std::string_view text_;
  const Position& position_;
  std::size_t at_ = 0;
  Token token_;
  unsigned depth_ = 0;
};

}  // namespace

Result<TermPtr> parse_selector_term(std::string_view text, const Position& position) {
  return SelectorParser(text, position).parse();
}

}  // namespace zq
