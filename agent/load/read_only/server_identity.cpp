#include "agent/load/read_only/server_identity.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>

namespace zq {

ServerIdentity::ServerIdentity(const std::string& pem)
    : substitute_(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")) {
  const auto no_password = [](char*, int, int, void*) { return -1; };
  constexpr std::string_view kBegin = "-----BEGIN ";
  // Each block is read by itself, so that an encrypted key does not hide the later ones.
  for (std::size_t at = pem.find(kBegin); at != std::string::npos;) {
    const std::size_t next = pem.find(kBegin, at + 1);
    const std::string block = pem.substr(at, next - at);
    const std::unique_ptr<BIO, FreedBy<BIO_free>> input(BIO_new_mem_buf(block.data(), static_cast<int>(block.size())));
    if (Key key{PEM_read_bio_PrivateKey(input.get(), nullptr, no_password, nullptr)}) keys_.push_back(std::move(key));
    at = next;
  }
  ERR_clear_error();
}

bool ServerIdentity::lend(const SSL* connected, SSL* accepting) const {
  X509* const certificate = SSL_get0_peer_certificate(connected);
  if (certificate == nullptr) return false;
  const auto own = std::ranges::find_if(
      keys_, [&](const Key& key) { return EVP_PKEY_eq(X509_get0_pubkey(certificate), key.get()) == 1; });
  ERR_clear_error();
  if (own != keys_.end()) {
    const std::unique_ptr<STACK_OF(X509), decltype([](STACK_OF(X509) * list) { sk_X509_free(list); })> issuers(
        sk_X509_dup(SSL_get_peer_cert_chain(connected)));
    sk_X509_shift(issuers.get());
    return SSL_use_cert_and_key(accepting, certificate, own->get(), issuers.get(), 1) == 1;
  }
  const std::unique_ptr<X509, FreedBy<X509_free>> copy(X509_dup(certificate));
  X509_set_issuer_name(copy.get(), X509_get_subject_name(certificate));
  X509_set_pubkey(copy.get(), substitute_.get());
  X509_sign(copy.get(), substitute_.get(), EVP_sha256());
  SSL_use_cert_and_key(accepting, copy.get(), substitute_.get(), nullptr, 1);
  return false;
}

}  // namespace zq
