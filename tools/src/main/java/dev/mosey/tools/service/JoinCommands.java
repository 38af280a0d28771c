package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Code shared by the commands that add machines to a cluster: {@code moskey invite}, {@code join}
 * and {@code add}.
 */
public final class JoinCommands {
  private static final double RESTART_TIMEOUT_SECONDS = 150;
  private static final int CONNECT_TIMEOUT_MILLIS = TimeFactor.scale(5_000);

  /** Addresses reserved for documentation, used to look up the default route. */
  private static final List<String> ROUTE_PROBE_ADDRESSES = List.of("192.0.2.1", "2001:db8::1");

  /** Keeps the invitation short enough to paste. */
  private static final int SEEDS_MAX = 5;

  private JoinCommands() {}

  /** Returns the path of a program on the caller's PATH, or null. */
  public static Path findProgram(CommandContext context, String name) {
    return Daemons.findOnPath(name, context.caller().variable("PATH"), /* expectedFile= */ null);
  }

  /**
   * Returns the {@code HOST:PORT} addresses of running nodes through which another machine can
   * join. If all nodes listen on loopback only, the user's local nodes are first restarted on an
   * external address.
   *
   * @param host the address at which other machines reach this one, or null to detect it
   * @throws Failure if no suitable node is up
   */
  public static List<String> prepareSeeds(CommandContext context, String host) {
    List<String> seeds = new ArrayList<>();
    boolean isAnyNodeUp = false;
    for (JsonValue node :
        Pages.fetchAll(context.client(), "/nodes", Long.MAX_VALUE).get("items").items()) {
      String address = node.text(NodeKey.ADDRESS, "");
      address = address.substring(address.lastIndexOf('@') + 1);
      address = address.substring(address.lastIndexOf('/') + 1);
      if (address.isEmpty() || !"up".equals(node.text(NodeKey.STATE))) {
        continue;
      }
      isAnyNodeUp = true;
      boolean isLoopback =
          address.startsWith("127.")
              || address.startsWith("localhost:")
              || address.startsWith("[::1]");
      if (!isLoopback && seeds.size() < SEEDS_MAX) {
        seeds.add(address);
      }
    }
    if (!isAnyNodeUp) {
      throw noNodeUpFailure();
    }
    return seeds.isEmpty() ? exposeLocalNodes(context, host) : seeds;
  }

  /** Returns the error for when there is no running node to join. */
  public static Failure noNodeUpFailure() {
    return Failure.refused(
        "no node is up, so other machines have no cluster to join", "run 'mosixd start' first");
  }

  private static List<String> exposeLocalNodes(CommandContext context, String requestedHost) {
    List<RunNote> loopbackNodes = loopbackOnlyNodes(context);
    if (loopbackNodes.isEmpty()) {
      throw Failure.refused(
          "all nodes listen on loopback only, and you did not start any of them on this machine",
          "start the nodes with --host ADDR, using an address that other machines can reach; for"
              + " the mosd service, set MOSD_HOST=auto in /etc/default/mosd");
    }
    String host =
        requestedHost != null
            ? requestedHost
            : detectExternalAddress()
                .orElseThrow(() ->
                    Failure.refused(
                        "this machine has no address that other machines can reach",
                        "connect to a network, or give an address with --host ADDR"));
    String names = String.join(", ", loopbackNodes.stream().map(RunNote::name).toList());
    boolean isSingleNode = loopbackNodes.size() == 1;
    context.printNote(
        names
            + (isSingleNode ? " listens" : " listen")
            + " on loopback only; restarting to listen on "
            + host);
    List<String> seeds =
        restartOnAddress(
            context, loopbackNodes, host, requestedHost == null ? NodeAddress.AUTO : requestedHost);
    return seeds.subList(0, Math.min(seeds.size(), SEEDS_MAX));
  }

  /**
   * Starts a node that joins a cluster, as the last step of {@code moskey join}. The changes are
   * rolled back if the node is not admitted.
   *
   * @param requestedName the node name, or null for the configured name or the host name
   * @param host the address at which other nodes reach the node
   * @param seeds the nodes to contact
   * @param timeoutSeconds how long to wait for the join
   * @param daemonArguments further arguments for mosd
   */
  public static int join(
      CommandContext context,
      String requestedName,
      String host,
      List<String> seeds,
      double timeoutSeconds,
      List<String> daemonArguments) {
    ServiceCommands service = new ServiceCommands(context, List.of());
    String name = requestedName == null ? defaultName(service) : parseNodeName(requestedName);
    if (service.findDaemon(name) != null) {
      throw Failure.refused(
          "your node " + name + " is already running on this machine",
          "run 'mosixd stop', then join again");
    }
    Optional<String> connectError = probeSeeds(seeds);
    if (connectError.isPresent()) {
      throw Failure.refused(
          connectError.get(),
          "check that the node at that address is up and that its firewall allows the port, then"
              + " join again");
    }
    LocalNodeSettings nodes = service.nodes();
    LocalNodeSettings.StartOptions previousOptions = nodes.get(name);
    boolean hadData = nodes.hasData(name);
    Path log = nodes.logFile(name);
    boolean hadLog = Files.exists(log);
    LocalNodeSettings.StartOptions newOptions =
        service
            .createOptions(
                name,
                host,
                /* isHostExplicit= */ true,
                seeds,
                previousOptions == null ? List.of() : previousOptions.extraArguments())
            .withArguments(daemonArguments);
    nodes.put(newOptions);
    nodes.write();
    try {
      return service.startAll(List.of(name), timeoutSeconds);
    } catch (Failure failure) {
      Daemons daemons = new Daemons(context, nodes);
      RunNote waitingDaemon = service.findDaemon(name);
      if (waitingDaemon != null) {
        // Stop the daemon now, so that it is not rejected later, unnoticed.
        daemons.terminate(waitingDaemon);
      }
      DaemonError joinError = daemons.joinError(name);
      boolean hasExplanation = waitingDaemon != null || daemons.lastError(name) != null;
      if (!hadData) {
        nodes.deleteNode(name);
      }
      nodes.restore(name, previousOptions);
      nodes.write();
      boolean hasTimedOut = waitingDaemon != null && joinError == null;
      if (!hadLog && hasExplanation && !hasTimedOut) {
        log.toFile().delete();
      }
      if (waitingDaemon != null) {
        throw joinError == null
            ? joinTimeoutFailure(
                name,
                NodeAddress.isAutomatic(host) ? "port " + newOptions.port() : newOptions.address(),
                seeds)
            : Failure.refused(joinError.message(), joinError.hint());
      }
      boolean hintMentionsLog = failure.hint() != null && failure.hint().contains(log.toString());
      throw hintMentionsLog && hasExplanation
          ? Failure.refused(failure.getMessage(), null)
          : failure;
    }
  }

  /**
   * Prefers the machine's only node that has joined before, because the machine may have been
   * renamed.
   */
  private static String defaultName(ServiceCommands service) {
    List<LocalNodeSettings.StartOptions> saved = service.nodes().all();
    boolean hasJoinedBefore = saved.size() == 1 && !saved.getFirst().seeds().isEmpty();
    return hasJoinedBefore && !service.defaults().hasName()
        ? saved.getFirst().name()
        : service.defaults().name();
  }

  private static Failure joinTimeoutFailure(String name, String address, List<String> seeds) {
    return Failure.refused(
        name
            + " could not join the cluster: "
            + probeSeeds(seeds).orElse("no response to the join request from " + seeds.getFirst()),
        "check that the other nodes can connect to "
            + address
            + " and that this machine's firewall allows the port; a busy machine needs a longer"
            + " --timeout");
  }

  /** Returns a connection error if no seed accepts a connection, and otherwise empty. */
  private static Optional<String> probeSeeds(List<String> seeds) {
    String lastError = null;
    for (String seed : seeds) {
      NodeAddress address = NodeAddress.parse(seed);
      try (Socket socket = new Socket()) {
        socket.connect(
            new InetSocketAddress(address.host(), address.port()), CONNECT_TIMEOUT_MILLIS);
        return Optional.empty();
      } catch (IOException failure) {
        lastError = "cannot connect to " + seed + ": " + failure.getMessage();
      }
    }
    return Optional.ofNullable(lastError);
  }

  private static String parseNodeName(String requestedName) {
    try {
      return NodeName.of(requestedName).value();
    } catch (IllegalArgumentException e) {
      throw Failure.usage(e.getMessage(), null);
    }
  }

  /** Returns the user's running local nodes that listen on loopback only. */
  private static List<RunNote> loopbackOnlyNodes(CommandContext context) {
    return context.keys().runningNodes().stream()
        .filter(RunNote::alive)
        .filter(daemonInfo -> daemonInfo.url().startsWith("http://"))
        .toList();
  }

  /**
   * Restarts the nodes on an external address, and saves the address for later starts. Running
   * tasks continue.
   *
   * @param host an address of this machine
   * @param setting the value of {@code mosd.host} that selects the address
   * @return the new {@code HOST:PORT} of each node
   */
  private static List<String> restartOnAddress(
      CommandContext context, List<RunNote> loopbackNodes, String host, String setting) {
    LocalNodeSettings nodes = LocalNodeSettings.load(context.caller());
    Daemons daemons = new Daemons(context, nodes);
    for (RunNote daemonInfo : loopbackNodes) {
      LocalNodeSettings.StartOptions savedOptions = nodes.get(daemonInfo.name());
      if (savedOptions == null) {
        throw Failure.refused(
            daemonInfo.name()
                + " listens on loopback only and cannot be reconfigured because mosixd did not"
                + " start it",
            "restart the node with --host "
                + host
                + ", or run 'mosconf --host "
                + host
                + "' before restarting");
      }
      for (int port : List.of(savedOptions.port(), savedOptions.httpPort())) {
        if (Ports.isTaken(port, host)) {
          throw Failure.refused(
              "cannot bind port " + port + " on " + host + " for node " + daemonInfo.name(),
              "stop the program that uses the port, or choose another address with --host");
        }
      }
    }
    List<String> addresses = new ArrayList<>();
    // Restart one node at a time, so that the others keep the cluster alive.
    for (RunNote daemonInfo : loopbackNodes) {
      long deadlineNanos = System.nanoTime() + (long) (RESTART_TIMEOUT_SECONDS * 1e9);
      String previousVersion = daemons.runFileVersion(daemonInfo.name());
      try {
        daemons.restart(daemonInfo, setting);
      } catch (Failure failure) {
        if (setting.equals(host)) {
          throw failure;
        }
        daemons.restart(daemonInfo, host); // An older daemon accepts only addresses.
      }
      // Save the address immediately, because the node restarts on it even if this command is
      // interrupted.
      LocalNodeSettings.StartOptions savedOptions = nodes.get(daemonInfo.name());
      LocalNodeSettings.StartOptions newOptions =
          savedOptions.withHost(setting, /* isExplicit= */ true);
      nodes.put(newOptions);
      nodes
          .all()
          .forEach(options ->
              nodes.put(options.withSeedReplaced(savedOptions.address(), newOptions.address())));
      nodes.write();
      while (previousVersion.equals(daemons.runFileVersion(daemonInfo.name()))
          || daemons.runFileVersion(daemonInfo.name()).isEmpty()) {
        if (System.nanoTime() > deadlineNanos || !daemonInfo.alive()) {
          throw Failure.refused(
              daemonInfo.name() + " did not come back up on " + host,
              "run 'mosixd start' to start the node");
        }
        Daemons.pause();
      }
      ProcessHandle process = ProcessHandle.of(daemonInfo.pid()).orElseThrow();
      RunNote restarted =
          daemons.awaitReady(new Daemons.StartedDaemon(daemonInfo.name(), process), deadlineNanos);
      String selectedHost = NodeAddress.parse(URI.create(restarted.url()).getAuthority()).host();
      addresses.add(new NodeAddress(selectedHost, newOptions.port()).toString());
    }
    return addresses;
  }

  /** Returns the address at which other machines most likely reach this one, if there is any. */
  private static Optional<String> detectExternalAddress() {
    for (String probeAddress : ROUTE_PROBE_ADDRESSES) {
      try {
        InetAddress localAddress = sourceAddressFor(new InetSocketAddress(probeAddress, 9));
        if (isExternal(localAddress)) {
          return Optional.of(formatAddress(localAddress));
        }
      } catch (IOException | UncheckedIOException noRoute) {
        // Fall back to the addresses of the network interfaces.
      }
    }
    try {
      return NetworkInterface.networkInterfaces()
          .filter(networkInterface -> !networkInterface.isVirtual())
          .flatMap(NetworkInterface::inetAddresses)
          .filter(JoinCommands::isExternal)
          .map(JoinCommands::formatAddress)
          .findFirst();
    } catch (SocketException e) {
      return Optional.empty();
    }
  }

  /** Formats an address for display and for command lines. */
  public static String formatAddress(InetAddress address) {
    return NodeAddress.hostOf(address.getHostAddress());
  }

  private static boolean isExternal(InetAddress address) {
    return !address.isLoopbackAddress()
        && !address.isAnyLocalAddress()
        && !address.isLinkLocalAddress();
  }

  /**
   * Returns the local source address of the route to a destination, without sending a packet.
   *
   * @throws IOException if there is no route
   */
  public static InetAddress sourceAddressFor(InetSocketAddress destination) throws IOException {
    try (DatagramSocket probe = new DatagramSocket()) {
      probe.connect(destination);
      return probe.getLocalAddress();
    }
  }
}
