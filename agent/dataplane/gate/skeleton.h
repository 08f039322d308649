// Brings the build of the gate that fits this kernel into it. The kernel is asked what it can do, since distributions
// bring features into kernels with older numbers.
#pragma once

#include "agent/base/error.h"

struct gate;

namespace zq {

// The caller sets its variables, and has to gate__destroy() it. bpf/gate_older.h says why there are two builds.
Result<::gate*> open_skeleton();
// kKernel, with the verifier's or the kernel's reason.
Status load_skeleton(::gate& skeleton);

// A kernel without CONFIG_XFRM would not load a program that asks for the state of a packet.
[[nodiscard]] bool knows_ipsec();

}  // namespace zq
