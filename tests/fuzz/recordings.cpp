// Fuzzes HAR files and curl commands, which may come from anyone.
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/recording/curl_command.h"
#include "experiments/format/recording/har.h"
#include "experiments/format/recording/import.h"
#include "experiments/format/recording/journey_writer.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text = zq::fuzz::Input(data, size).rest();
  auto recorded = text.starts_with("curl") ? zq::recording::parse_curl_commands(text)
                                           : zq::recording::parse_har(text, [](const std::string&) { return ""; });
  if (!recorded) return 0;
  const auto imported = zq::steps_of_recording(*std::move(recorded), "shop");
  if (!imported) return 0;
  const auto services = zq::parse_service_file(imported->text, "shop.har", {});
  if (!services) return 0;
  zq::fuzz::require(services->size() == 1 && services->front().command.empty(), "a recording has added a service");
  for (const std::string& setting : zq::secret_settings(services->front())) {
    const std::string_view reference = zq::secret_reference_in(setting);
    zq::fuzz::require(reference.empty() || reference.starts_with("env:ZONEQUAKE_SHOP_"), "a recording chose a secret");
  }
  for (const zq::StepSpec* const step : services->front().all_steps()) {
    for (const zq::PartSpec& part : step->parts) zq::fuzz::require(part.path.empty(), "a recording chose a file");
  }
  return 0;
}
