// Judges ten million samples (the goal is 2 s of CPU), against sorting their times.
// usage: scripts/bench judge [SAMPLES]
// The store keeps only changes, so this is the worst case: every sample has a new value and an instant of its own.
#include "results/verdict/expectations/judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <random>

#include "results/store/database.h"
#include "results/store/store.h"
#include "tests/support/netns_fixture.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

constexpr std::size_t kNodes = 5000;

// Each node reports a value from 1 to 20 every second, and 100 once. One in a hundred falls silent after the fault.
std::vector<Series> simulate(std::size_t seconds) {
  std::mt19937 random(1);
  std::vector<Series> all;
  for (std::size_t node = 0; node < kNodes; ++node) {
    Series time_series = series("net.rtt_ms", {{"from", fmt::format("n{}", node)}}, {}, 0, 3);
    const std::size_t spike = random() % (seconds / 2);
    for (std::size_t second = 0; second < seconds - (node % 100 == 0 ? 5 : 0); ++second) {
      const MonoTime now = at(0) + std::chrono::seconds(second) + Nanos(random() % 1'000'000'000);
      const std::size_t value = second == spike ? 100 : 1 + second % 2 + random() % 10 * 2;
      time_series.segments.push_back({now, now, static_cast<double>(value), std::chrono::milliseconds(1)});
    }
    all.push_back(std::move(time_series));
  }
  return all;
}

// Writes the rows directly, which is several times faster than recording a run.
RunId record(const std::string& path, const std::vector<Series>& all) {
  Store store = value_of(Store::open(path));
  const RunId run = value_of(store.begin_run({}));
  SQLite::Database& database = store.database();
  SQLite::Transaction transaction(database);
  SQLite::Statement header(database,
                           "INSERT INTO series (run, signal, labels, stale_after_ns) "
                           "VALUES (?, ?, json_object('from', ?), ?)");
  SQLite::Statement row(database,
                        "INSERT INTO segments (series, from_ns, last_ns, value, took_ns) VALUES (?, ?, ?, ?, ?)");
  for (const Series& series : all) {
    execute(header, run, series.signal, series.labels.at("from"), series.stale_after.count());
    const std::int64_t id = database.getLastInsertRowid();
    for (const Segment& segment : series.segments) {
      execute(row, id, to_ns(segment.from), to_ns(segment.last), segment.value, segment.took.count());
    }
  }
  transaction.commit();
  return run;
}

double cpu_seconds(const auto& work) {
  const std::clock_t start = std::clock();
  work();
  return static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
}

double time_sorting(const std::vector<Series>& all) {
  std::vector<MonoTime> times;
  for (const Series& series : all) {
    for (const Segment& segment : series.segments) times.push_back(segment.from);
  }
  return cpu_seconds([&] { std::ranges::sort(times); });
}

void run(std::size_t seconds) {
  const std::vector<Series> all = simulate(seconds);
  const double sorting = time_sorting(all);
  const auto print = [&](std::string_view name, double took) {
    fmt::print("{:<48} {:6.2f} {:6.2f}\n", name, took, took / sorting);
    std::fflush(stdout);
  };
  fmt::print("{} series of {} samples; CPU seconds, and against sorting\n", kNodes, seconds);
  print("sorting their times", sorting);

  const auto end = static_cast<double>(seconds);
  JudgeContext around;
  around.phases = {{"partition", at(1), at(end - 6)}, {"recovery", at(end - 6), at(end)}};
  const auto measure = [&](const char* name, const Expectation& expectation, VerdictCode code) {
    Verdict verdict;
    const double took = cpu_seconds([&] { verdict = judge(expectation, all, around); });
    if (verdict.code != code) throw std::runtime_error("wrong verdict: " + verdict.evidence);
    print(fmt::format("{}: {}, {} violations", name, to_string(code), verdict.violations), took);
  };
  measure("always sum()", always("sum(net.rtt_ms) >= 5000"), VerdictCode::kHeld);
  measure("eventually max()", eventually("max(net.rtt_ms) < 100", "24h"), VerdictCode::kHeld);
  measure("never count()", never("count(net.rtt_ms > 19) > 490"), VerdictCode::kViolated);

  const TempDir directory;
  const std::string path = directory.path() + "/results.db";
  const RunId id = record(path, all);
  const Store store = value_of(Store::open_to_read(path));
  std::vector<Series> read;
  print("reading them from the store, once for a run", cpu_seconds([&] { read = value_of(store.series(id)); }));
  if (!std::ranges::equal(read, all, {}, &Series::segments, &Series::segments))
    throw std::runtime_error("the store returned other samples");
}

}  // namespace
}  // namespace zq::test

int main(int argc, char** argv) {
  const long samples = argc > 1 ? std::atol(argv[1]) : 10'000'000;
  if (argc > 2 || samples < 500'000) {
    std::fputs("usage: scripts/bench judge [SAMPLES]  (at least 500000)\n", stderr);
    return 64;
  }
  try {
    zq::test::run(static_cast<std::size_t>(samples) / zq::test::kNodes);
  } catch (const std::exception& error) {
    fmt::print(stderr, "bench: {}\n", error.what());
    return 1;
  }
}
