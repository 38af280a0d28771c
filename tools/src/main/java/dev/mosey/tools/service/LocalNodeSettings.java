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
 * What the user's nodes on this machine are started with, kept in the state directory, so that a
 * later start resumes them. One file for each machine: home directories are often shared.
 */
public final class LocalNodeSettings {
  private final Path state;
  private final Map<String, Recorded> nodes = new LinkedHashMap<>();

  /**
   * One node.
   *
   * @param name its name
   * @param host its address
   * @param hostGiven whether somebody typed that; else it is the configuration's, or the default
   * @param port between nodes
   * @param httpPort of the HTTP interface
   * @param seeds nodes to join
   * @param more further arguments for mosd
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

    /** The same with another address of a seed. */
    Recorded withSeed(String before, String after) {
      List<String> changed =
          seeds.stream().map(seed -> seed.equals(before) ? after : seed).toList();
      return new Recorded(name, host, hostGiven, port, httpPort, changed, more);
    }

    /** The same with these seeds, unless there are none. */
    Recorded joining(List<String> others) {
      return new Recorded(
          name, host, hostGiven, port, httpPort, others.isEmpty() ? seeds : others, more);
    }

    /** The same with another address. */
    Recorded at(String other, boolean given) {
      return new Recorded(name, other, given, port, httpPort, seeds, more);
    }

    /** The same with other ports. */
    Recorded at(int otherPort, int otherHttpPort) {
      return new Recorded(name, host, hostGiven, otherPort, otherHttpPort, seeds, more);
    }

    /**
     * The same after more words for mosd: an option that is among them replaces what was given by
     * its name before, and {@code --label=} only takes that back.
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

    /** Whether {@link #with} these it would be started otherwise. */
    boolean isChangedBy(List<String> words) {
      return !with(words).equals(with(List.of()));
    }

    /** Options with what follows them; one that is there several times is one. */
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

    /** How other nodes reach it. */
    String address() {
      return new NodeAddress(NodeAddress.hostOf(host), port).toString();
    }
  }

  private LocalNodeSettings(Path state) {
    this.state = state;
  }

  /** What is recorded; nothing when nothing was started yet. */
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

  /** Where this machine's are, in that directory. */
  public static Path file(Path state) {
    try {
      byte[] machine = Files.readAllBytes(Path.of("/etc/machine-id"));
      if (machine.length == 0) {
        return state.resolve("nodes.json");
      }
      // Not the id itself, which is nobody's business.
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
                // Records of an earlier version do not say; then another address was typed.
                node.has("host_given")
                    ? node.isTrue("host_given")
                    : !"127.0.0.1".equals(node.text("host", "127.0.0.1")),
                (int) node.number("port"),
                (int) node.number("http_port"),
                node.texts("seeds"),
                node.texts("more"));
        // A backup is for one start: brought back again it would undo all since.
        put(recorded.with(List.of("--restore-from=")));
      }
    } catch (NoSuchFileException none) {
      // Nothing was started yet.
    } catch (IOException | IllegalArgumentException damaged) {
      throw Failure.refused(
          "cannot read '" + file() + "': " + damaged.getMessage(),
          "delete the file and run 'mosixd start' to recreate it; the nodes' data is not affected");
    }
  }

  /** Records these. */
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

  /** One, or null. */
  public Recorded get(String name) {
    return nodes.get(name);
  }

  /** All, in the order in which they were first started. */
  public List<Recorded> all() {
    return List.copyOf(nodes.values());
  }

  /** Adds or replaces one. */
  public void put(Recorded node) {
    nodes.put(node.name, node);
  }

  /** Makes it what it was: null, if it was none. */
  void restore(String name, Recorded before) {
    if (before == null) {
      nodes.remove(name);
    } else {
      put(before);
    }
  }

  /** Where its daemon writes what it has to say. */
  Path log(String name) {
    return state.resolve(name + ".log");
  }

  /** Who was started last under this name: a note as mosd leaves one, but before it is ready. */
  Path started(String name) {
    return state.resolve(name + ".started");
  }

  /**
   * A seed as it was typed, as {@code HOST:PORT}.
   *
   * @throws Failure wrong usage
   */
  public static String seed(String typed) {
    try {
      return NodeAddress.parse(typed).toString();
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage(malformed.getMessage(), NodeAddress.example(typed));
    }
  }

  /** Whether a node of this name has kept anything here. */
  boolean hasData(String name) {
    return Files.isDirectory(state.resolve(name));
  }

  /** Deletes what a node keeps. */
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
