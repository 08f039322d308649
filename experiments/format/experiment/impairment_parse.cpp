#include "experiments/format/experiment/impairment_parse.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <limits>
#include <type_traits>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "agent/toml/value_reader.h"
#include "experiments/format/experiment/presets.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {

namespace {

constexpr std::int64_t kMaxRampSteps = 64;  // each step needs a fault rule on every node

// Returns whether the value has the form { from, to, steps }.
bool is_linear_ramp(const TomlValue& value) {
  const auto* entries = std::get_if<TomlEntries>(&value.data);
  return entries != nullptr && std::ranges::any_of(*entries, [](const TomlEntry& entry) {
           return entry.key == "from" || entry.key == "to" || entry.key == "steps";
         });
}

template <class T>
std::vector<T> read_linear_ramp(const TomlValue& value, std::string_view key, TomlReport& report) {
  TomlTable ramp(value, fmt::format("'{}'", key), report);
  const TomlValue* const first = ramp.raw("from");
  const TomlValue* const last = ramp.raw("to");
  const auto steps = ramp.integer("steps", {2, kMaxRampSteps});
  for (const std::string_view end : {"from", "to"}) {
    if (!ramp.has(end)) ramp.add_missing(end, "the first and last value to step through");
  }
  if (!ramp.has("steps")) ramp.add_missing("steps", "the number of equal steps of the ramp");
  ramp.finish();
  T from{}, to{};
  if (first == nullptr || last == nullptr || !steps) return {};
  if (!read_value(*first, "from", report, from) || !read_value(*last, "to", report, to)) return {};
  const auto start = static_cast<double>(to_number(from));
  const double way = static_cast<double>(to_number(to)) - start;
  std::vector<T> series;
  for (unsigned step = 0; step < *steps; ++step) {
    const double share = static_cast<double>(step) / (*steps - 1);
    const double number = start + way * share;
    if constexpr (std::is_same_v<T, double>) {
      series.push_back(number);
    } else {
      series.push_back(static_cast<T>(std::llround(number)));
    }
  }
  return series;
}

// Reads one value, a list of values, or { from, to, steps } for equally spaced values. Returns an empty list after
// reporting an error.
template <class T>
std::vector<T> read_series(const TomlValue& value, std::string_view key, TomlReport& report) {
  if (is_linear_ramp(value)) return read_linear_ramp<T>(value, key, report);
  const auto* list = std::get_if<TomlList>(&value.data);
  if (list == nullptr) {
    T element{};
    return read_value(value, key, report, element) ? std::vector{element} : std::vector<T>{};
  }
  if (list->size() < 2 || list->size() > static_cast<std::size_t>(kMaxRampSteps)) {
    report.add(value.position,
               "'{}' is a list of {}; a ramp has 2 to {} values, which the fault applies one after another", key,
               list->size(), kMaxRampSteps);
    return {};
  }
  std::vector<T> series;
  for (const TomlValue& element : *list) {
    if (!read_value(element, key, report, series.emplace_back())) return {};
  }
  return series;
}

struct LossParameter {
  std::string_view key;
  std::optional<double> otherwise = {};  // the default; none = the key is required
};
struct LossForm {
  LossModel::Kind kind;
  std::vector<LossParameter> parameters;  // in the order of LossModel::parameters
};

std::vector<LossModel> read_loss_table(const TomlValue& value, TomlReport& report) {
  using Kind = LossModel::Kind;
  static const std::vector<LossForm> kForms{{Kind::kRandom, {{"p"}, {"correlation", 0}}},
                                            {Kind::kGilbertElliott, {{"p"}, {"r"}, {"bad", 1}, {"good", 0}}},
                                            {Kind::kFourState, {{"p13"}, {"p31"}, {"p32", 0}, {"p23", 1}, {"p14", 0}}}};
  TomlTable table(value, "'loss'", report);
  const auto model = table.string("model");
  if (model) check_choice(*model, {"gilbert-elliott", "4-state"}, "loss model", report);
  const std::string kind = model ? model->value : table.has("model") ? "" : "random";
  const auto form = std::ranges::find_if(kForms, [&](const LossForm& known) { return to_string(known.kind) == kind; });
  if (form == kForms.end()) return {};  // an unknown loss model has no known keys
  LossModel loss;
  loss.kind = form->kind;
  bool valid = true;
  for (std::size_t i = 0; i < form->parameters.size(); ++i) {
    const auto& [key, otherwise] = form->parameters[i];
    double& parameter = loss.parameters.at(i);
    parameter = otherwise.value_or(0);
    if (const TomlValue* const given = table.raw(key)) {
      valid = read_value(*given, key, report, parameter) && valid;
    } else if (!otherwise) {
      table.add_missing(key, "a probability, like \"1%\"");
      valid = false;
    }
  }
  table.finish();
  return valid ? std::vector{loss} : std::vector<LossModel>{};
}

// Reads one loss model, or the steps of a ramp. Returns an empty list after reporting an error.
std::vector<LossModel> read_loss(const TomlValue& value, TomlReport& report) {
  if (std::holds_alternative<TomlEntries>(value.data) && !is_linear_ramp(value)) {
    return read_loss_table(value, report);
  }
  std::vector<LossModel> models;
  for (const double share : read_series<double>(value, "loss", report)) {
    LossModel& loss = models.emplace_back();  // stays kNone for a step without loss
    if (share > 0) loss.kind = LossModel::Kind::kRandom;
    loss.parameters[0] = share;
  }
  return models;
}

// Parses a distribution table in the format of tc: numbers, with comments from '#' to the end of the line.
Result<std::vector<std::int16_t>> parse_distribution(std::string_view text) {
  std::vector<std::int16_t> table;
  const char* at = text.data();
  const char* const end = at + text.size();
  while (at != end) {
    if (*at == '#') {
      at = std::find(at, end, '\n');
      continue;
    }
    if (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r') {
      ++at;
      continue;
    }
    std::int16_t number = 0;
    const auto [rest, error] = std::from_chars(at, end, number);
    if (error != std::errc{} || table.size() == std::numeric_limits<std::int16_t>::max()) {
      const auto line = 1 + std::count(text.data(), at, '\n');
      return fail(ErrorCode::kInput, "line {} must contain only integers from -32768 to 32767", line);
    }
    table.push_back(number);
    at = rest;
  }
  return table;
}

// Reads `distribution`, which is a name or the path of a tc table. Returns false after reporting an error.
bool read_distribution(const TomlString& text, Impairment& impairment, TomlReport& report) {
  std::vector<std::string> names;
  for (const auto named :
       {Distribution::kUniform, Distribution::kNormal, Distribution::kPareto, Distribution::kParetoNormal}) {
    names.emplace_back(to_string(named));
    if (text.value != names.back()) continue;
    impairment.distribution = named;
    return true;
  }
  if (text.value.find_first_of("./") == std::string::npos) {
    report.add(text.position,
               "'{}' is neither a known distribution nor the path of a tc distribution table, like ./my.dist{}",
               text.value, nearest_hint(text.value, names, "known distributions"));
    return false;
  }
  const auto path = std::filesystem::path(text.position.file).parent_path() / text.value;
  const auto content = read_text_file(path);
  if (!content) {
    report.add(text.position, "distribution: {}", content.error().message);
    return false;
  }
  auto table = parse_distribution(*content);
  if (!table) {
    report.add(text.position, "distribution: {}: {}", path.string(), table.error().message);
    return false;
  }
  impairment.distribution = Distribution::kCustom;
  impairment.table = std::move(*table);
  return true;
}

class ImpairmentReader {
 public:
  ImpairmentReader(TomlTable& table, ImpairmentOf of) : table_(table), report_(table.report()), of_(of) {}

  std::optional<ReadImpairment> read() {
    read_preset();
    if (const auto name = table_.string("distribution")) {
      valid_ = read_distribution(*name, steps_.front(), report_) && valid_;
    } else {
      valid_ = valid_ && !table_.has("distribution");
    }
    for_each_field([&](const auto& field) { read_number(field.key, field.member); });
    read_round_trip();
    if (const TomlValue* loss = table_.raw("loss")) {
      put("loss", read_loss(*loss, report_), &Impairment::loss);
    }
    read_cross_section();
    valid_ = valid_ && !table_.has_wrong_key();
    for (std::size_t step = 0; step < steps_.size() && valid_; ++step) check_step(step);
    if (!valid_) return std::nullopt;
    return ReadImpairment{.impairments = std::move(steps_), .cross_section_bps = cross_section_};
  }

 private:
  template <class... Args>
  void wrong(const Position& position, fmt::format_string<Args...> format, Args&&... args) {
    report_.add(position, format, std::forward<Args>(args)...);
    valid_ = false;
  }

  void read_preset() {
    const auto name = table_.string("preset");
    if (!name || !check_choice(*name, names_of(presets()), "preset", report_)) {
      valid_ = valid_ && !table_.has("preset");
      return;
    }
    const Preset* const preset = find_preset(name->value);
    steps_.front().delay = preset->rtt / 2;
    if (table_.has("rate") || table_.has("cross_section")) return;
    if (preset->cross_section && of_ == ImpairmentOf::kFault) {
      cross_section_ = preset->bandwidth_bps;
    } else {
      steps_.front().rate_bps = preset->bandwidth_bps;
    }
  }

  template <class T>
  void read_number(std::string_view key, T Impairment::* member) {
    const TomlValue* value = table_.raw(key);
    if (value != nullptr) put(key, read_series<T>(*value, key, report_), member);
  }

  // A single value applies to all steps of a ramp. An empty list of values means that an error was already reported.
  template <class T>
  void put(std::string_view key, const std::vector<T>& series, T Impairment::* member) {
    if (series.empty()) valid_ = false;
    if (series.empty() || (series.size() > 1 && !make_steps(key, series.size()))) return;
    for (std::size_t step = 0; step < steps_.size(); ++step) {
      steps_[step].*member = series[series.size() == 1 ? 0 : step];
    }
  }

  bool make_steps(std::string_view key, std::size_t size) {
    if (of_ == ImpairmentOf::kLink) {
      wrong(table_.value_position(key),
            "'{}' of a link must be a single value, not a ramp (values that change over time)", key);
      return false;
    }
    if (steps_.size() != 1 && steps_.size() != size) {
      wrong(table_.value_position(key),
            "'{}' has {} steps, but '{}' has {}; all ramps of a fault must have the same length", key, size, ramp_,
            steps_.size());
      return false;
    }
    steps_.resize(size, Impairment(steps_.front()));
    ramp_ = key;
    return true;
  }

  void read_round_trip() {
    if (!table_.has("delay")) {
      const bool given = table_.has("rtt");
      read_number("rtt", &Impairment::delay);
      for (Impairment& step : steps_) {
        if (given) step.delay /= 2;
      }
      return;
    }
    if (table_.has("rtt")) {
      wrong(table_.key_position("rtt"),
            "cannot set both 'delay' and 'rtt'; 'delay' is one way, 'rtt' is the round trip");
    }
    table_.ignore("rtt");
  }

  void read_cross_section() {
    if (of_ == ImpairmentOf::kLink) {
      table_.refuse("cross_section",
                    "'cross_section' applies only to faults; the 'rate' of a link is already the "
                    "total of each direction");
      return;
    }
    const TomlValue* total = table_.raw("cross_section");
    if (total == nullptr) return;
    if (table_.has("rate")) {
      wrong(table_.key_position("cross_section"),
            "'rate' and 'cross_section' in one fault; 'rate' limits each node, 'cross_section' "
            "the total bandwidth of all nodes on one side of the fault; keep one of them");
    }
    valid_ = read_value(*total, "cross_section", report_, cross_section_) && valid_;
  }

  void check_step(std::size_t number) {
    Impairment whole = steps_[number];
    if (cross_section_ > 0) whole.rate_bps = cross_section_;
    const Status status = check(whole);
    if (status) return;
    if (steps_.size() == 1) return wrong(table_.position(), "{}", status.error().message);
    wrong(table_.value_position(ramp_), "step {} of the ramp: {}", number + 1, status.error().message);
  }

  TomlTable& table_;
  TomlReport& report_;
  ImpairmentOf of_;
  bool valid_ = true;
  Ramp steps_{Impairment{}};
  std::string ramp_;  // the key whose list of values set the ramp's number of steps
  std::uint64_t cross_section_ = 0;
};

}  // namespace

const std::vector<std::string>& impairment_keys() {
  static const std::vector<std::string> kKeys = [] {
    std::vector<std::string> keys{"preset", "rtt", "distribution", "loss", "cross_section"};
    for_each_field([&](const auto& field) { keys.emplace_back(field.key); });
    return keys;
  }();
  return kKeys;
}

std::optional<ReadImpairment> read_impairment(TomlTable& table, ImpairmentOf of) {
  return ImpairmentReader(table, of).read();
}

}  // namespace zq
