// ThreadSanitizer annotations for Debian's gRPC, which is not instrumented, so its locks and atomics are invisible.
// Every program of the preset `tsan` links this file, because agents and clients get no environment from a test.
//
// A suppression like "race:grpc" would match all that an RPC's handler does, and so hide the races that matter most.
#include <dlfcn.h>
#include <grpc/grpc.h>
#include <sanitizer/tsan_interface.h>

#include <atomic>

namespace {

template <class Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

grpc_event after_its_start(grpc_event event) {
  if (event.type == GRPC_OP_COMPLETE) __tsan_acquire(event.tag);
  return event;
}

}  // namespace

// gRPC promises that what came before the start of a batch comes before its completion, on whichever thread.
extern "C" grpc_call_error grpc_call_start_batch(grpc_call* call, const grpc_op* ops, size_t nops, void* tag,
                                                 void* reserved) {
  __tsan_release(tag);
  return original<decltype(grpc_call_start_batch)>(__func__)(call, ops, nops, tag, reserved);
}

extern "C" grpc_event grpc_completion_queue_next(grpc_completion_queue* cq, gpr_timespec deadline, void* reserved) {
  return after_its_start(original<decltype(grpc_completion_queue_next)>(__func__)(cq, deadline, reserved));
}

// libstdc++ reads the value that ends the wait of a std::latch or an atomic itself, and is not instrumented either.
// NOLINTNEXTLINE(bugprone-reserved-identifier, readability-identifier-naming)
std::__detail::__wait_result_type std::__detail::__wait_impl(const void* address, __wait_args_base& arguments) {
  static const auto wait = original<decltype(__wait_impl)>("_ZNSt8__detail11__wait_implEPKvRNS_16__wait_args_baseE");
  const __wait_result_type result = wait(address, arguments);
  __tsan_acquire(const_cast<void*>(address));
  return result;
}

// The sanitizer calls these two by their names.
// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming)
extern "C" const char* __tsan_default_options() {
  // Reports go to files, because tests do not read an agent's output. Some tests start threads in a child of fork().
  return "log_path='" ZQ_BUILD_DIR
         "/reports/pid' die_after_fork=0 external_symbolizer_path=/usr/bin/llvm-symbolizer-22";
}

// What gRPC and the libraries that it calls under its locks copy, compare and free.
extern "C" const char* __tsan_default_suppressions() {
  return "called_from_lib:libgrpc.so\n"
         "called_from_lib:libgrpc++.so\n"
         "called_from_lib:libgpr.so\n"
         "called_from_lib:libupb.so\n"
         "called_from_lib:libssl.so\n"
         "called_from_lib:libcrypto.so\n"
         "called_from_lib:libabsl_cord.so\n"
         "called_from_lib:libabsl_cord_internal.so\n"
         "called_from_lib:libabsl_graphcycles_internal.so\n"
         "called_from_lib:libabsl_malloc_internal.so\n"
         "called_from_lib:libabsl_status.so\n"
         "called_from_lib:libabsl_strings.so\n"
         "called_from_lib:libabsl_time.so\n"
         "called_from_lib:libabsl_time_zone.so\n"
         // Copies the text of an error, which gRPC has made with libstdc++'s strings. It calls nothing of ours.
         "race:grpc::internal::CallOpClientRecvStatus::FinishOp\n"
         // ZooKeeper's sessions print an address into one static buffer, for a log that we discard. The library has no
         // symbols to name, but our own code never calls sprintf().
         "race_top:vsprintf$\n"
         // gRPC hands this verifier to another thread after it was made; it only writes a name under a mutex.
         "race:AnyAgent::Verify\n";
}
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)
