// What tests do differently in the presets `asan` and `tsan`.
#pragma once

namespace zq::test {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kIsSanitized = true;
#elif defined(__has_feature)
inline constexpr bool kIsSanitized = __has_feature(address_sanitizer) || __has_feature(thread_sanitizer);
#else
inline constexpr bool kIsSanitized = false;
#endif

// Returns how many random cases a property test tries. Under a sanitizer each takes about twenty times as long.
constexpr unsigned case_count(unsigned usual) { return kIsSanitized ? usual / 20 : usual; }

}  // namespace zq::test
