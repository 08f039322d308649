#include "controller/platforms/compose/failover/message_gate_in_copy.h"

#include <bpf/libbpf.h>
#include <fcntl.h>

#include <atomic>
#include <cerrno>

#include "agent/os/clocks.h"
#include "agent/os/file.h"
#include "controller/platforms/compose/failover/copied_nodes.h"
#include "controller/platforms/compose/failover/failover_shared.h"
#include "controller/platforms/compose/sandbox/bpf_maps.h"
#include "zq_messages.skel.h"

namespace zq::compose {
namespace {

zq_message_pattern pattern_for_map(const MessagePattern& pattern) {
  return {std::bit_cast<zq_message_head>(pattern.bytes), std::bit_cast<zq_message_head>(pattern.mask)};
}

class MessageGateInCopy final : public MessageGate {
 public:
  MessageGateInCopy(const Node& store, CopiedNodes nodes) : store_(store), nodes_(std::move(nodes)) {}

  Status attach() {
    if (!program_) return fail_errno(errno, "cannot load its BPF program");
    messages_.reset(ring_buffer__new(bpf_map__fd(program_->maps.messages), &take_message, this, nullptr));
    if (!messages_) return fail_errno(errno, "cannot read from its BPF program");
    ZQ_TRY(const auto listeners, nodes_.sockets_of(store_, [](const KernelSocket& socket) {
      return socket.state == KernelSocket::State::kListening;
    }));
    for (const KernelSocket& listener : listeners) {
      const std::uint8_t is_there = 1;
      if (bpf_map_update_elem(bpf_map__fd(program_->maps.ports), &listener.flow.first.port, &is_there, BPF_ANY) != 0)
        return fail_errno(errno, "cannot add one of its ports");
    }
    for (const ProcessCgroup& cgroup : nodes_.cgroups_of(store_)) {
      ZQ_TRY(const UniqueFd folder, open_file(cgroup.directory(), O_RDONLY | O_DIRECTORY));
      for (const bpf_program* const program : {program_->progs.zq_from_client, program_->progs.zq_to_client}) {
        if (!links_.emplace_back(bpf_program__attach_cgroup(program, folder.get())))
          return fail_errno(errno, "cannot attach to its cgroup");
      }
    }
    return links_.empty() ? fail(ErrorCode::kUnavailable, "it does not run") : Status();
  }

  void aim(const std::optional<MessageAim>& wanted) override {
    zq_message_aim& aim = program_->bss->aim;
    std::atomic_ref(aim.is_armed) = 0;
    if (!wanted) return;
    aim = {.request = pattern_for_map(wanted->request),
           .previous = pattern_for_map(wanted->previous),
           .since_ns = static_cast<std::uint64_t>(to_ns(mono_now())),
           .passes = wanted->passes,
           .loses_reply = wanted->loses_reply ? 1U : 0U,
           .is_delivery = wanted->is_delivery ? 1U : 0U,
           .is_armed = 0};
    std::atomic_ref(aim.is_armed) = 1;
  }

  std::vector<SeenMessage> take() override {
    (void)ring_buffer__consume(messages_.get());
    return std::exchange(seen_, {});
  }

  Result<bool> is_kept_open(const Node& caller, const Flow::End& client) override {
    ZQ_TRY(const auto sockets, nodes_.sockets_of(caller, [&](const KernelSocket& socket) {
      return socket.flow.first == client && socket.state == KernelSocket::State::kEstablished;
    }));
    return !sockets.empty();
  }

  Status reset(const Flow::End& client) override {
    ZQ_TRY(const auto sockets,
           nodes_.sockets_of(store_, [&](const KernelSocket& socket) { return socket.flow.second == client; }));
    return nodes_.destroy(store_, sockets);
  }

 private:
  static int take_message(void* self, void* data, std::size_t /*size*/) {
    const auto& message = *static_cast<const zq_message*>(data);
    static_cast<MessageGateInCopy*>(self)->seen_.push_back(
        {static_cast<SeenMessage::Kind>(message.kind),
         mono_from_ns(static_cast<std::int64_t>(message.at_ns)),
         {address_from_map(message.client.address), message.client.port},
         message.is_hit != 0,
         std::bit_cast<MessageHead>(message.head)});
    return 0;
  }

  const Node& store_;
  const CopiedNodes nodes_;
  const std::unique_ptr<zq_messages, FreedBy<zq_messages__destroy>> program_{zq_messages__open_and_load()};
  std::unique_ptr<ring_buffer, FreedBy<ring_buffer__free>> messages_;
  std::vector<std::unique_ptr<bpf_link, FreedBy<bpf_link__destroy>>> links_;
  std::vector<SeenMessage> seen_;
};

}  // namespace

Result<std::unique_ptr<MessageGate>> open_message_gate(const Cluster& cluster, const Node& store) {
  ZQ_TRY(CopiedNodes nodes, CopiedNodes::open(cluster));
  auto gate = std::make_unique<MessageGateInCopy>(store, std::move(nodes));
  if (Status attached = gate->attach(); !attached)
    return std::unexpected(std::move(attached).error().with_context("cannot watch the messages of " + store.name));
  return gate;
}

}  // namespace zq::compose
