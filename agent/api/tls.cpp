#include "agent/api/tls.h"

#include <absl/synchronization/mutex.h>
#include <grpc/support/log.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <cstdlib>

#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr unsigned kReloadSeconds = 5;

// gRPC threads outlive main() and may still be in a handshake, so OpenSSL must not free its state at exit. Only the
// first call into OpenSSL can set this option.
[[maybe_unused]] const int kOpenSslStays = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

void free_certificates(STACK_OF(X509) * all) { sk_X509_pop_free(all, X509_free); }
using Certificates = std::unique_ptr<STACK_OF(X509), FreedBy<free_certificates>>;

Certificates certificates_in(std::string_view pem) {
  const std::unique_ptr<BIO, FreedBy<BIO_free>> text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  Certificates all(sk_X509_new_null());
  while (X509* const certificate = PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr)) {
    if (sk_X509_push(all.get(), certificate) == 0) X509_free(certificate);
  }
  ERR_clear_error();  // OpenSSL queues end of input as an error; the next TLS call would see it
  return all;
}

}  // namespace

std::shared_ptr<grpc::experimental::CertificateProviderInterface> identity_provider(const std::string& path) {
  // The key and the certificates come from one file, so a rotation never mixes old and new.
  return std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(path, path, path, kReloadSeconds);
}

Status verify_certificate(std::string_view shown, std::string_view identity) {
  const Certificates chain = certificates_in(shown), trusted = certificates_in(identity);
  const std::unique_ptr<X509_STORE_CTX, FreedBy<X509_STORE_CTX_free>> context(X509_STORE_CTX_new());
  X509* const first = sk_X509_value(chain.get(), 0);
  if (!context || first == nullptr || X509_STORE_CTX_init(context.get(), nullptr, first, chain.get()) != 1) {
    return fail(ErrorCode::kRefused, "the peer's TLS certificate cannot be read");
  }
  X509_STORE_CTX_set0_trusted_stack(context.get(), trusted.get());
  const bool is_valid = X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (is_valid) return {};
  return fail(ErrorCode::kRefused, "the certificate of this connection is no longer valid: {}",
              X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get())));
}

void configure_grpc() {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  if (std::getenv("GRPC_VERBOSITY") == nullptr) gpr_set_log_function([](gpr_log_func_args*) {});
}

}  // namespace zq
