#include "experiments/format/cluster/service_parse.h"

#include <string>
#include <utility>

#include "agent/api/protocol.h"
#include "agent/base/text.h"
#include "agent/toml/value_reader.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/expression/signal.h"
#include "experiments/format/expression/signal_names.h"

namespace zq {
namespace {

class ServiceReader {
 public:
  ServiceReader(TomlTable& table, RequestContext& context)
      : table_(table), folder_(context.folder), request_(table, context, "service", spec_) {}

  ServiceSpec read() {
    spec_.from = request_.read_from();
    spec_.from_controller = table_.boolean("from_controller").value_or(false);
    read_request();
    read_rate();
    read_objective();
    spec_.logs = read_log_names(table_);
    // Discovery adds further apps, so the names are checked after it.
    for (const TomlString& app : table_.strings("apps")) spec_.apps.push_back(app.value);
    table_.finish();
    return std::move(spec_);
  }

 private:
  void read_request() {
    const std::string chosen = request_.choose({"http", "grpc", "tcp", "command", "client"});
    request_.read_request(chosen, !spec_.from_controller);
    if (std::string url = request_.read_url("grpc", !spec_.from_controller); !url.empty()) {
      spec_.protocol = ServiceSpec::Protocol::kGrpcHealth;
      spec_.http = std::move(url);
    }
    if (auto program = read_command(table_, "client", folder_, {}); !program.empty()) {
      spec_.protocol = ServiceSpec::Protocol::kProgram;
      spec_.command = std::move(program);
    }
    if (chosen == "tcp" || !spec_.command.empty()) {
      request_.refuse("wait_forever", chosen);
    } else {
      spec_.waits_forever = table_.boolean("wait_forever").value_or(false);
    }
    if (!chosen.empty() && chosen != "http") {
      request_.refuse("http2", chosen);
    } else if (table_.boolean("http2").value_or(false)) {
      spec_.protocol = ServiceSpec::Protocol::kHttp2;
    }
  }

  void read_rate() {
    spec_.every = request_.read_every();
    spec_.rate = table_.number("rate");
    if (!spec_.rate) return;
    if (spec_.every) {
      table_.report().add(table_.key_position("rate"), "'rate' and 'every' in one [[service]]; expected one of them");
    }
    if (*spec_.rate >= kLowestServiceRate && *spec_.rate <= kMostRequestRate) return;
    table_.report().add(table_.value_position("rate"), "'rate' is {}; expected {} to {} requests a second", *spec_.rate,
                        kLowestServiceRate, kMostRequestRate);
  }

  void read_objective() {
    spec_.recover_within = request_.read_time("recover_within", Nanos{});
    const TomlValue* const success = table_.raw("success");
    if (success == nullptr || !read_value(*success, "success", table_.report(), spec_.success)) return;
    if (spec_.success > 0 && spec_.success < 1) return;
    table_.report().add(success->position,
                        "'success' must be above 0% and below 100%, which no sample of requests can show");
  }

  TomlTable& table_;
  const std::filesystem::path& folder_;
  ServiceSpec spec_;
  RequestReader request_;
};

}  // namespace

std::vector<ServiceSpec> read_services(TomlTable& root, RequestContext& context) {
  std::vector<ServiceSpec> services;
  for (TomlTable& table : root.tables("service")) services.push_back(ServiceReader(table, context).read());
  return services;
}

std::string service_name_for(std::string_view host, const std::vector<std::string>& taken) {
  if (host.starts_with("www.")) host.remove_prefix(host.find('.') + 1);
  std::string stem = plain_name(host.substr(0, host.find('.')), NameRule::kPlain);
  replace_all(stem, "-", "_");
  if (!is_name(stem, NameRule::kSignal) || !own_signal(stem + signals::kOwnOk)) stem = "service";
  return unused_name(stem, NameRule::kSignal, taken);
}

}  // namespace zq
