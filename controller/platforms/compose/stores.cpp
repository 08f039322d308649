#include "controller/platforms/compose/stores.h"

#include "agent/base/json.h"
#include "controller/plan/store_names.h"
#include "controller/platforms/compose/containers.h"
#include "results/records/replicas.h"

namespace zq::compose {

bool may_be_store(const nlohmann::json& model, const std::string& service) {
  const nlohmann::json& keys = members_at(model, {"services", service});
  const std::string stem = without_numbers(service);
  if (stem.ends_with("db") || stem.ends_with("database")) return true;
  // Further arguments often name the store that an application uses.
  std::string names = service + " " + text_at(keys, {"image"});
  for (const char* const key : {"entrypoint", "command"}) {
    const auto& words = json_list(keys, {key});
    if (!words.empty()) names += " " + json_line(words.front());
  }
  return names_a_store(names);
}

}  // namespace zq::compose
