// The ways to partition a node from a list of addresses; see docs/tested.md.
#pragma once

#include <iterator>

#include "agent/os/clocks.h"
#include "tests/bench/rivals/pinger.h"

namespace zq::test {

using Addresses = std::vector<std::string>;
// No fault affects these. The first is in zonequake's address map, and the second is an external address.
inline constexpr const char *kSameSide = "10.80.0.1", *kExternal = "10.80.0.3";

// One fault on one node. Constructors prepare the input, which is not timed, and leave the node unchanged.
class Mechanism {
 public:
  virtual ~Mechanism() = default;
  virtual void inject() = 0;
  virtual void heal() = 0;
  // Stops whatever the tool does during a fault, without healing.
  virtual void abandon() {}
  // Removes what heal() leaves behind.
  virtual void clean_up() {}
};

// A real agent, with its default lease and timeouts.
class Zonequake : public Mechanism {
 public:
  Zonequake(Node& node, const Addresses& far) : node_(node) {
    request_.mutable_run()->set_run(unique_name("run"));
    request_.mutable_run()->set_epoch(1);
    request_.set_groups(2);
    request_.set_probe_port(kProbePort);
    request_.set_probe_rate(1);
    request_.add_own(to_wire(*IpAddress::parse(node.v4())));
    add_address(node.v4(), 0);
    add_address(kSameSide, 0);
    for (const std::string& address : far) add_address(address, 1);
  }
  // A heartbeat that fills the socket of a stopped agent cannot be cancelled.
  ~Zonequake() override { node_.process().signal(SIGCONT); }

  void arm() {
    require(node_.arm(request_).status);
    heart_.emplace(node_.stub(), request_.run());
  }
  void load(MonoTime start) {
    FaultSchedule schedule;
    schedule.start = start;
    for (const auto direction : {Direction::kEgress, Direction::kIngress})
      schedule.entries.push_back({direction, 1, {{.window = {0s, 5min}}}});
    zonequake::LoadRequest request;
    *request.mutable_run() = request_.run();
    *request.mutable_schedule() = to_wire(schedule);
    require(node_.load(request).status);
  }
  void inject() override {
    if (!heart_) arm();
    load(mono_now());
  }
  void heal() override { require(node_.heal(request_.run()).status); }
  void abandon() override { heart_.reset(); }
  void clean_up() override {
    require(node_.disarm(request_.run()).status);
    heart_.reset();
  }

 private:
  static void require(const grpc::Status& status) {
    if (!status.ok()) throw std::runtime_error(status.error_message());
  }
  void add_address(const std::string& address, std::uint32_t group) {
    auto* const entry = request_.add_address_map();
    entry->set_address(to_wire(*IpAddress::parse(address)));
    entry->set_length(128);
    entry->set_group(group);
  }

  Node& node_;
  zonequake::ArmRequest request_;
  std::optional<Heart> heart_;
};

// Runs Debian's tools on the node directly, without the SSH, shell, sudo or nsenter that the rivals add.
class Tools : public Mechanism {
 public:
  void inject() override { run(inject_); }
  void heal() override { run({heal_}); }
  // Empty iptables chains would otherwise add to the next mechanism's cost per packet.
  void clean_up() override { run({"nft flush ruleset"}); }

 protected:
  Tools(const Node& node, std::string heal) : node_(node), heal_(std::move(heal)) {}

  // Adds a command to inject(). Spaces separate its arguments.
  void add(std::string command) { inject_.push_back(std::move(command)); }
  // Adds a command whose last argument is a file with these lines.
  void add_batch(const std::string& command, const std::vector<std::string>& lines) {
    const std::string file = directory_.path() + "/batch";
    std::ofstream(file) << fmt::format("{}\n", fmt::join(lines, "\n"));
    add(command + " " + file);
  }
  void run(const std::vector<std::string>& commands) const {
    node_.netns().run([&] {
      for (const std::string& command : commands) {
        throw_if_interrupted();
        std::istringstream arguments(command);
        Child child({std::istream_iterator<std::string>(arguments), {}}, directory_.path() + "/log");
        if (child.wait() != 0)
          throw std::runtime_error(fmt::format("cannot run '{:.60}': {}", command, child.output()));
      }
    });
  }

 private:
  const Node& node_;
  TempDir directory_;
  std::vector<std::string> inject_;
  std::string heal_;
};

// As Jepsen: one call, which makes a rule for each address.
class Iptables : public Tools {
 public:
  Iptables(const Node& node, const Addresses& far) : Tools(node, "iptables -F -w") {
    add(fmt::format("iptables -A INPUT -s {} -j DROP -w", fmt::join(far, ",")));
  }
};

// As Chaos Mesh, which does not batch: a call for each address fills a set, and a rule for each direction uses it.
class Ipset : public Tools {
 public:
  Ipset(const Node& node, const Addresses& far, bool batched) : Tools(node, "iptables -F -w") {
    const std::string set = unique_name("far");  // it stays until the namespace is removed
    std::vector<std::string> lines{fmt::format("create {} hash:net", set)};
    for (const std::string& address : far) lines.push_back(fmt::format("add {} {}", set, address));
    if (batched) {
      add_batch("ipset restore -file", lines);
    } else {
      for (const std::string& line : lines) add("ipset " + line);
    }
    add(fmt::format("iptables -A INPUT -m set --match-set {} src -j DROP -w", set));
    add(fmt::format("iptables -A OUTPUT -m set --match-set {} dst -j DROP -w", set));
  }
};

// As Litmus and Pumba, which do not batch: a u32 filter for each address selects a class that loses all packets. They
// use prio and netem, which some kernels lack. Unaffected packets bypass htb's classes.
class TcFilters : public Tools {
 public:
  TcFilters(const Node& node, const Addresses& far, bool batched) : Tools(node, "tc qdisc del dev up0 root") {
    std::vector<std::string> lines{"qdisc add dev up0 root handle 1: htb",
                                   "class add dev up0 parent 1: classid 1:3 htb rate 1gbit quantum 1500",
                                   "qdisc add dev up0 parent 1:3 blackhole"};
    // The rivals use one priority, but each has handles for only 4,095 filters.
    for (std::size_t i = 0; i < far.size(); ++i) {
      lines.push_back(fmt::format("filter add dev up0 protocol ip parent 1: prio {} u32 match ip dst {} flowid 1:3",
                                  1 + i / 4000, far[i]));
    }
    if (batched) {
      add_batch("tc -batch", lines);
    } else {
      for (const std::string& line : lines) add("tc " + line);
    }
  }
};

// The best by hand: one transaction, a hash set, and a lease in the form of a set element that times out.
class Nftables : public Tools {
 public:
  Nftables(const Node& node, const Addresses& far) : Tools(node, "nft delete table inet fault") {
    add_batch(
        "nft -f",
        {"table inet fault {",
         fmt::format("set far {{ type ipv4_addr; size {}; elements = {{ {} }}; }}", far.size(), fmt::join(far, ", ")),
         "set lease { type nf_proto; timeout 3s; elements = { ipv4 }; }",
         "chain in { type filter hook input priority 0; ip saddr @far meta nfproto @lease drop; }",
         "chain out { type filter hook output priority 0; ip daddr @far meta nfproto @lease drop; }", "}"});
  }
  ~Nftables() override { renewing_.request_stop(); }

  void inject() override {
    Tools::inject();
    renewals_ = std::async(std::launch::async, [this] {
      while (sleep_unless_stopped(1s, renewing_.get_token()))
        run({"nft flush set inet fault lease; add element inet fault lease { ipv4 }"});
    });
  }
  void heal() override {
    abandon();
    Tools::heal();
  }
  void abandon() override {
    renewing_.request_stop();
    renewals_.get();
  }

 private:
  std::stop_source renewing_;
  std::future<void> renewals_;
};

}  // namespace zq::test
