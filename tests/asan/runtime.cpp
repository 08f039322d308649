// The options of AddressSanitizer and UBSan. Every program of the preset `asan` links this file, because agents and
// clients get no environment from a test. Reports go to files, because tests do not read an agent's output.

// The sanitizers call these by their names.
// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming)
extern "C" const char* __asan_default_options() { return "log_path='" ZQ_BUILD_DIR "/reports/pid'"; }
extern "C" const char* __ubsan_default_options() {
  return "log_path='" ZQ_BUILD_DIR "/reports/pid' print_stacktrace=1 print_summary=1";
}
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)
