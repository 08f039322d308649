#include "controller/survive/failover/providers.h"

#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/toml_reader.h"
#include "controller/systems/files.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/expression/toml_language.h"
#include "experiments/format/file_secrets.h"

namespace zq {
namespace {

Result<StoreProvider> load_store_provider(const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_trusted(path));
  ZQ_TRY(const std::string text, read_file_without_secrets(path));
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "a provider", report);
  StoreProvider provider{root.optional_text("title", "its name in the answer")};
  if (provider.title.empty()) provider.title = std::filesystem::path(path).stem();
  const std::vector<std::string> protocols(kStoreProtocolNames.begin(), std::prev(kStoreProtocolNames.end()));
  for (const TomlString& name : root.strings("stores")) {
    if (check_choice(name, protocols, "kind of store", report))
      provider.stores.push_back(
          static_cast<StoreProtocol>(std::ranges::find(protocols, name.value) - protocols.begin()));
  }
  for (const TomlString& name : root.strings("faults")) {
    const std::filesystem::path beside = std::filesystem::path(path).parent_path() / name.value;
    provider.faults.push_back(has_extension(name.value, ".toml") ? beside.string() : name.value);
  }
  provider.away = root.duration("away").value_or(Nanos{});
  if (provider.faults.empty() || provider.away == Nanos{})
    report.add(root.position(), "a provider needs 'faults' and 'away'; see `zonequake help failover`");
  root.optional_text("source", "where its figures come from");
  root.finish();
  return report.status().transform([&] { return provider; });
}

}  // namespace

bool StoreProvider::offers(StoreProtocol protocol) const { return stores.empty() || contains(stores, protocol); }

Result<std::vector<StoreProvider>> load_store_providers(const std::vector<std::string>& names) {
  const std::map<std::string, std::string> shipped = shipped_files("failovers/providers");
  std::vector<StoreProvider> providers;
  for (const std::string& name : names.empty() ? names_of(shipped) : names) {
    const bool is_path = has_extension(name, ".toml");
    if (!is_path && !shipped.contains(lower_case(name))) {
      return fail(ErrorCode::kInput, "there is no provider '{}'{}; a file of your own ends with .toml", name,
                  nearest_hint(name, names_of(shipped), "there are"));
    }
    ZQ_TRY(providers.emplace_back(), load_store_provider(is_path ? name : shipped.at(lower_case(name))));
  }
  return providers;
}

}  // namespace zq
