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
  return has_placeholder(request.http + request.body, name) || has_variable(request.json, name) ||
         std::ranges::any_of(request.form, is_in_field);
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
  StepReader(ServiceSpec& service, TomlReport& report)
      : service_(service), report_(report), values_(names_of(service.secrets)) {
    values_.emplace_back(kUniqueName);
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

  // A response must not choose where requests go, so only the path and the query may have its values.
  void check_url(const TomlString& url) {
    const std::size_t host = url.value.find("//");
    std::string server = url.value.substr(0, host == url.value.npos ? 0 : url.value.find('/', host + 2));
    if (!service_.from_controller) server = expand_template(server, {{"ip", "10.0.0.1"}, {"name", "node"}});
    if (server.find('{') != server.npos) {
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
    const TomlString url{step.http, table.value_position("http")};
    if (check_placeholders(url, placeholders(), report_)) check_url(url);
    check_placeholders({step.body, table.value_position("body")}, values_, report_);
    for (const auto& [name, value] : step.headers)
      check_placeholders({value, table.value_position("headers")}, values_, report_);
    if (!step.json.empty()) step.json = program_of({step.json, table.value_position("json")});
    step.timeout = read_time(table, "timeout").value_or(timeout);
    if (table.has("body") || table.has("json"))
      return table.refuse("form", "a request has one of 'body', 'json' and 'form'");
    std::optional<TomlTable> form = table.table("form");
    if (!form) return;
    if (step.method.empty()) step.method = "POST";
    for (const auto& [name, value] : form->named_strings()) {
      check_placeholders(value, values_, report_);
      step.form[name.value] = value.value;
    }
  }

  void read_stream_step(TomlTable& table, StepSpec& step) {
    step.kind = StepKind::kMessage;
    step.timeout = read_time(table, "timeout").value_or(service_.timeout);
    if (std::optional<TomlString> url = table.string("stream")) {
      if (stream_ || !step.once)
        report_.add(url->position, "a service has one 'stream', which each session opens once");
      stream_ = step.kind = url->value.starts_with("ws") ? StepKind::kWebSocket : StepKind::kEvents;
      const bool is_known = check_placeholders(*url, placeholders(), report_);
      if (step.kind == StepKind::kWebSocket) url->value.replace(0, 2, "http");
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
      const bool is_of_its_kind =
          contains(step.once ? session_values_ : own_values_, name.value) && name.value != kUniqueName;
      if (contains(placeholders(), name.value) && !is_of_its_kind)
        report_.add(name.position, "there is already a value '{}'; choose another name", name.value);
      step.keep[name.value] = program_of(expression);
    }
    for (const auto& [name, expression] : step.keep) {
      add_once(values_, name);
      add_once(step.once ? session_values_ : own_values_, name);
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
  TomlReport& report_;
  std::vector<std::string> values_;                   // those that the next step may use
  std::vector<std::string> own_values_{kUniqueName};  // those of them that each journey has of its own
  std::vector<std::string> session_values_;           // those that the steps with `once` keep
  UniqueNames names_{"step"};
  std::optional<StepKind> stream_;
};

}  // namespace

void read_steps(TomlTable& service_table, ServiceSpec& service) {
  StepReader reader(service, service_table.report());
  for (TomlTable& table : service_table.tables("step")) reader.read(table);
  if (service.steps.empty() || service.steps.back().once) {
    service_table.report().add(service_table.key_position("step"),
                               "the journey is empty; add a step without 'once' or 'stream'");
    return;
  }
  const auto first =
      std::ranges::find_if(service.steps, [](const StepSpec& step) { return !step.once && !step.http.empty(); });
  const std::string& url = (first == service.steps.end() ? service.steps.front() : *first).http;
  service.http = url.substr(0, url.find('/', url.find("//") + 2)) + "/";
}

}  // namespace zq
