// Plants secrets and customers' data in what the programs of a real, failed run printed, and searches every output.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>
#include <random>

#include "agent/base/json.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"
#include "controller/cli/commands.h"
#include "controller/cli/live/results_site.h"
#include "controller/platforms/compose/project_secrets.h"
#include "controller/run/causes/log_collection.h"
#include "results/report/masked_records.h"
#include "results/report/run_json.h"
#include "results/store/database.h"
#include "results/store/inventory.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

class SharedOutputs : public testing::TestWithParam<unsigned> {
 protected:
  using Outputs = std::map<std::string, std::string>;  // by the name of the command or file

  void SetUp() override {
    const std::string packed = ZQ_SOURCE_DIR "/tests/replay/runs/shop-broken.db.xz";
    const auto unpacked =
        run_and_capture({.argv = {"sh", "-c", R"(xz -dc "$0" >"$1")", packed, db_}}, Capture::kOutputAndErrors);
    ASSERT_EQ(unpacked.value().exit_code, 0) << unpacked->text;
  }

  std::string random_text(std::string_view letters, std::size_t size) {
    std::string text;
    while (text.size() < size) text += letters[random_() % letters.size()];
    return text;
  }

  // Returns a secret of a project, and how a program may print it.
  std::pair<std::string, std::string> plant_secret() {
    constexpr auto kAlphabets = std::to_array<std::string_view>(
        {"abcdefghijklmnopqrstuvwxyz", "0123456789abcdef", "abcdefghijkLMNOPQRSTUVWXYZ0123456789"});
    const std::string core = random_text(kAlphabets.at(random_() % kAlphabets.size()), 12 + random_() % 20);
    const std::string name = random_text("ABCDEFGHIJKLMNOPQRSTUVWXYZ_", 3 + random_() % 12);
    const std::string secret = random_text("x/+&@\"\\ =", random_() % 3) + "x" + core;
    nlohmann::json model;
    nlohmann::json& service = model["services"]["app"];
    const std::string file = folder_.file(name);
    std::vector<std::string> files;
    switch (random_() % 5) {
      case 0:
        service["environment"][name] = secret;
        break;
      case 1:
        service["build"]["args"][name] = secret;
        break;
      case 2:
        service["environment"][name] = "postgres://shop:" + percent_encoded(secret) + "@db:5432/shop";
        break;
      case 3:
        std::ofstream(file) << secret << "\n";
        model["secrets"][name]["file"] = file;
        break;
      default:
        std::ofstream(files.emplace_back(file)) << name << "='" << secret << "'\n";
    }
    for (const std::string& found : compose::secrets_of(model, files)) remember_secret(found);
    return {core, fmt::format("{} {} {}", secret, percent_encoded(secret), json_line(nlohmann::json(secret)))};
  }

  // Adds the text to each log line and response, in the way in which a run stores them.
  void print_everywhere(const std::string& printed) {
    const std::string text = " " + safe_log_text(printed);
    const Store store = Store::open(db_).value();
    for (const char* const sql : {"UPDATE log_patterns SET example = example || ?1, pattern = pattern || ?1",
                                  "UPDATE log_excerpts SET lines = json_array(?1)",
                                  "UPDATE failed_requests SET detail = ?1 WHERE cause = 'response'"}) {
      SQLite::Statement update(store.database(), sql);
      update.bind(1, text);
      ASSERT_GT(update.exec(), 0) << sql;
    }
  }

  std::string printed_by(void (*add)(CLI::App&, int&), std::vector<std::string> arguments,
                         const std::vector<std::string>& more = {}) const {
    arguments.insert(arguments.end(), {"--db", db_});
    arguments.insert(arguments.end(), more.begin(), more.end());
    const test::Called called = test::call_command(add, std::move(arguments));
    EXPECT_NE(called.out, "") << called.err;
    return called.out;
  }

  // Returns the outputs that have --logs.
  [[nodiscard]] Outputs reports(const std::vector<std::string>& options) const {
    Outputs all{{"show --json", printed_by(add_results_commands, {"show", "1", "--json"}, options)},
                {"judge --json", printed_by(add_results_commands, {"judge", "1", "--json"}, options)}};
    for (const std::string format : {"html", "json", "csv", "site"}) {
      const std::string path = folder_.file(format);
      printed_by(add_report_command, {"report", "1", "--format", format, "--output", path}, options);
      all[format] = read_file(path).value_or("");
      std::error_code is_file;
      for (const auto& entry : std::filesystem::directory_iterator(path, is_file))
        all[format] += read_file(entry.path()).value();
    }
    return all;
  }

  [[nodiscard]] Outputs outputs_without_logs() const {
    Outputs all = reports({});
    for (const char* const option : {"--junit", "--markdown"})
      all[option] = printed_by(add_results_commands, {"show", "1", option});
    all["show"] =
        printed_by(add_results_commands, {"show", "1"}) + printed_by(add_results_commands, {"show", "1", "--all"});
    all["serve"] = site_json(ResultsSite::open(db_).value().live(1, {}).value());
    all["db push"] = masked_copy(Store::open_to_read(db_).value(), 1).value().bytes().value();
    return all;
  }

  [[nodiscard]] Outputs outputs_with_logs() const {
    Outputs all = reports({"--logs"});
    const std::string program = ZQ_BIN_DIR "/zonequake";
    all["why"] = run_and_capture({.argv = {program, "why", "1", "--db", db_}}, Capture::kOutput).value().text;
    all["results file"] = read_file(db_).value();
    return all;
  }

  std::mt19937 random_{GetParam()};
  const test::TemporaryDirectory folder_;
  const std::string db_ = folder_.file("results.db");
};

TEST_P(SharedOutputs, HaveNoSecretAndHaveCustomersDataOnlyOnRequest) {
  std::vector<std::string> secrets;
  std::string printed;
  while (secrets.size() < 8) {
    const auto [secret, spellings] = plant_secret();
    secrets.push_back(secret);
    printed += " " + spellings;
  }
  // No file of the project has these, so the run cannot redact them.
  const std::vector<std::string> personal{random_text("abcdefghijklmnopqrstuvwxyz", 7) + "@example.com",
                                          "9" + random_text("0123456789", 11),
                                          "t7" + random_text("abcdefXYZ0123456789", 20)};
  ASSERT_NO_FATAL_FAILURE(
      print_everywhere(fmt::format("planted {} {} {}{}", personal[0], personal[1], personal[2], printed)));

  const auto has = [](const std::string& text, const std::string& part) { return text.find(part) != text.npos; };
  for (const auto& [name, text] : outputs_without_logs()) {
    for (const std::string& value : secrets) EXPECT_FALSE(has(text, value)) << value << " is in " << name;
    for (const std::string& value : personal) EXPECT_FALSE(has(text, value)) << value << " is in " << name;
    EXPECT_TRUE(name == "csv" || has(text, "planted")) << name << " quotes no line";
  }
  for (const auto& [name, text] : outputs_with_logs()) {
    for (const std::string& value : secrets) EXPECT_FALSE(has(text, value)) << value << " is in " << name;
    for (const std::string& value : personal) EXPECT_TRUE(has(text, value)) << value << " is not in " << name;
  }
  EXPECT_FALSE(has(printed_by(add_report_command, {"report", "1", "--no-logs", "-o", "-"}), "planted"));
}

TEST_P(SharedOutputs, OnAServerGiveTheSameAnswer) {
  ASSERT_NO_FATAL_FAILURE(print_everywhere("for ann@example.com"));
  const Store whole = Store::open_to_read(db_).value();
  const Store masked = masked_copy(whole, 1).value();
  EXPECT_EQ(missing_data(masked, 1).value(), missing_data(whole, 1).value());
  EXPECT_EQ(parse_json(run_json(masked, 1).value())["report"], parse_json(run_json(whole, 1).value())["report"]);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SharedOutputs, testing::Values(1U, 2U, 3U));

}  // namespace
}  // namespace zq
