#include "results/report/run_csv.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>
#include <set>
#include <string_view>
#include <type_traits>
#include <utility>

#include "results/report/masked_records.h"
#include "results/report/run_report.h"
#include "results/store/columns.h"

namespace zq {
namespace {

constexpr std::string_view kInstant = "_mono_ns";  // suffix of the columns that hold a time

// Returns whether a spreadsheet would execute the cell. Texts may be untrusted, so such a cell gets an apostrophe.
bool looks_like_formula(std::string_view text) {
  return text.find_first_of("=+-@\t") == 0 && text.find_first_not_of("0123456789.e+-") != std::string_view::npos;
}

class Csv {
 public:
  explicit Csv(const RunRecord& run) : run_(run) {}

  void add(std::string_view text) {
    if (!is_first_) text_ += ',';
    is_first_ = false;
    const bool is_formula = looks_like_formula(text);
    if (!is_formula && text.find_first_of(",\"\r\n") == std::string_view::npos) {
      text_ += text;
      return;
    }
    text_ += is_formula ? "\"'" : "\"";
    for (const char c : text) text_.append(c == '"' ? 2 : 1, c);
    text_ += '"';
  }
  template <class Number>
    requires std::is_arithmetic_v<Number>
  void add(Number value) {
    add(std::string_view(fmt::to_string(value)));
  }
  template <class Enum>
    requires std::is_enum_v<Enum>
  void add(Enum value) {
    add(to_string(value));
  }
  template <class Item>
  void add(const std::vector<Item>& list) {
    add(fmt::format("{}", fmt::join(list, " ")));
  }
  template <class Value>
  void add(const std::optional<Value>& value) {
    value ? add(*value) : add(std::string_view());
  }

  void add_instant_names(std::string_view name) {
    add(fmt::format("{}_utc", name));
    add(fmt::format("{}_s", name));
  }
  void add_instant(const std::optional<std::int64_t>& mono_ns) {
    if (!mono_ns) {
      add(std::string_view());
      add(std::string_view());
      return;
    }
    const std::int64_t since_start = *mono_ns - run_.started_mono_ns;
    add(format_wall(run_.started_wall_ns + since_start));
    add(fmt::format("{:.6f}", to_seconds(Nanos{since_start})));
  }

  void end_row() {
    text_ += "\r\n";
    is_first_ = true;
  }
  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  const RunRecord& run_;
  std::string text_;
  bool is_first_ = true;
};

// Formats a run's records of one type as CSV, with the columns of their table in the results database.
template <class Record>
std::string table_csv(const RunRecord& run, const std::vector<Record>& records) {
  Csv csv(run);
  csv.add("run");
  const auto add_name = [&](std::string_view name) {
    if (!name.ends_with(kInstant)) return csv.add(name);
    name.remove_suffix(kInstant.size());
    csv.add_instant_names(name);
  };
  std::apply([&](const auto&... column) { (add_name(column.name), ...); }, RecordTable<Record>::kColumns);
  csv.end_row();
  for (const Record& record : records) {
    csv.add(run.id);
    const auto add_value = [&](const auto& column) {
      const auto& value = record.*column.member;
      using Value = std::remove_cvref_t<decltype(value)>;
      if constexpr (std::is_same_v<Value, std::int64_t> || std::is_same_v<Value, std::optional<std::int64_t>>) {
        if (column.name.ends_with(kInstant)) return csv.add_instant(value);
      }
      csv.add(value);
    };
    std::apply([&](const auto&... column) { (add_value(column), ...); }, RecordTable<Record>::kColumns);
    csv.end_row();
  }
  return csv.take();
}

std::string observations_csv(const RunRecord& run, const std::vector<Series>& series) {
  std::set<std::string> labels;
  for (const Series& time_series : series) {
    for (const auto& [name, value] : time_series.labels) labels.insert(name);
  }
  Csv csv(run);
  for (const std::string_view name : {"run", "signal"}) csv.add(name);
  csv.add_instant_names("from");
  csv.add_instant_names("last");
  csv.add("value");
  for (const std::string& name : labels) csv.add(name);
  csv.end_row();
  for (const Series& time_series : series) {
    for (const Segment& segment : time_series.segments) {
      csv.add(run.id);
      csv.add(time_series.signal);
      csv.add_instant(to_ns(segment.from));
      csv.add_instant(to_ns(segment.last));
      csv.add(segment.value);
      for (const std::string& name : labels) csv.add(label_of(time_series, name.c_str()));
      csv.end_row();
    }
  }
  return csv.take();
}

}  // namespace

Result<std::vector<CsvFile>> render_csv(const Store& store, RunId run, LogDetail detail) {
  ZQ_TRY(RunReport all, RunReport::load(store, run, detail));
  withhold_logs(all, make_report_model(all));
  ZQ_TRY(const std::vector<Series> series, store.series(run));
  return std::vector<CsvFile>{{"observations.csv", observations_csv(all.run, series)},
                              {"expectations.csv", table_csv(all.run, all.verdicts)},
                              {"measurements.csv", table_csv(all.run, all.measurements)},
                              {"paths.csv", table_csv(all.run, all.paths)},
                              {"phases.csv", table_csv(all.run, all.phases)},
                              {"events.csv", table_csv(all.run, all.events)},
                              {"connections.csv", table_csv(all.run, all.connections.groups)},
                              {"requests.csv", table_csv(all.run, all.requests)},
                              {"failed_requests.csv", table_csv(all.run, all.failed_requests)},
                              {"service_writes.csv", table_csv(all.run, all.service_writes)}};
}

}  // namespace zq
