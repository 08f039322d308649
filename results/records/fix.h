// The client libraries that a run has found in containers, and the changes with which a copy tries a remedy.
#pragma once

#include <string>
#include <vector>

#include "experiments/format/library.h"

namespace zq {

// It has its file as that was at the time, so that a diagnosis needs nothing but the recording.
struct UsedLibrary {
  std::string node, service;
  std::string version = {};  // may be empty
  bool is_loaded = false;    // a process has it open; otherwise it may only be installed
  LibrarySpec spec = {};
};

// A flaw that a diagnosis has found.
struct FixNeed {
  ClientFlaw flaw = ClientFlaw::kSilence;
  std::string node, store_node;        // the latter is empty for kExit
  std::vector<UsedLibrary> libraries;  // each has only the remedies that apply
};

enum class FixWay {
  kUrl,       // the settings are parameters of the URL in `variable`
  kVariable,  // they are variables
  // The others need no help from the program.
  kKernelTimers,      // they are sysctls of its container
  kRestart,           // Docker starts it again
  kOldPrimaryCloses,  // only the imitation can do that, so no file has it
};

struct FixChange {
  FixWay way = FixWay::kUrl;
  std::string service;  // empty for kOldPrimaryCloses
  std::string variable = {};
  ClientSettings settings = {};
  bool stands_in = false;  // a library has a remedy that a copy cannot apply

  bool operator==(const FixChange&) const = default;
};

}  // namespace zq
