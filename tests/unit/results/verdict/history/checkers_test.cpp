#include "results/verdict/history/checkers.h"

#include <gmock/gmock.h>

#include <fstream>

namespace zq::history {
namespace {

using enum OperationKind;
using testing::ElementsAre;
using Ops = std::vector<Operation>;

// An operation that succeeded, unless a modifier says otherwise. An empty value is null.
struct Op {
  Op(const char* node, OperationKind kind, const std::string& value, int start, int end)
      : made{.node = node,
             .kind = kind,
             .key = "k",
             .outcome = OperationOutcome::kOk,
             .start_mono_ns = start,
             .end_mono_ns = end,
             .client = ClientKind::kRegisters} {
    if (!value.empty()) made.value = value;
    if (kind >= kEvent) made.client = kind == kEvent ? ClientKind::kWatches : ClientKind::kLocks;
  }
  Op& with(auto member, auto value) {
    made.*member = value;
    return *this;
  }
  Op& failed() { return with(&Operation::outcome, OperationOutcome::kFail); }
  Op& timed_out() { return with(&Operation::outcome, OperationOutcome::kUnknown); }
  Op& old(const char* value) { return with(&Operation::old, value); }
  Op& key(const char* name) { return with(&Operation::key, name); }
  Op& own(const char* name) { return key(name).with(&Operation::client, ClientKind::kWrites); }
  Op& session(unsigned number) { return with(&Operation::session, number); }
  Op& revision(int number) { return with(&Operation::revision, number); }
  Op& lease(int ns) { return with(&Operation::lease_ns, ns); }
  Op& uncertain(int ns) { return with(&Operation::uncertainty_ns, ns); }
  operator Operation() const { return made; }

  Operation made;
};

Ops operator+(Ops all, const Op& op) {
  all.push_back(op);
  return all;
}

// Returns "yes", "unknown" or the text of the violation.
std::string verdict(const CheckResult& checked) {
  EXPECT_EQ(checked.witness.empty(), checked.holds != Holds::kNo);
  if (checked.holds == Holds::kNo) return checked.text;
  return checked.holds == Holds::kYes ? "yes" : "unknown";
}

std::vector<std::string> witness_of(const CheckResult& checked) {
  std::vector<std::string> texts;
  for (const Operation& operation : checked.witness) texts.push_back(describe(operation));
  return texts;
}

std::string registers(const Ops& all) { return verdict(check_linearizable(all)); }
std::string sessions(const Ops& all) { return verdict(check_session_order(all)); }
std::string watches(const Ops& all) { return verdict(check_watches(all, true)); }
std::string locks(const Ops& all) { return verdict(check_locks(all)); }
std::string writes(const Ops& all) { return verdict(check_lost_writes(all)); }

Ops wrote_x() { return {Op("a", kWrite, "x", 0, 10).revision(1)}; }
Ops wrote_x_y() { return wrote_x() + Op("a", kWrite, "y", 20, 30).revision(2); }
Ops wrote_x_y_z() { return wrote_x_y() + Op("a", kWrite, "z", 40, 50).revision(3); }

TEST(Checkers, AreUnknownWithoutEvidence) {
  for (const auto check : {registers, sessions, watches, locks, writes}) {
    EXPECT_EQ(check({}), "unknown");
    EXPECT_EQ(check(wrote_x_y() + Op("b", kRead, "", 40, 50).timed_out()), "unknown");
  }
}

constexpr const char* kStale = "No order of the operations explains 'read x' on b";

TEST(Registers, AStaleReadIsAViolation) {
  EXPECT_EQ(registers(wrote_x_y() + Op("b", kRead, "y", 40, 50)), "yes");
  EXPECT_EQ(registers(wrote_x_y() + Op("b", kRead, "x", 30, 50)), "yes");
  const Ops stale = wrote_x_y() + Op("b", kRead, "x", 11, 12) + Op("b", kRead, "x", 31, 50);
  EXPECT_EQ(registers(stale), kStale);
  EXPECT_THAT(witness_of(check_linearizable(stale)),
              ElementsAre("write x at revision 1", "write y at revision 2", "read x"));
}

TEST(Registers, TheUncertaintiesOfBothClocksAddUp) {
  const Ops all = wrote_x() + Op("a", kWrite, "y", 20, 30).uncertain(4);
  EXPECT_EQ(registers(all + Op("b", kRead, "x", 40, 50).uncertain(6)), "yes");
  EXPECT_EQ(registers(all + Op("b", kRead, "x", 40, 50).uncertain(5)), kStale);
}

TEST(Registers, ATimedOutWriteTakesEffectLateOrNeverButOnlyOnce) {
  const Ops never = wrote_x() + Op("a", kWrite, "y", 20, 30).timed_out() + Op("b", kRead, "x", 40, 50);
  const Ops late = never + Op("b", kRead, "y", 60, 70);
  EXPECT_EQ(registers(never), "yes");
  EXPECT_EQ(registers(late), "yes");
  EXPECT_EQ(registers(late + Op("b", kRead, "x", 80, 90)), kStale);
}

TEST(Registers, AReadNeedsAnEarlierWriteOfTheSameKey) {
  const Op read("b", kRead, "x", 20, 30);
  EXPECT_EQ(registers({Op("a", kWrite, "x", 0, 10).failed(), read}), kStale);
  EXPECT_EQ(registers({Op("a", kWrite, "x", 0, 10).key("other"), read}), kStale);
  EXPECT_EQ(registers({Op("a", kWrite, "x", 40, 50), read}), kStale);
}

TEST(Registers, OnlyOneCompareAndSetWins) {
  const Ops won = wrote_x() + Op("a", kRead, "x", 11, 12) + Op("a", kCas, "y", 20, 30).old("x");
  Op second = Op("b", kCas, "z", 25, 35).old("x");
  EXPECT_EQ(registers(won + second), "No order of the operations explains 'cas x to z' on b");
  EXPECT_EQ(registers(won + second.failed()), "yes");
  EXPECT_EQ(registers(won + second.timed_out()), "yes");
}

TEST(Registers, TheWitnessOfAStaleReadAfterCompareAndSetHasItsWrite) {
  const Ops all = wrote_x() + Op("a", kCas, "y", 20, 30).old("x") + Op("a", kCas, "z", 40, 50).old("y") +
                  Op("b", kRead, "x", 60, 70);
  EXPECT_THAT(witness_of(check_linearizable(all)), ElementsAre("write x at revision 1", "cas x to y", "read x"));
}

// Three members of etcd 3.4.23 under faults. An operation is "r" or "w" (upper case if it timed out), the number of its
// value (0 is null), the time since the previous start, and its length. Times are replaced by their ranks.
Ops recorded_history(const std::string& name) {
  std::ifstream file(ZQ_SOURCE_DIR "/tests/unit/results/verdict/history/recorded/" + name + ".txt");
  Ops all;
  char kind = 0;
  std::string value;
  for (int start = 0, gap = 0, length = 0; file >> kind >> value >> gap >> length;) {
    start += gap;
    Op op("e", kind == 'r' || kind == 'R' ? kRead : kWrite, value == "0" ? "" : value, start, start + length);
    all.push_back(kind == 'R' || kind == 'W' ? op.timed_out() : op);
  }
  EXPECT_TRUE(file.eof());
  return all;
}

TEST(Registers, RecordedHistoriesHaveTheirKnownVerdicts) {
  for (const char* name : {"etcd-flapping-ok", "etcd-prevote-ok", "etcd-slow-ok"})
    EXPECT_EQ(registers(recorded_history(name)), "yes") << name;
  const CheckResult stale = check_linearizable(recorded_history("etcd-serializable-bad"));
  EXPECT_EQ(stale.holds, Holds::kNo);
  EXPECT_EQ(check_linearizable(stale.witness).holds, Holds::kNo);
}

TEST(WhileAllRecorded, IgnoresResultsAfterANodeHasStopped) {
  const std::vector<std::string> two{"a", "b"}, three{"a", "b", "silent"};
  const Ops all = wrote_x_y() + Op("b", kRead, "x", 11, 12) + Op("b", kRead, "x", 40, 50) + Op("b", kRead, "", 60, 70);
  EXPECT_EQ(registers(while_all_recorded(all, two)), "yes");
  EXPECT_EQ(registers(while_all_recorded(all + Op("a", kRead, "y", 55, 56), two)), kStale);
  EXPECT_EQ(registers(while_all_recorded(all, three)), "unknown");
  const Ops own{Op("a", kWrite, "x", 80, 81).own("1"), Op("a", kRead, "x", 90, 91).own("1")};
  EXPECT_EQ(writes(while_all_recorded(own, three)), "yes");
}

constexpr const char* kWentBack = "A session on b went back to an older value";

TEST(SessionOrder, AllowsStaleReadsButNoStepBack) {
  const Ops seen = wrote_x_y() + Op("b", kRead, "", 35, 36) + Op("b", kRead, "y", 40, 50);
  EXPECT_EQ(sessions(seen + Op("c", kRead, "x", 60, 70)), "yes");
  EXPECT_EQ(sessions(seen + Op("b", kRead, "x", 60, 70).session(1)), "yes");
  EXPECT_EQ(sessions(seen + Op("b", kRead, "", 60, 70).timed_out()), "yes");
  EXPECT_EQ(sessions(seen + Op("b", kRead, "", 60, 70)), kWentBack);
  EXPECT_THAT(witness_of(check_session_order(seen + Op("b", kRead, "x", 60, 70))),
              ElementsAre("write x at revision 1", "write y at revision 2", "read y", "read x"));
}

TEST(SessionOrder, ASessionReadsItsAcknowledgedWrites) {
  const Op read("b", kRead, "x", 60, 70);
  EXPECT_EQ(sessions(wrote_x() + Op("b", kWrite, "y", 20, 30) + read), kWentBack);
  EXPECT_EQ(sessions(wrote_x() + Op("b", kWrite, "y", 20, 30).timed_out() + read), "yes");
  EXPECT_EQ(sessions(wrote_x() + Op("b", kWrite, "y", 20, 30).uncertain(10) + read), "yes");
}

TEST(SessionOrder, ConcurrentWritesHaveEitherOrderButNotBoth) {
  const Ops all = wrote_x() + Op("c", kWrite, "y", 20, 30).timed_out() + Op("a", kWrite, "z", 40, 50) +
                  Op("b", kRead, "z", 60, 61) + Op("b", kRead, "y", 70, 71);
  EXPECT_EQ(sessions(all + Op("b", kRead, "y", 80, 81)), "yes");
  EXPECT_EQ(sessions(all + Op("b", kRead, "z", 80, 81)), kWentBack);
}

TEST(SessionOrder, AValueMustHaveBeenWritten) {
  for (const Op& write : {Op("a", kWrite, "x", 0, 10).failed(), Op("a", kWrite, "x", 40, 50)})
    EXPECT_EQ(sessions({write, Op("b", kRead, "x", 20, 30)}), "b read a value that had not been written");
}

Op event(const char* value, int revision, int at, const char* node = "b") {
  return Op(node, kEvent, value, at, at).revision(revision);
}

TEST(WatchOrder, RevisionsIncreaseWithinAWatch) {
  const Ops seen = wrote_x_y() + event("x", 1, 60) + event("y", 2, 61);
  EXPECT_EQ(watches(seen), "yes");
  EXPECT_EQ(watches(seen + event("x", 1, 62).session(1) + event("x", 1, 62, "c")), "yes");
  EXPECT_EQ(watches(seen + event("x", 1, 62)), "A watch on b went from revision 2 back to 1");
  EXPECT_EQ(watches(seen + event("y", 2, 62)), "A watch on b went from revision 2 back to 2");
}

TEST(WatchOrder, OnlyACompleteWatchMustReportEachWrite) {
  const Ops all = wrote_x_y_z() + event("x", 1, 60) + event("z", 3, 61);
  EXPECT_EQ(verdict(check_watches(all, false)), "yes");
  EXPECT_THAT(witness_of(check_watches(all, true)),
              ElementsAre("write y at revision 2", "event x at revision 1", "event z at revision 3"));
  EXPECT_EQ(watches(wrote_x_y_z() + event("y", 2, 60) + event("z", 3, 61)), "yes");
}

TEST(WatchOrder, AnotherWatchProvesATimedOutWrite) {
  const Ops all = wrote_x() + Op("a", kWrite, "y", 20, 30).timed_out() + Op("a", kWrite, "z", 40, 50).timed_out() +
                  event("x", 1, 60) + event("z", 3, 61);
  EXPECT_EQ(watches(all), "yes");
  EXPECT_EQ(watches(all + event("y", 2, 62, "c")), "A watch on b skipped revision 2");
  EXPECT_EQ(watches(all + event("y", 3, 62, "c")), "A watch on c reported a wrong value");
}

TEST(WatchOrder, ValuesAreTheWrittenOnes) {
  EXPECT_EQ(watches(wrote_x_y() + event("y", 1, 60)), "A watch on b reported a wrong value");
  EXPECT_EQ(watches(wrote_x_y() + event("q", 7, 60)), "A watch on b reported a wrong value");
}

// The uncertainty changes between reports, so while_all_recorded() can discard an event and keep the next.
TEST(WatchOrder, ADiscardedEventWasNotSkipped) {
  const Ops all = wrote_x_y_z() + event("x", 1, 60) + event("y", 2, 61).uncertain(20) + event("z", 3, 62) +
                  Op("a", kRead, "z", 70, 71) + Op("b", kRead, "z", 70, 71);
  EXPECT_EQ(watches(while_all_recorded(all, {})), "unknown");
}

TEST(WatchOrder, ADiscardedEventStillShowsAGap) {
  const Ops all = wrote_x_y_z() + event("x", 1, 60) + event("z", 3, 90) + Op("a", kRead, "z", 70, 71);
  EXPECT_EQ(check_watches(while_all_recorded(all, {}), true).holds, Holds::kNo);
}

Ops a_has_lock() { return {Op("a", kLock, "A", 0, 10).lease(100).revision(5)}; }
Op b_locks(int end) { return Op("b", kLock, "B", end - 5, end).lease(100); }
constexpr const char* kTwoHolders = "b got a lock that a still held";

TEST(Locks, AreExclusiveForTheLeaseFromTheRequest) {
  EXPECT_EQ(locks(a_has_lock() + b_locks(99)), kTwoHolders);
  EXPECT_EQ(locks(a_has_lock() + b_locks(100)), "yes");
  EXPECT_EQ(locks(a_has_lock() + b_locks(99).uncertain(1)), "yes");
  EXPECT_EQ(locks(a_has_lock() + b_locks(50).failed() + b_locks(60).timed_out()), "unknown");
  EXPECT_EQ(locks({Op("a", kLock, "A", 0, 150).lease(100), b_locks(120)}), "unknown");
}

TEST(Locks, OnlyAnAcknowledgedRenewalExtendsTheLease) {
  Op renew = Op("a", kRenew, "A", 50, 60).lease(100);
  EXPECT_THAT(witness_of(check_locks(a_has_lock() + renew + b_locks(149))),
              ElementsAre("lock A at revision 5", "renew A", "lock B"));
  EXPECT_EQ(locks(a_has_lock() + renew + b_locks(150)), "yes");
  EXPECT_EQ(locks(a_has_lock() + renew.timed_out() + b_locks(149)), "yes");
}

TEST(Locks, ARenewalThatNamesNoLeaseDoesNotLastForever) {
  EXPECT_EQ(locks(a_has_lock() + Op("a", kRenew, "A", 50, 60) + b_locks(500)), "yes");
}

TEST(Locks, AnyAttemptToUnlockEndsTheClaim) {
  const Ops tried = a_has_lock() + Op("a", kUnlock, "A", 20, 30).timed_out();
  EXPECT_EQ(locks(tried + Op("a", kUnlock, "A", 40, 50).failed() + b_locks(20)), "yes");
  EXPECT_EQ(locks(tried + b_locks(19)), kTwoHolders);
}

TEST(Locks, StayWithTheirHolderForTheLease) {
  for (const OperationKind kind : {kRenew, kUnlock}) {
    EXPECT_EQ(locks(a_has_lock() + Op("a", kind, "A", 90, 99).failed()), "a lost a lock before its lease had expired");
    EXPECT_EQ(locks(a_has_lock() + Op("a", kind, "A", 90, 100).failed() + b_locks(200)), "yes");
  }
}

TEST(Locks, FencingTokensIncrease) {
  EXPECT_EQ(locks(a_has_lock() + b_locks(200).revision(6)), "yes");
  EXPECT_EQ(locks(a_has_lock() + b_locks(200).revision(5)), "b got a lock with an outdated fencing token");
}

TEST(Locks, WithoutLeasesAreSearched) {
  const Ops all{Op("a", kLock, "A", 0, 10), Op("b", kLock, "B", 20, 30).timed_out(), Op("b", kUnlock, "B", 40, 50)};
  EXPECT_EQ(locks(all), "No order of the operations explains 'unlock B' on b");
  EXPECT_EQ(locks(all + Op("a", kUnlock, "A", 35, 36).timed_out()), "yes");
}

TEST(LostWrites, CountsAcknowledgedWritesThatWereNotReadBack) {
  const Ops all{Op("a", kWrite, "x", 0, 1).own("1"), Op("a", kWrite, "y", 2, 3).own("2"),
                Op("a", kWrite, "z", 4, 5).own("3").timed_out(), Op("a", kRead, "", 6, 7).own("3")};
  const auto read = [](const char* key, const char* value) { return Op("a", kRead, value, 8, 9).own(key); };
  EXPECT_EQ(writes(all + read("1", "").timed_out() + read("1", "x") + read("2", "y")), "yes");
  EXPECT_EQ(writes(all + read("1", "x") + read("2", "").timed_out()), "unknown");
  EXPECT_EQ(writes(all + read("1", "x") + read("2", "")), "1 acknowledged write was lost");
  const Ops both = all + read("1", "") + read("2", "other");
  EXPECT_EQ(writes(both), "2 acknowledged writes were lost");
  EXPECT_THAT(witness_of(check_lost_writes(both)), ElementsAre("write x", "read null"));
}

TEST(LostWrites, IgnoresTheOverwrittenKeyOfAClientsTest) {
  EXPECT_EQ(writes({Op("a", kWrite, "x", 0, 1).own("t"), Op("a", kCas, "y", 2, 3).own("t"),
                    Op("a", kRead, "y", 4, 5).own("t")}),
            "unknown");
}

Ops of_client(ClientKind client, Ops all) {
  for (Operation& operation : all) operation.client = client;
  return all;
}

TEST(Changes, TheLastAcknowledgedOneMustBeReadBack) {
  const auto lost = [](const Op& change, const char* found) {
    const Ops all = wrote_x() + change + Op("a", kRead, found, 40, 50) + Op("b", kReadLocal, found, 60, 70);
    const CheckResult checked = check_lost_writes(of_client(ClientKind::kChanges, all));
    EXPECT_NE(checked.holds, Holds::kUnknown);
    return checked.holds == Holds::kNo ? checked.count : 0;
  };
  Op overwrite("a", kWrite, "y", 20, 30), deletion("a", kDelete, "", 20, 30);
  EXPECT_EQ(lost(overwrite, "y"), 0U);
  EXPECT_EQ(lost(overwrite, "x"), 1U);
  EXPECT_EQ(lost(overwrite, ""), 2U);
  EXPECT_EQ(lost(deletion, ""), 0U);
  EXPECT_EQ(lost(deletion, "x"), 1U);
  EXPECT_EQ(lost(overwrite.timed_out(), "x"), 0U);
  EXPECT_EQ(lost(overwrite.timed_out(), "y"), 0U);
  EXPECT_EQ(lost(overwrite.timed_out(), ""), 1U);
  EXPECT_EQ(lost(deletion.timed_out(), ""), 0U);
  EXPECT_EQ(lost(deletion.failed(), ""), 1U);
  EXPECT_EQ(writes(of_client(ClientKind::kChanges, wrote_x_y())), "unknown");
}

TEST(Replicas, DifferOnlyIfTheKeyDidNotChangeMeanwhile) {
  const auto equal = [](const char* before, const char* copy, const Op& after) {
    const Ops all{Op("a", kRead, before, 0, 10), Op("a", kReadLocal, before, 20, 30), after,
                  Op("b", kReadLocal, copy, 20, 30)};
    return check_replicas(of_client(ClientKind::kChanges, all)).holds;
  };
  EXPECT_EQ(equal("x", "x", Op("a", kRead, "x", 40, 50)), Holds::kYes);
  EXPECT_EQ(equal("x", "y", Op("a", kRead, "x", 40, 50)), Holds::kNo);
  EXPECT_EQ(equal("x", "", Op("a", kRead, "x", 40, 50)), Holds::kNo);
  EXPECT_EQ(equal("", "x", Op("a", kRead, "", 40, 50)), Holds::kNo);
  EXPECT_EQ(equal("", "x", Op("a", kRead, "x", 40, 50)), Holds::kYes) << "a write took effect late";
  EXPECT_EQ(equal("x", "", Op("a", kRead, "x", 40, 50).uncertain(11)), Holds::kUnknown);
  EXPECT_EQ(equal("x", "", Op("a", kRead, "", 40, 50).timed_out()), Holds::kUnknown);
  EXPECT_EQ(check_replicas({}).holds, Holds::kUnknown);
}

// The times are in milliseconds.
Holds leases_hold(Ops all, std::int64_t healed = 0) {
  constexpr std::int64_t kScale = 1'000'000;
  for (Operation& operation : all) {
    for (std::int64_t* time : {&operation.start_mono_ns, &*operation.end_mono_ns, &operation.lease_ns}) *time *= kScale;
    if (operation.kind != kWrite) operation.client = ClientKind::kLeases;
  }
  return check_leases(all, healed * kScale).holds;
}

Ops renewed_and_expired() {
  return {Op("a", kLock, "e", 0, 10).key("e").lease(3000), Op("a", kRead, "", 4000, 4010).key("e"),
          Op("a", kLock, "x", 0, 10).lease(3000), Op("a", kRenew, "x", 2000, 2010).lease(3000)};
}

TEST(Leases, MayEndOnlyIfNoRenewalWasAcknowledgedInTime) {
  const Ops cut_off = renewed_and_expired() + Op("a", kRenew, "x", 2500, 4000).lease(3000).timed_out();
  for (const OperationKind kind : {kRenew, kUnlock}) {
    EXPECT_EQ(leases_hold(cut_off + Op("a", kind, "x", 4500, 4990).failed()), Holds::kNo);
    EXPECT_EQ(leases_hold(cut_off + Op("a", kind, "x", 4500, 5010).failed()), Holds::kYes);
  }
  EXPECT_EQ(leases_hold({cut_off[0], cut_off[1]}), Holds::kUnknown) << "none was renewed";
  EXPECT_EQ(leases_hold({cut_off[2], cut_off[3]}), Holds::kUnknown) << "none has expired";
}

TEST(Leases, AnAbandonedOneMustExpireWhileTheQuorumAnswers) {
  const auto seen_every = [](int step) {
    Ops all = renewed_and_expired();
    for (int at = 3000; at < 20'000; at += step) all.push_back(Op("a", kRead, "x", at, at + 10));
    return all;
  };
  const Op gone("a", kRead, "", 20'000, 20'010);
  EXPECT_EQ(leases_hold(seen_every(500)), Holds::kNo);
  EXPECT_EQ(leases_hold(seen_every(500), 10'000), Holds::kUnknown);
  EXPECT_EQ(leases_hold(seen_every(500) + gone, 10'000), Holds::kYes);
  EXPECT_EQ(leases_hold(seen_every(8000) + gone), Holds::kYes) << "the machine may have stalled";
  Ops with_election = seen_every(500) + gone;
  with_election[20].outcome = OperationOutcome::kUnknown;
  EXPECT_EQ(leases_hold(with_election), Holds::kYes);
}

TEST(Leases, FaultsCannotProlongOneForEverWhileWritesSucceed) {
  const auto with_writes = [](const char* node, int from, int until, OperationOutcome outcome = OperationOutcome::kOk) {
    Ops all = renewed_and_expired() + Op("a", kRead, "x", 5000, 5010) + Op("a", kRead, "x", 60'000, 60'010) +
              Op("a", kRead, "", 90'000, 90'010);
    for (int at = from; at < until; at += 400)
      all.push_back(Op(node, kWrite, "w", at, at + 10).own("w").with(&Operation::outcome, outcome));
    return leases_hold(all, 90'000);
  };
  EXPECT_EQ(with_writes("a", 6000, 35'000), Holds::kNo);
  EXPECT_EQ(with_writes("a", 6000, 34'000), Holds::kYes);
  EXPECT_EQ(with_writes("a", 40'000, 90'000), Holds::kYes) << "it may have expired right after it was last seen";
  EXPECT_EQ(with_writes("a", 0, 90'000, OperationOutcome::kUnknown), Holds::kYes) << "the disk may have stalled";
  EXPECT_EQ(with_writes("b", 0, 90'000), Holds::kYes) << "its own node may have been isolated";
}

}  // namespace
}  // namespace zq::history
