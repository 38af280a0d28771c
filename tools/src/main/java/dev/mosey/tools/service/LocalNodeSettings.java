package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The saved start options of the user's nodes on this machine, kept in the state directory for
 * later starts. Each machine has its own file, because home directories are often shared.
 */
public final class LocalNodeSettings {
  private final Path state;
  private final Map<String, Recorded> nodes = new LinkedHashMap<>();

  /**
   * The start options of one node.
   *
   * @param name the node name
   * @param host the node's address
   * @param hostGiven whether the address was given on the command line, rather than by the
   *     configuration or the default
   * @param port the node-to-node port
   * @param httpPort the port of the HTTP API
   * @param seeds the nodes to join
   * @param more additional arguments for mosd
   */
  public record Recorded(
      String name,
      String host,
      boolean hostGiven,
      int port,
      int httpPort,
      List<String> seeds,
      List<String> more) {
    List<String> arguments() {
      List<String> arguments = new ArrayList<>(List.of("--name", name, "--host", host));
      arguments.addAll(List.of("--port", Integer.toString(port)));
      arguments.addAll(List.of("--http-port", Integer.toString(httpPort)));
      for (String seed : seeds) {
        arguments.addAll(List.of("--seed", seed));
      }
      arguments.addAll(more);
      return arguments;
    }

    /** Returns a copy in which one seed address is replaced. */
    Recorded withSeed(String before, String after) {
      List<String> changed =
          seeds.stream().map(seed -> seed.equals(before) ? after : seed).toList();
      return new Recorded(name, host, hostGiven, port, httpPort, changed, more);
    }

    /** Returns a copy with the given seeds. An empty list keeps the current seeds. */
    Recorded joining(List<String> others) {
      return new Recorded(
          name, host, hostGiven, port, httpPort, others.isEmpty() ? seeds : others, more);
    }

    Recorded at(String other, boolean given) {
      return new Recorded(name, other, given, port, httpPort, seeds, more);
    }

    Recorded at(int otherPort, int otherHttpPort) {
      return new Recorded(name, host, hostGiven, otherPort, otherHttpPort, seeds, more);
    }

    /**
     * Returns a copy with the given mosd arguments merged in. An option replaces the saved option
     * of the same name, and an empty value, as in {@code --label=}, removes it.
     */
    Recorded with(List<String> words) {
      Map<String, List<String>> options = byName(more);
      options.putAll(byName(words));
      List<String> now = new ArrayList<>();
      options.forEach(
          (option, typed) -> {
            if (!typed.equals(List.of(option + "="))) {
              now.addAll(typed);
            }
          });
      return new Recorded(name, host, hostGiven, port, httpPort, seeds, now);
    }

    /** True if merging these arguments with {@link #with} would change the saved options. */
    boolean isChangedBy(List<String> words) {
      return !with(words).equals(with(List.of()));
    }

    /** Groups arguments by option name. Repeated options share one entry. */
    private static Map<String, List<String>> byName(List<String> words) {
      Map<String, List<String>> options = new LinkedHashMap<>();
      String option = "";
      for (String word : words) {
        if (word.startsWith("--")) {
          int equals = word.indexOf('=');
          option = equals < 0 ? word : word.substring(0, equals);
        }
        options.computeIfAbsent(option, none -> new ArrayList<>()).add(word);
      }
      return options;
    }

    /** Returns the {@code HOST:PORT} at which other nodes reach this node. */
    String address() {
      return new NodeAddress(NodeAddress.hostOf(host), port).toString();
    }
  }

  private LocalNodeSettings(Path state) {
    this.state = state;
  }

  /** Loads the saved options, which are empty if no node has been started yet. */
  public static LocalNodeSettings of(Caller caller) {
    String set = caller.variable("XDG_STATE_HOME");
    Path base =
        set != null && set.startsWith("/") ? Path.of(set) : caller.home().resolve(".local/state");
    LocalNodeSettings nodes = new LocalNodeSettings(base.resolve("mosey"));
    nodes.read();
    return nodes;
  }

  private Path file() {
    return file(state);
  }

  /** Returns this machine's file in a state directory. */
  public static Path file(Path state) {
    try {
      byte[] machine = Files.readAllBytes(Path.of("/etc/machine-id"));
      if (machine.length == 0) {
        return state.resolve("nodes.json");
      }
      // The machine id is confidential, so the file name uses a digest.
      long digest = UUID.nameUUIDFromBytes(machine).getMostSignificantBits();
      return state.resolve("nodes-%016x.json".formatted(digest));
    } catch (IOException none) {
      return state.resolve("nodes.json");
    }
  }

  private void read() {
    try {
      for (JsonValue node : JsonText.parse(Files.readString(file())).get("nodes").items()) {
        Recorded recorded =
            new Recorded(
                node.text("name", ""),
                node.text("host", "127.0.0.1"),
                // Files from older versions lack this field. In those, any non-default address was
                // given explicitly.
                node.has("host_given")
                    ? node.isTrue("host_given")
                    : !"127.0.0.1".equals(node.text("host", "127.0.0.1")),
                (int) node.number("port"),
                (int) node.number("http_port"),
                node.texts("seeds"),
                node.texts("more"));
        // A restore applies to one start only. Repeating it would undo all later changes.
        put(recorded.with(List.of("--restore-from=")));
      }
    } catch (NoSuchFileException none) {
      // No node has been started yet.
    } catch (IOException | IllegalArgumentException damaged) {
      throw Failure.refused(
          "cannot read '" + file() + "': " + damaged.getMessage(),
          "delete the file and run 'mosixd start' to recreate it; the nodes' data is not affected");
    }
  }

  /** Saves the options of all nodes atomically. */
  public void write() {
    List<JsonValue> all = new ArrayList<>();
    for (Recorded node : nodes.values()) {
      all.add(
          new JsonValue.Members()
              .put("name", node.name)
              .put("host", node.host)
              .put("host_given", node.hostGiven)
              .put("port", node.port)
              .put("http_port", node.httpPort)
              .put("seeds", node.seeds)
              .put("more", node.more));
    }
    try {
      Files.createDirectories(state);
      Path written = Files.createTempFile(state, "nodes", ".new");
      Files.writeString(written, new JsonValue.Members().put("nodes", all) + "\n");
      Files.move(
          written, file(), StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException unwritable) {
      throw Failure.refused(
          "cannot write to '" + state + "'", "set XDG_STATE_HOME or HOME to a writable directory");
    }
  }

  /** Returns a node's options, or null if the node is unknown. */
  public Recorded get(String name) {
    return nodes.get(name);
  }

  /** Returns all nodes in the order in which they were first started. */
  public List<Recorded> all() {
    return List.copyOf(nodes.values());
  }

  /** Adds or replaces a node's options, in memory only. */
  public void put(Recorded node) {
    nodes.put(node.name, node);
  }

  /** Reverts a node to its previous options. Null removes the node. */
  void restore(String name, Recorded before) {
    if (before == null) {
      nodes.remove(name);
    } else {
      put(before);
    }
  }

  Path log(String name) {
    return state.resolve(name + ".log");
  }

  /**
   * Returns the file that identifies the node's last started process. It has the format of mosd's
   * run file, but is written before the daemon is ready.
   */
  Path started(String name) {
    return state.resolve(name + ".started");
  }

  /**
   * Normalizes a seed to {@code HOST:PORT}.
   *
   * @throws Failure if the text is malformed
   */
  public static String seed(String typed) {
    try {
      return NodeAddress.parse(typed).toString();
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage(malformed.getMessage(), NodeAddress.example(typed));
    }
  }

  /** True if the node has a data directory in the state directory. */
  boolean hasData(String name) {
    return Files.isDirectory(state.resolve(name));
  }

  /** Removes a node's options and deletes its data directory. */
  void forget(String name) {
    nodes.remove(name);
    Path data = state.resolve(name);
    try {
      Files.deleteIfExists(started(name));
      if (Files.isDirectory(data)) {
        deleteAll(data);
      }
    } catch (IOException kept) {
      throw Failure.refused("cannot delete '" + data + "': " + kept.getMessage(), null);
    }
  }

  private static void deleteAll(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(java.util.Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    }
  }
}
