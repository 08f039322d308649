#include "controller/run/suite/suite_process.h"

#include <gmock/gmock.h>

#include <thread>

#include "controller/run/suite/junit_file.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

std::string problem_of_suite(const std::string& command) {
  const auto pause = [] {
    std::this_thread::yield();
    return Status();
  };
  return prove_suite(command, {}, [](const std::string&) {}, pause).value().problem;
}

TEST(SuiteProof, NeedsAPassAndAFailureWithoutConnections) {
  EXPECT_EQ(problem_of_suite("bash -c 'echo >/dev/udp/127.0.0.1/9'"), "");
  EXPECT_THAT(problem_of_suite("true"), HasSubstr("succeeds even when it cannot reach anything"));
  EXPECT_THAT(problem_of_suite("echo no such table; exit 3"), HasSubstr("exited with 3\n  no such table"));
}

TEST(SuiteProof, BelievesAJunitFileMoreThanAnExitCode) {
  EXPECT_THAT(problem_of_suite(R"(echo '<testsuite><testcase name="pay"><failure/></testcase></testsuite>' >{junit})"),
              HasSubstr("1 test broke: pay"));
}

TEST(JunitFile, HasItsFailuresAtAnyDepth) {
  EXPECT_THAT(failed_tests_in(R"(<?xml version="1.0"?><testsuites><testsuite><testsuite>
      <testcase name="a &amp; b"><error message="x"/></testcase><testcase name="skips"><skipped/></testcase>
      </testsuite><testcase name="passes"/>
      <testcase name="pays"><failure>x</failure></testcase></testsuite></testsuites>)"),
              ElementsAre("a & b", "pays"));
  EXPECT_THAT(failed_tests_in("<testsuite><testcase"), ElementsAre());
}

}  // namespace
}  // namespace zq
