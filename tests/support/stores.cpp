#include "tests/support/stores.h"

#include <fmt/format.h>
#include <signal.h>

#include <fstream>
#include <sstream>
#include <stdexcept>

#include "agent/load/write.h"

namespace zq::query_test {

void Store::start() {
  const auto log = dir_.path() / "log";
  process_ = std::make_unique<ChildProcess>(command(), log);
  Collector collector;
  QueryEngine engine(collector.sink());
  engine.set_queries(make_set({readiness()}));
  const auto answer = collector.wait("ready", [this](const Observation& o) { return is_ready(o); }, 40s);
  if (answer) return;
  std::ifstream file(log);
  throw std::runtime_error(
      fmt::format("{} did not come up: {}", kind(), std::string(std::istreambuf_iterator<char>(file), {})));
}

void Store::kill() { process_.reset(); }

namespace {

std::string run(const std::vector<std::string>& argv) {
  zonequake::Query query = make_query("run", 60'000, 10'000);
  for (const std::string& word : argv) query.mutable_exec()->add_argv(word);
  const Observation result = first_result(query);
  if (result.outcome() != Observation::ANSWER || result.status() != 0)
    throw std::runtime_error(fmt::format("{}: {}", argv.front(), result.error()));
  return result.body();
}

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);)
    if (!line.empty()) lines.push_back(line);
  return lines;
}

class Etcd : public Store {
 public:
  [[nodiscard]] std::string kind() const override { return "etcd"; }
  [[nodiscard]] std::string endpoint() const override { return fmt::format("http://{}:2379", host_); }
  bool remove(const std::string& prefix, const std::string& name) override {
    return run(client({"del", prefix + name})) == "1\n";
  }
  bool overwrite(const std::string& prefix, const std::string& name) override {
    return run(client({"put", prefix + name, "other"})) == "OK\n";
  }
  bool add(const std::string& prefix, const std::string& name) override { return overwrite(prefix, name); }
  bool expires(const std::string& prefix, const std::string& name) override {
    return run(client({"get", "--write-out=json", prefix + name})).find("\"lease\":") != std::string::npos;
  }
  std::vector<std::string> names(const std::string& prefix) override {
    std::vector<std::string> names = lines_of(run(client({"get", "--prefix", "--keys-only", prefix})));
    for (std::string& name : names) name.erase(0, prefix.size());
    return names;
  }

 protected:
  std::vector<std::string> command() override {
    const std::string peer = fmt::format("http://{}:2380", host_);
    return {"/usr/bin/etcd",
            "--name",
            "one",
            "--data-dir",
            dir_.path() / "data",
            "--listen-client-urls",
            endpoint(),
            "--advertise-client-urls",
            endpoint(),
            "--listen-peer-urls",
            peer,
            "--initial-advertise-peer-urls",
            peer,
            "--initial-cluster",
            "one=" + peer,
            "--heartbeat-interval",
            "20",
            "--election-timeout",
            "200",
            "--unsafe-no-fsync"};
  }
  [[nodiscard]] zonequake::Query readiness() const override {
    zonequake::Query query = make_query("ready", 50);
    query.mutable_http()->set_url(endpoint() + "/health");
    return query;
  }
  [[nodiscard]] bool is_ready(const Observation& answer) const override { return answer.status() == 200; }

 private:
  [[nodiscard]] std::vector<std::string> client(const std::vector<std::string>& command_line) const {
    std::vector<std::string> argv{"env", "ETCDCTL_API=3", "etcdctl", "--endpoints", endpoint()};
    argv.insert(argv.end(), command_line.begin(), command_line.end());
    return argv;
  }
};

// Reads and changes values with zonequake-load's own driver: a shell would take seconds, or need to
// know how the client keeps them.
class OwnClientStore : public Store {
 public:
  bool remove(const std::string& prefix, const std::string& name) override {
    return target(prefix)->clean(name).has_value();
  }
  bool overwrite(const std::string& prefix, const std::string& name) override {
    return remove(prefix, name) && add(prefix, name);
  }
  bool add(const std::string& prefix, const std::string& name) override {
    Operation write{.key = name, .value = "other"};
    return target(prefix)->perform(write).has_value();
  }
  std::vector<std::string> names(const std::string& prefix) override {
    std::vector<std::string> names;
    const auto found = target(prefix)->read("");
    if (!found) throw std::runtime_error(found.error().message);
    for (const auto& [name, value] : *found) names.push_back(name);
    return names;
  }

 private:
  [[nodiscard]] std::unique_ptr<WriteTarget> target(const std::string& prefix) const {
    auto opened = open({.endpoint = endpoint(), .prefix = prefix, .timeout = 5s, .stop = std::stop_token()});
    if (!opened) throw std::runtime_error(opened.error().message);
    return std::move(*opened);
  }
  [[nodiscard]] virtual Result<std::unique_ptr<WriteTarget>> open(WriteTargetOptions options) const = 0;
};

class ZooKeeper : public OwnClientStore {
 public:
  [[nodiscard]] std::string kind() const override { return "zookeeper"; }
  [[nodiscard]] std::string endpoint() const override { return fmt::format("{}:2181", host_); }

 protected:
  std::vector<std::string> command() override {
    const auto config = dir_.path() / "zoo.cfg";
    std::ofstream(config) << fmt::format(
        "tickTime=200\ninitLimit=50\nsyncLimit=5\ndataDir={}\nclientPort=2181\n"
        "clientPortAddress={}\n4lw.commands.whitelist=*\nadmin.enableServer=false\n",
        (dir_.path() / "data").string(), host_);
    return {"java",
            "-Xmx64m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            fmt::format("{}:/usr/share/java/zookeeper.jar", dir_.path().string()),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            config};
  }
  [[nodiscard]] zonequake::Query readiness() const override {
    zonequake::Query query = make_query("ready", 50);
    query.mutable_four_letter()->set_host(host_);
    query.mutable_four_letter()->set_port(2181);
    query.mutable_four_letter()->set_word("srvr");
    return query;
  }
  [[nodiscard]] bool is_ready(const Observation& answer) const override {
    return answer.body().find("Mode: standalone") != std::string::npos;
  }

 private:
  [[nodiscard]] Result<std::unique_ptr<WriteTarget>> open(WriteTargetOptions options) const override {
    return kZooKeeperStore.open(std::move(options));
  }
};

class Postgres : public OwnClientStore {
 public:
  [[nodiscard]] std::string kind() const override { return "patroni"; }
  [[nodiscard]] std::string endpoint() const override {
    return fmt::format("host={} user=postgres dbname=postgres", host_);
  }
  [[nodiscard]] std::string url() const override { return fmt::format("postgres://postgres@{}/postgres", host_); }

 protected:
  // Every connection has a process of its own.
  void signal(int number) const override {
    Store::signal(number);
    run({"sh", "-c", fmt::format("pkill -{} -P {}", number, pid())});
  }
  std::vector<std::string> command() override {
    // It refuses root. Its System V memory would stay when it is killed, but for the namespace.
    const std::string as_postgres = "setpriv --reuid postgres --regid postgres --clear-groups ";
    return {"unshare", "--ipc", "sh", "-ec",
            fmt::format("cd {}\nchmod 755 .\ninstall -d -m 700 -o postgres data\n"
                        "bin=$(pg_config --bindir)\n"
                        "[ -e data/PG_VERSION ] || {} $bin/initdb --no-sync -A trust -D data\n"
                        "exec {} $bin/postgres -D data -h {} -k '' "
                        "-c dynamic_shared_memory_type=mmap",
                        dir_.path().string(), as_postgres, as_postgres, host_)};
  }
  [[nodiscard]] zonequake::Query readiness() const override {
    zonequake::Query query = make_query("ready", 50);
    for (const std::string& word : {std::string("pg_isready"), std::string("-h"), host_})
      query.mutable_exec()->add_argv(word);
    return query;
  }
  [[nodiscard]] bool is_ready(const Observation& answer) const override {
    return answer.outcome() == Observation::ANSWER && answer.status() == 0;
  }

 private:
  [[nodiscard]] Result<std::unique_ptr<WriteTarget>> open(WriteTargetOptions options) const override {
    return kPatroniStore.open(std::move(options));
  }
};

class Mysql : public Store {
 public:
  [[nodiscard]] std::string kind() const override { return "mysql"; }
  [[nodiscard]] std::string endpoint() const override { return fmt::format("mysql://root@{}/shop", host_); }
  [[nodiscard]] std::string url() const override { return endpoint(); }
  bool remove(const std::string& prefix, const std::string& name) override {
    return sql(fmt::format("DELETE FROM {} WHERE name = '{}'; SELECT ROW_COUNT()", table_for_prefix(prefix), name)) ==
           "1\n";
  }
  bool overwrite(const std::string& prefix, const std::string& name) override {
    return sql(fmt::format("REPLACE INTO {} VALUES ('{}', 'other')", table_for_prefix(prefix), name)).empty();
  }
  bool add(const std::string& prefix, const std::string& name) override { return overwrite(prefix, name); }
  std::vector<std::string> names(const std::string& prefix) override {
    return lines_of(sql("SELECT name FROM " + table_for_prefix(prefix)));
  }

 protected:
  // It needs no system tables, as it checks no login.
  std::vector<std::string> command() override {
    std::filesystem::create_directories(dir_.path() / "data/shop");
    return {"/usr/sbin/mariadbd",
            "--no-defaults",
            "--user=root",
            "--skip-grant-tables",
            "--autocommit=0",
            "--innodb-log-file-size=8M",
            "--bind-address=" + host_,
            "--datadir=" + (dir_.path() / "data").string(),
            "--socket=" + (dir_.path() / "socket").string()};
  }
  [[nodiscard]] zonequake::Query readiness() const override {
    zonequake::Query query = make_query("ready", 50);
    for (const std::string& word : client("SELECT 1")) query.mutable_exec()->add_argv(word);
    return query;
  }
  [[nodiscard]] bool is_ready(const Observation& answer) const override { return answer.body() == "1\n"; }

 private:
  [[nodiscard]] std::vector<std::string> client(const std::string& statements) const {
    return {"mariadb", "--no-defaults", "-NB", "-h", host_, "shop", "-e", "SET autocommit = 1; " + statements};
  }
  [[nodiscard]] std::string sql(const std::string& statements) const { return run(client(statements)); }
};

// A server, and a sentinel that watches it.
class Redis : public Store {
 public:
  [[nodiscard]] std::string kind() const override { return "redis-sentinel"; }
  [[nodiscard]] std::string endpoint() const override { return fmt::format("{}:26379/main", host_); }
  [[nodiscard]] std::string url() const override { return "redis://" + host_; }
  bool remove(const std::string& prefix, const std::string& name) override {
    return run(client({"DEL", prefix + name})) == "1\n";
  }
  bool overwrite(const std::string& prefix, const std::string& name) override {
    return run(client({"SET", prefix + name, "other"})) == "OK\n";
  }
  bool add(const std::string& prefix, const std::string& name) override { return overwrite(prefix, name); }
  bool expires(const std::string& prefix, const std::string& name) override {
    return std::stol(run(client({"TTL", prefix + name}))) > 0;
  }
  std::vector<std::string> names(const std::string& prefix) override {
    std::vector<std::string> names = lines_of(run(client({"KEYS", prefix + "*"})));
    for (std::string& name : names) name.erase(0, prefix.size());
    return names;
  }

 protected:
  std::vector<std::string> command() override {
    const auto config = dir_.path() / "sentinel.conf";
    std::ofstream(config) << fmt::format("bind {0}\nport 26379\nprotected-mode no\nsentinel monitor main {0} 6379 1\n",
                                         host_);
    sentinel_.reset();
    sentinel_ = std::make_unique<ChildProcess>(std::vector<std::string>{"/usr/bin/redis-sentinel", config},
                                               dir_.path() / "sentinel.log");
    return {"/usr/bin/redis-server",
            "--bind",
            host_,
            "--port",
            "6379",
            "--dir",
            dir_.path(),
            "--appendonly",
            "yes",
            "--appendfsync",
            "always",
            "--protected-mode",
            "no"};
  }
  [[nodiscard]] zonequake::Query readiness() const override {
    zonequake::Query query = make_query("ready", 50);
    for (const std::string& word :
         {std::string("sh"), std::string("-c"),
          fmt::format("redis-cli -h {0} PING | grep -q PONG && redis-cli -h {0} -p 26379 PING", host_)}) {
      query.mutable_exec()->add_argv(word);
    }
    return query;
  }
  [[nodiscard]] bool is_ready(const Observation& answer) const override { return answer.body() == "PONG\n"; }

 private:
  [[nodiscard]] std::vector<std::string> client(const std::vector<std::string>& command_line) const {
    std::vector<std::string> argv{"redis-cli", "-h", host_};
    argv.insert(argv.end(), command_line.begin(), command_line.end());
    return argv;
  }

  std::unique_ptr<ChildProcess> sentinel_;
};

}  // namespace

std::unique_ptr<Store> make_postgres() { return std::make_unique<Postgres>(); }
std::unique_ptr<Store> make_mysql() { return std::make_unique<Mysql>(); }
std::unique_ptr<Store> make_redis() { return std::make_unique<Redis>(); }
std::unique_ptr<Store> make_etcd() { return std::make_unique<Etcd>(); }
std::unique_ptr<Store> make_zookeeper() { return std::make_unique<ZooKeeper>(); }

}  // namespace zq::query_test
