#include "controller/systems/described/system_file.h"

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "agent/toml/names.h"
#include "controller/systems/common/zone_labels.h"
#include "controller/systems/described/adapter.h"
#include "controller/systems/described/clients.h"
#include "experiments/format/cluster/request_parse.h"
#include "experiments/format/expression/toml_language.h"

namespace zq::described {
namespace {

using namespace std::chrono_literals;
using Names = std::vector<std::string>;
using Use = Reading::Use;

// Returns the entries of a table with user-defined keys, or none for a missing value.
std::span<const TomlEntry> entries_of(const TomlValue* table, TomlReport& report) {
  if (table == nullptr) return {};
  if (const auto* entries = std::get_if<TomlEntries>(&table->data)) return *entries;
  report.add(table->position, "expected a table, not {}", table->type_name());
  return {};
}

class SystemFileReader {
 public:
  SystemFileReader(SystemFile& file, TomlReport& report) : file_(file), report_(report) {}

  void read(TomlTable root) {
    SystemKind& kind = file_.kind;
    kind.name = store(std::filesystem::path(file_.path).stem());
    check_name({std::string(kind.name), {file_.path}}, NameRule::kPlain, "system file", report_);
    root.refuse("kind", "remove 'kind': the name of the file is the kind of system");
    kind.software = store(root.required_text("software", "a name and versions, like \"Acme 2.1\""));
    kind.endpoint = store(root.required_text("endpoint", "help for 'endpoint' in cluster files"));
    kind.notes = store(root.optional_text("notes", "help text"));
    read_classes(root);
    file_.has_tls = root.boolean("tls").value_or(true);
    file_.functions = root.string("functions").value_or(JqText{});
    find_headers(file_.functions.value);
    for (TomlTable& table : root.tables("ports")) {
      if (!table.has("port")) table.add_missing("port", "a TCP port");
      const auto port = static_cast<std::uint16_t>(table.integer("port", {1, 65535}).value_or(0));
      file_.ports.push_back({store(table.optional_text("role", "a role")), port});
      table.finish();
    }
    for (TomlTable& table : root.tables("option")) read_option(table);
    read_texts(root, "headers", headers_);
    if (root.lacks("query") && kind.name != kApplicationKind) root.add_missing("query", "at least one [[query]]");
    for (TomlTable& table : root.tables("query")) read_query(table);
    for (const TomlEntry& entry : entries_of(root.raw("bounds"), report_)) read_bound(entry);
    if (auto table = root.table("client")) read_client(*table);
    if (auto table = root.table("canary")) read_canary(*table);
    if (auto table = root.table("promises")) read_promises(*table);
    for (TomlTable& table : root.tables("documented")) read_documented(table);
    kind.traits.promises.documented = file_.documented;
    root.finish();
    if (lists_zones_) std::ranges::copy(kZoneNameOptions, std::back_inserter(file_.options));
    kind.options = file_.options;
    kind.ports = file_.ports;
    if (lists_members_) kind.member_queries = file_.member_queries;
    kind.liveness_queries = file_.liveness_queries;
    kind.make_adapter = make_described_adapter;
    kind.file = &file_;
  }

 private:
  std::string_view store(std::string text) { return file_.texts.emplace_back(std::move(text)); }

  // Returns the index of the key's value in `choices`, or 0.
  std::ptrdiff_t choice(TomlTable& table, const char* key, const Names& choices) {
    const auto word = table.string(key);
    if (!word || !check_choice(*word, choices, key, report_)) return 0;
    return std::ranges::find(choices, word->value) - choices.begin();
  }

  void read_classes(TomlTable& root) {
    SystemTraits& traits = file_.kind.traits;
    for (const TomlString& name : root.strings("meets")) {
      check_choice(name, general_needs(), "class of system", report_);
      traits.scheduler |= name.value == "scheduler";
      traits.masters |= name.value == "master";
      traits.coordinator |= name.value == "coordinator";
    }
    // A default would turn the quorum limit off unnoticed.
    if (root.has("meets") && !root.has("voters")) root.add_missing("voters", "all, masters or none");
    traits.voters = static_cast<Voters>(choice(root, "voters", {"none", "masters", "all"}));
  }

  void read_promises(TomlTable& table) {
    Promises& promises = file_.kind.traits.promises;
    promises.consistency =
        static_cast<Consistency>(choice(table, "consistency", {kConsistencyNames.begin(), kConsistencyNames.end()}));
    promises.watches = static_cast<Watches>(choice(table, "watches", {kWatchesNames.begin(), kWatchesNames.end()}));
    promises.locks = table.boolean("locks").value_or(false);
    promises.leases = table.boolean("leases").value_or(false);
    promises.exits_by_design = table.boolean("exits_by_design").value_or(false);
    promises.log_entries = table.integer("log_entries", {1, 1'000'000}).value_or(0);
    Names needed = promises.locks || promises.leases ? Names{"lock", "renew", "unlock"} : Names{};
    if (promises.watches != Watches::kNone) needed.emplace_back("event");
    for (const std::string& name : needed) {
      if (file_.client.builtin.empty() && !contains(file_.client.client.operations(), name))
        report_.add(table.position(), "these promises need a client program with the operation '{}'", name);
    }
    table.finish();
  }

  void read_documented(TomlTable& table) {
    if (!table.has("code")) table.add_missing("code", "an invariant, like \"writes-lost\"");
    DocumentedWeakness& weakness = file_.documented.emplace_back();
    weakness.invariant = static_cast<Invariant>(choice(table, "code", names_of(invariant_types())));
    weakness.reason = table.required_text("reason", "what the system's manual says");
    if (const auto versions = table.string("versions")) weakness.versions = read_versions(*versions, report_);
    weakness.condition.enabled = !table.has("unless");
    if (const auto name = table.string(weakness.condition.enabled ? "if" : "unless")) {
      weakness.condition.mode = name->value;
      check_mode(*name);
    }
    read_limits(table, weakness);
    table.finish();
  }

  // A limit that does not apply stays unread, and is thus refused.
  void read_limits(TomlTable& table, DocumentedWeakness& weakness) {
    if (!table.has("when")) table.add_missing("when", "a condition, like \"isolated-leader\"");
    weakness.when =
        static_cast<DocumentedWhen>(choice(table, "when", {kDocumentedWhenNames.begin(), kDocumentedWhenNames.end()}));
    if (!weakness.condition_fits()) {
      report_.add(table.value_position("when"), "this condition cannot explain '{}'; see 'zonequake help system'",
                  to_string(weakness.invariant));
    }
    if (weakness.when == DocumentedWhen::kIsolatedLeader) weakness.lag = table.duration("lag").value_or(Nanos{});
    if (type_of(weakness.invariant).of == InvariantClass::kOutage) weakness.max_time = table.duration("max_time");
    if (weakness.invariant != Invariant::kWritesLost) return;
    if (weakness.when == DocumentedWhen::kAlways && !table.has("max_writes"))
      table.add_missing("max_writes", "the number of writes that a run may lose");
    if (const auto most = table.integer("max_writes", {1, 1'000'000}))
      weakness.max_writes = static_cast<std::size_t>(*most);
  }

  void check_mode(const TomlString& name) {
    const auto option = std::ranges::find(file_.options, name.value, &Option::key);
    if (option == file_.options.end() || option->type != Option::Type::kBoolean)
      report_.add(name.position, "'{}' must be a boolean [[option]]", name.value);
  }

  void read_option(TomlTable& table) {
    Option& option = file_.options.emplace_back();
    option.key = store(read_name(table, "name", NameRule::kSignal, "option", option_names_));
    option.meaning = store(table.required_text("meaning", "help text"));
    option.type =
        static_cast<Option::Type>(choice(table, "type", {"text", "boolean", "milliseconds", "number", "port"}));
    if (const TomlValue* const value = table.raw("default")) {
      if (const auto* flag = std::get_if<bool>(&value->data)) {
        option.standard = *flag ? "true" : "false";
      } else if (const auto* number = std::get_if<std::int64_t>(&value->data)) {
        option.standard = store(std::to_string(*number));
      } else if (const auto text = table.string("default")) {
        option.standard = store(text->value);
      }
    }
    if (const auto wanted = expected_value(option.type, option.standard); !wanted.empty())
      report_.add(table.value_position("default"), "this option needs a 'default': {}", wanted);
    placeholders_.push_back(fmt::format("option:{}", option.key));
    if (!timeout_name(option).empty()) times_.push_back(timeout_name(option));
    table.finish();
  }

  // The agents report only the headers that a query names, because some, like Date, differ in every response.
  void find_headers(const std::string& text) {
    for (const std::string_view start : {"headers[\"", "headers.\""}) {
      for (auto at = text.find(start); at != std::string::npos; at = text.find(start, at)) {
        at += start.size();
        add_once(file_.response_headers, text.substr(at, text.find('"', at) - at));
      }
    }
  }

  JqText add_expression(JqText text) {
    find_headers(text.value);
    if (!text.value.empty()) file_.expressions.push_back(text);
    return text;
  }
  JqText expression(TomlTable& table, const char* key, const char* standard = "") {
    return add_expression(table.string(key).value_or(JqText{standard, table.position()}));
  }

  // Reports unknown placeholders.
  std::string with_placeholders(const std::optional<TomlString>& given, Names known) {
    if (!given) return "";
    known.insert(known.end(), placeholders_.begin(), placeholders_.end());
    check_placeholders(*given, known, report_);
    return given->value;
  }

  Names read_command(TomlTable& table, const Names& more) {
    Names command;
    for (const TomlString& word : table.strings("command")) command.push_back(with_placeholders(word, more));
    return command;
  }

  // Reads headers or variables. They may contain the password, unlike arguments, which all users of a node can see.
  void read_texts(TomlTable& table, const char* key, std::map<std::string, std::string>& all) {
    auto texts = table.table(key);
    if (!texts) return;
    for (const auto& [name, value] : texts->named_strings())
      all[name.value] = with_placeholders(value, {"user", "password"});
  }

  void read_http(TomlTable& table, Names known, HttpSpec& request) {
    if (!table.has("http")) table.add_missing("http", "a path, like \"/status\"");
    known.insert(known.end(), placeholders_.begin(), placeholders_.end());
    request.headers = headers_;
    read_http_request(table, &known, request);
    add_expression({request.json, table.value_position("json")});
  }

  void read_query(TomlTable& table) {
    const auto first_expression = std::ssize(file_.expressions);
    QuerySpec& query = file_.queries.emplace_back();
    query.name = read_name(table, "name", NameRule::kSignal, "query", query_names_);
    if (query.name == "tcp" || query.name == "write")
      report_.add(table.value_position("name"), "zonequake has a query of this name; choose another");
    query.role = table.optional_text("role", "a role, like \"master\"");
    query.every = table.duration("every").value_or(1s);
    query.timeout = table.duration("timeout").value_or(2s);
    if (std::min(query.every, query.timeout) < 50ms || std::max(query.every, query.timeout) > 1h)
      report_.add(table.position(), "'every' and 'timeout' must be between 50ms and 1h");
    query.tcp = with_placeholders(table.string("tcp"), {});
    query.command = read_command(table, table.has("endpoint") ? Names{"address", "user"} : Names{"user"});
    if (table.has("http")) read_http(table, {}, query);
    if (table.has("command")) query.endpoint = with_placeholders(table.string("endpoint"), {});
    if (table.has("command")) query.as_root = table.boolean("root").value_or(false);
    if (table.has("command")) read_texts(table, "env", query.env);
    if (int{table.has("http")} + int{!query.tcp.empty()} + int{!query.command.empty()} != 1)
      report_.add(table.position(), "a query needs exactly one of 'http', 'tcp' and 'command'");
    if (query.name != kUpdateQuery && contains(Names{"PUT", "PATCH", "DELETE"}, query.method))
      report_.add(table.value_position("method"), "only a query named \"{}\" may change the system", kUpdateQuery);
    query.when = expression(table, "when");
    read_readings(table, query);
    // The word alone counts, because {kept} and .["kept"] read it too.
    const auto uses_kept = [](const JqText& text) { return text.value.find("kept") != std::string::npos; };
    query.uses_kept = uses_kept(file_.functions) ||
                      std::any_of(file_.expressions.begin() + first_expression, file_.expressions.end(), uses_kept);
    if (table.boolean("liveness").value_or(false)) file_.liveness_queries.push_back(store(query.name));
    lists_members_ |= table.has("members");
    if (query.name != kUpdateQuery && (table.has("members") || table.has("member_id") || table.has("keep")))
      file_.member_queries.push_back(store(query.name));
    table.finish();
  }

  void read_readings(TomlTable& table, QuerySpec& query) {
    for (const auto& [key, use] : {std::pair{"version", Use::kVersion},
                                   {"process_id", Use::kProcessId},
                                   {"member_id", Use::kMemberId},
                                   {"data_bytes", Use::kDataBytes},
                                   {"members", Use::kMembers},
                                   {"contacts", Use::kContacts},
                                   {"keep", Use::kKeep}}) {
      if (const TomlValue* const value = table.raw(key)) query.readings.push_back(reading(*value, use, key));
    }
    for (const TomlEntry& entry : entries_of(table.raw("timeouts"), report_)) {
      check_name({entry.key, entry.key_position}, NameRule::kSignal, "timeout", report_);
      query.readings.push_back(reading(entry.value, Use::kTimeout, entry.key));
      times_.push_back(entry.key);
    }
    for (const TomlEntry& entry : entries_of(table.raw("modes"), report_)) {
      check_mode({entry.key, entry.key_position});
      query.readings.push_back(reading(entry.value, Use::kMode, entry.key));
    }
    const auto add_signal = [&](const std::string& name, const TomlEntry& entry) {
      if (check_choice({name, entry.key_position}, signals_of_queries(), "signal", report_))
        query.readings.push_back(reading(entry.value, Use::kSignal, name));
    };
    for (const TomlEntry& family : entries_of(table.raw("signals"), report_)) {
      const auto* const entries = std::get_if<TomlEntries>(&family.value.data);
      if (entries == nullptr || contains(family.key, '.')) {
        add_signal(family.key, family);
      } else {
        for (const TomlEntry& entry : *entries) add_signal(family.key + "." + entry.key, entry);
      }
    }
    std::ranges::stable_sort(query.readings, {}, &Reading::use);
  }

  // Reads a value that is a string, or a table with that string at `key`. `read_rest` gets such a table.
  TomlString string_or_table(const TomlValue& value, const std::string& name, const char* key,
                             const std::function<void(TomlTable&)>& read_rest) {
    if (const auto* text = std::get_if<std::string>(&value.data); text != nullptr && !text->empty())
      return {*text, value.position};
    if (!std::holds_alternative<TomlEntries>(value.data)) {
      report_.add(value.position, "'{}' must be an expression in quotes, or a table", name);
      return {};
    }
    TomlTable table(value, "'" + name + "'", report_);
    TomlString text = table.required_string(key, "an expression").value_or(TomlString{});
    read_rest(table);
    table.finish();
    return text;
  }

  Reading reading(const TomlValue& value, Use use, const std::string& name) {
    Reading parsed{.use = use, .name = name};
    parsed.value = add_expression(string_or_table(value, name, "value", [&](TomlTable& table) {
      parsed.refused = expression(table, "refused");
      parsed.timed_out = expression(table, "timed_out");
      parsed.optional = table.boolean("optional").value_or(false);
      if (use == Use::kTimeout || use == Use::kMode) parsed.per_node = table.boolean("per_node").value_or(false);
    }));
    lists_zones_ |= use == Use::kMembers && parsed.value.value.find("zone") != std::string::npos;
    return parsed;
  }

  void read_bound(const TomlEntry& entry) {
    check_name({entry.key, entry.key_position}, NameRule::kSignal, "bound", report_);
    std::string reason;
    const TomlString text = string_or_table(entry.value, entry.key, "time", [&](TomlTable& table) {
      reason = table.optional_text("reason", "why the system needs this long");
    });
    if (const auto time = text.value.empty() ? std::nullopt : read_seconds(text, entry.key, report_)) {
      for (const std::string& name : time->variables())
        check_choice({name, text.position}, times_, "timeout or earlier bound", report_);
      file_.bounds.push_back({entry.key, *time, reason});
    }
    times_.push_back(entry.key);
  }

  void read_client(TomlTable& table) {
    static const Names kOperations{"write", "read", "read_local", "cas", "delete", "clean"};
    Names of_programs = kOperations;
    of_programs.insert(of_programs.end(), {"event", "lock", "renew", "unlock"});
    ClientSpec& spec = file_.client;
    zonequake::Client& client = spec.client;
    file_.kind.write_clients = write_clients;
    spec.role = table.optional_text("role", "a role, like \"master\"");
    spec.builtin = table.optional_text("builtin", "a store of zonequake-load");
    read_texts(table, "env", spec.env);
    spec.secret_files = table.scalars("secret_files");
    for (const TomlString& server : table.strings("servers")) spec.servers.push_back(with_placeholders(server, {}));
    if (table.has("builtin")) {
      spec.endpoint = with_placeholders(table.required_string("endpoint", "its address"), {});
      for (const TomlString& name : table.strings("options")) spec.options.push_back(name.value);
      return table.finish();
    }
    for (const std::string& word : read_command(table, {})) client.add_command(word);
    if (client.command().empty()) {
      for (const std::string& name : kOperations) {
        if (auto request = table.table(name)) read_operation(*request, name);
      }
    } else if (table.has("operations")) {
      for (const TomlString& name : table.strings("operations")) {
        if (check_choice(name, of_programs, "operation", report_)) client.add_operations(name.value);
      }
    } else {
      for (const char* const name : {"write", "read"}) client.add_operations(name);
    }
    if (!contains(client.operations(), "write") || !contains(client.operations(), "read")) {
      report_.add(table.position(),
                  "a client must write and read; give it a 'command' with these operations, or "
                  "[client.write] and [client.read]");
    }
    table.finish();
  }

  void read_operation(TomlTable& table, const std::string& name) {
    ClientSpec& spec = file_.client;
    spec.client.add_operations(name);
    read_http(table, {"key", "value", "old"}, spec.requests.emplace_back());
    zonequake::Client::Template& form = *spec.client.add_templates();
    form.set_json(spec.requests.back().json);
    form.set_ok(expression(table, "ok", ".status >= 200 and .status < 300").value);
    form.set_fail(expression(table, "fail").value);
    if (name != "write" && name != "cas") form.set_missing(expression(table, "missing", ".status == 404").value);
    if (name.starts_with("read")) form.set_value(expression(table, "value", ".body").value);
    table.finish();
  }

  void read_canary(TomlTable& table) {
    CanarySpec& spec = file_.canary;
    file_.kind.make_scheduler = make_canary_client;
    file_.kind.canaries = "its system file defines the app";
    for (const auto& [key, http] :
         {std::pair{"deploy", &spec.deploy}, {"remove", &spec.remove}, {"status", &spec.status}}) {
      if (!table.has(key)) table.add_missing(key, "an HTTP request");
      auto request = table.table(key);
      if (!request) continue;
      read_http(*request, {"app"}, *http);
      if (!http->http.starts_with('/')) request->refuse("http", "a canary's 'http' must be a path below the endpoint");
      if (http == &spec.status)
        spec.result = add_expression(request->required_string("result", "an expression").value_or(JqText{}));
      request->finish();
    }
    table.finish();
  }

  SystemFile& file_;
  TomlReport& report_;
  Names placeholders_{"name", "zone", "ip", "ips", "endpoint", "host", "port", "file_dir"};
  Names times_{kPollingDelay, kTcpRtoMaxName};  // what the next bound may use
  std::map<std::string, std::string> headers_;  // of all requests
  bool lists_members_ = false, lists_zones_ = false;
  UniqueNames option_names_{"option"}, query_names_{"query"};
};

}  // namespace

bool SystemFile::has_signal(std::string_view name) const {
  return std::ranges::any_of(
      queries, [&](const QuerySpec& query) { return std::ranges::count(query.readings, name, &Reading::name) > 0; });
}

Names signals_of_queries() {
  Names names;
  for (const SignalInfo& signal : known_signals()) {
    const bool is_measured = signals::kWriteFamily.has(signal.name) || signals::kLaunchFamily.has(signal.name) ||
                             signal.name == signals::kProbeLatency || signal.name == signals::kProcessRestarts;
    if (contains(signal.labels, "system") && !is_measured) names.emplace_back(signal.name);
  }
  return names;
}

std::string timeout_name(const Option& option) {
  constexpr std::string_view kSuffix = "_ms";
  if (option.type != Option::Type::kMilliseconds || !option.key.ends_with(kSuffix)) return "";
  return std::string(option.key.substr(0, option.key.size() - kSuffix.size()));
}

Result<std::shared_ptr<const SystemFile>> parse_system_file(std::string text, const std::string& path,
                                                            bool is_of_user) {
  auto file = std::make_shared<SystemFile>();
  file->path = path;
  file->text = std::move(text);
  ZQ_TRY(const TomlValue document, parse_toml(file->text, path));
  TomlReport report(file->text);
  SystemFileReader(*file, report).read(TomlTable(document, "the system file", report));
  ZQ_RETURN_IF_ERROR(report.status());
  file->kind.traits.promises.are_of_user = is_of_user;
  return file;
}

}  // namespace zq::described
