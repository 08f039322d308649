#include "experiments/format/cluster/step_parse.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "experiments/format/cluster/request_parse.h"

namespace zq {
namespace {

using StepKind = StepSpec::Kind;

constexpr const char* kUniqueName = "unique";

bool has_placeholder(const std::string& text, const std::string& name) {
  return text.find("{" + name + "}") != text.npos;
}

bool has_variable(const std::string& expression, const std::string& name) {
  for (std::size_t at = 0; (at = expression.find("$" + name, at)) != expression.npos;) {
    at += name.size() + 1;
    if (!is_letter(expression[at]) && !is_digit(expression[at]) && expression[at] != '_') return true;
  }
  return false;
}

// Returns whether the URL or the body has the value.
bool has_value(const StepSpec& request, const std::string& name) {
  const auto is_in_field = [&](const auto& field) { return has_placeholder(field.second, name); };
  const auto is_in_part = [&](const PartSpec& part) { return has_placeholder(part.content + part.file_name, name); };
  return has_placeholder(request.http + request.body, name) || has_variable(request.json, name) ||
         std::ranges::any_of(request.form, is_in_field) || std::ranges::any_of(request.parts, is_in_part);
}

bool has_value_in_header(const StepSpec& request, const std::string& name) {
  return std::ranges::any_of(request.headers, [&](const auto& header) { return has_placeholder(header.second, name); });
}

// Returns whether the value can decide what the read-back finds. One that only a header has is a credential.
bool finds_by(const StepSpec& write, const std::string& name) {
  const StepSpec& read = write.read_back.front();
  return has_value(read, name) || has_placeholder(read.contains, name) || has_variable(write.found, name);
}

class StepReader {
 public:
  StepReader(ServiceSpec& service, const std::filesystem::path& folder, TomlReport& report)
      : service_(service), folder_(folder), report_(report), values_(names_of(service.secrets)) {
    values_.emplace_back(kUniqueName);
    if (!service.accounts.empty()) values_.insert(values_.end(), {"user", "password"});
  }

  void read(TomlTable& table) {
    StepSpec step;
    step.name = table.has("name") ? read_name(table, "name", NameRule::kWord, "step", names_)
                                  : std::to_string(service_.steps.size() + 1);
    step.once = table.boolean("once").value_or(table.has("stream"));
    if (step.once && !service_.steps.empty() && !service_.steps.back().once)
      report_.add(table.position(), "a step with 'once' or 'stream' must come before those of the journey");
    if (table.has("http")) {
      read_request(table, step, service_.timeout);
      step.status = table.integer("status", {100, 599}).value_or(0);
    } else {
      read_stream_step(table, step);
    }
    step.contains = read_text(table, "contains");
    step.expect = read_expression(table, "expect");
    step.wrong = read_expression(table, "wrong");
    if (step.kind == StepKind::kHttp) step.within = read_time(table, "within").value_or(Nanos{});
    step.refused = read_expression(table, "refused");
    read_kept_values(table, step);
    read_write(table, step);
    table.finish();
    service_.steps.push_back(std::move(step));
  }

 private:
  std::optional<Nanos> read_time(TomlTable& table, std::string_view key) {
    return read_bounded_time(table, key, kShortestTimeout);
  }

  std::string read_text(TomlTable& table, std::string_view key) {
    const std::optional<TomlString> text = table.string(key);
    if (text) check_placeholders(*text, values_, report_);
    return text ? text->value : "";
  }

  std::string program_of(const TomlString& expression) {
    std::string program;
    for (const std::string& name : values_) {
      if (has_variable(expression.value, name)) program += fmt::format(".values[\"{0}\"] as ${0} | ", name);
    }
    program += expression.value;
    service_.expressions.emplace(program, expression.position);
    return program;
  }

  std::string read_expression(TomlTable& table, std::string_view key) {
    const std::optional<TomlString> expression = table.string(key);
    return expression ? program_of(*expression) : "";
  }

  // A value of the user may have the same name.
  [[nodiscard]] std::string with_base(const std::string& text) const {
    if (service_.base.empty() || contains(values_, "base")) return text;
    return expand_template(text, {{"base", service_.base}}, TemplatePass::kPartial);
  }

  [[nodiscard]] std::string whole_url(const std::string& url) const {
    return url.starts_with('/') ? service_.base + url : with_base(url);
  }

  // A response must not choose where requests go, so only the path and the query may have its values.
  void check_url(const TomlString& url) {
    const std::size_t host = url.value.find("//");
    std::string server = url.value.substr(0, host == url.value.npos ? 0 : url.value.find('/', host + 2));
    if (!service_.from_controller) server = expand_template(server, {{"ip", "10.0.0.1"}, {"name", "node"}});
    if (url.value.starts_with('/') || url.value.starts_with('{') || url.value.starts_with('$')) {
      report_.add(url.position,
                  "this URL lacks its server; write its path alone, and give the service a `base` like "
                  "\"http://web:3000\", which --base replaces");
    } else if (server.find('{') != server.npos) {
      report_.add(url.position,
                  "a value may stand only in the path or the query of a URL, after the '/' that follows the host");
    } else if (!is_http_url(server) || url.value.find(' ') != url.value.npos) {
      report_.add(url.position, "'{}' is not a URL; expected one like http://shop.internal/orders", url.value);
    }
  }

  [[nodiscard]] std::vector<std::string> placeholders() const {
    std::vector<std::string> known = values_;
    if (!service_.from_controller) known.insert(known.end(), {"ip", "name"});
    return known;
  }

  void read_request(TomlTable& table, StepSpec& step, Nanos timeout) {
    step.headers = service_.headers;
    read_http_request(table, nullptr, step);
    step.http = whole_url(step.http);
    for (auto& [name, value] : step.headers) value = with_base(value);
    const TomlString url{step.http, table.value_position("http")};
    if (check_placeholders(url, placeholders(), report_)) check_url(url);
    check_placeholders({step.body, table.value_position("body")}, values_, report_);
    for (const auto& [name, value] : step.headers)
      check_placeholders({value, table.value_position("headers")}, values_, report_);
    if (!step.json.empty()) step.json = program_of({step.json, table.value_position("json")});
    step.timeout = read_time(table, "timeout").value_or(timeout);
    bool has_body = table.has("body") || table.has("json");
    for (const std::string_view key : {"form", "multipart"}) {
      if (has_body) table.refuse(key, "a request has one of 'body', 'json', 'form' and 'multipart'");
      std::optional<TomlTable> fields = has_body ? std::nullopt : table.table(key);
      if (!fields) continue;
      has_body = true;
      if (step.method.empty()) step.method = "POST";
      if (key == "multipart") read_parts(*fields, std::get<TomlEntries>(table.raw(key)->data), step);
      if (key == "form") read_form(*fields, step);
    }
  }

  void read_form(TomlTable& form, StepSpec& step) {
    for (auto [name, value] : form.named_strings()) {
      value.value = with_base(value.value);
      check_placeholders(value, values_, report_);
      step.form[name.value] = value.value;
    }
  }

  // Their order is that of the file, as S3 ignores the fields after the upload.
  void read_parts(TomlTable& parts, const TomlEntries& entries, StepSpec& step) {
    for (const TomlEntry& entry : entries) {
      PartSpec& part = step.parts.emplace_back(entry.key);
      if (std::holds_alternative<TomlEntries>(entry.value.data)) {
        TomlTable upload = parts.table(entry.key).value();
        part.path = upload.optional_text("file", "the path of a file");
        if (upload.has("file")) upload.refuse("text", "a part has either 'file' or 'text'");
        if (!upload.has("file")) part.content = read_text(upload, "text");
        part.file_name = read_text(upload, "name");
        part.type = upload.optional_text("type", "a type like \"image/png\"");
        upload.finish();
      } else if (part.content = read_text(parts, entry.key); part.content.starts_with('@')) {
        part.path = std::exchange(part.content, {}).substr(1);
      }
      if (part.path.empty()) continue;
      if (part.file_name.empty()) part.file_name = std::filesystem::path(part.path).filename();
      part.path = folder_ / part.path;
    }
    if (service_.access.auth == AccessSpec::kSignedForS3)
      report_.add(parts.position(), "'multipart' cannot be signed; upload to S3 with method = \"PUT\" and a 'body'");
  }

  void read_stream_step(TomlTable& table, StepSpec& step) {
    step.kind = StepKind::kMessage;
    step.timeout = read_time(table, "timeout").value_or(service_.timeout);
    if (std::optional<TomlString> url = table.string("stream")) {
      if (stream_ || !step.once)
        report_.add(url->position, "a service has one 'stream', which each session opens once");
      // "ws:/live" is a WebSocket at the service's base.
      const bool is_relative = url->value.starts_with("ws:/") && !url->value.starts_with("ws://");
      stream_ = step.kind = url->value.starts_with("ws") ? StepKind::kWebSocket : StepKind::kEvents;
      url->value = whole_url(url->value.substr(is_relative ? 3 : 0));
      const bool is_known = check_placeholders(*url, placeholders(), report_);
      if (url->value.starts_with("ws")) url->value.replace(0, 2, "http");
      if (is_known) check_url(*url);
      step.http = url->value;
      step.headers = service_.headers;
      read_headers(table, nullptr, step);
      for (const auto& [name, value] : step.headers)
        check_placeholders({value, table.value_position("headers")}, values_, report_);
    } else if (!stream_ || (!table.has("send") && !table.has("contains") && !table.has("expect"))) {
      table.add_missing("http", "a URL; or 'stream', after which a step may only send or expect a message");
    }
    if (stream_ == StepKind::kEvents)
      return table.refuse("send", "cannot send on server-sent events; use a step with 'http', or a ws:// URL");
    step.send = read_text(table, "send");
  }

  void read_kept_values(TomlTable& table, StepSpec& step) {
    std::optional<TomlTable> keep = table.table("keep");
    if (!keep) return;
    for (const auto& [name, expression] : keep->named_strings()) {
      check_name(name, NameRule::kSignal, "value", report_);
      // A step may renew a value, as a login does with the token of its form.
      const bool is_kept = contains(session_values_, name.value) || contains(own_values_, name.value);
      if (contains(placeholders(), name.value) && (!is_kept || name.value == kUniqueName))
        report_.add(name.position, "there is already a value '{}'; choose another name", name.value);
      step.keep[name.value] = program_of(expression);
    }
    for (const auto& [name, expression] : step.keep) {
      add_once(values_, name);
      add_once(step.once || contains(session_values_, name) ? session_values_ : own_values_, name);
    }
  }

  void read_write(TomlTable& table, StepSpec& step) {
    for (const TomlString& name : table.strings("unique")) {
      if (!step.keep.contains(name.value))
        report_.add(name.position, "this step keeps no value '{}'{}", name.value,
                    nearest_hint(name.value, names_of(step.keep), "it keeps"));
      step.unique.push_back(name.value);
    }
    if (std::optional<TomlTable> read = table.table("read_back")) read_read_back(*read, step);
    if (std::optional<TomlTable> remove = table.table("remove")) read_remove(*remove, step);
    for (const char* const key : {"refused", "remove"}) {
      if (table.has(key) && !table.has("read_back"))
        report_.add(table.key_position(key), "'{}' needs a 'read_back'", key);
    }
    if ((!step.read_back.empty() || !step.unique.empty()) && (step.once || step.within > Nanos{}))
      report_.add(
          table.position(),
          "a step with 'read_back' or 'unique' writes once in each journey, so it has neither 'once' nor 'within'");
    if (!step.refused.empty() && step.needs_response)
      report_.add(table.key_position("refused"),
                  "a refused write keeps no values, so its 'read_back' must find it by {{unique}}");
  }

  StepSpec read_part(TomlTable& table) {
    StepSpec part;
    if (!table.has("http")) table.add_missing("http", "a URL");
    if (table.has("http")) read_request(table, part, std::max(kTimeoutOfReadBack, service_.timeout));
    return part;
  }

  void read_read_back(TomlTable& table, StepSpec& step) {
    StepSpec& read = step.read_back.emplace_back(read_part(table));
    read.contains = read_text(table, "contains");
    read.wrong = read_expression(table, "wrong");
    step.found = read_expression(table, "found");
    table.finish();
    for (const std::string& name : own_values_) {
      if (finds_by(step, name)) step.identity.push_back(name);
      step.needs_response |= step.keep.contains(name) && (finds_by(step, name) || has_value_in_header(read, name));
    }
    if (step.identity.empty() && !read.http.empty())
      report_.add(table.position(),
                  "'read_back' must find the write by {{unique}}, or by a value that the journey keeps");
  }

  void read_remove(TomlTable& table, StepSpec& step) {
    StepSpec& remove = step.remove.emplace_back(read_part(table));
    table.finish();
    for (const std::string& name : own_values_) {
      if (has_value(remove, name) || has_value_in_header(remove, name)) remove.identity.push_back(name);
    }
    if (remove.identity.empty() && !remove.http.empty())
      report_.add(table.position(), "'remove' must name the write by {{unique}}, or by a value that the journey keeps");
  }

  ServiceSpec& service_;
  const std::filesystem::path& folder_;
  TomlReport& report_;
  std::vector<std::string> values_;                   // those that the next step may use
  std::vector<std::string> own_values_{kUniqueName};  // those of them that each journey has of its own
  std::vector<std::string> session_values_;           // those that the steps with `once` keep
  UniqueNames names_{"step"};
  std::optional<StepKind> stream_;
};

}  // namespace

void read_steps(TomlTable& service_table, const std::filesystem::path& folder, ServiceSpec& service) {
  StepReader reader(service, folder, service_table.report());
  for (TomlTable& table : service_table.tables("step")) reader.read(table);
  if (service.steps.empty() || service.steps.back().once) {
    service_table.report().add(service_table.key_position("step"),
                               "the journey is empty; add a step without 'once' or 'stream'");
    return;
  }
  service.http = server_of_journey(service.steps);
}

std::string server_of_url(const std::string& url) {
  return url.substr(0, url.find_first_of("/?#", url.find("//") + 2));
}

std::string server_of_journey(const std::vector<StepSpec>& steps) {
  const auto first = std::ranges::find_if(steps, [](const StepSpec& step) { return !step.once && !step.http.empty(); });
  return server_of_url((first == steps.end() ? steps.front() : *first).http) + "/";
}

}  // namespace zq
