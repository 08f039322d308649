// Two nodes on one link: `a` carries the queues, `b` is its peer. A tiny program takes the gate's
// place: it sends the packets of one direction into one queue.
#pragma once

#include <bpf/bpf.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <poll.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/dataplane/gate/gate_object.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "agent/dataplane/queues/queue_support.h"
#include "agent/dataplane/queues/shaper.h"
#include "tests/support/two_nodes.h"

namespace zq::test {

using namespace std::chrono_literals;

inline constexpr std::int32_t kMarked = 0x51;  // mark of the packets that get a stamp

namespace bpf {

inline constexpr std::int16_t kMark = 8;  // offsets in __sk_buff
inline constexpr std::int16_t kTcIndex = 44;

inline bpf_insn instruction(int code, unsigned to, unsigned from, std::int16_t offset, std::int32_t value) {
  bpf_insn result{};
  result.code = static_cast<std::uint8_t>(code);
  result.dst_reg = to & 0xfU;
  result.src_reg = from & 0xfU;
  result.off = offset;
  result.imm = value;
  return result;
}
inline bpf_insn load(unsigned to, std::int16_t field) {
  return instruction(BPF_LDX | BPF_MEM | BPF_W, to, BPF_REG_1, field, 0);
}
inline bpf_insn store(unsigned from, std::int16_t field) {
  return instruction(BPF_STX | BPF_MEM | BPF_W, BPF_REG_1, from, field, 0);
}
inline bpf_insn set(unsigned to, std::int32_t value) {
  return instruction(BPF_ALU64 | BPF_MOV | BPF_K, to, 0, 0, value);
}
inline bpf_insn copy(unsigned to, unsigned from) { return instruction(BPF_ALU64 | BPF_MOV | BPF_X, to, from, 0, 0); }
inline bpf_insn bits(int operation, unsigned of, std::int32_t value) {
  return instruction(BPF_ALU64 | operation | BPF_K, of, 0, 0, value);
}
inline bpf_insn skip_unless_equal(unsigned what, std::int32_t value, std::int16_t skip) {
  return instruction(BPF_JMP | BPF_JNE | BPF_K, what, 0, skip, value);
}
inline bpf_insn leave() { return instruction(BPF_JMP | BPF_EXIT, 0, 0, 0, 0); }

inline UniqueFd load_program(const char* name, const std::vector<bpf_insn>& code) {
  UniqueFd fd(bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, name, "GPL", code.data(), code.size(), nullptr));
  if (!fd) throw std::runtime_error(std::string("loading a program: ") + strerror(errno));
  return fd;
}

// Replaces the gate: sends packets into a queue, all or marked ones, and passes those that return.
inline UniqueFd stamp(const GateObject& object, Direction direction, std::uint16_t id, std::int32_t mark = 0) {
  constexpr int kClassBits = 10;
  const std::int32_t kind = direction == kEgress ? ZQ_STAMP_HELD : ZQ_STAMP_QUEUE;
  return load_program("test_stamp",
                      {
                          load(BPF_REG_2, kMark),
                          copy(BPF_REG_3, BPF_REG_2),
                          bits(BPF_RSH, BPF_REG_3, kClassBits),
                          skip_unless_equal(BPF_REG_3, ZQ_LINE_MARK >> kClassBits, 4),
                          set(BPF_REG_2, 0),
                          store(BPF_REG_2, kMark),
                          set(BPF_REG_0, -1),
                          leave(),
                          load(BPF_REG_3, kTcIndex),
                          bits(BPF_AND, BPF_REG_3, ZQ_STAMP_MASK),
                          skip_unless_equal(BPF_REG_3, ZQ_STAMP_HELD, 4),
                          set(BPF_REG_2, 0),
                          store(BPF_REG_2, kTcIndex),
                          set(BPF_REG_0, -1),
                          leave(),
                          skip_unless_equal(BPF_REG_2, mark, 6),
                          set(BPF_REG_3, kind | id),
                          store(BPF_REG_3, kTcIndex),
                          instruction(BPF_LD | BPF_DW | BPF_IMM, BPF_REG_2, BPF_PSEUDO_MAP_FD, 0, object.tails_fd()),
                          instruction(0, 0, 0, 0, 0),
                          set(BPF_REG_3, ZQ_ENTER_SHAPER),
                          instruction(BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_tail_call),
                          set(BPF_REG_0, -1),
                          leave(),
                      });
}

inline UniqueFd drop() { return load_program("test_drop", {set(BPF_REG_0, TC_ACT_SHOT), leave()}); }

}  // namespace bpf

struct ShapingNodes {
  static constexpr const char* kA4 = "10.66.0.1";
  static constexpr const char* kB4 = "10.66.0.2";
  static constexpr const char* kA6 = "fd66::1";
  static constexpr const char* kB6 = "fd66::2";

  TestNetns a, b;
  Uplink uplink;
  std::optional<GateObject> object;  // has the programs that enter and leave the shaper

  ShapingNodes() {
    // Two queues each way, so that the device can have an mq root.
    shell(
        fmt::format("ip -n {} link add up0 numtxqueues 2 numrxqueues 2 type veth peer name up0 "
                    "numtxqueues 2 numrxqueues 2 netns {}",
                    a.name(), b.name()));
    for (const auto& [node, v4, v6] : {std::tuple(&a, kA4, kA6), std::tuple(&b, kB4, kB6)}) {
      node->ip("link set up0 up");
      add_address(*node, "up0", std::string(v4) + "/24");
      add_address(*node, "up0", std::string(v6) + "/64");
    }
    uplink = {"up0", a.device_index("up0")};
    GateConfig config;
    config.groups = 1;
    config.uplinks = {uplink};
    object = a.run([&] { return value_of(GateObject::load(config)); });
  }

  [[nodiscard]] Shaper shaper() const {
    return a.run([&] { return value_of(Shaper::make({uplink}, object->shaper_programs())); });
  }
  [[nodiscard]] NetlinkSocket socket() const {
    return a.run([] { return value_of(NetlinkSocket::open()); });
  }
  // Puts the stamping program at the gate's place. Its clsact stays until take_stamp().
  void put_stamp(Direction direction, std::uint16_t id, std::int32_t mark = 0) const {
    const UniqueFd program = bpf::stamp(*object, direction, id, mark);
    auto netlink = socket();
    (void)value_of(add_clsact(netlink, uplink));
    check(add_gate_filter(netlink, {uplink, direction}, program.get()));
  }
  void take_stamp(Direction direction) const {
    auto netlink = socket();
    (void)value_of(remove_filter(netlink, {uplink, direction}, kGateFilter));
    (void)value_of(remove_clsact_if_empty(netlink, uplink));
  }

  [[nodiscard]] std::string dump() const {
    return a.run([&] { return value_of(dump_network({uplink})); });
  }
  // Returns the output of tc(8) inside `a`.
  [[nodiscard]] std::string tc(const std::string& arguments) const {
    const TempDir directory;
    const std::string file = directory.path() + "/out";
    shell(fmt::format("tc -n {} {} > {}", a.name(), arguments, file));
    std::ifstream in(file);
    return {std::istreambuf_iterator<char>(in), {}};
  }
};

inline QueueClass queue(std::uint16_t id, const Impairment& impairment, Direction direction = kEgress,
                        std::uint32_t group = 1) {
  return {id, direction, group, id, impairment};
}

inline Impairment rate(std::uint64_t bits_per_second) {
  Impairment impairment;
  impairment.rate_bps = bits_per_second;
  return impairment;
}
inline Impairment delay(Nanos length) {
  Impairment impairment;
  impairment.delay = length;
  return impairment;
}

inline QueueState state_of(const Shaper& shaper, std::uint16_t id) {
  for (const QueueState& state : value_of(shaper.state())) {
    if (state.queue.id == id) return state;
  }
  throw std::runtime_error("no such queue");
}

[[nodiscard]] inline const QueueSupport& support() {
  static const QueueSupport support = probe_queue_support();
  return support;
}
[[nodiscard]] inline bool has_netem() { return support().netem.empty(); }

}  // namespace zq::test
