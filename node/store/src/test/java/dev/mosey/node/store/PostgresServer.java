package dev.mosey.node.store;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.TestPorts;
import dev.mosey.node.config.SharedSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** A real PostgreSQL server with fsync enabled, running in a temporary directory on a free port. */
public final class PostgresServer implements AutoCloseable {
  private static final Path DEBIAN_INSTALL_ROOT = Path.of("/usr/lib/postgresql");
  private static final int START_ATTEMPTS_MAX = 5;

  private final Path binDirectory;
  private final Path directory;
  private int port;
  private int schemaCount;

  private PostgresServer(Path binDirectory, Path directory) {
    this.binDirectory = binDirectory;
    this.directory = directory;
  }

  /** Starts a server, or skips the test if PostgreSQL is not installed. */
  public static PostgresServer start() throws IOException {
    Optional<Path> binDirectory = findBinDirectory();
    assumeTrue(binDirectory.isPresent(), "PostgreSQL is not installed (Debian: postgresql)");
    PostgresServer server =
        new PostgresServer(binDirectory.orElseThrow(), Files.createTempDirectory("mosey-postgres"));
    if (isRoot()) {
      requireSuccess(run(List.of("chown", "nobody", server.directory.toString())));
    }
    requireSuccess(
        server.runProgram(
            "initdb",
            "-D",
            server.dataDirectory(),
            "-A",
            "trust",
            "-U",
            "mosey",
            "-N",
            "-E",
            "UTF8"));
    for (int attempt = 1; ; attempt++) {
      server.port = TestPorts.allocate(1).getFirst();
      int status = server.restart();
      if (status == 0) {
        return server;
      }
      if (attempt == START_ATTEMPTS_MAX) {
        throw new IOException(
            "PostgreSQL did not start: " + Files.readString(server.directory.resolve("log")));
      }
    }
  }

  private static Optional<Path> findBinDirectory() throws IOException {
    List<Path> candidates = new ArrayList<>();
    for (String pathEntry : System.getenv("PATH").split(":")) {
      candidates.add(Path.of(pathEntry));
    }
    if (Files.isDirectory(DEBIAN_INSTALL_ROOT)) {
      try (Stream<Path> versions = Files.list(DEBIAN_INSTALL_ROOT)) {
        versions.sorted().map(version -> version.resolve("bin")).forEach(candidates::add);
      }
    }
    return candidates.stream()
        .filter(candidate -> Files.isExecutable(candidate.resolve("initdb")))
        .findFirst();
  }

  private static boolean isRoot() {
    return System.getProperty("user.name").equals("root");
  }

  private String dataDirectory() {
    return directory.resolve("data").toString();
  }

  /**
   * Runs a PostgreSQL program. Root switches to an unprivileged user, because PostgreSQL refuses to
   * run as root.
   */
  private int runProgram(String program, String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    if (isRoot()) {
      command.addAll(List.of("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"));
    }
    command.add(binDirectory.resolve(program).toString());
    command.addAll(Arrays.asList(arguments));
    return run(command);
  }

  private static int run(List<String> command) throws IOException {
    return new ProcessBuilder(command)
        .directory(Path.of("/tmp").toFile())
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .redirectError(ProcessBuilder.Redirect.DISCARD)
        .start()
        .onExit()
        .join()
        .exitValue();
  }

  private static void requireSuccess(int status) throws IOException {
    if (status != 0) {
      throw new IOException("PostgreSQL command failed with exit status " + status);
    }
  }

  /** Starts the stopped server on the same port and returns the exit status of pg_ctl. */
  public int restart() throws IOException {
    return runProgram(
        "pg_ctl",
        "start",
        "-w",
        "-D",
        dataDirectory(),
        "-l",
        directory.resolve("log").toString(),
        "-o",
        "-p "
            + port
            + " -c listen_addresses=127.0.0.1 -c max_connections=60 -c unix_socket_directories="
            + directory);
  }

  /** Simulates a crash: the server stops without further writes and drops all connections. */
  public void crash() throws IOException {
    requireSuccess(runProgram("pg_ctl", "stop", "-w", "-m", "immediate", "-D", dataDirectory()));
  }

  /** Returns settings for a new, unused schema. */
  public SharedSettings freshSchema(Duration leaseDuration) {
    return freshSchemaViaProxy(port, leaseDuration);
  }

  /** Returns settings for a new schema, accessed through a proxy on the given port. */
  public SharedSettings freshSchemaViaProxy(int proxyPort, Duration leaseDuration) {
    return settings(urlAt(proxyPort), "mosey_" + ++schemaCount, leaseDuration);
  }

  public SharedSettings settings(String schema, Duration leaseDuration) {
    return settings(url(), schema, leaseDuration);
  }

  private static SharedSettings settings(String url, String schema, Duration leaseDuration) {
    return new SharedSettings(
        true,
        url,
        "mosey",
        "",
        schema,
        4,
        Duration.ofSeconds(2),
        Duration.ofSeconds(10),
        Duration.ofSeconds(30),
        leaseDuration,
        Duration.ZERO);
  }

  public String url() {
    return urlAt(port);
  }

  public int port() {
    return port;
  }

  private static String urlAt(int port) {
    return "jdbc:postgresql://127.0.0.1:" + port + "/postgres";
  }

  /**
   * Executes SQL on a separate connection. Returns the first column of the first row, or null if
   * there is no row.
   */
  public String execute(String sql) throws SQLException {
    try (Connection connection = DriverManager.getConnection(url(), "mosey", "");
        Statement statement = connection.createStatement()) {
      if (!statement.execute(sql)) {
        return null;
      }
      try (ResultSet row = statement.getResultSet()) {
        return row.next() ? row.getString(1) : null;
      }
    }
  }

  @Override
  public void close() throws IOException {
    runProgram("pg_ctl", "stop", "-w", "-m", "immediate", "-D", dataDirectory());
    StoreFixtures.deleteTree(directory);
  }
}
