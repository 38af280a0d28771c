package dev.mosey.chaos;

import dev.mosey.demo.DemoFailure;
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
  private static final Path DEBIAN = Path.of("/usr/lib/postgresql");
  private static final int CONNECTIONS = 100;

  private final Path programs;
  private final Path directory;
  private final String host;
  private final int port;

  /**
   * Initializes and starts a server.
   *
   * @param directory the directory to create for the server's files
   * @param host the address at which the nodes reach this machine
   */
  ChaosDatabase(Path directory, String host) throws IOException {
    this.programs =
        programs()
            .orElseThrow(
                () ->
                    new DemoFailure(
                        "--store postgresql needs PostgreSQL here (Debian: postgresql)"));
    this.directory = Files.createDirectories(directory);
    this.host = host;
    this.port = ChaosTestbed.freePorts(1).getFirst();
    if (SystemCommands.isRoot()) {
      // PostgreSQL refuses to run as root, so the user nobody needs access to the files.
      must("chmod", "711", directory.getParent().toString());
      must("chown", "nobody", directory.toString());
    }
    server("initdb", "-D", data(), "-A", "trust", "-U", "mosey", "-E", "UTF8");
    Files.writeString(
        Path.of(data(), "pg_hba.conf"),
        "host all all " + host + "/16 trust\n",
        StandardOpenOption.APPEND);
    startAgain();
  }

  private static Optional<Path> programs() throws IOException {
    List<Path> places = new ArrayList<>();
    for (String each : System.getenv("PATH").split(":")) {
      places.add(Path.of(each));
    }
    if (Files.isDirectory(DEBIAN)) {
      try (Stream<Path> versions = Files.list(DEBIAN)) {
        versions.sorted().map(version -> version.resolve("bin")).forEach(places::add);
      }
    }
    return places.stream().filter(place -> Files.isExecutable(place.resolve("initdb"))).findFirst();
  }

  private String data() {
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
  void startAgain() {
    server(
        "pg_ctl",
        "start",
        "-w",
        "-D",
        data(),
        "-l",
        directory.resolve("log").toString(),
        "-o",
        "-p %d -c listen_addresses=127.0.0.1,%s -c max_connections=%d -c unix_socket_directories=%s"
            .formatted(port, host, CONNECTIONS, directory));
  }

  /** Stops the server immediately, without flushing, and breaks all connections. */
  void crash() {
    server("pg_ctl", "stop", "-w", "-m", "immediate", "-D", data());
  }

  private void server(String program, String... arguments) {
    List<String> command = new ArrayList<>();
    if (SystemCommands.isRoot()) {
      command.addAll(List.of("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"));
    }
    command.add(programs.resolve(program).toString());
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
        throw new DemoFailure(program + " of PostgreSQL failed: status " + status);
      }
    } catch (IOException missing) {
      throw new DemoFailure(program + " cannot be run: " + missing.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DemoFailure("interrupted");
    }
  }

  private static void must(String... command) {
    SystemCommands.Said said = SystemCommands.run(command);
    if (said.status() != 0) {
      throw new DemoFailure(String.join(" ", command) + ": " + said.text());
    }
  }

  @Override
  public void close() {
    try {
      crash();
    } catch (DemoFailure already) {
      // The server was not running.
    }
  }
}
