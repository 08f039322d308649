// The client of a service, without its process.
#pragma once

#include <gtest/gtest.h>
#include <signal.h>

#include "agent/load/service/drivers.h"
#include "tests/support/harness.h"

namespace zq::query_test {

using zonequake::ServiceReport;

// Runs a loop on the test's thread, and adds up its reports.
struct DrivenClient {
  explicit DrivenClient(zonequake::Query wanted, ConnectRule rule = {})
      : query(std::move(wanted)), http(std::move(rule)) {
    ::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes without MSG_NOSIGNAL
  }

  void step() {
    const Observation seen = loop.advance().value_or(Observation());
    for (const ServiceReport::Interval& interval : seen.service().intervals()) {
      ok += interval.ok();
      failed += interval.wrong() + interval.timed_out() + interval.errors();
      unknown += interval.unknown();
      reported_until = mono_from_ns(interval.from_mono_ns());
      hanging = std::max(hanging, Nanos{interval.hanging_ns()});
    }
    for (const ServiceReport::Write& write : seen.service().writes()) writes[write.unique()] = write;
    if (seen.service().has_read_back()) read_back = seen.service().read_back();
    addresses.insert(seen.addresses().begin(), seen.addresses().end());
    for (const RequestFailure& failure : seen.service().failures()) examples[failure.cause()] = failure;
  }
  bool run_until(const std::function<bool()>& condition) {
    for (const MonoTime deadline = mono_now() + 40s; mono_now() < deadline;) {
      step();
      if (condition()) return true;
      std::vector<DescriptorWait> waits;
      const MonoTime until = loop.prepare_wait(waits);
      http.wait(waits, until);
    }
    return false;
  }
  // Returns whether ten more requests succeed, and no earlier one has failed.
  bool is_served() {
    const unsigned wanted = ok + 10;
    return run_until([&] { return ok >= wanted || failed > 0; }) && failed == 0;
  }
  // Returns whether the check proves itself, so many writes are made, and all are then read back.
  bool write_and_read_back(std::size_t count) {
    if (!run_until([&] { return read_back.is_proven() && writes.size() >= count; })) return false;
    query.mutable_service()->set_reads_back(true);
    const MonoTime stopped = mono_now();
    return run_until(
        [&] { return reported_until > stopped + 500ms && read_back.has_pending() && read_back.pending() == 0; });
  }
  RequestFailure await(ServiceReport::Cause cause) {
    EXPECT_TRUE(run_until([&] { return examples.contains(cause); })) << ServiceReport::Cause_Name(cause);
    return examples[cause];
  }

  zonequake::Query query;
  HttpClient http;
  std::unique_ptr<RequestDriver> driver = make_driver(query, http);
  OpenLoop loop{query, *driver, mono_now, 1};
  Nanos hanging{};
  MonoTime reported_until{};
  std::set<std::string> addresses;
  std::map<std::string, ServiceReport::Write> writes;  // by their unique values
  ServiceReport::ReadBack read_back;
  unsigned ok = 0, failed = 0, unknown = 0;
  std::map<ServiceReport::Cause, RequestFailure> examples;
};

}  // namespace zq::query_test
