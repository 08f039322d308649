// Parsers for the responses to ZooKeeper's four-letter commands.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

enum class ZooKeeperMode { kLeader, kFollower, kObserver, kStandalone };

struct ZooKeeperState {
  std::optional<ZooKeeperMode> mode;  // unset if the server is not serving requests
  std::string version;                // "3.8.0"; empty if not reported
  std::optional<double> epoch = {};   // leader election number: the zxid's upper 32 bits
};
// Parses the response to `srvr`. Returns nullopt if it is neither a state nor "not currently serving requests", for
// example if the command is not on the whitelist.
std::optional<ZooKeeperState> parse_zookeeper_srvr(const std::string& body);

// A member of the ensemble, as listed in one server's configuration.
struct ZooKeeperServer {
  std::string id;                  // "3"
  std::vector<std::string> hosts;  // addresses and names at which the others reach it, or "0.0.0.0"
  bool votes = true;
};

struct ZooKeeperConf {
  double tick = 0;                       // seconds
  double sync_limit = 0;                 // ticks; 0 for a standalone server
  double init_limit = 0;                 // ticks
  std::optional<double> data_bytes;      // dataDirSize, an upper limit of the snapshot size
  std::string own_id;                    // id of the responding server
  std::vector<ZooKeeperServer> servers;  // empty for a standalone server
  std::size_t quorum = 0;                // see Member::quorum; 0 without groups
};
// Parses the response to `conf`. Returns nullopt if tickTime is missing, as it is on a server without a quorum.
std::optional<ZooKeeperConf> parse_zookeeper_conf(const std::string& body);

// Parses a `srvr` response relayed by Exhibitor (GET /exhibitor/v1/cluster/4ltr/srvr). The body is a JSON string, which
// is empty if the server did not respond to Exhibitor.
std::optional<ZooKeeperState> parse_exhibitor_srvr(const std::string& body);

}  // namespace zq
