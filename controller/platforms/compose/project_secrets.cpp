#include "controller/platforms/compose/project_secrets.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>

#include "agent/base/ip.h"
#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/toml/toml_document.h"
#include "controller/platforms/compose/containers.h"
#include "controller/systems/common/json.h"
#include "experiments/format/inline_secrets.h"
#include "experiments/format/plain_words.h"
#include "results/store/redact.h"

namespace zq::compose {
namespace {

// Shorter values occur by chance in other text. The more is known about a value, the shorter it may be.
constexpr std::size_t kShortestOddPassword = 4, kShortestSecretValue = 6, kShortestSecretPart = 8;
// They separate the parts of URLs, DSNs, options and JSON.
constexpr std::string_view kSeparatorsOfParts = " \t\r\n\"#&'(),:;=?@[]{}";

using ProjectVariables = std::multimap<std::string, std::string>;

std::string text_of_regular_file(const std::string& file) {
  std::error_code missing;  // reading a pipe or a device may never end
  return std::filesystem::is_regular_file(file, missing) ? read_file(file, kMostTextMib).value_or("") : "";
}

// The model has the values that services get as variables. This adds those that it has without their names, as in a
// command. Such a value is taken as it is written, and the parts around a "${NAME}" in it are still found.
void add_variables_of_file(std::string_view text, ProjectVariables& variables) {
  while (!text.empty()) {
    std::size_t end = std::min(text.find('\n'), text.size());
    const std::size_t sign = text.substr(0, end).find_first_of("=:#");
    if (sign != std::string_view::npos && text[sign] != '#') {
      std::string_view value = trim(text.substr(sign + 1, end - sign - 1));
      if (value.starts_with('"') || value.starts_with('\'')) {
        const auto open = static_cast<std::size_t>(value.data() - text.data());
        for (end = open + 1; end < text.size() && text[end] != text[open];) end += text[end] == '\\' ? 2U : 1U;
        value = text.substr(open + 1, end - open - 1);
      } else {
        value = value.substr(0, value.find(" #"));
      }
      variables.emplace(trim(text.substr(0, sign)), value);
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
}

void add_variables_of_model(const nlohmann::json& members, ProjectVariables& variables) {
  for (const auto& member : members.items()) {
    if (!member.value().is_string()) continue;
    std::string value = member.value().get<std::string>();
    replace_all(value, "$$", "$");  // the model escapes it
    variables.emplace(member.key(), std::move(value));
  }
}

// Only an option's name shows that an argument is a secret. A script may be one argument.
void add_options_of_command(const nlohmann::json& command, ProjectVariables& variables) {
  std::string line;
  for (const nlohmann::json& argument : command) line += text_at(argument, {}) + " ";
  const std::vector<std::string_view> words = parts_between(line, " \t\n\"'");
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view name = words[i].substr(0, words[i].find('='));
    if (!name.starts_with("--") || !suggests_secret(name)) continue;
    const bool has_own_value = name.size() + 1 < words[i].size();
    const std::string_view value = has_own_value          ? words[i].substr(name.size() + 1)
                                   : i + 1 < words.size() ? words[i + 1]
                                                          : "";
    if (!value.starts_with('-') && !value.starts_with('$')) variables.emplace(name, value);
  }
}

std::set<std::string, std::less<>> names_in_project(const nlohmann::json& model) {
  std::set<std::string, std::less<>> names{"localhost", "password", "secret"};
  const auto add = [&](const std::string& name) {
    for (const std::string_view separators : {"/:@", "/:@-_."}) {
      for (const std::string_view part : parts_between(name, separators)) names.emplace(part);
    }
  };
  add(text_at(model, {"name"}));
  for (const auto& service : members_at(model, {"services"}).items()) {
    add(service.key());
    for (const char* const key : {"image", "hostname", "container_name"}) add(text_at(service.value(), {key}));
    for (const nlohmann::json& network : members_at(service.value(), {"networks"})) {
      const nlohmann::json* const aliases = json_at(network, {"aliases"});
      if (aliases == nullptr) continue;
      for (const nlohmann::json& alias : *aliases) add(text_at(alias, {}));
    }
  }
  return names;
}

// A number of six digits or more may be a PIN or an account, unless it is round like a timeout.
bool is_harmless_number(std::string_view text) {
  const auto digits = static_cast<std::size_t>(std::ranges::count_if(text, is_digit));
  return is_quantity(text) && (digits < kShortestSecretValue ||
                               (digits <= kShortestSecretPart + 2 && (text.ends_with("00") || !is_digit(text.back()))));
}

bool is_dns_name(std::string_view text) {
  const std::vector<std::string_view> labels = parts_between(text, ".");
  return labels.size() > 1 && text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == text.npos &&
         is_plain_value(labels.back()) && is_letter(labels.back().front()) &&
         (labels.size() > 2 || is_plain_value(labels.front(), WordForm::kNumbered));
}

// Returns the hosts and ports of a URL, as in "a:1,b:2".
std::string_view servers_of_url(std::string_view url) {
  url.remove_prefix(url.find("://") + 3);
  url = url.substr(0, url.find('?'));
  url.remove_prefix(url.rfind('@') + 1);
  return url.substr(0, url.find_first_of("/; "));
}

// People leave any character unescaped in a login, so it ends only at the last '@'. A query may have one too.
std::string_view password_of_url(std::string_view url) {
  url.remove_prefix(url.find("://") + 3);
  const std::size_t colon = url.find(':'), at = url.rfind('@');
  if (at == std::string_view::npos || colon >= at) return {};
  const std::string_view password = url.substr(colon + 1, at - colon - 1);
  const std::size_t path = password.find_first_of("/?");
  const bool is_port = path != std::string_view::npos && parse_port(password.substr(0, path));
  return is_port && password.find('=') != std::string_view::npos ? std::string_view() : password;
}

class ProjectSecrets {
 public:
  explicit ProjectSecrets(const nlohmann::json& model) : names_(names_in_project(model)) {}

  // Adds what stands after "password=" and the like.
  void add_named_in(std::string_view text) {
    for (const InlineSecret& secret : find_inline_secrets(text)) {
      add_password(secret.value);
      // A DSN may separate its settings without a space.
      add_password(secret.value.substr(0, secret.value.find(';')));
      if (secret.is_in_url) add_password(without_url_escapes(secret.value));
    }
  }

  void add_variable(std::string_view name, std::string_view value) {
    value = trim(value);
    add_named_in(value);
    const bool is_url = value.find("://") != std::string_view::npos;
    const std::vector<std::string_view> parts = parts_between(value, kSeparatorsOfParts);
    const bool has_host = std::ranges::any_of(parts, [&](std::string_view part) { return is_host(part); });
    for (const std::string_view url : parts_between(value, " \t\n,;")) {  // a value may be a list of URLs
      if (url.find("://") != std::string_view::npos) add_password(password_of_url(url));
    }
    // As in "shop:PASSWORD@tcp(db:3306)/shop".
    if (const std::size_t colon = value.find(':'), at = value.rfind('@');
        !is_url && has_host && at != std::string_view::npos && colon < value.find('@'))
      add_password(value.substr(colon + 1, at - colon - 1));

    const bool is_server = has_host && (parse_port(parts.back()) || IpAddress::parse(value));
    const bool is_compound =
        is_url || (!is_secret_name(name) && (is_server || is_path(value) || (has_host && !suggests_secret(name))));
    if (!is_compound && suggests_secret(name)) {
      add_password(value);
    } else if (!is_compound && value.size() >= kShortestSecretValue && !is_readable(value, form_of_name(name))) {
      found.emplace(value);
    }
    // A program may print only a part, such as what follows "base64:".
    std::vector<std::string_view> open = parts_between(is_url ? servers_of_url(value) : "", ",:");
    const std::string_view start = value.substr(0, value.find("://"));
    if (is_url) open.push_back(start.substr(start.rfind(':') + 1));  // a scheme such as "postgresql+psycopg2"
    for (const std::string_view part : parts) {
      for (const std::string_view piece : parts_between(part, is_compound ? "/" : "")) {
        if (piece.size() < kShortestSecretPart || piece == value || contains(open, piece) ||
            is_readable(piece, WordForm::kNumbered) || is_folder(value))
          continue;
        found.emplace(piece);
        if (is_url) found.insert(without_url_escapes(piece));
      }
    }
  }

  std::set<std::string> found;

 private:
  // Hosts, users and databases are often numbered.
  static WordForm form_of_name(std::string_view name) {
    static constexpr auto kOfNames =
        std::to_array<std::string_view>({"database", "db", "host", "hostname", "name", "node", "user", "username"});
    const std::vector<std::string> words = words_of_name(name);
    return !words.empty() && contains(kOfNames, words.back()) ? WordForm::kNumbered : WordForm::kLetters;
  }

  static bool is_folder(std::string_view value) {
    std::error_code missing;
    return value.starts_with('/') && std::filesystem::is_directory(value, missing);
  }

  // Base64 may begin with a slash too.
  static bool is_path(std::string_view value) {
    const std::vector<std::string_view> steps = parts_between(value, "/");
    return is_folder(value) || ((value.starts_with('/') || value.starts_with("./")) && !steps.empty() &&
                                steps.front() == lower_case(steps.front()) && is_plain_value(steps.front()) &&
                                value.find_first_of("+=") == std::string_view::npos);
  }

  [[nodiscard]] bool is_host(std::string_view text) const {
    // The first two are among the names only to keep those words readable.
    return text != "password" && text != "secret" &&
           (names_.contains(text) || IpAddress::parse(text.substr(0, text.find('/'))) || is_dns_name(text));
  }

  [[nodiscard]] bool is_readable(std::string_view text, WordForm form) const {
    const std::optional<HostPort> server = split_host_port(text);
    return names_.contains(text) || is_host(text) || is_harmless_number(text) || is_plain_value(text, form) ||
           (server && is_plain_value(server->host, WordForm::kNumbered));
  }

  // A value that is known to be a password is redacted even if it is a word.
  void add_password(std::string_view value) {
    const bool is_short = value.size() < (is_plain_value(value) ? kShortestSecretValue : kShortestOddPassword);
    const bool is_number = is_quantity(value) && value.size() < kShortestSecretValue;
    if (!is_short && !is_number && !names_.contains(value) && !is_folder(value)) found.emplace(value);
  }

  const std::set<std::string, std::less<>> names_;
};

}  // namespace

std::set<std::string> secrets_of(const nlohmann::json& model, const std::vector<std::string>& variable_files) {
  ProjectSecrets secrets(model);
  ProjectVariables variables;
  for (const nlohmann::json& service : members_at(model, {"services"})) {
    add_variables_of_model(members_at(service, {"environment"}), variables);
    add_variables_of_model(members_at(service, {"build", "args"}), variables);
    for (const char* const key : {"entrypoint", "command"})
      add_options_of_command(json_list(service, {key}), variables);
  }
  for (const std::string& file : variable_files) add_variables_of_file(text_of_regular_file(file), variables);
  for (const nlohmann::json& secret : members_at(model, {"secrets"})) {
    const char* const value = std::getenv(text_at(secret, {"environment"}).c_str());
    variables.emplace("secret", value != nullptr ? value : text_of_regular_file(text_at(secret, {"file"})));
  }
  std::string printed = json_indented(members_at(model, {"services"})) + json_indented(members_at(model, {"configs"}));
  replace_all(printed, "$$", "$");
  secrets.add_named_in(printed);
  // The model may have these values without their names, as in "shop:${DB_PASSWORD}@db".
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable = *entry;
    const std::size_t sign = variable.find('=');
    const std::string value(variable.substr(sign + 1));
    secrets.add_named_in(variable);
    if (value.size() >= kShortestSecretValue && printed.find(value) != std::string::npos)
      variables.emplace(variable.substr(0, sign), value);
  }
  for (const auto& [name, value] : variables) secrets.add_variable(name, value);
  return std::move(secrets.found);
}

std::map<std::string, std::string> variables_by_value(const std::string& variable_file) {
  ProjectVariables variables;
  add_variables_of_file(text_of_regular_file(variable_file), variables);
  std::map<std::string, std::string> names;
  for (const auto& [name, value] : variables) {
    const std::string plain(parts_between(name, " \t").empty() ? ""
                                                               : parts_between(name, " \t").back());  // "export NAME"
    if (!plain.empty() && std::getenv(plain.c_str()) == nullptr) names.emplace(value, plain);  // the environment wins
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable = *entry;
    const std::size_t sign = variable.find('=');
    names.emplace(variable.substr(sign + 1), variable.substr(0, sign));
  }
  return names;
}

std::string without_values_of(const std::vector<std::string>& variable_files, std::string_view error) {
  std::set<std::string> values;
  for (const std::string& file : variable_files) {
    const std::string text = text_of_regular_file(file);
    for (const std::string_view line : lines_of(text)) {
      // A line that has no name is a part of a value, such as a key.
      const std::size_t name =
          line.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.- ");
      const bool has_name = name != line.npos && line[name] == '=';
      const std::string_view value = trim(has_name ? line.substr(name + 1) : line.substr(0, line.find('=')));
      for (const std::string_view part : parts_between(value, "\"'")) {
        const bool is_short_word = part.size() < kShortestSecretValue && is_plain_value(part);
        if (part.size() >= kShortestOddPassword && !is_short_word) values.emplace(part);
      }
    }
  }
  return replace_secrets(error, values, kRedacted);
}

}  // namespace zq::compose
