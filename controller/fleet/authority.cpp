#include "controller/fleet/authority.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>

#include "agent/base/time.h"
#include "agent/os/file.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr std::chrono::days kAuthorityValid{3650};
constexpr const char* kCurve = "P-256";

using Key = std::unique_ptr<EVP_PKEY, FreedBy<EVP_PKEY_free>>;
using Cert = std::unique_ptr<X509, FreedBy<X509_free>>;
using Memory = std::unique_ptr<BIO, FreedBy<BIO_free>>;

// OpenSSL fails here only for lack of memory or of random numbers.
Status done(bool ok, const char* what) {
  if (ok) return {};
  return fail(ErrorCode::kInternal, "OpenSSL failed at: {}", what);
}

std::string text_of(const Memory& memory) {
  char* text = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &text);
  return {text, static_cast<std::size_t>(size)};
}

Result<std::string> to_pem(const Key& key) {
  const Memory memory(BIO_new(BIO_s_mem()));
  ZQ_RETURN_IF_ERROR(done(PEM_write_bio_PrivateKey(memory.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1,
                          "writing a key"));
  return text_of(memory);
}

Result<std::string> to_pem(const Cert& certificate) {
  const Memory memory(BIO_new(BIO_s_mem()));
  ZQ_RETURN_IF_ERROR(done(PEM_write_bio_X509(memory.get(), certificate.get()) == 1, "writing a certificate"));
  return text_of(memory);
}

// The CA's newest private key and the CA certificates that go into identity files. The last one is the key's own.
struct Signer {
  Key key;
  std::vector<Cert> certificates;
};

Result<Signer> read_signer(const std::string& pem) {
  const Memory text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  Signer signer;
  signer.key.reset(PEM_read_bio_PrivateKey(text.get(), nullptr, nullptr, nullptr));
  while (Cert next{PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr)}) {
    signer.certificates.push_back(std::move(next));
  }
  if (signer.key && !signer.certificates.empty()) return signer;
  return fail(ErrorCode::kInput, "cannot read the certificate authority: it does not contain a key and a certificate");
}

Status add_extension(X509* certificate, X509* issuer, int nid, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, FreedBy<X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()));
  return done(extension && X509_add_ext(certificate, extension.get(), -1) == 1, value.c_str());
}

struct CertificateRequest {
  std::string name;  // common name
  std::chrono::days valid;
  std::vector<std::pair<int, std::string>> extensions;
};

// Creates and signs a certificate. `issuer` is null for a self-signed one.
Result<Cert> sign(const CertificateRequest& wanted, const Key& subject_key, X509* issuer, const Key& key) {
  Cert certificate(X509_new());
  X509* const made = certificate.get();
  std::array<unsigned char, 16> serial{};
  ZQ_RETURN_IF_ERROR(
      done(made != nullptr && RAND_bytes(serial.data(), serial.size()) == 1, "generating a serial number"));
  serial[0] &= 0x7f;
  const std::unique_ptr<BIGNUM, FreedBy<BN_free>> number(BN_bin2bn(serial.data(), serial.size(), nullptr));
  BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(made));
  X509_set_version(made, 2);
  // The certificate is backdated by a day, because a node's clock may be behind.
  constexpr long kEarly = 24L * 3600;
  X509_gmtime_adj(X509_getm_notBefore(made), -kEarly);
  X509_time_adj_ex(X509_getm_notAfter(made), static_cast<int>(wanted.valid.count()), 0, nullptr);
  X509_set_pubkey(made, subject_key.get());
  X509_NAME* const name = X509_get_subject_name(made);
  const auto* const text = reinterpret_cast<const unsigned char*>(wanted.name.c_str());
  ZQ_RETURN_IF_ERROR(
      done(X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, text, -1, -1, 0) == 1, "naming a certificate"));
  X509_set_issuer_name(made, issuer == nullptr ? name : X509_get_subject_name(issuer));
  ZQ_RETURN_IF_ERROR(add_extension(made, made, NID_subject_key_identifier, "hash"));
  ZQ_RETURN_IF_ERROR(
      add_extension(made, issuer == nullptr ? made : issuer, NID_authority_key_identifier, "keyid:always"));
  for (const auto& [nid, value] : wanted.extensions) {
    ZQ_RETURN_IF_ERROR(add_extension(made, issuer, nid, value));
  }
  ZQ_RETURN_IF_ERROR(done(X509_sign(made, key.get(), EVP_sha256()) > 0, "signing"));
  return certificate;
}

// Creates a CA certificate, which is self-signed or signed by another CA.
Result<Cert> sign_authority(const std::string& name, const Key& subject_key, X509* issuer, const Key& key) {
  return sign(
      {name,
       kAuthorityValid,
       {{NID_basic_constraints, "critical,CA:TRUE,pathlen:1"}, {NID_key_usage, "critical,keyCertSign,cRLSign"}}},
      subject_key, issuer, key);
}

std::string folder_of(Role role) { return fmt::format("{}s", to_string(role)); }

Status make_folder(const std::string& path) {
  std::error_code error;
  // Only a new folder is restricted to its owner; an existing one keeps its permissions.
  const bool is_new = std::filesystem::create_directories(path, error);
  if (!error && is_new) {
    std::filesystem::permissions(path, std::filesystem::perms::owner_all, error);
  }
  if (!error) return {};
  return fail(ErrorCode::kInput, "cannot create folder {}: {}", path, error.message());
}

}  // namespace

Result<Authority> Authority::create(const std::string& folder) {
  Authority authority(folder);
  if (std::filesystem::exists(authority.path())) {
    return fail(ErrorCode::kExists,
                "{} already has a certificate authority; use 'zonequake agents pki issue' to issue certificates, "
                "or 'zonequake agents pki rotate' to replace its key",
                folder);
  }
  ZQ_RETURN_IF_ERROR(make_folder(folder));
  ZQ_RETURN_IF_ERROR(authority.rotate(Old::kDropped));
  return authority;
}

Result<Authority> Authority::open(const std::string& folder) {
  Authority authority(folder);
  if (std::filesystem::exists(authority.path())) return authority;
  return fail(ErrorCode::kNotFound, "{} has no certificate authority; create one with 'zonequake agents pki init'",
              folder);
}

Status Authority::rotate(Old old) {
  const Key key(EVP_EC_gen(kCurve));
  ZQ_RETURN_IF_ERROR(done(key != nullptr, "generating a key"));
  // Each key gets a different name, so that TLS peers do not confuse the CA certificates.
  const std::string name = fmt::format("zonequake authority of {}", format_wall(wall_now_ns()));
  ZQ_TRY(const Cert own, sign_authority(name, key, nullptr, key));
  ZQ_TRY(std::string pem, to_pem(key));
  if (old == Old::kTrusted) {
    ZQ_TRY(const Signer before, read_file(path()).and_then(read_signer));
    // The old key cross-signs the new one, so that peers that trust only the old key accept new certificates. The
    // cross-signed certificate comes first, because chain building takes the first match.
    X509* const issuer = before.certificates.back().get();
    ZQ_TRY(const Cert bridge, sign_authority(name, key, issuer, before.key));
    ZQ_TRY(const std::string across, to_pem(bridge));
    ZQ_TRY(const std::string trusted_before, to_pem(before.certificates.back()));
    pem += across + trusted_before;
  }
  // The new key's own certificate comes last, where the next rotation expects it.
  ZQ_TRY(const std::string newest, to_pem(own));
  return replace_file(path(), pem + newest);
}

Result<std::string> issue_identity(const std::string& authority_pem, const Identity& identity,
                                   std::chrono::days valid) {
  ZQ_RETURN_IF_ERROR(check_identity_name(identity.name));
  ZQ_TRY(const Signer signer, read_signer(authority_pem));
  const Key key(EVP_EC_gen(kCurve));
  ZQ_RETURN_IF_ERROR(done(key != nullptr, "generating a key"));
  const bool serves = identity.role == Role::kAgent;
  // Controllers verify the node's name as a DNS name. The key usage keeps agents and controllers from swapping roles.
  const std::string names =
      fmt::format("URI:{}{}", to_uri(identity), serves ? fmt::format(",DNS:{}", identity.name) : "");
  ZQ_TRY(const Cert certificate, sign({identity.name,
                                       valid,
                                       {{NID_basic_constraints, "critical,CA:FALSE"},
                                        {NID_key_usage, "critical,digitalSignature"},
                                        {NID_ext_key_usage, serves ? "serverAuth" : "clientAuth"},
                                        {NID_subject_alt_name, names}}},
                                      key, signer.certificates.back().get(), signer.key));
  ZQ_TRY(std::string pem, to_pem(key));
  ZQ_TRY(const std::string own, to_pem(certificate));
  pem += own;
  for (const Cert& trusted : signer.certificates) {
    ZQ_TRY(const std::string text, to_pem(trusted));
    pem += text;
  }
  return pem;
}

Result<Authority::IssuedIdentity> Authority::issue(const Identity& identity, std::chrono::days valid) const {
  ZQ_TRY(const std::string authority_pem, read_file(path()));
  ZQ_TRY(const std::string pem, issue_identity(authority_pem, identity, valid));
  const std::string folder = folder_ + "/" + folder_of(identity.role);
  ZQ_RETURN_IF_ERROR(make_folder(folder));
  IssuedIdentity issued{.certificate = {}, .path = fmt::format("{}/{}.pem", folder, identity.name)};
  ZQ_TRY(issued.certificate, read_certificate(pem));
  ZQ_RETURN_IF_ERROR(replace_file(issued.path, pem));
  return issued;
}

Result<std::vector<Authority::IssuedIdentity>> Authority::issued() const {
  std::vector<IssuedIdentity> all;
  for (const std::string_view role : kRoles) {
    std::vector<std::string> paths;
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(folder_ + "/" + folder_of(*find_role(role)), error)) {
      if (entry.path().extension() == ".pem") paths.push_back(entry.path());
    }
    std::ranges::sort(paths);
    for (const std::string& path : paths) {
      ZQ_TRY(const std::string pem, read_file(path));
      auto certificate = read_certificate(pem);
      if (!certificate) return std::unexpected(std::move(certificate).error().with_context(path));
      all.push_back({std::move(*certificate), path});
    }
  }
  return all;
}

}  // namespace zq
