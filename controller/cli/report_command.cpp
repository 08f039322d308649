#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/live/results_site.h"
#include "controller/cli/progress.h"
#include "controller/cli/result_files.h"
#include "controller/cli/results_access.h"
#include "controller/cli/terminal.h"
#include "results/compare/comparison_json.h"
#include "results/report/html.h"
#include "results/report/run_csv.h"
#include "results/report/run_json.h"
#include "results/store/logs.h"

namespace zq {

namespace {

struct ReportArguments {
  std::string database = default_db();
  std::vector<std::string> runs;
  std::string format = "html";
  std::string output;  // if empty, the default of the format
  LogDetail logs = LogDetail::kMasked;
  bool no_logs = false;
};

// Writes the report about `what`, such as "run 7", to --output or else to `default_file`. The file "-" is stdout.
Result<int> write_output(const ReportArguments& arguments, const std::string& default_file, const std::string& what,
                         const std::string& text) {
  const std::string& file = arguments.output.empty() ? default_file : arguments.output;
  if (file == "-") {
    fmt::print("{}", text);
    return kExitPassed;
  }
  ZQ_RETURN_IF_ERROR(write_results(file, text));
  print_paragraph(fmt::format("wrote {} to {}{}", what, file,
                              arguments.format == "html" ? " (self-contained HTML; open it in a browser)" : ""));
  return kExitPassed;
}

Result<int> write_csv_files(const Store& store, RunId run, const std::string& folder, LogDetail logs) {
  if (folder == "-") return fail(ErrorCode::kInput, "cannot print CSV: it is several files; pass --output DIR");
  ZQ_TRY(const std::vector<CsvFile> files, render_csv(store, run, logs));
  for (const CsvFile& file : files) ZQ_RETURN_IF_ERROR(write_results(folder + "/" + file.name, file.text));
  print_paragraph(fmt::format("wrote run {} to {}: {}", run, folder, fmt::join(names_of(files), ", ")));
  return kExitPassed;
}

Result<int> write_run_report(const ReportArguments& arguments, const Store& store, const std::string& number) {
  ZQ_TRY(const RunId run, parse_run_id(store, number));
  const std::string what = fmt::format("run {}", run);
  const std::string name = fmt::format("zonequake-run-{}", run);
  if (arguments.format == "csv")
    return write_csv_files(store, run, arguments.output.empty() ? name : arguments.output, arguments.logs);
  if (arguments.format == "json") {
    ZQ_TRY(const std::string document, export_json(store, run, arguments.logs));
    return write_output(arguments, "-", what, document);
  }
  ZQ_TRY(const std::string page, render_html(store, run, arguments.logs));
  return write_output(arguments, name + ".html", what, page);
}

Result<int> write_comparison_report(const ReportArguments& arguments, const Store& store) {
  if (arguments.format != "html") {
    return fail(ErrorCode::kInput, "cannot write several runs as {}; name one run, or use 'zonequake compare --json'",
                arguments.format);
  }
  const std::vector<std::string>& sides = arguments.runs;
  ZQ_TRY(const comparison::Comparison found, comparison::compare_runs(store, sides, {}, progress_printer("runs")));
  const std::string page = html_page(without_machine_paths(comparison::comparison_json(found)));
  if (sides.size() == 1) return write_output(arguments, "zonequake-series.html", "the series " + sides.front(), page);
  const std::string what = fmt::format("the comparison of {}", fmt::join(sides, " and "));
  return write_output(arguments, "zonequake-comparison.html", what, page);
}

Result<int> write_site(const ReportArguments& arguments) {
  const std::string folder = arguments.output.empty() ? "zonequake-site" : arguments.output;
  if (folder == "-") return fail(ErrorCode::kInput, "cannot print a site: it is several files; pass --output DIR");
  ZQ_RETURN_IF_ERROR(list_runs(arguments.database, {}));
  ZQ_TRY(ResultsSite site, ResultsSite::open(arguments.database, arguments.runs));
  site.set_log_detail(arguments.logs);
  if (arguments.no_logs) site.leave_out_logs();
  std::vector<std::string> names = site.page_names();
  const bool compares = arguments.runs.size() > 1;
  if (compares) names.emplace_back("compare.html");
  int code = kExitPassed;
  const auto progress = progress_printer("pages");
  for (std::size_t done = 0; const std::string& name : names) {
    auto page = name == "compare.html" ? site.comparison(arguments.runs) : site.page(name);
    // One damaged run must not cost a pipeline all other pages.
    if (!page) {
      code = report_results_error(Error(page.error()).with_context(name));
      page = error_page(page.error());
    }
    (*page)["has_comparison"] = compares;
    ZQ_RETURN_IF_ERROR(write_results(folder + "/" + name, site_html(std::move(*page), /*is_served=*/false)));
    progress(++done, names.size());
  }
  fmt::print("wrote {} pages; open {}/index.html in a browser\n", names.size(), folder);
  return code;
}

Result<int> write_report(const ReportArguments& arguments) {
  if (arguments.format == "site") return write_site(arguments);
  const auto runs = arguments.runs.empty() ? std::vector<std::string>{"last"} : arguments.runs;
  ZQ_TRY(Store store, open_results(arguments.database, runs));
  if (arguments.no_logs) ZQ_RETURN_IF_ERROR(hide_logs(store));
  const std::string& first = runs.front();
  const bool one_run = runs.size() == 1 && (first == "last" || first.find_first_not_of("0123456789") == first.npos);
  return one_run ? write_run_report(arguments, store, first) : write_comparison_report(arguments, store);
}

}  // namespace

void add_report_command(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<ReportArguments>();
  CLI::App* command = app.add_subcommand("report", "Write runs as web pages that open offline, or as JSON or CSV");
  command->footer(
      "For one run, the report shows a summary, the evidence that the fault was in effect, a timeline, each "
      "expectation with its bound, and violated invariants. For two or more groups of runs, it shows each difference "
      "with "
      "the runs behind it; see `zonequake compare --help` for how to select groups. The HTML file needs no "
      "network and hides home directories.\n\n"
      "The formats json and csv have a whole run, samples included. csv writes one file each for observations, "
      "expectations, measurements, paths, phases and events. Columns that end in _utc are timestamps. Columns that end "
      "in _s are seconds: durations, or offsets from the start of the run. An observation is a value with the interval "
      "in which it was seen; an empty value means no data.\n\n"
      "Examples:\n"
      "zonequake report last\n"
      "zonequake report last --format csv     tables for a spreadsheet\n"
      "zonequake report last:10               a series: variation between runs\n"
      "zonequake report release=6 release=7   a comparison\n"
      "zonequake report --format site         all runs, as linked pages");
  command
      ->add_option("runs", arguments->runs, "A run number or 'last'; or the groups of runs to compare, baseline first")
      ->expected(-1)
      ->option_text("RUN | A [B]...");
  command
      ->add_option("--format", arguments->format,
                   "Output format; a site has all runs, or the given groups with their comparison")
      ->check(CLI::IsMember({"html", "json", "csv", "site"}))
      ->capture_default_str();
  command
      ->add_option(
          "--output,-o", arguments->output,
          "File to write, - for stdout, or for csv and site a directory; default: stdout for json, else zonequake-* in "
          "the current directory")
      ->option_text("PATH");
  CLI::Option* const logs = add_logs_option(*command, arguments->logs, "the report");
  command->add_flag("--no-logs", arguments->no_logs, "Leave out even the masked log lines that a verdict quotes")
      ->excludes(logs);
  command->add_option("--db", arguments->database, kResultsHelp);
  on_call(command, arguments, exit_code, write_report, report_results_error);
}

}  // namespace zq
