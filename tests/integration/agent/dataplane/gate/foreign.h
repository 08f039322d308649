// BPF programs and filters that imitate other software on a device.
#pragma once

#include <bpf/bpf.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/if_link.h>
#include <linux/pkt_cls.h>
#include <linux/rtnetlink.h>

#include <cstddef>
#include <iterator>
#include <vector>

#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/tcx.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "tests/support/two_nodes.h"

namespace zq::test {

// A foreign program: returns one constant.
inline UniqueFd foreign_program(bpf_prog_type type, const char* name, int verdict) {
  const bpf_insn code[] = {
      {BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, verdict},
      {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
  };
  UniqueFd fd(bpf_prog_load(type, name, "GPL", code, 2, nullptr));
  if (!fd) throw std::runtime_error(std::string("loading a foreign program: ") + strerror(errno));
  return fd;
}

// A foreign program that counts packets and then returns a constant: those of IPv4, but for XDP,
// which counts all.
class ForeignCounter {
 public:
  ForeignCounter(bpf_prog_type type, const char* name, int verdict)
      : map_(bpf_map_create(BPF_MAP_TYPE_ARRAY, name, 4, 8, 1, nullptr)) {
    std::vector<bpf_insn> code;
    if (type == BPF_PROG_TYPE_SCHED_CLS) {
      code = {{BPF_LDX | BPF_MEM | BPF_W, BPF_REG_2, BPF_REG_1, offsetof(__sk_buff, protocol), 0},
              {BPF_JMP | BPF_JNE | BPF_K, BPF_REG_2, 0, 4, htons(ETH_P_IP)}};
    }
    const bpf_insn counting[] = {
        {BPF_LD | BPF_DW | BPF_IMM, BPF_REG_1, BPF_PSEUDO_MAP_VALUE, 0, map_.get()},
        {},
        {BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_2, 0, 0, 1},
        {BPF_STX | BPF_ATOMIC | BPF_DW, BPF_REG_1, BPF_REG_2, 0, BPF_ADD},
        {BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, verdict},
        {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
    };
    code.insert(code.end(), std::begin(counting), std::end(counting));
    program_.reset(bpf_prog_load(type, name, "GPL", code.data(), code.size(), nullptr));
    if (!program_) throw std::runtime_error(std::string("loading a counter: ") + strerror(errno));
  }
  [[nodiscard]] const UniqueFd& program() const { return program_; }
  [[nodiscard]] std::uint64_t count() const {
    const std::uint32_t key = 0;
    std::uint64_t count = 0;
    if (bpf_map_lookup_elem(map_.get(), &key, &count) != 0) throw std::runtime_error("no count");
    return count;
  }

 private:
  UniqueFd map_;
  UniqueFd program_;
};

// Puts it ahead of all on a node's uplink, until the descriptor is closed.
inline UniqueFd put_ahead(const TestNetns& node, Direction direction, const UniqueFd& program) {
  return node.run([&] {
    auto link = value_of(attach_by_tcx({{"up0", ::if_nametoindex("up0")}, direction}, program.get()));
    if (!link) throw std::runtime_error("no tcx");
    return std::move(*link);
  });
}

inline void put_xdp(const TestNetns& node, const UniqueFd& program) {
  node.run([&] {
    auto socket = value_of(NetlinkSocket::open());
    NetlinkMessage message(RTM_SETLINK, 0);
    message.header(link_header(::if_nametoindex("up0"))).nest(IFLA_XDP, [&](NetlinkMessage& xdp) {
      xdp.put(IFLA_XDP_FD, program.get()).put(IFLA_XDP_FLAGS, std::uint32_t{XDP_FLAGS_SKB_MODE});
    });
    check(socket.request(message).status("XDP"));
  });
}

// Attaches a direct-action BPF filter to a node's uplink.
inline void add_filter(const TestNetns& node, Direction direction, unsigned priority, const char* name,
                       const UniqueFd& program) {
  node.run([&] {
    auto socket = value_of(NetlinkSocket::open());
    tcmsg header{};
    header.tcm_ifindex = static_cast<int>(::if_nametoindex("up0"));
    header.tcm_parent = hook_parent(direction);
    header.tcm_info = priority << 16 | htons(ETH_P_ALL);
    NetlinkMessage message(RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_EXCL);
    message.header(header).put_string(TCA_KIND, "bpf").nest(TCA_OPTIONS, [&](NetlinkMessage& options) {
      options.put(TCA_BPF_FD, static_cast<std::uint32_t>(program.get()))
          .put_string(TCA_BPF_NAME, name)
          .put(TCA_BPF_FLAGS, std::uint32_t{TCA_BPF_FLAG_ACT_DIRECT});
    });
    const NetlinkAnswer answer = socket.request(message);
    if (!answer.ok()) throw std::runtime_error(answer.text);
  });
}

// Attaches a foreign BPF filter.
inline void add_foreign_filter(const TwoNodes& nodes, Direction direction, unsigned priority, const char* name) {
  add_filter(nodes.a, direction, priority, name, foreign_program(BPF_PROG_TYPE_SCHED_CLS, "other", -1));
}

}  // namespace zq::test
