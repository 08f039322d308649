// Two nodes as clusters wire them, and the two ends between which packets are measured.
#pragma once

#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/agent_process.h"
#include "tests/support/netns_fixture.h"

namespace zq::test {

struct End {
  const TestNetns* where = nullptr;
  std::string device;
  std::string address;
  bool in_vrf = false;  // programs have to say so, by the device
};

class Place {
 public:
  TestNetns a, b;
  End from, to;  // on node a and on node b, or on their containers
  // Addresses in the order of a cluster file: the node's own come first.
  std::vector<std::string> addresses_a, addresses_b;

  // Adds another namespace: a container, a switch, a hub.
  TestNetns& add() { return others_.emplace_back(); }
  // A NIC on each, with a wire between them; both are up.
  void connect_nics(const TestNetns& first, const TestNetns& second, const std::string& device);
  // A program that runs there until the end.
  void start(const TestNetns& where, std::vector<std::string> command);

 private:
  TempDir logs_;
  std::list<TestNetns> others_;
  std::list<Child> programs_;  // end before their namespaces
};

// Lines of `ip -batch`.
void configure(const TestNetns& where, std::string_view lines);
void set_sysctl(const TestNetns& where, std::string_view setting);
// Returns the output of a shell command there. Throws when it fails.
std::string output_of(const TestNetns& where, const std::string& command);

}  // namespace zq::test
