// The certificate authority (CA) of a site. Its certificates identify the agents and the users who may command them.
// The CA is a folder of files on one machine and needs no running service.
//
// Each agent and controller has one identity file with its private key, its certificate and the CA certificates that it
// trusts. Possession of the file is sufficient to authenticate.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "agent/api/identity.h"
#include "agent/base/error.h"

namespace zq {

// Returns the text of a new identity file. `authority_pem` has a CA's key and then its certificates, the key's own
// last.
Result<std::string> issue_identity(const std::string& authority_pem, const Identity& identity, std::chrono::days valid);

class Authority {
 public:
  // Creates the folder, accessible only to its owner, and a CA key in it. Fails with kExists if there is a CA already.
  static Result<Authority> create(const std::string& folder);
  // Opens an existing CA. Fails with kNotFound if the folder has none.
  static Result<Authority> open(const std::string& folder);

  struct IssuedIdentity {
    Certificate certificate;
    std::string path;  // the identity file
  };
  // Issues an identity and writes it to FOLDER/ROLES/NAME.pem, replacing an earlier file of the same name.
  Result<IssuedIdentity> issue(const Identity& identity, std::chrono::days valid) const;
  // Lists the identities in the folder, sorted by role and name. Fails if a file cannot be read.
  [[nodiscard]] Result<std::vector<IssuedIdentity>> issued() const;

  enum class Old {
    kTrusted,  // old and new identities trust each other, so they can be replaced in any order
    kDropped,  // the old key may be compromised: only newly issued identities are trusted
  };
  // Replaces the CA key. Existing identities are not reissued.
  Status rotate(Old old);

  [[nodiscard]] const std::string& folder() const { return folder_; }

 private:
  explicit Authority(std::string folder) : folder_(std::move(folder)) {}
  [[nodiscard]] std::string path() const { return folder_ + "/authority.pem"; }

  std::string folder_;
};

}  // namespace zq
