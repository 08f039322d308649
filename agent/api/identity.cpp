#include "agent/api/identity.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <memory>

#include "agent/base/time.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr std::string_view kScheme = "zonequake:";
constexpr std::size_t kLongestName = 63;

bool is_alphanumeric(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }

}  // namespace

std::optional<Role> find_role(std::string_view name) {
  const auto* const found = std::ranges::find(kRoles, name);
  if (found == kRoles.end()) return std::nullopt;
  return static_cast<Role>(found - kRoles.begin());
}

Status check_identity_name(std::string_view name) {
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '.' || c == '@' || c == '_' || c == '-'; };
  if (!name.empty() && name.size() <= kLongestName && is_alphanumeric(name.front()) &&
      std::ranges::all_of(name, is_allowed)) {
    return {};
  }
  return fail(ErrorCode::kInput,
              "'{}' is not a valid certificate name; use 1 to {} lower-case letters, digits and "
              ".@_-, starting with a letter or digit",
              name, kLongestName);
}

std::string to_uri(const Identity& identity) {
  return fmt::format("{}{}/{}", kScheme, to_string(identity.role), identity.name);
}

std::optional<Identity> read_identity(std::string_view uri) {
  if (!uri.starts_with(kScheme)) return std::nullopt;
  uri.remove_prefix(kScheme.size());
  const std::size_t slash = uri.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const auto role = find_role(uri.substr(0, slash));
  const std::string_view name = uri.substr(slash + 1);
  if (!role || !check_identity_name(name)) return std::nullopt;
  return Identity{*role, std::string(name)};
}

int Certificate::days_left() const {
  const Nanos left{until_ns - wall_now_ns()};
  return static_cast<int>(std::chrono::round<std::chrono::days>(left).count());
}

Result<Certificate> read_certificate(std::string_view pem) {
  const std::unique_ptr<BIO, FreedBy<BIO_free>> text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  const std::unique_ptr<X509, FreedBy<X509_free>> certificate(PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr));
  if (!certificate) return fail(ErrorCode::kInput, "it contains no PEM certificate");
  const std::unique_ptr<GENERAL_NAMES, FreedBy<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)));
  std::tm until{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &until) != 1) {
    return fail(ErrorCode::kInput, "the TLS certificate has no valid expiry date");
  }
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* const uri = name->d.uniformResourceIdentifier;
    const auto* const bytes = reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri));
    if (auto identity = read_identity({bytes, static_cast<std::size_t>(ASN1_STRING_length(uri))})) {
      return Certificate{std::move(*identity), std::int64_t{::timegm(&until)} * 1'000'000'000};
    }
  }
  return fail(ErrorCode::kInput, "the TLS certificate does not identify a zonequake agent or controller");
}

}  // namespace zq
