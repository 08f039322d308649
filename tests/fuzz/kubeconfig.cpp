// Fuzzes kubeconfig files, which users supply and clusters publish. It runs no exec plugin.
#include "controller/platforms/kubernetes/api/kubeconfig.h"

#include "agent/base/text.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = zq::fuzz::Input(data, size).rest();
  std::vector<zq::kubernetes::KubeconfigFile> files;
  for (const std::string_view part : zq::split(text, '\0')) files.push_back({"/nonexistent/config", std::string(part)});
  const auto context = zq::kubernetes::parse_context(files, "");
  zq::fuzz::require(!context || !context->server.empty(), "a context has no server");
  (void)zq::kubernetes::first_server(text);
  return 0;
}
