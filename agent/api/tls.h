// TLS between controllers and agents, where both show who they are.
#pragma once

#include <grpcpp/security/tls_certificate_provider.h>

#include <memory>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

// Key, certificate and the authorities to trust out of one PEM file, an identity. The file is read again when it is
// replaced, so that new connections use what it has now. Has a thread of its own: share it between connections.
std::shared_ptr<grpc::experimental::CertificateProviderInterface> identity_provider(
    const std::string& path);

// Whether a handshake would take the first certificate of the PEM text `shown` now, by way of those behind it, from
// somebody who has the PEM text `identity`. kRefused with OpenSSL's reason.
Status verify_certificate(std::string_view shown, std::string_view identity);

// Keeps gRPC from printing lines of its own, like one for each handshake that fails: statuses say it too. Not when
// $GRPC_VERBOSITY asks for them.
void silence_grpc();

}  // namespace zq
