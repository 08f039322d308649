#include "agent/toml/toml_edit.h"

namespace zq {

void erase_member(TomlValue& table, std::string_view key) {
  std::erase_if(std::get<TomlEntries>(table.data), [&](const TomlEntry& entry) { return entry.key == key; });
}

void overlay(TomlValue& base, const TomlValue& own) {
  base.position = own.position;
  const bool same_type = base.data.index() == own.data.index();
  if (auto* const entries = std::get_if<TomlEntries>(&base.data); entries != nullptr && same_type) {
    for (const TomlEntry& entry : std::get<TomlEntries>(own.data)) {
      if (TomlValue* const inherited = member_of(base, entry.key)) {
        overlay(*inherited, entry.value);
      } else {
        entries->push_back(entry);
      }
    }
  } else if (auto* const list = std::get_if<TomlList>(&base.data); list != nullptr && same_type) {
    std::ranges::copy(std::get<TomlList>(own.data), std::back_inserter(*list));
  } else {
    base = own;
  }
}

}  // namespace zq
