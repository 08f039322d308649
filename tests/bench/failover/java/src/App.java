// Serves the configurations of Java; see ../../configurations.toml and ../../remedies.toml.
// usage: java App PORT CERTIFICATE CONFIGURATION...
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.SQLExceptionOverride;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.SocketOptions;
import java.security.Security;
import java.sql.SQLException;
import redis.clients.jedis.ConnectionPoolConfig;

static final int WORKERS = 16;
static final int READ_ONLY = 1290;
static final Duration TIMEOUT = Duration.ofSeconds(2);
static final String PG = "jdbc:postgresql://pg/app?sslmode=disable";
static final String PG_TIMEOUTS = PG + "&connectTimeout=2&socketTimeout=2";
static final String MYSQL = "jdbc:mariadb://mysql/app?sslMode=disable";

interface Writer {
  void write() throws Exception;
}

static class EvictReadOnly implements SQLExceptionOverride {
  @java.lang.Override
  public Override adjudicate(SQLException error) {
    return error.getErrorCode() == READ_ONLY ? Override.MUST_EVICT : Override.CONTINUE_EVICT;
  }
}

Writer hikari(String url, SQLExceptionOverride eviction) {
  var config = new HikariConfig();
  config.setJdbcUrl(url);
  config.setUsername("app");
  config.setPassword("app");
  if (eviction != null) config.setExceptionOverride(eviction);
  var pool = new HikariDataSource(config);
  return () -> {
    try (var connection = pool.getConnection(); var statement = connection.createStatement()) {
      statement.executeUpdate("insert into writes values (1)");
    }
  };
}

Writer lettuce(SocketOptions socket) {
  var client = RedisClient.create("redis://redis");
  client.setOptions(ClientOptions.builder().socketOptions(socket).build());
  var commands = client.connect().sync();
  return () -> commands.incr("writes");
}

Writer jedis() {
  var pool = new ConnectionPoolConfig();
  pool.setMaxTotal(WORKERS); // Workers that wait for a place in this pool keep a core busy.
  pool.setMaxIdle(WORKERS);
  var client = redis.clients.jedis.RedisClient.builder().hostAndPort("redis", 6379).poolConfig(pool).build();
  return () -> client.incr("writes");
}

Map<String, Supplier<Writer>> configurations() {
  var userTimeout = SocketOptions.TcpUserTimeoutOptions.builder().enable().tcpUserTimeout(TIMEOUT).build();
  return Map.of(
      "pg_hikari", () -> hikari(PG, null),
      "pg_hikari_timeouts", () -> hikari(PG_TIMEOUTS, null),
      "pg_hikari_primary", () -> hikari(PG_TIMEOUTS + "&targetServerType=primary", null),
      "mysql_hikari", () -> hikari(MYSQL, null),
      "mysql_hikari_evict", () -> hikari(MYSQL + "&connectTimeout=2000&socketTimeout=2000", new EvictReadOnly()),
      "redis_lettuce", () -> lettuce(SocketOptions.create()),
      "redis_lettuce_user_timeout",
      () -> lettuce(SocketOptions.builder().connectTimeout(TIMEOUT).tcpUserTimeout(userTimeout).build()),
      "redis_jedis", this::jedis);
}

Map<String, Supplier<Writer>> remedies() {
  var timeout = SocketOptions.TcpUserTimeoutOptions.builder().enable().tcpUserTimeout(Duration.ofSeconds(10)).build();
  return Map.of(
      "pg_hikari_remedy", () -> hikari(PG + "&" + System.getenv("REMEDY_PGJDBC"), null),
      "mysql_hikari_remedy", () -> hikari(MYSQL + "&" + System.getenv("REMEDY_MARIADB_JDBC"), new EvictReadOnly()),
      "redis_lettuce_remedy",
      () -> lettuce(SocketOptions.builder().connectTimeout(Duration.ofSeconds(5)).tcpUserTimeout(timeout).build()));
}

Writer openWhenReady(String name, Supplier<Writer> open) throws InterruptedException {
  while (true) {
    try {
      var writer = open.get();
      writer.write();
      return writer;
    } catch (Exception error) {
      System.err.println(name + " " + error);
      Thread.sleep(1000);
    }
  }
}

void answer(HttpExchange exchange, int status, String text) {
  try (exchange) {
    var body = text.getBytes(StandardCharsets.UTF_8);
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
  } catch (IOException _) {
    // The caller's timeout has passed.
  }
}

void serve(HttpExchange exchange, Writer writer) {
  try {
    writer.write();
    answer(exchange, 200, "ok");
  } catch (Exception error) {
    answer(exchange, 503, error.toString());
  }
}

void main(String[] arguments) throws Exception {
  // The JVM ignores TTLs, and keeps an answer for 30 s for all configurations. The time between its start and the fault
  // would then decide verdicts.
  Security.setProperty("networkaddress.cache.ttl", "5");
  System.setProperty("sun.net.httpserver.nodelay", "true");
  var chosen = List.of(arguments).subList(2, arguments.length);
  var server = HttpServer.create();
  var all = new TreeMap<>(configurations());
  all.putAll(remedies());
  for (var entry : all.entrySet()) {
    if (!chosen.contains(entry.getKey())) continue;
    var writer = openWhenReady(entry.getKey(), entry.getValue());
    var workers = new ThreadPoolExecutor(0, WORKERS, 1, TimeUnit.MINUTES, new SynchronousQueue<>());
    server.createContext("/" + entry.getKey(), exchange -> {
      try {
        workers.execute(() -> serve(exchange, writer));
      } catch (RejectedExecutionException _) {
        answer(exchange, 503, "all workers are busy");
      }
    });
  }
  server.bind(new InetSocketAddress(Integer.parseInt(arguments[0])), 1024);
  server.start();
}
