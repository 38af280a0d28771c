package dev.mosey.chaos;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.SystemCommands;
import dev.mosey.machines.TestPorts;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A private PostgreSQL server that holds the job records of all homes. It runs with fsync enabled
 * and can be crashed on demand.
 */
final class ChaosDatabase implements AutoCloseable {
  private static final Path DEBIAN_INSTALL_ROOT = Path.of("/usr/lib/postgresql");
  private static final int CONNECTIONS_MAX = 100;

  private final Path binDirectory;
  private final Path directory;
  private final String host;
  private final int port;
  private final CleanUp cleanUp;
  private boolean isClosed;

  /**
   * Initializes and starts a server.
   *
   * @param directory the directory to create for the server's files
   * @param host the address at which the nodes reach this machine
   */
  ChaosDatabase(Path directory, String host) throws IOException {
    this.binDirectory =
        findBinDirectory()
            .orElseThrow(() ->
                new TestbedException(
                    "--store postgresql needs PostgreSQL here (Debian: postgresql)"));
    this.directory = Files.createDirectories(directory);
    this.host = host;
    this.port = TestPorts.allocate(1).getFirst();
    if (SystemCommands.isRoot()) {
      // PostgreSQL refuses to run as root, so the user nobody needs access to the files.
      runChecked("chmod", "711", directory.getParent().toString());
      runChecked("chown", "nobody", directory.toString());
    }
    runPostgresTool("initdb", "-D", dataDirectory(), "-A", "trust", "-U", "mosey", "-E", "UTF8");
    Files.writeString(
        Path.of(dataDirectory(), "pg_hba.conf"),
        "host all all " + host + "/16 trust\n",
        StandardOpenOption.APPEND);
    this.cleanUp = new CleanUp(this::stop);
    start();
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

  private String dataDirectory() {
    return directory.resolve("data").toString();
  }

  /** Returns the settings that make a node use this database. */
  List<String> settings() {
    return List.of(
        "mosd.store.kind = postgresql",
        "mosd.store.postgresql.url = \"jdbc:postgresql://%s:%d/postgres\"".formatted(host, port),
        "mosd.store.postgresql.connections = 6");
  }

  /** Starts the server, initially or after a crash. */
  synchronized void start() {
    if (isClosed) {
      throw new TestbedException("interrupted");
    }
    runPostgresTool(
        "pg_ctl",
        "start",
        "-w",
        "-D",
        dataDirectory(),
        "-l",
        directory.resolve("log").toString(),
        "-o",
        "-p %d -c listen_addresses=127.0.0.1,%s -c max_connections=%d -c unix_socket_directories=%s"
            .formatted(port, host, CONNECTIONS_MAX, directory));
  }

  /** Stops the server immediately, without flushing, and breaks all connections. */
  void crash() {
    runPostgresTool("pg_ctl", "stop", "-w", "-m", "immediate", "-D", dataDirectory());
  }

  private void runPostgresTool(String program, String... arguments) {
    List<String> command = new ArrayList<>();
    if (SystemCommands.isRoot()) {
      command.addAll(List.of("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"));
    }
    command.add(binDirectory.resolve(program).toString());
    command.addAll(Arrays.asList(arguments));
    try {
      int status =
          new ProcessBuilder(command)
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .start()
              .waitFor();
      if (status != 0) {
        throw new TestbedException(program + " of PostgreSQL failed: status " + status);
      }
    } catch (IOException e) {
      throw new TestbedException(program + " cannot be run: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  private static void runChecked(String... command) {
    SystemCommands.Result result = SystemCommands.run(command);
    if (result.status() != 0) {
      throw new TestbedException(String.join(" ", command) + ": " + result.output());
    }
  }

  @Override
  public void close() {
    cleanUp.close();
  }

  private synchronized void stop() {
    isClosed = true;
    try {
      crash();
    } catch (TestbedException e) {
      // The server was not running.
    }
  }
}
