#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/result_files.h"
#include "controller/web/results_site.h"
#include "results/compare/comparison_json.h"
#include "results/report/html.h"

namespace zq {

namespace {

struct ReportArguments {
  std::string database = default_db();
  std::vector<std::string> runs;
  std::string site;  // output directory
  std::string file;  // output file; if empty, it is named after the reported runs
};

struct Page {
  std::string html;
  std::string what;  // "run 7"
  std::string name;  // default file name, without the extension
};

Result<Page> page_of_run(const Store& store, const std::string& text) {
  ZQ_TRY(const RunId run, parse_run_id(store, text));
  ZQ_TRY(std::string html, render_html(store, run));
  return Page{
      .html = std::move(html), .what = fmt::format("run {}", run), .name = fmt::format("zonequake-run-{}", run)};
}

Result<Page> page_of_runs(const Store& store, const std::vector<std::string>& sides) {
  ZQ_TRY(const comparison::Comparison found, comparison::compare_runs(store, sides, false));
  const std::string data = without_machine_paths(comparison::comparison_json(found));
  const bool series = sides.size() == 1;
  return Page{.html = html_page(data),
              .what = series ? fmt::format("the series {}", sides.front())
                             : fmt::format("the comparison of {}", fmt::join(sides, " and ")),
              .name = series ? "zonequake-series" : "zonequake-comparison"};
}

Result<int> write_site(const ReportArguments& arguments) {
  constexpr std::size_t kProgressEach = 100;  // pages
  ZQ_RETURN_IF_ERROR(list_runs(arguments.database, {}));
  ZQ_TRY(ResultsSite site, ResultsSite::open(arguments.database, arguments.runs));
  std::vector<std::string> names = site.page_names();
  const bool compares = arguments.runs.size() > 1;
  if (compares) names.emplace_back("compare.html");
  int code = kExitPassed;
  for (std::size_t done = 0; const std::string& name : names) {
    auto page = name == "compare.html" ? site.comparison(arguments.runs) : site.page(name);
    // One damaged run must not cost a pipeline all other pages.
    if (!page) {
      code = report_results_error(Error(page.error()).with_context(name));
      page = error_page(page.error());
    }
    (*page)["has_comparison"] = compares;
    ZQ_RETURN_IF_ERROR(write_results(arguments.site + "/" + name, site_html(std::move(*page), /*is_served=*/false)));
    if (++done % kProgressEach == 0) fmt::print(stderr, "  {} of {} pages\n", done, names.size());
  }
  fmt::print("wrote {} pages; open {}/index.html in a browser\n", names.size(), arguments.site);
  return code;
}

Result<int> write_report(const ReportArguments& arguments) {
  if (!arguments.site.empty()) return write_site(arguments);
  const auto runs = arguments.runs.empty() ? std::vector<std::string>{"last"} : arguments.runs;
  ZQ_TRY(const Store store, open_results(arguments.database, runs));
  const std::string& first = runs.front();
  const bool one_run = runs.size() == 1 && (first == "last" || first.find_first_not_of("0123456789") == first.npos);
  ZQ_TRY(const Page page, one_run ? page_of_run(store, first) : page_of_runs(store, runs));
  if (arguments.file == "-") {
    fmt::print("{}", page.html);
    return kExitPassed;
  }
  const std::string file = arguments.file.empty() ? page.name + ".html" : arguments.file;
  ZQ_RETURN_IF_ERROR(write_results(file, page.html));
  fmt::print("wrote {} to {} (self-contained HTML; open it in a browser)\n", page.what, file);
  return kExitPassed;
}

}  // namespace

void add_report_command(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<ReportArguments>();
  CLI::App* command = app.add_subcommand("report", "Write a run or a comparison as a web page that opens offline");
  command->footer(
      "For one run, the report shows a summary, the evidence that the fault was in effect, a timeline, each "
      "expectation with its bound, and violated invariants. For two or more groups of runs, it shows each difference "
      "with "
      "the runs behind it; see `zonequake compare --help` for how to select groups. The HTML file needs no "
      "network and hides home directories.\n\n"
      "Examples:\n"
      "zonequake report last\n"
      "zonequake report last:10               a series: variation between runs\n"
      "zonequake report release=6 release=7   a comparison\n"
      "zonequake report --site public         all runs, as linked pages");
  command
      ->add_option("runs", arguments->runs, "A run number or 'last'; or the groups of runs to compare, baseline first")
      ->expected(-1)
      ->option_text("[RUN | A [B]...]");
  command->add_option("--html", arguments->file,
                      "Output file, or - for stdout; default: zonequake-*.html in the current directory");
  command
      ->add_option("--site", arguments->site,
                   "Write the site of `zonequake serve` into this directory: all runs, or the given groups with their "
                   "comparison")
      ->excludes("--html")
      ->option_text("DIR");
  command->add_option("--db", arguments->database, kResultsHelp);
  on_call(command, arguments, exit_code, write_report, report_results_error);
}

}  // namespace zq
