// Real stores, each a single member on a loopback address of its own, in a temporary directory.
#pragma once

#include <signal.h>

#include <memory>

#include "tests/support/harness.h"

namespace zq::query_test {

class Store {
 public:
  virtual ~Store() = default;
  // Starts the server (again, with the same data) and waits until it answers.
  void start();
  void kill();  // SIGKILL
  void pause() const { signal(SIGSTOP); }
  void resume() const { signal(SIGCONT); }

  [[nodiscard]] virtual std::string kind() const = 0;
  [[nodiscard]] virtual std::string endpoint() const = 0;
  // Returns the URL that a service's `store` would have, or nothing if it has none.
  [[nodiscard]] virtual std::string url() const { return ""; }
  // Access that bypasses the client. Names are relative to the prefix.
  virtual bool remove(const std::string& prefix, const std::string& name) = 0;
  virtual bool overwrite(const std::string& prefix, const std::string& name) = 0;
  virtual bool add(const std::string& prefix, const std::string& name) = 0;
  virtual std::vector<std::string> names(const std::string& prefix) = 0;
  // Whether the store will remove the value by itself.
  virtual bool expires(const std::string& /*prefix*/, const std::string& /*name*/) { return false; }

 protected:
  Store() = default;
  [[nodiscard]] pid_t pid() const { return process_->pid(); }
  virtual void signal(int number) const { process_->kill(number); }
  [[nodiscard]] virtual std::vector<std::string> command() = 0;
  // Queries that answer only when the server serves.
  [[nodiscard]] virtual zonequake::Query readiness() const = 0;
  [[nodiscard]] virtual bool is_ready(const Observation& answer) const = 0;

  TempDir dir_;
  std::string host_ = own_loopback();

 private:
  std::unique_ptr<ChildProcess> process_;
};

std::unique_ptr<Store> make_etcd();
std::unique_ptr<Store> make_zookeeper();
std::unique_ptr<Store> make_redis();
std::unique_ptr<Store> make_postgres();
std::unique_ptr<Store> make_mysql();  // only for a service's `store`

}  // namespace zq::query_test
