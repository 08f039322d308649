#include "controller/cli/consent.h"

#include "controller/cli/inputs.h"
#include "controller/cli/terminal.h"
#include "results/report/table.h"

namespace zq {

CLI::Option* add_yes_option(CLI::App& command, bool& yes) {
  return command.add_flag("--yes,-y", yes, "Answer the prompt with yes; without a terminal, a prompt needs this");
}

Status ask_for_consent(const Cluster& cluster, const Intent& intent, bool yes, std::FILE* out) {
  std::string exposure;
  for (const Platform* const platform : platforms_of(cluster)) {
    for (const std::string& reason : platform->describe_exposure(cluster)) exposure += reason + ".\n";
  }
  if (exposure.empty() && (intent.is_named || !cluster.is_real())) return {};
  print_now(out, fold(intent.text + exposure, terminal_width(::fileno(out))) + "\n");
  return confirm(yes, fmt::format("Start on the real cluster {}?", cluster.name), "no run was started");
}

}  // namespace zq
