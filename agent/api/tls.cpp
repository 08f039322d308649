#include "agent/api/tls.h"

#include <grpc/support/log.h>
#include <openssl/crypto.h>

#include <cstdlib>

namespace zq {
namespace {

constexpr unsigned kLookAgainSeconds = 5;

// Threads of gRPC outlive main(), and one may be in a handshake then. OpenSSL must not free what they use at exit, and
// only the first call into it can say so.
[[maybe_unused]] const int kOpenSslStays = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

}  // namespace

std::shared_ptr<grpc::experimental::CertificateProviderInterface> identity_provider(
    const std::string& path) {
  // Key and certificates come from one file, so that no mixture of old and new is ever read.
  return std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(path, path, path,
                                                                              kLookAgainSeconds);
}

void silence_grpc() {
  if (std::getenv("GRPC_VERBOSITY") == nullptr) gpr_set_log_function([](gpr_log_func_args*) {});
}

}  // namespace zq
