// The nodes and the workloads that the Kubernetes API lists.
//
// This folder is the platform for Kubernetes: its nodes, workloads and canaries. The subfolder `api` has the client,
// its credentials, the Helm release and the port forwarder.
#pragma once

#include "controller/run/platform.h"

namespace zq::kubernetes {

[[nodiscard]] const Platform& platform();

}  // namespace zq::kubernetes
