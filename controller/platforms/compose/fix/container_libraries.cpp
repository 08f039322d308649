#include "controller/platforms/compose/fix/container_libraries.h"

#include <fmt/format.h>

#include <algorithm>

#include "controller/platforms/compose/container_programs.h"
#include "controller/platforms/compose/fix/packages.h"

namespace zq::compose {
namespace {

// A server's workers are forks with the same libraries. Only their parent may lack some.
constexpr std::size_t kMostProcessesOfProgram = 2;

}  // namespace

std::vector<UsedLibrary> read_container_libraries(const std::vector<Container>& containers,
                                                  std::span<const LibrarySpec> known) {
  std::vector<UsedLibrary> all;
  for (const auto& [id, programs] : read_container_programs(containers, Forks::kIncluded)) {
    const Container& container = *std::ranges::find(containers, id, &Container::id);
    std::map<std::string, std::size_t> seen;
    for (const ContainerProgram& program : programs) {
      if (!program.uses_tcp || ++seen[program.name] > kMostProcessesOfProgram) continue;
      for (UsedLibrary& found : libraries_of_process(ProcessFiles(fmt::format("/proc/{}", program.pid)), known)) {
        found.node = container.node;
        found.service = container.service;
        const auto same = std::ranges::find_if(all, [&](const UsedLibrary& other) {
          return other.node == found.node && other.spec.name == found.spec.name;
        });
        if (same == all.end()) {
          all.push_back(std::move(found));
        } else {
          same->is_loaded |= found.is_loaded;
        }
      }
    }
  }
  return all;
}

}  // namespace zq::compose
