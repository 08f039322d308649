// Describes this node's versions, capabilities and network.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/time.h"

namespace zq {

// Describes the node in the calling thread's network namespace, with the uplinks that lead to `peers`. `load_program`
// is the path of zonequake-load. Omits the fields that only a serving agent knows: protocol, node and holder. Blocks
// for `listen` to record the addresses that the node exchanges packets with, except on the TCP `exempt_ports`.
Result<zonequake::DescribeReply> describe_node(const std::vector<IpAddress>& peers, const std::string& load_program,
                                               Nanos listen = {}, const std::set<std::uint32_t>& exempt_ports = {});

// Answers the request's questions about systemd units. What systemd does not report is left out.
void describe_units(const zonequake::DescribeRequest& request, zonequake::DescribeReply& reply);

// Delays the next test for missing capabilities, which takes about a second. Call it when a run ends: that run had all
// that it needed, and the next of a series starts at once.
void postpone_capability_tests();

}  // namespace zq
