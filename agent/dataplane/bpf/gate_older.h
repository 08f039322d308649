/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* The gate has a second build, ZQ_OLDER_KERNEL, for Linux 5.10 to 5.16. These kernels have no bpf_loop() (see
 * gate_segment.h), and before 5.12 global functions cannot take pointers.
 *
 * The verifier checks a global function once, and other code again for each state of its caller. Global functions
 * therefore keep the gate quick to load, and within the verifier's complexity limit. So this build copies the argument
 * into a per-CPU map and passes the index.
 *
 * ZQ_LENDABLE(T) defines for `struct T`:
 *   T_ref                  the type that a global function takes instead of a pointer
 *   lend_T(pointer)        returns a T_ref, which is valid until the next call
 *   T_at(ref)              returns the pointer; the verifier requires a NULL check */
#pragma once

#ifdef ZQ_OLDER_KERNEL

#define ZQ_LENDABLE(T)                                             \
  typedef __u32 T##_ref;                                           \
  struct {                                                         \
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);                       \
    __uint(max_entries, 1);                                        \
    __type(key, __u32);                                            \
    __type(value, struct T);                                       \
  } lent_##T SEC(".maps");                                         \
  static __always_inline T##_ref lend_##T(const struct T* value) { \
    const __u32 key = 0;                                           \
    bpf_map_update_elem(&lent_##T, &key, value, BPF_ANY);          \
    return key;                                                    \
  }                                                                \
  static __always_inline struct T* T##_at(T##_ref slot) { return bpf_map_lookup_elem(&lent_##T, &slot); }

#else

#define ZQ_LENDABLE(T)                                                                        \
  typedef struct T* T##_ref;                                                                  \
  static __always_inline T##_ref lend_##T(const struct T* value) { return (struct T*)value; } \
  static __always_inline struct T* T##_at(T##_ref ref) { return ref; }

#endif
