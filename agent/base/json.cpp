#include "agent/base/json.h"

#include "agent/base/text.h"

namespace zq {
namespace {

// Returns whether the nesting exceeds kDeepestJson. The result is exact for the part of the text that is valid JSON.
bool is_too_deep(std::string_view text) {
  int depth = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char letter = text[i];
    if (letter == '"') {
      in_string = !in_string;
    } else if (in_string) {
      if (letter == '\\') ++i;
    } else if (letter == '[' || letter == '{') {
      if (++depth > kDeepestJson) return true;
    } else if (letter == ']' || letter == '}') {
      --depth;
    }
  }
  return false;
}

// JSON can hold a control character only as an escape, as DEL, or as two bytes of UTF-8 that begin with C2.
bool may_have_controls(std::string_view text) {
  constexpr std::size_t kNone = std::string_view::npos;
  for (std::size_t at = text.find('\\'); at != kNone; at = text.find('\\', at + 1)) {
    if (text.substr(at + 1, 1) != "\"") return true;  // every Kubernetes pod has escaped quotes
  }
  return text.find('\x7F') != kNone || text.find('\xC2') != kNone;
}

// Sanitises all strings and keys. The recursion is safe because the nesting depth was checked before.
void make_plain(nlohmann::json& value) {
  if (value.is_string()) {
    value = to_plain_text(value.get_ref<const std::string&>());
  } else if (value.is_array()) {
    for (nlohmann::json& element : value) make_plain(element);
  } else if (value.is_object()) {
    nlohmann::json plain = nlohmann::json::object();
    for (auto& [key, member] : value.get_ref<nlohmann::json::object_t&>()) {
      make_plain(member);
      plain[to_plain_text(key)] = std::move(member);
    }
    value = std::move(plain);
  }
}

}  // namespace

nlohmann::json parse_exact_json(std::string_view text) {
  if (is_too_deep(text)) return nlohmann::json::value_t::discarded;
  return nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
}

nlohmann::json parse_json(std::string_view text) {
  nlohmann::json value = parse_exact_json(text);
  if (may_have_controls(text)) make_plain(value);
  return value;
}

Result<nlohmann::json> parse_json_in_parts(std::string_view text, int depth,
                                           const std::function<Result<bool>(nlohmann::json&)>& take) {
  using nlohmann::json;
  if (is_too_deep(text)) return fail(ErrorCode::kInput, "its JSON is nested too deeply");
  const auto keeps = [&](int level, json::parse_event_t event, json& parsed) {
    return level != depth || event != json::parse_event_t::object_end || !take(parsed).value();
  };
  try {
    return json::parse(text, keeps);
  } catch (const std::bad_expected_access<Error>& refusal) {  // only an exception stops the library's parser
    return std::unexpected(refusal.error());
  } catch (const json::parse_error& error) {
    return fail(ErrorCode::kInput, "it is not valid JSON in UTF-8{}; save it again",
                error.byte > text.size() ? ", as it ends too early" : fmt::format(" at byte {}", error.byte));
  } catch (const json::out_of_range&) {
    return fail(ErrorCode::kInput, "it has a number that is too large");
  }
}

std::string json_line(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string json_indented(const nlohmann::json& value) {
  return value.dump(2, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace zq
