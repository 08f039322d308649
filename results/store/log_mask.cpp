#include "results/store/log_mask.h"

#include <algorithm>
#include <array>

#include "agent/base/ip.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/plain_words.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

constexpr std::size_t kLongestErrorCode = 5;

bool is_beyond_ascii(char byte) { return static_cast<unsigned char>(byte) >= 0x80U; }
bool is_part_of_term(char byte) { return is_letter(byte) || is_digit(byte) || is_beyond_ascii(byte); }

// Returns the start of the text that has only letters, digits and, between those, the joiners.
std::string_view leading_term(std::string_view text, std::string_view joiners) {
  std::size_t size = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (is_part_of_term(text[i])) {
      size = i + 1;
    } else if (joiners.find(text[i]) == std::string_view::npos) {
      break;
    }
  }
  return text.substr(0, size);
}

// Returns whether the value of a field of that name tells what went wrong, rather than to whom.
bool is_field_about_failure(std::string_view name) {
  static constexpr auto kFields = std::to_array<std::string_view>(
      {"addr",    "address",  "caller", "cause",  "code",      "component", "detail",   "details", "endpoint", "err",
       "errmsg",  "errno",    "error",  "event",  "exception", "host",      "kind",     "level",   "log",      "logger",
       "message", "method",   "msg",    "op",     "path",      "peer",      "port",     "reason",  "role",     "server",
       "service", "severity", "state",  "status", "target",    "type",      "upstream", "uri",     "url"});
  const std::vector<std::string> words = words_of_name(name);
  return !words.empty() && contains(kFields, words.back());
}

// Returns where the value ends if the text follows the name of a field, as in `=x` or `": "x y"`, and otherwise 0.
std::size_t end_of_field_value(std::string_view text) {
  // PostgreSQL names a row as in `Key (name)=(x)`.
  if (text.starts_with(")=(")) return std::min(text.find(')', 1), text.size());
  const std::size_t sign = text.find_first_not_of("\\\"'");
  if (sign == std::string_view::npos || (text[sign] != '=' && (text[sign] != ':' || sign == 0))) return 0;
  const std::size_t open = text.find_first_not_of(sign == 0 ? ">\\" : ">\\ ", sign + 1);
  if (open == std::string_view::npos || text[open] == '{' || text[open] == '[') return 0;
  if (text[open] != '"' && text[open] != '\'') return std::min(text.find_first_of(" \"&),;}", open), text.size());
  std::size_t close = open;
  do {
    close = text.find(text[open], close + 1);
  } while (close != std::string_view::npos && text[close - 1] == '\\' && text[open - 1] != '\\');
  return std::min(close, text.size());
}

bool is_private_address(const IpAddress& address) {
  return std::ranges::any_of(
      std::array{"0.0.0.0/32", "10.0.0.0/8", "127.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"},
      [&](const char* range) { return IpPrefix::parse(range)->contains(address); });
}

bool is_word_of_message(std::string_view word) {
  static constexpr auto kTerms = std::to_array<std::string_view>(
      {"boto3",   "ec2",      "h2",   "http2", "ipv4",    "ipv6", "k8s", "log4j", "psycopg2", "s3",
       "sqlite3", "sqlstate", "tcp4", "tcp6",  "urllib3", "utf8", "v1",  "v2",    "v3",       "x509"});
  // The rules for letters are those of English.
  if (std::ranges::any_of(word, is_beyond_ascii)) return std::ranges::none_of(word, is_digit);
  return word.size() == 1 || reads_like_word(word) || contains(kTerms, lower_case(word));
}

// Returns whether the words around a short number make it a code or an amount, rather than an ID.
bool is_explained_number(std::string_view before, std::string_view number, std::string_view after) {
  static constexpr auto kStatuses = std::to_array<std::string_view>({"408", "429", "500", "502", "503", "504"});
  static constexpr auto kBefore =
      std::to_array<std::string_view>({"code", "errno", "error", "line", "port", "status", "statuscode"});
  static constexpr auto kAfter = std::to_array<std::string_view>(
      {"attempts", "connections", "milliseconds", "ms", "retries", "s", "sec", "seconds", "times"});
  if (number.size() > kLongestErrorCode) return false;
  const std::vector<std::string_view> words = parts_between(before, " \"(,:=[_");
  return contains(kStatuses, number) || (!words.empty() && contains(kBefore, lower_case(words.back()))) ||
         (after.starts_with(' ') && contains(kAfter, leading_term(after.substr(1), "")));
}

}  // namespace

// Masks one line, from left to right.
class LogMask::Pass {
 public:
  Pass(const LogMask& known, std::string_view line) : known_(known), line_(line) {}

  std::string run() && {
    while (at_ < line_.size()) {
      if (!is_part_of_term(line_[at_])) {
        keep(1);
      } else if (!take_mail_address() && !take_host() && !take_quantity()) {
        take_term();
      }
    }
    return std::move(masked_);
  }

 private:
  [[nodiscard]] std::string_view rest() const { return line_.substr(at_); }
  [[nodiscard]] bool is_in_value() const { return at_ < value_end_; }

  void keep(std::size_t size) {
    masked_ += line_.substr(at_, size);
    at_ += size;
  }

  // One mask stands for all parts of a time, of a token or of a field's value.
  void mask(std::size_t size) {
    const std::size_t last = masked_.find_last_not_of(is_in_value() ? " !$%*+-./:=?@^_~" : " +-./:");
    if (last != std::string::npos && masked_[last] == '#') masked_.resize(last);
    masked_ += '#';
    at_ += size;
  }

  bool take_mail_address() {
    const std::string_view user = leading_term(rest(), "%'+-._"), after = rest().substr(user.size());
    const std::string_view domain = after.starts_with('@') ? leading_term(after.substr(1), "-.") : "";
    if (domain.empty() && user.find("%40") == std::string_view::npos) return false;
    mask(user.size() + (domain.empty() || known_.names_.contains(domain) ? 0 : domain.size() + 1));
    return true;
  }

  bool take_host() {
    std::string_view host = rest().substr(0, rest().find_first_not_of("0123456789abcdefABCDEF:"));
    if (host.size() < leading_term(rest(), "").size() || !IpAddress::parse(host)) host = leading_term(rest(), "-._");
    const std::string_view after = rest().substr(host.size());
    const std::size_t colon = after.starts_with("]:") ? 1 : 0;
    const std::string_view port = after.substr(colon).starts_with(':') ? leading_term(after.substr(colon + 1), "") : "";
    const bool has_port = parse_port(port).has_value();
    if (!known_.names_.contains(host)) {
      if (const Result<IpAddress> address = IpAddress::parse(host); address && !is_private_address(*address)) {
        mask(host.size());
        return true;
      } else if (!address && !(has_port && is_name_of_server(host))) {
        return false;
      }
    }
    keep(host.size());
    note_field(host);
    if (has_port) keep(colon + 1 + port.size());
    return true;
  }

  // The place of an error in a program, such as "main.go:12", has the same form.
  static bool is_name_of_server(std::string_view host) {
    const std::size_t dot = host.rfind('.');
    return dot != std::string_view::npos && host == lower_case(host) && reads_like_word(host.substr(dot + 1));
  }

  bool take_quantity() {
    constexpr std::size_t kLongestQuantity = 12;
    const std::string_view term = leading_term(rest(), "+-._");
    if (!is_quantity(term) || is_digit(term.back()) || term.size() > kLongestQuantity) return false;
    // An ID of hexadecimal digits may end like a number of bytes or days.
    if (term.size() > kLongestErrorCode && (term.ends_with('b') || term.ends_with('d'))) return false;
    keep(term.size());
    return true;
  }

  // A token or an ID is masked as a whole, although some of its parts may look like words.
  void take_term() {
    const std::string_view term = leading_term(rest(), "+-_");
    if (!may_stay(term)) return mask(term.size());
    keep(term.size());
    note_field(term);
  }

  [[nodiscard]] bool may_stay(std::string_view term) const {
    static constexpr auto kConstants =
        std::to_array<std::string_view>({"false", "nil", "none", "null", "redacted", "true"});
    if (known_.names_.contains(term) || contains(kConstants, lower_case(term))) return true;
    if (std::ranges::all_of(term, is_digit)) {
      return term.size() == 1 || known_.ports_.contains(parse_port(term).value_or(0)) ||
             is_explained_number(line_.substr(0, at_), term, rest().substr(term.size()));
    }
    return !is_in_value() && std::ranges::all_of(parts_between(term, "+-_"), is_word_of_message);
  }

  void note_field(std::string_view name) {
    if (!is_in_value() && !is_field_about_failure(name)) value_end_ = at_ + end_of_field_value(rest());
  }

  const LogMask& known_;
  const std::string_view line_;
  std::size_t at_ = 0;
  std::size_t value_end_ = 0;  // of the field whose words are masked too
  std::string masked_;
};

LogMask::LogMask(const RecordedRun& recorded) {
  for (const NodeRecord& node : recorded.nodes) {
    // A container's node has the name of its service, and a number.
    names_.insert({node.name, node.name.substr(0, node.name.rfind('-')), node.zone});
    for (const std::string_view address : parts_between(node.addresses, ", "))
      names_.emplace(address.substr(0, address.find('/')));
  }
  for (const ConnectionGroup& group : recorded.connections.groups) {
    names_.insert({group.owner, group.program});
    ports_.insert({group.port, group.dialed_port});
    // The address of a client from outside may be that of a customer.
    if (!group.inbound) names_.insert({group.address, group.dialed_address});
  }
  for (const ListenerRecord& listener : recorded.connections.listeners) ports_.insert(listener.port);
  for (const InstanceRecord& instance : recorded.instances.all) {
    names_.insert({instance.name, instance.workload, instance.scope});
    names_.insert(instance.addresses.begin(), instance.addresses.end());
  }
  for (const VirtualAddress& service : recorded.instances.addresses) names_.insert({service.name, service.address});
  names_.erase("");
  ports_.erase(0);
}

std::string LogMask::apply(std::string_view line) const { return Pass(*this, line).run(); }

void LogMask::apply(InstanceEvent& event) const {
  if (!event.is_state() && event.trouble != InstanceTrouble::kNotPlaced) event.message = apply(event.message);
}

}  // namespace zq
