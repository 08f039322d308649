#include "agent/api/tls.h"

#include <gtest/gtest.h>
#include <openssl/rand.h>

#include <cstdlib>

namespace zq {
namespace {

bool openssl_works() {
  unsigned char byte = 0;
  return RAND_bytes(&byte, 1) == 1;
}

// Handlers run in reverse order, so this one runs after any that the first use of OpenSSL registers.
[[noreturn]] void use_openssl_before_and_after_exit() {
  configure_grpc();
  (void)std::atexit([] { std::_Exit(openssl_works() ? 0 : 1); });
  (void)openssl_works();
  std::exit(2);
}

TEST(Tls, StaysUsableForThreadsThatOutliveMain) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(use_openssl_before_and_after_exit(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace zq
