// Protects a process from a shortage of memory or of file descriptors.
#pragma once

namespace zq {

// Protects this process and its future children from the OOM killer. Returns false and changes nothing if that is not
// permitted: it needs CAP_SYS_RESOURCE or a parent that is protected.
bool protect_from_oom_killer();
// Removes the OOM protection of this process and its future children. Each of them may enable it again.
void remove_oom_protection();

// Raises the limit on open files to that of the agent's systemd unit, as far as the hard limit allows. A process that
// is started from a shell gets only 1,024.
void allow_many_descriptors();

}  // namespace zq
