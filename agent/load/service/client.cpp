#include "agent/load/service/client.h"

#include <poll.h>
#include <unistd.h>

#include <iostream>

#include "agent/base/base64.h"
#include "agent/load/running_client.h"
#include "agent/load/service/drivers.h"
#include "agent/load/service/journey/failure_proof.h"
#include "agent/query/client_process.h"
#include "agent/query/cloud_secrets.h"

namespace zq {
namespace {

Result<zonequake::Query> read_query_line() {
  std::string line;
  if (!std::getline(std::cin, line)) return fail(ErrorCode::kCancelled, "standard input has ended");
  if (zonequake::Query query; query.ParseFromString(from_base64(line))) return query;
  return fail(ErrorCode::kInput, "expected a query in base64 on standard input");
}

bool has_input(int fd) {
  pollfd polled{.fd = fd, .events = POLLIN, .revents = 0};
  return ::poll(&polled, 1, 0) > 0;
}

}  // namespace

Status run_service_client() {
  (void)std::setvbuf(stdin, nullptr, _IONBF, 0);  // a buffer would hide lines from poll()
  ZQ_TRY(zonequake::Query query, read_query_line());
  ZQ_RETURN_IF_ERROR(OpenLoop::check(query));
  ZQ_TRY(const UniqueFd stop, catch_stop_signals());
  HttpClient http(refuse_cloud_secrets);
  if (query.service().is_trial()) {
    ZQ_RETURN_IF_ERROR(print_report(to_base64(try_request(query, http).SerializeAsString())));
    while (!has_input(stop.get())) http.wait({{.fd = stop.get()}}, MonoTime::max());  // an exit would count as an error
    return {};
  }
  ZQ_RETURN_IF_ERROR(prove_program_can_fail(query, http));
  const std::unique_ptr<RequestDriver> driver = make_driver(query, http);
  OpenLoop loop(query, *driver, mono_now, std::random_device()());
  while (true) {
    if (const std::optional<zonequake::Observation> report = loop.advance())
      ZQ_RETURN_IF_ERROR(print_report(to_base64(report->SerializeAsString())));
    std::vector<DescriptorWait> waits{{.fd = stop.get()}, {.fd = STDIN_FILENO}};
    const MonoTime until = loop.prepare_wait(waits);
    http.wait(waits, until);
    if (has_input(stop.get())) return {};
    if (!has_input(STDIN_FILENO)) continue;
    ZQ_TRY(const zonequake::Query update, read_query_line());
    copy_progress(update, query);
    ZQ_RETURN_IF_ERROR(OpenLoop::check(query));
  }
}

}  // namespace zq
