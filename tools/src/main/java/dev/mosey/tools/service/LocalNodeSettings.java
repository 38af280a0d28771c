package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The saved start options of the user's nodes on this machine, kept in the state directory for
 * later starts. Each machine has its own file, because home directories are often shared.
 */
public final class LocalNodeSettings {
  private final Path stateDirectory;
  private final Map<String, StartOptions> nodes = new LinkedHashMap<>();

  /** The nodes of {@code --local}, in order. */
  private final Set<String> trialNames = new LinkedHashSet<>();

  /**
   * The start options of one node.
   *
   * @param name the node name
   * @param host the node's address
   * @param isHostExplicit whether the address was given on the command line, rather than by the
   *     configuration or the default
   * @param port the node-to-node port
   * @param httpPort the port of the HTTP API
   * @param seeds the nodes to join
   * @param extraArguments additional arguments for mosd
   */
  public record StartOptions(
      String name,
      String host,
      boolean isHostExplicit,
      int port,
      int httpPort,
      List<String> seeds,
      List<String> extraArguments) {
    List<String> arguments() {
      List<String> arguments = new ArrayList<>(List.of("--name", name, "--host", host));
      arguments.addAll(List.of("--port", Integer.toString(port)));
      arguments.addAll(List.of("--http-port", Integer.toString(httpPort)));
      for (String seed : seeds) {
        arguments.addAll(List.of("--seed", seed));
      }
      arguments.addAll(extraArguments);
      return arguments;
    }

    /** Returns a copy in which one seed address is replaced. */
    StartOptions withSeedReplaced(String oldAddress, String newAddress) {
      List<String> newSeeds =
          seeds.stream().map(seed -> seed.equals(oldAddress) ? newAddress : seed).toList();
      return new StartOptions(name, host, isHostExplicit, port, httpPort, newSeeds, extraArguments);
    }

    /** Returns a copy with the given seeds. An empty list keeps the current seeds. */
    StartOptions withSeeds(List<String> newSeeds) {
      return new StartOptions(
          name,
          host,
          isHostExplicit,
          port,
          httpPort,
          newSeeds.isEmpty() ? seeds : newSeeds,
          extraArguments);
    }

    StartOptions withHost(String newHost, boolean isExplicit) {
      return new StartOptions(name, newHost, isExplicit, port, httpPort, seeds, extraArguments);
    }

    StartOptions withPorts(int newPort, int newHttpPort) {
      return new StartOptions(
          name, host, isHostExplicit, newPort, newHttpPort, seeds, extraArguments);
    }

    /**
     * Returns a copy with the given mosd arguments merged in. An option replaces the saved option
     * of the same name, and an empty value, as in {@code --label=}, removes it.
     */
    StartOptions withArguments(List<String> arguments) {
      Map<String, List<String>> options = groupByOption(extraArguments);
      options.putAll(groupByOption(arguments));
      List<String> mergedArguments = new ArrayList<>();
      options.forEach((option, optionArguments) -> {
        if (!optionArguments.equals(List.of(option + "="))) {
          mergedArguments.addAll(optionArguments);
        }
      });
      return new StartOptions(name, host, isHostExplicit, port, httpPort, seeds, mergedArguments);
    }

    /**
     * True if merging these arguments with {@link #withArguments} would change the saved options.
     */
    boolean isChangedBy(List<String> arguments) {
      return !withArguments(arguments).equals(withArguments(List.of()));
    }

    /** Groups arguments by option name. Repeated options share one entry. */
    private static Map<String, List<String>> groupByOption(List<String> arguments) {
      Map<String, List<String>> options = new LinkedHashMap<>();
      String option = "";
      for (String argument : arguments) {
        if (argument.startsWith("--")) {
          int equalsIndex = argument.indexOf('=');
          option = equalsIndex < 0 ? argument : argument.substring(0, equalsIndex);
        }
        options.computeIfAbsent(option, key -> new ArrayList<>()).add(argument);
      }
      return options;
    }

    /**
     * Returns the {@code HOST:PORT} at which other nodes reach this node. If the node selects its
     * own address, the host is {@code auto}, which mosd understands as this machine.
     */
    String address() {
      return new NodeAddress(
              NodeAddress.isAutomatic(host) ? NodeAddress.AUTO : NodeAddress.hostOf(host), port)
          .toString();
    }
  }

  private LocalNodeSettings(Path stateDirectory) {
    this.stateDirectory = stateDirectory;
  }

  /** Loads the saved options, which are empty if no node has been started yet. */
  public static LocalNodeSettings load(Caller caller) {
    String stateHome = caller.variable("XDG_STATE_HOME");
    Path base =
        stateHome != null && stateHome.startsWith("/")
            ? Path.of(stateHome)
            : caller.home().resolve(".local/state");
    LocalNodeSettings settings = new LocalNodeSettings(base.resolve("mosey"));
    settings.read();
    return settings;
  }

  Path stateDirectory() {
    return stateDirectory;
  }

  private Path file() {
    return file(stateDirectory);
  }

  /** Returns this machine's file in a state directory. */
  public static Path file(Path stateDirectory) {
    try {
      byte[] machineId = Files.readAllBytes(Path.of("/etc/machine-id"));
      if (machineId.length == 0) {
        return stateDirectory.resolve("nodes.json");
      }
      // The machine id is confidential, so the file name uses a digest.
      long digest = UUID.nameUUIDFromBytes(machineId).getMostSignificantBits();
      return stateDirectory.resolve("nodes-%016x.json".formatted(digest));
    } catch (IOException e) {
      return stateDirectory.resolve("nodes.json");
    }
  }

  private void read() {
    try {
      JsonValue saved = JsonText.parse(Files.readString(file()));
      trialNames.addAll(saved.texts("local"));
      for (JsonValue node : saved.get("nodes").items()) {
        StartOptions options =
            new StartOptions(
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
        put(options.withArguments(List.of("--restore-from=")));
      }
    } catch (NoSuchFileException e) {
      // No node has been started yet.
    } catch (AccessDeniedException e) {
      throw Failure.refused(
          "cannot read '" + file() + "': permission denied",
          "check the owner and permissions of the file and its directory");
    } catch (IOException | IllegalArgumentException e) {
      throw Failure.refused(
          "cannot read '" + file() + "': " + e.getMessage(),
          "delete the file and run 'mosixd start' to recreate it; the nodes' data is not affected");
    }
  }

  /** Saves the options of all nodes atomically. */
  public void write() {
    List<JsonValue> entries = new ArrayList<>();
    for (StartOptions node : nodes.values()) {
      entries.add(
          new JsonValue.Members()
              .put("name", node.name)
              .put("host", node.host)
              .put("host_given", node.isHostExplicit)
              .put("port", node.port)
              .put("http_port", node.httpPort)
              .put("seeds", node.seeds)
              .put("more", node.extraArguments));
    }
    try {
      Files.createDirectories(stateDirectory);
      Path tempFile = Files.createTempFile(stateDirectory, "nodes", ".new");
      Files.writeString(
          tempFile,
          new JsonValue.Members()
                  .put("nodes", entries)
                  .put("local", trialNodes().isEmpty() ? null : trialNodes())
              + "\n");
      Files.move(
          tempFile, file(), StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException e) {
      throw Failure.refused(
          "cannot write to '" + stateDirectory + "': " + FileTrouble.why(e),
          Files.isWritable(stateDirectory)
              ? "free space on that disk, then try again"
              : "set XDG_STATE_HOME or HOME to a writable directory");
    }
  }

  /** Returns a node's options, or null if the node is unknown. */
  public StartOptions get(String name) {
    return nodes.get(name);
  }

  /** Returns all nodes in the order in which they were first started. */
  public List<StartOptions> all() {
    return List.copyOf(nodes.values());
  }

  /**
   * Returns the default address for a node: that of a sibling that listens on the network, since
   * other machines must reach every member.
   */
  String siblingHost() {
    return nodes.values().stream()
        .filter(StartOptions::isHostExplicit)
        .map(StartOptions::host)
        .filter(host -> !NodeAddress.isLoopback(host))
        .findFirst()
        .orElse("127.0.0.1");
  }

  /** Returns the names of the nodes that were started with {@code --local}. */
  List<String> trialNodes() {
    return trialNames.stream().filter(nodes::containsKey).toList();
  }

  void addTrialNodes(List<String> names) {
    trialNames.addAll(names);
  }

  /**
   * Returns the variables that tell a node its share of the machine. Unlike unknown flags, they do
   * not stop an earlier release's daemon.
   */
  Map<String, String> shareVariables(String name) {
    List<String> names = trialNodes();
    return names.contains(name)
        ? Map.of(
            "MOSD_LOCAL_COUNT", "" + names.size(), "MOSD_LOCAL_INDEX", "" + names.indexOf(name))
        : Map.of();
  }

  /** Adds or replaces a node's options, in memory only. */
  public void put(StartOptions node) {
    nodes.put(node.name, node);
  }

  /** Reverts a node to its previous options. Null removes the node. */
  void restore(String name, StartOptions previousOptions) {
    if (previousOptions == null) {
      nodes.remove(name);
    } else {
      put(previousOptions);
    }
  }

  Path logFile(String name) {
    return stateDirectory.resolve(name + ".log");
  }

  /**
   * Returns the file that identifies the node's last started process. It has the format of mosd's
   * run file, but is written before the daemon is ready.
   */
  Path startFile(String name) {
    return stateDirectory.resolve(name + ".started");
  }

  /**
   * Normalizes a seed to {@code HOST:PORT}.
   *
   * @throws Failure if the text is malformed
   */
  public static String parseSeed(String text) {
    try {
      return NodeAddress.parse(text).toString();
    } catch (IllegalArgumentException e) {
      throw Failure.usage(e.getMessage(), NodeAddress.example(text));
    }
  }

  /** True if the node has a data directory in the state directory. */
  boolean hasData(String name) {
    return Files.isDirectory(stateDirectory.resolve(name));
  }

  /** Removes a node's options and deletes its data directory. */
  void deleteNode(String name) {
    nodes.remove(name);
    Path dataDirectory = stateDirectory.resolve(name);
    try {
      Files.deleteIfExists(startFile(name));
      if (Files.isDirectory(dataDirectory)) {
        deleteRecursively(dataDirectory);
      }
    } catch (IOException e) {
      throw Failure.refused("cannot delete '" + dataDirectory + "': " + e.getMessage(), null);
    }
  }

  private static void deleteRecursively(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(java.util.Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    }
  }
}
