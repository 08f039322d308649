// Lets the old primary present the certificate of the server that it stands in for.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <vector>

#include "agent/os/unique_fd.h"

namespace zq {

class ServerIdentity {
 public:
  // `pem` has any number of private keys. The server's own may be among them.
  explicit ServerIdentity(const std::string& pem);

  // Gives `accepting` the certificates that `connected` has got from the server. Without the server's key, it gives it
  // a self-signed copy, which a client may refuse, and returns false.
  bool lend(const SSL* connected, SSL* accepting) const;

 private:
  using Key = std::unique_ptr<EVP_PKEY, FreedBy<EVP_PKEY_free>>;

  std::vector<Key> keys_;
  Key substitute_;
};

}  // namespace zq
