#include "tests/vm/places/place.h"

#include <cstdio>

namespace zq::test {

// A namespace can have no real NIC, but to an agent a VLAN device whose carrier is elsewhere is one too:
// its frames leave the node there. (One end of a veth pair may be the port of a container.)
void Place::connect_nics(const TestNetns& first, const TestNetns& second, const std::string& device) {
  const TestNetns& wire = add();
  configure(wire, fmt::format("link add x type veth peer name y\n"
                              "link set x up\n"
                              "link set y up\n"
                              "link add link x name {0} netns {1} type vlan id 9\n"
                              "link add link y name {0} netns {2} type vlan id 9\n",
                              device, first.name(), second.name()));
  for (const TestNetns* node : {&first, &second}) configure(*node, "link set " + device + " up");
}

void Place::start(const TestNetns& where, std::vector<std::string> command) {
  command.insert(command.begin(), {"nsenter", "--net=/run/netns/" + where.name()});
  programs_.emplace_back(std::move(command), logs_.path() + "/log");
}

void configure(const TestNetns& where, std::string_view lines) {
  shell(fmt::format("ip -n {} -batch - <<'END'\n{}\nEND", where.name(), lines));
}

void set_sysctl(const TestNetns& where, std::string_view setting) {
  shell(fmt::format("ip netns exec {} sysctl -qw {}", where.name(), setting));
}

std::string output_of(const TestNetns& where, const std::string& command) {
  return where.run([&] {
    std::string output;
    std::FILE* pipe = ::popen(command.c_str(), "r");
    if (pipe == nullptr) throw std::runtime_error("popen");
    char buffer[4096];
    while (const std::size_t size = std::fread(buffer, 1, sizeof buffer, pipe)) {
      output.append(buffer, size);
    }
    if (::pclose(pipe) != 0) throw std::runtime_error("failed: " + command + ": " + output);
    return output;
  });
}

}  // namespace zq::test
