// Parses and validates game day files.
#include "experiments/format/gameday/gameday_parse.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/notice_parse.h"
#include "experiments/format/expression/toml_language.h"
#include "experiments/format/file_secrets.h"
#include "experiments/format/gameday/timezone.h"

namespace zq {
namespace {

using std::chrono::minutes;

constexpr minutes kWholeDay = std::chrono::hours(24);

// The order is that of std::chrono::weekday's numbers.
const std::vector<std::string> kDays{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};

// Parses the whole text with strptime(3). Returns nothing if it does not match exactly.
std::optional<std::tm> parse_moment(const std::string& text, const char* format) {
  std::tm parts{};
  const char* const end = ::strptime(text.c_str(), format, &parts);
  return end != nullptr && *end == '\0' ? std::optional(parts) : std::nullopt;
}

class GameDayReader {
 public:
  GameDayReader(GameDay& day, TomlReport& report)
      : day_(day), folder_(std::filesystem::path(day.path).parent_path()), report_(report) {}

  void read(TomlTable root) {
    day_.title = root.required_text("title", "a display name, like \"Autumn game day\"");
    day_.cluster = root.required_text("cluster", "a path relative to this file, or the name of a built-in cluster");
    read_timezone(root);
    for (const TomlString& owner : root.strings("owners")) day_.owners.push_back(owner.value);
    if (const auto schedule = root.string("schedule")) day_.schedule = schedule->value;
    if (const auto missed = root.string("missed")) {
      check_choice(*missed, {"skip", "run"}, "'missed'", report_);
      if (missed->value == "run") day_.missed = MissedStart::kRun;
    }
    if (const auto interrupted = root.string("interrupted")) {
      check_choice(*interrupted, {"stop", "continue"}, "'interrupted'", report_);
      if (interrupted->value == "continue") day_.interrupted = AfterInterruption::kContinue;
    }
    for (TomlTable& table : root.tables("allowed")) day_.allowed.push_back(read_window(table));
    for (TomlTable& table : root.tables("blocked")) day_.blocked.push_back(read_window(table));
    for (TomlTable& table : root.tables("guard")) day_.guards.push_back(read_guard(table));
    for (TomlTable& table : root.tables("experiment")) {
      day_.experiments.push_back(read_experiment(table));
    }
    if (root.lacks("experiment")) {
      report_.add(root.position(), "the game day has no [[experiment]]; expected at least one");
    }
    day_.notices = read_notices(root, folder_, /*of_game_day=*/true);
    root.finish();
  }

 private:
  void read_timezone(TomlTable& root) {
    const auto name = root.string("timezone");
    day_.timezone = name ? name->value : machine_timezone();
    if (!name) return;
    if (const Status known = check_timezone(name->value); !known) {
      report_.add(name->position, "{}", known.error().message);
    }
  }

  // Reads a date or a time, quoted or as a TOML literal. `example` appears in the error message.
  std::optional<TomlString> read_moment(TomlTable& table, std::string_view key, std::string_view example) {
    const TomlValue* const value = table.raw(key);
    if (value == nullptr) return std::nullopt;
    const auto* const moment = std::get_if<TomlDateTime>(&value->data);
    if (moment == nullptr) return table.string(key);
    if (!moment->text.empty()) return TomlString{moment->text, value->position};
    report_.add(value->position, "'{}' has a date and a time; expected only one like {}", key, example);
    return std::nullopt;
  }

  std::optional<std::chrono::year_month_day> read_date(TomlTable& table, std::string_view key) {
    constexpr std::string_view kExample = "2027-01-06";
    const auto text = read_moment(table, key, kExample);
    if (!text) return std::nullopt;
    if (const auto parts = parse_moment(text->value, "%Y-%m-%d")) {
      const std::chrono::year_month_day date{std::chrono::year(parts->tm_year + 1900),
                                             std::chrono::month(static_cast<unsigned>(parts->tm_mon + 1)),
                                             std::chrono::day(static_cast<unsigned>(parts->tm_mday))};
      if (date.ok()) return date;
    }
    report_.add(text->position, "'{}': '{}' is not a date; expected one like {}", key, text->value, kExample);
    return std::nullopt;
  }

  std::optional<minutes> read_time(TomlTable& table, std::string_view key) {
    constexpr std::string_view kExample = "09:30";
    const auto text = read_moment(table, key, kExample);
    if (!text) return std::nullopt;
    if (key == "to" && text->value == "24:00") return kWholeDay;
    if (const auto parts = parse_moment(text->value, "%H:%M")) {
      return std::chrono::hours(parts->tm_hour) + minutes(parts->tm_min);
    }
    report_.add(text->position, "'{}': '{}' is not a time of day; expected one like {}", key, text->value, kExample);
    return std::nullopt;
  }

  void read_times(TomlTable& table, GameDayWindow& window) {
    const auto from = read_time(table, "from"), to = read_time(table, "to");
    window.from = from.value_or(minutes(0));
    window.to = to.value_or(minutes(0)) % kWholeDay;
    const bool is_right = to && (from || !table.has("from"));
    if (!is_right || *to != window.from) return;
    report_.add(table.value_position("to"),
                "the window ends when it begins, because 'to' is the same time of day as 'from'; to cover whole days, "
                "omit both");
  }

  GameDayWindow read_window(TomlTable& table) {
    GameDayWindow window;
    window.position = table.position();
    if (const auto reason = table.string("reason")) window.reason = reason->value;
    static constexpr std::array kTimes{"days", "first", "last", "from", "to"};
    const std::string calendar = table.optional_text("calendar", "the path of an iCalendar file");
    if (!calendar.empty()) window.calendar = absolute(calendar);
    if (table.has("days") && table.lacks("days")) {
      report_.add(table.value_position("days"), "'days' is empty; omit it for every day of the week");
    }
    for (const TomlString& name : table.strings("days")) {
      if (!check_choice(name, kDays, "day", report_)) continue;
      const auto number = std::ranges::find(kDays, name.value) - kDays.begin();
      add_once(window.days, std::chrono::weekday(static_cast<unsigned>(number)));
    }
    window.first = read_date(table, "first");
    window.last = read_date(table, "last");
    read_times(table, window);
    if (window.first && window.last && *window.last < *window.first) {
      report_.add(table.value_position("last"), "'last' is before 'first'");
    }
    const bool timed = std::ranges::any_of(kTimes, [&](const char* key) { return table.has(key); });
    if (table.has("calendar")) {
      for (const char* const key : kTimes) {
        table.refuse(key, "'{}' cannot be combined with 'calendar'; put it into a separate {}", key, table.title());
      }
    } else if (!timed) {
      report_.add(table.position(),
                  "{} defines no time; expected one of the keys days, first, last, from, to or calendar",
                  table.title());
    }
    table.finish();
    return window;
  }

  GameDayGuard read_guard(TomlTable& table) {
    GameDayGuard guard;
    guard.position = table.position();
    if (const auto holds = table.required_string("holds", "a condition over signals, like \"min(shop.ok) == 1\"")) {
      guard.holds = read_condition(*holds, report_).value_or(Expression{});
      guard.title = holds->value;
      if (!guard.holds.empty() && guard.holds.uses_baseline()) {
        report_.add(holds->position,
                    "a guard cannot use 'baseline', because a guard (a condition that must hold for the game day to "
                    "continue) is also checked between runs, when there is no baseline; "
                    "compare with numbers or replicas");
      }
    }
    if (const auto title = table.string("title"); title && !title->value.empty()) {
      guard.title = title->value;
    }
    if (const auto time_limit = table.duration("for")) guard.for_ = *time_limit;
    table.finish();
    return guard;
  }

  [[nodiscard]] std::string name_or_path(const TomlString& name) const {
    return has_extension(name.value, ".toml") ? absolute(name.value) : name.value;
  }

  std::optional<SurviveSpec> read_survive(TomlTable& table) const {
    const char* const key = table.has("survive") ? "survive" : "failover";
    const auto fault = table.string(key);
    if (!fault) return std::nullopt;
    table.refuse("run", "'run' and '{}' in one [[experiment]]; expected one of them", key);
    SurviveSpec spec{.faults = {name_or_path(*fault)}, .measure = table.duration("measure")};
    if (!table.has("survive")) {
      spec.failover = read_failover(table);
      return spec;
    }
    spec.regions = table.boolean("regions").value_or(false);
    for (const TomlString& zone : table.strings("zones")) spec.zones.push_back(zone.value);
    spec.replacements = table.boolean("replacements").value_or(false);
    spec.accepts_probes = table.boolean("probes_only").value_or(false);
    for (const TomlString& store : table.strings("managed")) spec.add_managed(store.value);
    return spec;
  }

  FailoverSpec read_failover(TomlTable& table) const {
    FailoverSpec spec{.away = table.duration("away").value_or(kTimeAway)};
    for (const TomlString& store : table.strings("stores")) spec.stores.push_back(store.value);
    if (spec.stores.empty()) table.add_missing("stores", "names of [[external]] tables or services, like [\"db\"]");
    for (const TomlString& provider : table.strings("like")) spec.providers.push_back(name_or_path(provider));
    return spec;
  }

  GameDayExperiment read_experiment(TomlTable& table) {
    GameDayExperiment experiment;
    experiment.position = table.position();
    experiment.survive = read_survive(table);
    if (!experiment.survive)
      experiment.run =
          table.required_text("run", "a path relative to this file, or the name of a catalogue experiment");
    if (const auto hypothesis = table.string("hypothesis")) experiment.hypothesis = hypothesis->value;
    if (const auto learned = table.string("learned")) {
      experiment.learned = learned->value;
      // A multi-line TOML string ends with a newline.
      experiment.learned.erase(experiment.learned.find_last_not_of(" \n") + 1);
    }
    if (const auto pause = table.duration("pause")) experiment.pause = *pause;
    table.finish();
    return experiment;
  }

  // Resolves a path that is relative to the game day file.
  [[nodiscard]] std::string absolute(const std::string& path) const {
    std::error_code error;
    const auto whole = std::filesystem::absolute(folder_ / path, error);
    return error ? path : whole.lexically_normal().string();
  }

  GameDay& day_;
  const std::filesystem::path folder_;
  TomlReport& report_;
};

}  // namespace

Result<GameDay> parse_game_day(std::string text, const std::string& path) {
  GameDay day;
  day.path = path;
  day.text = std::move(text);
  ZQ_TRY(const TomlValue document, parse_toml(day.text, path));
  TomlReport report(day.text);
  GameDayReader(day, report).read(TomlTable(document, "the game day file", report));
  ZQ_RETURN_IF_ERROR(report.status());
  return day;
}

Result<GameDay> read_game_day(const std::string& path) {
  ZQ_TRY(std::string text, read_file_without_secrets(path));
  return parse_game_day(std::move(text), path);
}

}  // namespace zq
