#include "controller/platforms/compose/sandbox/bpf_maps.h"

#include <span>

namespace zq::compose {

std::map<std::string, UniqueFd> maps_of_program(int program, std::string_view name) {
  std::array<std::uint32_t, kMostBpfIds> ids{};
  bpf_prog_info about{};
  about.nr_map_ids = ids.size();
  about.map_ids = reinterpret_cast<std::uintptr_t>(ids.data());
  std::uint32_t size = sizeof about;
  std::map<std::string, UniqueFd> maps;
  if (bpf_obj_get_info_by_fd(program, &about, &size) != 0 || about.name != name) return maps;
  for (const std::uint32_t id : std::span(ids).first(about.nr_map_ids)) {
    UniqueFd map(bpf_map_get_fd_by_id(id));
    bpf_map_info info{};
    size = sizeof info;
    if (bpf_obj_get_info_by_fd(map.get(), &info, &size) == 0) maps[info.name] = std::move(map);
  }
  return maps;
}

}  // namespace zq::compose
