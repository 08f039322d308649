#include "agent/dataplane/gate/removal.h"

#include <sys/stat.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"

namespace zq {
namespace {

constexpr int kVersion = 1;

std::string journal_path(const std::string& state_dir) { return state_dir + "/gate.journal"; }

std::string encode(const Journal& journal) {
  nlohmann::json devices = nlohmann::json::array();
  for (const JournalDevice& device : journal.devices) {
    devices.push_back(
        {{"name", device.uplink.device}, {"index", device.uplink.index}, {"had_clsact", device.had_clsact}});
  }
  const nlohmann::json document = {{"version", kVersion},
                                   {"boot_id", journal.boot_id},
                                   {"netns_inode", journal.netns_inode},
                                   {"devices", std::move(devices)}};
  return document.dump(2) + "\n";
}

Journal decode_journal(const std::string& text) {
  const auto document = parse_exact_json(text);
  if (document.at("version").get<int>() != kVersion) {
    throw nlohmann::json::other_error::create(0, "unknown version", nullptr);
  }
  Journal journal;
  journal.boot_id = document.at("boot_id").get<std::string>();
  journal.netns_inode = document.at("netns_inode").get<std::uint64_t>();
  for (const auto& device : document.at("devices")) {
    journal.devices.push_back({{device.at("name").get<std::string>(), device.at("index").get<unsigned>()},
                               device.at("had_clsact").get<bool>()});
  }
  return journal;
}

std::uint64_t inode_of(const std::filesystem::path& path) {
  struct stat info{};
  return ::stat(path.c_str(), &info) == 0 ? std::uint64_t{info.st_ino} : 0;
}

// Returns a user of the network namespace, either a path under /run/netns or a process, or "" if there is none.
std::string find_netns(std::uint64_t inode) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/run/netns", error)) {
    if (inode_of(entry.path()) == inode) return entry.path();
  }
  for (const int process : list_processes()) {
    if (inode_of(fmt::format("/proc/{}/ns/net", process)) == inode) {
      return fmt::format("process {}", process);
    }
  }
  return {};
}

// Returns whether any process has the BPF program open, as a running agent does.
bool has_holder(std::uint32_t program) {
  const std::string wanted = fmt::format("prog_id:\t{}\n", program);
  for (const int process : list_processes()) {
    const std::string of_process = fmt::format("/proc/{}", process);
    std::error_code error;
    std::filesystem::directory_iterator descriptor(of_process + "/fd", error);
    for (; !error && descriptor != std::filesystem::directory_iterator(); descriptor.increment(error)) {
      std::error_code closed;
      const auto target = std::filesystem::read_symlink(descriptor->path(), closed);
      if (target != "anon_inode:bpf-prog") continue;
      const std::string number = descriptor->path().filename();
      const auto info = read_file(of_process + "/fdinfo/" + number);
      if (info && info->find(wanted) != std::string::npos) return true;
    }
  }
  return false;
}

bool has_orphan(const std::vector<TcObject>& filters) {
  const TcObject* const gate = find_filter(filters, kGateFilter);
  return gate != nullptr && !has_holder(as_bpf_filter(*gate)->program_id);
}

}  // namespace

Status write_journal(const std::string& state_dir, const Journal& journal) {
  return replace_file(journal_path(state_dir), encode(journal));
}

Result<std::optional<Journal>> read_journal(const std::string& state_dir) {
  const std::string path = journal_path(state_dir);
  auto text = read_file(path);
  if (!text && text.error().code == ErrorCode::kNotFound) return std::optional<Journal>();
  if (!text) return std::unexpected(std::move(text).error());
  try {
    return std::optional<Journal>(decode_journal(*text));
  } catch (const nlohmann::json::exception& error) {
    return fail(ErrorCode::kInput,
                "journal {} is damaged ({}); delete it, then run 'zonequake-agent clean' to remove the "
                "filters named 'zonequake_gate' that are left on this node",
                path, error.what());
  }
}

Status remove_journal(const std::string& state_dir) { return remove_file(journal_path(state_dir)); }

Result<std::vector<std::string>> remove_gate(NetlinkSocket& socket, const std::vector<JournalDevice>& devices) {
  std::vector<std::string> removed;
  std::string errors;
  const auto step = [&](Result<bool> done, const std::string& what) {
    if (!done) {
      errors += (errors.empty() ? "" : "; ") + done.error().message;
    } else if (*done) {
      removed.push_back(what);
    }
  };
  for (const JournalDevice& device : devices) {
    for (const Hook& hook : hooks_of({device.uplink})) {
      step(remove_filter(socket, hook, kGateFilter), to_string(hook) + ": the gate's filter");
    }
    if (!device.had_clsact) {
      step(remove_clsact_if_empty(socket, device.uplink), fmt::format("{}: clsact", device.uplink.device));
    }
  }
  if (!errors.empty()) return fail(ErrorCode::kKernel, "cannot detach the gate: {}", errors);
  return removed;
}

Result<std::vector<std::string>> clean_leftovers(const std::string& state_dir) {
  ZQ_TRY(const auto journal, read_journal(state_dir));
  if (!journal) return std::vector<std::string>{};
  ZQ_TRY(const std::string boot_id, current_boot_id());
  ZQ_TRY(const std::uint64_t inode, current_netns_inode());
  std::vector<std::string> removed;
  if (journal->boot_id != boot_id) {
    removed.emplace_back("the journal (cleanup record) of a packet filter from before this boot");
  } else if (journal->netns_inode != inode) {
    if (const std::string where = find_netns(journal->netns_inode); !where.empty()) {
      return fail(ErrorCode::kRefused,
                  "state directory {} belongs to an agent in another network namespace ({}); start "
                  "this agent with its own state directory, or in that namespace",
                  state_dir, where);
    }
    removed.emplace_back("the journal (cleanup record) of a run in a deleted network namespace");
  } else {
    ZQ_TRY(auto socket, NetlinkSocket::open());
    ZQ_TRY(removed, remove_gate(socket, journal->devices));
    removed.emplace_back("the journal (cleanup record) of a previous agent process");
  }
  ZQ_RETURN_IF_ERROR(remove_journal(state_dir));
  return removed;
}

Result<std::vector<std::string>> remove_orphaned_gates() {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  std::vector<JournalDevice> devices;
  for (const Link& link : links) {
    const Uplink uplink{link.name, link.index};
    bool orphaned = false;
    for (const Hook& hook : hooks_of({uplink})) {
      ZQ_TRY(const auto filters, list_filters(socket, hook));
      orphaned = orphaned || has_orphan(filters);
    }
    // The creator of this clsact is unknown, but removing it when it is empty affects no other program.
    if (orphaned) devices.push_back({.uplink = uplink, .had_clsact = false});
  }
  return remove_gate(socket, devices);
}

}  // namespace zq
