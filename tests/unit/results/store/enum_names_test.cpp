#include "results/records/enum_names.h"

#include <gtest/gtest.h>

#include "controller/explore/findings.h"
#include "controller/explore/lab.h"
#include "results/diagnosis/dependency_map.h"
#include "results/report/alerts.h"
#include "results/report/services/app_summary.h"
#include "results/store/game_days.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

template <class Enum>
void expect_enum_names(std::string_view names) {
  for (const std::string_view name : split(names, ' ')) {
    const std::optional<Enum> value = parse_enum<Enum>(name);
    ASSERT_TRUE(value.has_value()) << name;
    EXPECT_EQ(enum_name(*value), name);
  }
  EXPECT_EQ(enumerator_names<Enum>().size(), split(names, ' ').size()) << "add the new name to: " << names;
}

// Results files and users' scripts have these names, so renaming an enumerator needs a migration.
TEST(EnumNames, StayAsTheyAreStored) {
  expect_enum_names<explore::Certainty>("proven confirmed without-fault unconfirmed not-reproduced");
  expect_enum_names<explore::Purpose>("survey control search confirm shrink rate rung");
  expect_enum_names<SocketKind>("tcp udp unix");
  expect_enum_names<FindingEffect>("aborted invalid unproven inconclusive note");
  expect_enum_names<InstanceTrouble>("not-created not-placed not-due crash exit liveness restart readiness warning");
  expect_enum_names<FailureCause>("response timeout connection name tls not-sent page similar-page wrong-data");
  expect_enum_names<ObjectiveOutcome>(
      "met missed still-failing too-few-requests not-observed short-of-cpu similar-page");
  expect_enum_names<SetupKind>("experiment cluster system recipe parameter program file version option sysctl disk");
  expect_enum_names<EventKind>(
      "note phase fault process violation abort clock address name bound external-traffic early-end other-page "
      "rate-test silent unhealthy-before unhealthy-at-end finding judged series-finished");
  expect_enum_names<CheckKind>("always never eventually once invariant service workload");
  expect_enum_names<Question>(
      "holds during-fault after-heal writes restarted whole ready-during-fault ready-after-heal cuts "
      "suite-during-fault suite-after-heal");
  expect_enum_names<GameDayEnd>("running completed stopped halted blocked interrupted");
  expect_enum_names<RunVerdict>("running passed failed inconclusive invalid aborted interrupted");
  expect_enum_names<ProofStatus>("proven incomplete unproven pending not-injected");
  expect_enum_names<AppOutcome>(
      "met not-observed not-due closed unsettled stale-endpoint no-majority broken-before not-replaced not-restored "
      "restarted down");
  expect_enum_names<VerdictKind>("confirmed refuted inconclusive known-deviation found");
  expect_enum_names<WriteOutcome>("acknowledged refused unanswered wrong-data");
  expect_enum_names<WriteReach>("unread found missed unanswered");
  expect_enum_names<WriteFlaw>("lost doubled unwanted repeated wrong-data out-of-reach partly-found");
  expect_enum_names<AlertResult::State>("fired preexisting unknown quiet");
  expect_enum_names<AppSummary::Standing>("survived undecided failed");
  expect_enum_names<MapComponent::Kind>("service program unknown outside");
}

TEST(EnumNames, AreNotGuessed) {
  SocketKind kind{};
  for (const char* name : {"", "sctp", "TCP", "kTcp"}) EXPECT_THROW(read_stored(name, kind), std::invalid_argument);
  EventKind event = EventKind::kFault;
  read_stored("newer", event);
  EXPECT_EQ(event, EventKind::kNote);
}

}  // namespace
}  // namespace zq
