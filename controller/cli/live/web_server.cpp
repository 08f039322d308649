#include "controller/cli/live/web_server.h"

#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <sys/resource.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/base64.h"
#include "agent/base/ip.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/os/names.h"
#include "controller/cli/inputs.h"
#include "controller/cli/live/texts.h"
#include "controller/cli/result_files.h"
#include "controller/cli/terminal.h"
#include "controller/fleet/credentials.h"
#include "controller/run/signals/secrets.h"

namespace zq {
namespace {

constexpr const char* kLoopback = "127.0.0.1";
// The HTTP server runs at a lower priority than the threads of the runs.
constexpr int kNice = 10;
constexpr std::size_t kShortestToken = 16;  // nothing limits the number of guesses
// A live view is reused for this many times as long as it took, so that a room of browsers leaves the CPU to the run.
constexpr int kReuseFactor = 10;
// Evaluate expectations at most every kJudgeEach, and pause kTimeBetween times as long as that took (about 5 % CPU).
constexpr Nanos kJudgeEach = std::chrono::seconds(2);
constexpr int kTimeBetween = 20;
constexpr Nanos kLastPoll = std::chrono::seconds(3);  // browsers poll once a second

// Returns an empty token if none is needed and none is given.
Result<std::string> read_token(const std::string& reference, const std::string& address) {
  if (reference.empty()) {
    if (address.starts_with("127.") || address == "::1") return "";
    return fail(ErrorCode::kInput,
                "cannot listen on {} without a token, because other machines could read the results; add --token "
                "env:NAME or --token file:/PATH",
                address);
  }
  if (!reference.starts_with("env:") && !reference.starts_with("file:"))
    return fail(ErrorCode::kInput,
                "cannot take the token itself as an argument, which other users can see; use --token env:NAME or "
                "--token file:/PATH");
  ZQ_TRY(std::string token, read_secret(reference));
  if (token.size() >= kShortestToken) return token;
  return fail(ErrorCode::kInput, "cannot use a token of fewer than {} characters; make one with 'openssl rand -hex 16'",
              kShortestToken);
}

// Returns "/" and a random name. Unlike a cookie, a path is not sent to other users' servers on the same host.
Result<std::string> random_folder() {
  std::array<unsigned char, kShortestToken> bytes{};
  if (RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) != 1)
    return fail(ErrorCode::kInternal, "cannot generate a random address; pass --token");
  return fmt::format("/{:02x}", fmt::join(bytes, ""));
}

// Without a place to keep it, the name is new each time.
Result<std::string> lasting_folder(const std::string& db) {
  std::error_code error;
  const std::string results =
      ResultsServer::is_address(db) ? db : std::filesystem::weakly_canonical(db, error).string();
  const std::filesystem::path file =
      std::filesystem::path(audit_path()).replace_filename(fmt::format("serve-{:x}", short_hash(results)));
  if (Result<std::string> kept = read_file(file); kept && kept->size() > kShortestToken) return kept;
  ZQ_TRY(std::string folder, random_folder());
  std::filesystem::create_directories(file.parent_path(), error);
  (void)replace_file(file, folder, Durable::kNo);
  return folder;
}

bool equals_secret(std::string_view given, std::string_view secret) {
  return given.size() == secret.size() && CRYPTO_memcmp(given.data(), secret.data(), secret.size()) == 0;
}

// Accepts a bearer token, and basic authentication with any user name, for which browsers have a dialog.
bool has_token(const std::string& authorization, const std::string& token) {
  std::string given = authorization.substr(authorization.find(' ') + 1);
  if (authorization.starts_with("Basic ")) {
    given = from_base64(given);
    given.erase(0, given.find(':') + 1);
  }
  return equals_secret(given, token);
}

std::string query_value(std::string_view query, const std::string& name) {
  for (const std::string_view pair : split(query, '&')) {
    if (!pair.starts_with(name + "=")) continue;
    std::string value(pair.substr(name.size() + 1));
    std::ranges::replace(value, '+', ' ');
    return percent_decoded(value);
  }
  return "";
}

}  // namespace

Result<HttpServer::Place> parse_listen(const std::string& text) {
  HttpServer::Place place{.address = kLoopback};
  if (text.empty()) return place;
  const bool only_port = text.find_first_not_of("0123456789") == std::string::npos;
  const auto given = split_host_port(only_port ? "localhost:" + text : text, PortRule::kOptional);
  if (given && given->host != "localhost") place.address = given->host;
  if (!given || !IpAddress::parse(place.address)) {
    return fail(ErrorCode::kInput,
                "--listen={}: expected an IP address, a port, or both, as in --listen=127.0.0.1:9000", text);
  }
  place.first = place.last = given->port;
  return place;
}

bool is_own_host(std::string_view host) {
  const std::string name = split_host_port(host, PortRule::kOptional).value_or(HostPort{}).host;
  return name == "localhost" || IpAddress::parse(name) || (!name.empty() && name == own_host_name());
}

void ListenArguments::add_options(CLI::App& command) {
  command.add_flag("--listen", address,
                   "Serve the live view, the site of `zonequake serve` and Prometheus /metrics on a free port of "
                   "127.0.0.1, which is printed, or on --listen=HOST:PORT");
  add_token_option(command);
  add_logs_option(command, logs, "the pages and the JSON of runs");
}

void ListenArguments::add_token_option(CLI::App& command) {
  command.add_option("--token", token, "env:NAME or file:/PATH with the password of the web pages")
      ->option_text("SECRET");
}

WebServer::WebServer(std::string db, std::vector<Deviation> deviations)
    : db_(std::move(db)), deviations_(std::move(deviations)) {}

Result<std::unique_ptr<WebServer>> WebServer::open(const ListenArguments& arguments, std::string db) {
  ZQ_TRY(const HttpServer::Place place, parse_listen(arguments.address == "true" ? "" : arguments.address));
  ZQ_TRY(std::vector<Deviation> deviations, known_deviations());
  std::unique_ptr<WebServer> web(new WebServer(std::move(db), std::move(deviations)));
  web->logs_ = arguments.logs;
  ZQ_TRY(web->token_, read_token(arguments.token, place.address));
  if (web->token_.empty()) {
    ZQ_TRY(web->folder_, arguments.keeps_address ? lasting_folder(web->db_) : random_folder());
  }
  ZQ_TRY(web->server_, HttpServer::listen(place, std::bind_front(&WebServer::answer, web.get())));
  const bool v6 = place.address.find(':') != std::string::npos;
  web->url_ = fmt::format("http://{}{}{}:{}{}/", v6 ? "[" : "", place.address, v6 ? "]" : "", web->server_->port(),
                          web->folder_);
  web->thread_ = Thread([self = web.get()] {
    (void)::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kNice);
    self->server_->serve();
  });
  return web;
}

Result<std::unique_ptr<WebServer>> WebServer::open_live(const ListenArguments& arguments, std::string db,
                                                        std::FILE* out) {
  if (arguments.address.empty()) return nullptr;
  ZQ_TRY(auto web, open(arguments, std::move(db)));
  print_now(out, fmt::format("live view: {}live.html\n", web->url()));
  return web;
}

WebServer::~WebServer() {
  is_closing_ = true;
  if (mono_now() - polled_at_.load() < kLastPoll && !runs_.snapshots().empty()) std::this_thread::sleep_for(kLastPoll);
  if (server_) server_->stop();
}

HttpAnswer WebServer::answer(const IncomingRequest& requested) {
  // A token also stops DNS rebinding, so with one the server may have any name.
  if (token_.empty() && !is_own_host(requested.host)) {
    return {.status = 421, .body = "Unexpected Host header. Use this machine's IP address or host name.\n"};
  }
  if (!token_.empty() && !has_token(requested.authorization, token_))
    return {.status = 401, .body = "Enter the token as the password, with any user name.\n"};
  const std::size_t mark = requested.path.find('?');
  const bool has_folder = equals_secret(requested.path.substr(0, folder_.size() + 1), folder_ + "/");
  const std::string path = requested.path.substr(0, mark).substr(has_folder ? folder_.size() : 0);
  const std::string query = mark == std::string::npos ? "" : requested.path.substr(mark + 1);
  // Prometheus needs a fixed address, and the metrics have nothing of earlier commands' runs.
  if (path == "/metrics") return {.type = kMetricsType, .body = metrics()};
  if (!has_folder) return {.status = 403, .body = "Open the whole address that zonequake has printed.\n"};
  constexpr const char* kHtml = "text/html; charset=utf-8";
  const bool is_poll = path == "/live.json";
  Result<std::string> body = is_poll ? live(parse_integer<RunId>(query_value(query, "run")))
                                     : page(path.size() > 1 ? path.substr(1) : "index.html", query);
  release_site();
  if (body) return {.type = is_poll ? "application/json" : kHtml, .body = std::move(*body)};
  const ErrorCode code = body.error().code;
  return {.status = code == ErrorCode::kNotFound ? 404U
                    : code == ErrorCode::kInput  ? 400U
                                                 : 503U,
          .type = kHtml,
          .body = site_html(error_page(body.error()), /*is_served=*/true)};
}

Result<ResultsSite*> WebServer::current_site() {
  release_site();
  if (!site_) {
    ZQ_TRY(site_, ResultsSite::open(db_));
    site_->set_log_detail(logs_);
  }
  return &*site_;
}

// An open file would keep its writer from emptying its log.
void WebServer::release_site() {
  if (site_ && !site_->is_current_copy()) site_.reset();
}

Result<std::string> WebServer::page(const std::string& name, std::string_view query) {
  if (name == "live.html") return site_html({{"format", "zonequake-live"}}, /*is_served=*/true);
  ZQ_TRY(ResultsSite* const site, current_site());
  ZQ_TRY(nlohmann::json document, name == "compare.html"
                                      ? site->comparison({query_value(query, "a"), query_value(query, "b")})
                                      : site->page(name));
  return site_html(std::move(document), /*is_served=*/true);
}

Result<std::string> WebServer::live(std::optional<RunId> run) {
  const MonoTime began = polled_at_ = mono_now();
  std::erase_if(live_, [&](const auto& entry) { return is_closing_ || entry.second.until < began; });
  if (!live_.contains(run)) {
    ZQ_TRY(ResultsSite* const site, current_site());
    ZQ_TRY(nlohmann::json document, site->live(run, deviations_));
    // The time on a busy machine is mostly waiting, so the reuse has a limit.
    live_[run] = {site_json(std::move(document)),
                  mono_now() + std::min(kReuseFactor * (mono_now() - began), kLastPoll)};
  }
  return live_[run].text;
}

std::vector<Standing> WebServer::standings_of(const LiveMoment& moment) {
  // The experiment of a run that has ended may be gone.
  if (moment.outcome || moment.phase.empty()) return {};
  CachedStandings& cached = standings_[moment.run];
  const MonoTime began = mono_now();
  if (began < cached.until) return cached.standings;
  // On an error keep the previous status of the expectations and retry next time.
  if (auto store = Store::open_to_read(db_))
    cached.standings =
        judge_so_far(*store, moment.run, *moment.experiment, deviations_, began).value_or(cached.standings);
  cached.until = mono_now() + std::max(kJudgeEach, kTimeBetween * (mono_now() - began));
  return cached.standings;
}

std::string WebServer::metrics() {
  std::vector<LiveView> views;
  for (const LiveRuns::Moment& moment : runs_.snapshots()) views.push_back({moment, standings_of(*moment)});
  return live_metrics(views, mono_now());
}

}  // namespace zq
