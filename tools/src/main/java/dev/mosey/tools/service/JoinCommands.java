package dev.mosey.tools.service;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.Socket;
import java.net.SocketException;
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
  private static final double PATIENCE_SECONDS = 150;
  private static final int CONNECT_MILLIS = 5_000;

  /** Addresses reserved for documentation, used to look up the default route. */
  private static final List<String> ANYWHERE = List.of("192.0.2.1", "2001:db8::1");

  /** Keeps the invitation short enough to paste. */
  private static final int SEEDS_MOST = 5;

  private JoinCommands() {}

  /** Returns the path of a program on the caller's PATH, or null. */
  public static Path program(CommandContext run, String name) {
    return Daemons.onPath(name, run.caller().variable("PATH"), null);
  }

  /**
   * Returns the {@code HOST:PORT} addresses of running nodes through which another machine can
   * join. If all nodes listen on loopback only, the user's local nodes are first restarted on an
   * external address.
   *
   * @param host the address at which other machines reach this one, or null to detect it
   * @throws Failure if no suitable node is up
   */
  public static List<String> seeds(CommandContext run, String host) {
    List<String> seeds = new ArrayList<>();
    boolean any = false;
    for (JsonValue node : Pages.all(run.client(), "/nodes", Long.MAX_VALUE).get("items").items()) {
      String address = node.text("address", "");
      address = address.substring(address.lastIndexOf('@') + 1);
      address = address.substring(address.lastIndexOf('/') + 1);
      if (address.isEmpty() || !"up".equals(node.text("state"))) {
        continue;
      }
      any = true;
      boolean loopback =
          address.startsWith("127.")
              || address.startsWith("localhost:")
              || address.startsWith("[::1]");
      if (!loopback && seeds.size() < SEEDS_MOST) {
        seeds.add(address);
      }
    }
    if (!any) {
      throw noneIsUp();
    }
    return seeds.isEmpty() ? opened(run, host) : seeds;
  }

  /** Returns the error for when there is no running node to join. */
  public static Failure noneIsUp() {
    return Failure.refused(
        "no node is up, so other machines have no cluster to join", "run 'mosixd start' first");
  }

  private static List<String> opened(CommandContext run, String typed) {
    List<RunNote> closed = closed(run);
    if (closed.isEmpty()) {
      throw Failure.refused(
          "all nodes listen on loopback only, and you did not start any of them on this machine",
          "start the nodes with --host ADDR, using an address that other machines can reach; for"
              + " the mosd service, set MOSD_HOST in /etc/default/mosd");
    }
    String host =
        typed != null
            ? typed
            : ownAddress()
                .orElseThrow(
                    () ->
                        Failure.refused(
                            "this machine has no address that other machines can reach",
                            "connect to a network, or give an address with --host ADDR"));
    String names = String.join(", ", closed.stream().map(RunNote::name).toList());
    boolean one = closed.size() == 1;
    run.note(
        names
            + (one ? " listens" : " listen")
            + " on loopback only; restarting to listen on "
            + host);
    List<String> seeds = open(run, closed, host);
    return seeds.subList(0, Math.min(seeds.size(), SEEDS_MOST));
  }

  /**
   * Starts a node that joins a cluster, as the last step of {@code moskey join}. The changes are
   * rolled back if the node is not admitted.
   *
   * @param typed the node name, or null for the configured name or the host name
   * @param host the address at which other nodes reach the node
   * @param seeds the nodes to contact
   * @param patience how long to wait for the join
   */
  public static int join(
      CommandContext run, String typed, String host, List<String> seeds, double patience) {
    ServiceCommands service = new ServiceCommands(run, List.of());
    String name = typed == null ? service.preset().name() : name(typed);
    if (service.any(name) != null) {
      throw Failure.refused(
          "your node " + name + " is already running on this machine",
          "run 'mosixd stop', then join again");
    }
    Optional<String> silence = silence(seeds);
    if (silence.isPresent()) {
      throw Failure.refused(
          silence.get(),
          "check that the node at that address is up and that its firewall allows the port, then"
              + " join again");
    }
    LocalNodeSettings nodes = service.nodes();
    LocalNodeSettings.Recorded before = nodes.get(name);
    boolean hadData = nodes.hasData(name);
    Path log = nodes.log(name);
    boolean hadLog = Files.exists(log);
    LocalNodeSettings.Recorded joining =
        service.fresh(name, host, true, seeds, before == null ? List.of() : before.more());
    nodes.put(joining);
    nodes.write();
    try {
      return service.startAll(List.of(name), patience);
    } catch (Failure failed) {
      Daemons daemons = new Daemons(run, nodes);
      RunNote waits = service.any(name);
      if (waits != null) {
        // Stop the daemon now, so that it is not rejected later, unnoticed.
        daemons.end(waits);
      }
      DaemonError obstacle = daemons.joinObstacle(name);
      boolean saidWhy = waits != null || daemons.lastError(name) != null;
      if (!hadData) {
        nodes.forget(name);
      }
      nodes.restore(name, before);
      nodes.write();
      if (!hadLog && saidWhy) {
        log.toFile().delete();
      }
      if (waits != null) {
        throw obstacle == null
            ? notLetIn(name, joining.address(), seeds)
            : Failure.refused(obstacle.message(), obstacle.hint());
      }
      boolean names = failed.hint() != null && failed.hint().contains(log.toString());
      throw names && saidWhy ? Failure.refused(failed.getMessage(), null) : failed;
    }
  }

  private static Failure notLetIn(String name, String address, List<String> seeds) {
    return Failure.refused(
        name
            + " could not join the cluster: "
            + silence(seeds).orElse("no response to the join request from " + seeds.getFirst()),
        "check that the other nodes can connect to "
            + address
            + " and that this machine's firewall allows the port");
  }

  /** Returns a connection error if no seed accepts a connection, and otherwise empty. */
  private static Optional<String> silence(List<String> seeds) {
    String why = null;
    for (String seed : seeds) {
      NodeAddress at = NodeAddress.parse(seed);
      try (Socket socket = new Socket()) {
        socket.connect(new InetSocketAddress(at.host(), at.port()), CONNECT_MILLIS);
        return Optional.empty();
      } catch (IOException failed) {
        why = "cannot connect to " + seed + ": " + failed.getMessage();
      }
    }
    return Optional.ofNullable(why);
  }

  private static String name(String typed) {
    try {
      return NodeName.of(typed).value();
    } catch (IllegalArgumentException malformed) {
      throw Failure.usage(malformed.getMessage(), null);
    }
  }

  /** Returns the user's running local nodes that listen on loopback only. */
  private static List<RunNote> closed(CommandContext run) {
    return run.keys().running().stream()
        .filter(RunNote::alive)
        .filter(note -> note.url().startsWith("http://"))
        .toList();
  }

  /**
   * Restarts the nodes on an external address, and saves the address for later starts. Running
   * tasks continue.
   *
   * @param host an address of this machine
   * @return the new {@code HOST:PORT} of each node
   */
  private static List<String> open(CommandContext run, List<RunNote> closed, String host) {
    LocalNodeSettings nodes = LocalNodeSettings.of(run.caller());
    Daemons daemons = new Daemons(run, nodes);
    for (RunNote note : closed) {
      LocalNodeSettings.Recorded known = nodes.get(note.name());
      if (known == null) {
        throw Failure.refused(
            note.name()
                + " listens on loopback only and cannot be reconfigured because mosixd did not"
                + " start it",
            "restart the node with --host "
                + host
                + ", or run 'mosconf --host "
                + host
                + "' before restarting");
      }
      for (int port : List.of(known.port(), known.httpPort())) {
        if (!Ports.isFree(port, host)) {
          throw Failure.refused(
              "cannot bind port " + port + " on " + host + " for node " + note.name(),
              "stop the program that uses the port, or choose another address with --host");
        }
      }
    }
    List<String> addresses = new ArrayList<>();
    // Restart one node at a time, so that the others keep the cluster alive.
    for (RunNote note : closed) {
      long deadline = System.nanoTime() + (long) (PATIENCE_SECONDS * 1e9);
      String before = daemons.noteOf(note.name());
      daemons.restart(note, host);
      // Save the address immediately, because the node restarts on it even if this command is
      // interrupted.
      LocalNodeSettings.Recorded known = nodes.get(note.name());
      LocalNodeSettings.Recorded opened = known.at(host, true);
      nodes.put(opened);
      nodes.all().forEach(each -> nodes.put(each.withSeed(known.address(), opened.address())));
      nodes.write();
      while (before.equals(daemons.noteOf(note.name())) || daemons.noteOf(note.name()).isEmpty()) {
        if (System.nanoTime() > deadline || !note.alive()) {
          throw Failure.refused(
              note.name() + " did not come back up on " + host,
              "run 'mosixd start' to start the node");
        }
        Daemons.pause();
      }
      ProcessHandle process = ProcessHandle.of(note.pid()).orElseThrow();
      daemons.awaitReady(new Daemons.Started(note.name(), process), deadline);
      addresses.add(opened.address());
    }
    return addresses;
  }

  /** Returns the address at which other machines most likely reach this one, if there is any. */
  private static Optional<String> ownAddress() {
    for (String far : ANYWHERE) {
      try {
        InetAddress own = towards(new InetSocketAddress(far, 9));
        if (reachable(own)) {
          return Optional.of(text(own));
        }
      } catch (IOException | UncheckedIOException noWayOut) {
        // Fall back to the addresses of the network interfaces.
      }
    }
    try {
      return NetworkInterface.networkInterfaces()
          .filter(each -> !each.isVirtual())
          .flatMap(NetworkInterface::inetAddresses)
          .filter(JoinCommands::reachable)
          .map(JoinCommands::text)
          .findFirst();
    } catch (SocketException unknown) {
      return Optional.empty();
    }
  }

  /** Formats an address for display and for command lines. */
  public static String text(InetAddress address) {
    return NodeAddress.hostOf(address.getHostAddress());
  }

  private static boolean reachable(InetAddress address) {
    return !address.isLoopbackAddress()
        && !address.isAnyLocalAddress()
        && !address.isLinkLocalAddress();
  }

  /**
   * Returns the local source address of the route to a destination, without sending a packet.
   *
   * @throws IOException if there is no route
   */
  public static InetAddress towards(InetSocketAddress other) throws IOException {
    try (DatagramSocket probe = new DatagramSocket()) {
      probe.connect(other);
      return probe.getLocalAddress();
    }
  }
}
