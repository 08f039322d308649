#include "results/report/run_csv.h"

#include <gmock/gmock.h>

#include "tests/unit/results/whole_run.h"

namespace zq {
namespace {

using testing::HasSubstr;

class RunCsv : public test::WholeRun {
 protected:
  std::string file(const std::string& name, RunId run) {
    const auto files = render_csv(store(), run);
    EXPECT_TRUE(files) << files.error().message;
    for (const CsvFile& csv : *files) {
      if (csv.name == name) return csv.text;
    }
    return "there is no " + name;
  }
};

TEST_F(RunCsv, ObservationsHaveTheirLabelsAsColumns) {
  const RunId run = recorded(2);
  EXPECT_EQ(file("observations.csv", run),
            "run,signal,from_utc,from_s,last_utc,last_s,value,app,zone\r\n"
            "1,app.answers,2026-11-24T22:30:31.000Z,0.000000,2026-11-24T22:30:31.000Z,0.000000,0,web,a\r\n"
            "1,app.answers,2026-11-24T22:30:31.250Z,0.250000,2026-11-24T22:30:31.250Z,0.250000,1,web,a\r\n");
}

TEST_F(RunCsv, AnUnknownValueIsEmpty) {
  const RunId run = begin();
  ASSERT_TRUE(add(run, sample(101, std::nullopt)));
  EXPECT_THAT(file("observations.csv", run), HasSubstr(",1.000000,,web,a\r\n"));
}

TEST_F(RunCsv, NoTextIsAFormula) {
  const RunId run = begin();
  for (const char* text : {"=cmd|x", "-2+cmd|x", "@SUM(A1)", "-1.5e+3"}) {
    ASSERT_TRUE(store().add_event(run, {0, EventKind::kNote, "a1", text}));
  }
  EXPECT_THAT(file("events.csv", run),
              testing::AllOf(HasSubstr(",\"'=cmd|x\",,,,\r"), HasSubstr(",\"'-2+cmd|x\",,,,\r"),
                             HasSubstr(",\"'@SUM(A1)\",,,,\r"), HasSubstr(",-1.5e+3,,,,\r")));
}

TEST_F(RunCsv, RecordsAreTablesWithInstantsInSeconds) {
  const RunId run = recorded();
  EXPECT_THAT(
      file("expectations.csv", run),
      HasSubstr(",measured,bound,margin,at_utc,at_s,title,during,watched,operator,rules,code,condition,through,"
                "among,violations,violated_seconds,held_in,failed_in,deviation,deciding_series,subject,question\r\n"
                "1,apps-run-on,,,confirmed,s,,1.5,,,2026-11-24T22:30:33.000Z,2.000000,"
                "apps run on,,,always,0,held,,,,0,,,,,,,holds\r\n"));
  EXPECT_THAT(file("measurements.csv", run),
              HasSubstr("\r\n1,during:slow,a1,b1,10.66.1.2,delay_ms,50,50.5,45,55,100,yes\r\n"));
  EXPECT_EQ(file("events.csv", run),
            "run,at_utc,at_s,kind,node,text,detail,code,phase,fault\r\n"
            "1,2026-11-24T22:30:32.000Z,1.000000,note,a1,\"steady, and \"\"quiet\"\"\",,,,\r\n");
}

}  // namespace
}  // namespace zq
