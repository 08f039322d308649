// Answers to ZooKeeper's four-letter words.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

enum class ZooKeeperMode { kLeader, kFollower, kObserver, kStandalone };

struct ZooKeeperState {
  std::optional<ZooKeeperMode> mode;  // nothing: it says that it serves nobody
  std::string version;                // "3.8.0"; empty: not told
  std::optional<double> epoch = {};   // the upper 32 bits of its newest transaction id
};
// Reads the answer to `srvr`. Nothing when it is neither a state nor a refusal to serve (an empty
// answer, a word that is not on the whitelist).
std::optional<ZooKeeperState> parse_zookeeper_srvr(const std::string& body);

// A member of the ensemble, as one of them is configured with it.
struct ZooKeeperServer {
  std::string id;                  // "3"
  std::vector<std::string> hosts;  // addresses and names at which the others reach it, or "0.0.0.0"
  bool votes = true;
};

struct ZooKeeperConf {
  double tick = 0;                   // seconds
  double sync_limit = 0;             // ticks; 0: a server that stands alone
  double init_limit = 0;             // ticks
  std::optional<double> data_bytes;  // of the snapshot's directory: at least the newest snapshot
  std::string own_id;                // of the server that answers
  std::vector<ZooKeeperServer> servers;  // none: it stands alone
};
// Reads the answer to `conf`. Nothing without a tickTime: a server without a quorum does not tell
// it.
std::optional<ZooKeeperConf> parse_zookeeper_conf(const std::string& body);

// The same as parse_zookeeper_srvr(), through Exhibitor (GET /exhibitor/v1/cluster/4ltr/srvr): a string in JSON, which is
// empty where the server does not answer it.
std::optional<ZooKeeperState> parse_exhibitor_srvr(const std::string& body);

}  // namespace zq
