// Parsers for the output of Slurm's commands, in the formats that the adapter requests.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace zq {

struct SlurmNode {
  std::string name;
  bool healthy = false;  // accepts jobs and responds to slurmctld
  bool down = false;     // marked down by slurmctld
};

struct SlurmJob {
  std::string name;
  std::string state;  // state label of app.instances: "running", "pending" ...
  std::string node;   // empty if not scheduled yet
};

// The cluster as one slurmctld reports it, parsed from sinfo lines "node|NAME|STATE" and squeue lines
// "job|STATE|NODE|NAME". Other lines are error messages and are ignored.
struct SlurmView {
  std::vector<SlurmNode> nodes;
  std::vector<SlurmJob> jobs;
};
std::optional<SlurmView> parse_slurm_view(const std::string& body);

// Returns the name of each job that has processes on a node. The input is the line "jobs", followed by one line
// "SLURM_JOB_NAME=NAME" per job. Returns nothing if a line is "unnamed": that job's environment could not be read.
std::optional<std::vector<std::string>> parse_slurm_local_jobs(const std::string& body);

// Settings from `scontrol show config`, in seconds.
struct SlurmSettings {
  double controller_timeout = 0;              // SlurmctldTimeout
  double worker_timeout = 0;                  // SlurmdTimeout; 0: workers are never marked down
  double message_timeout = 0;                 // MessageTimeout
  double tcp_timeout = 0;                     // TCPTimeout
  double kill_wait = 0;                       // KillWait
  std::optional<double> credential_expiry;    // AuthInfo: cred_expire
  std::optional<double> scheduling_interval;  // SchedulerParameters: sched_interval
  std::string version;                        // "22.05.8"
  // The name and address of each slurmctld host. The address may be empty.
  std::vector<std::pair<std::string, std::string>> controllers{};
};
std::optional<SlurmSettings> parse_slurm_config(const std::string& body);

}  // namespace zq
