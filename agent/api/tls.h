// Mutual TLS between controllers and agents.
#pragma once

#include <grpcpp/security/tls_certificate_provider.h>

#include <memory>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

// Returns a provider that reads the key, the certificate and the trusted CAs from one PEM file (an identity). It
// reloads the file when it is replaced, for new connections. It runs its own thread, so connections should share it.
std::shared_ptr<grpc::experimental::CertificateProviderInterface> identity_provider(const std::string& path);

// Verifies the certificate chain in the PEM text `shown` against the CAs in the PEM text `identity`, as a handshake
// would now. Returns kRefused with OpenSSL's reason.
Status verify_certificate(std::string_view shown, std::string_view identity);

// Disables gRPC's own log lines, such as one per failed handshake, because statuses carry the same information, unless
// $GRPC_VERBOSITY is set. Also disables the deadlock detector that Debian's Abseil runs for every mutex of gRPC.
void configure_grpc();

}  // namespace zq
