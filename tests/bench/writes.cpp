// Reads 25,000 and 100,000 writes back over HTTP, with the client of a service. The goals are a time that grows
// linearly, less than 100 MB, and at most ten times the rate of writing. The server loses or doubles one write in
// 10,000 at random, and the client must find exactly those.
#include <sys/resource.h>

#include <cstdio>
#include <map>
#include <random>
#include <thread>

#include "agent/load/service/drivers.h"
#include "agent/os/http_server.h"

namespace zq {
namespace {

constexpr double kWriteRate = 2000;

zonequake::Query writing_client(std::uint16_t port) {
  zonequake::Query query;
  query.set_timeout_ms(5000);
  query.mutable_http()->set_url(fmt::format("http://127.0.0.1:{}/", port));
  zonequake::ServiceClient& service = *query.mutable_service();
  service.set_kept_rate(kWriteRate);
  service.set_sessions(8);
  service.mutable_journey()->set_settle_ms(1000);
  zonequake::Journey::Step& write = *service.mutable_journey()->add_steps();
  write.add_identity("unique");
  write.set_contains("ok");
  write.set_found(".body | tonumber");
  service.mutable_journey()->add_expressions(write.found());
  for (const auto& [step, path] : {std::pair(&write, "write"), std::pair(write.mutable_read_back(), "read")}) {
    step->mutable_http()->set_url(query.http().url() + path + "/{unique}");
    step->set_timeout_ms(query.timeout_ms());
  }
  return query;
}

// Returns the seconds of the read-back, or nothing unless it found each write as often as the server has it.
std::optional<double> time_read_back(std::size_t count) {
  const std::hash<std::string> hash;  // so that the memory is mostly the client's
  std::map<std::size_t, unsigned> stored, wrong;
  std::mt19937 random(std::random_device{}());
  const auto answer = [&](const IncomingRequest& request) {
    const std::size_t key = hash(request.path.substr(request.path.rfind('/') + 1));
    if (request.path.starts_with("/write")) {
      stored[key] = random() % 10'000 != 0 ? 1 : random() % 2 == 0 ? 0 : 2;
      return HttpAnswer{.status = 200, .body = "ok"};
    }
    return HttpAnswer{.status = 200, .body = std::to_string(stored.contains(key) ? stored.at(key) : 0)};
  };
  HttpServer server = HttpServer::listen({.address = "127.0.0.1"}, answer).value();
  std::jthread serving([&] { server.serve(); });
  zonequake::Query query = writing_client(server.port());
  HttpClient http;
  const std::unique_ptr<RequestDriver> driver = make_driver(query, http);
  OpenLoop loop(query, *driver, mono_now, 1);
  std::size_t written = 0, read = 0;
  MonoTime began;
  for (bool is_done = false; !is_done;) {
    const zonequake::Observation seen = loop.advance().value_or(zonequake::Observation());
    for (const auto& write : seen.service().writes()) {
      if (!write.must_be_read()) continue;
      ++(write.has_copies() ? read : written);
      if (write.has_copies() && write.copies() != 1) wrong[hash(write.unique())] = write.copies();
    }
    is_done = seen.service().read_back().has_pending() && seen.service().read_back().pending() == 0;
    if (written >= count && !query.service().reads_back()) {
      query.mutable_service()->set_reads_back(true);
      began = mono_now();
    }
    std::vector<DescriptorWait> waits;
    const MonoTime until = loop.prepare_wait(waits);
    http.wait(waits, until);
  }
  server.stop();
  const double seconds = to_seconds(mono_now() - began);
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  std::printf("%7zu writes: read back in %5.1f s, at %.1f times the rate of writing; at most %ld MB so far\n", written,
              seconds, static_cast<double>(written) / seconds / kWriteRate, usage.ru_maxrss / 1024);
  serving.join();
  std::erase_if(stored, [](const auto& entry) { return entry.second == 1; });
  std::printf("        the server lost or doubled %zu, and the client reported %zu\n", stored.size(), wrong.size());
  return read == written && wrong == stored ? std::optional(seconds) : std::nullopt;
}

}  // namespace
}  // namespace zq

int main() {
  const std::optional<double> few = zq::time_read_back(25'000), many = zq::time_read_back(100'000);
  if (!few || !many) return std::puts("the client and the server disagree"), 1;
  std::printf("four times the writes took %.1f times as long\n", *many / *few);
}
