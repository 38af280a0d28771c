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

/** How a cluster gets more machines: by {@code moskey invite}, {@code join} and {@code add}. */
public final class JoinCommands {
  private static final double PATIENCE_SECONDS = 150;
  private static final int CONNECT_MILLIS = 5_000;

  /** Addresses of documentation: what would go out there goes to all the world. */
  private static final List<String> ANYWHERE = List.of("192.0.2.1", "2001:db8::1");

  /** An invitation with more would be a long line to paste. */
  private static final int SEEDS_MOST = 5;

  private JoinCommands() {}

  /** A program on the caller's PATH, or null. */
  public static Path program(CommandContext run, String name) {
    return Daemons.onPath(name, run.caller().variable("PATH"), null);
  }

  /**
   * Whom another machine can join, as {@code HOST:PORT}: nodes that are up. When all of them listen
   * on this machine only, the user's own are opened to others first.
   *
   * @param host the address by which others reach this machine; null: found by itself
   * @throws Failure when there are none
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

  /** What somebody is told who wants others to join nobody. */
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
   * Starts a node that joins others; what {@code moskey join} does in the end. Either it is let in,
   * or all is as it was.
   *
   * @param typed its name, or null for that of the configuration or the machine
   * @param host address by which the others reach it
   * @param seeds whom it joins
   * @param patience seconds until nobody is waited for any more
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
        // It would else be refused when nobody looks any more.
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

  /** Why nobody can be joined; empty when one of them takes a connection. */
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

  /** The user's nodes here that only this machine reaches. */
  private static List<RunNote> closed(CommandContext run) {
    return run.keys().running().stream()
        .filter(RunNote::alive)
        .filter(note -> note.url().startsWith("http://"))
        .toList();
  }

  /**
   * Has others reach these nodes, each by a daemon that takes the place of the one before: what
   * runs there runs on. It is remembered for their next start.
   *
   * @param host an address of this machine
   * @return HOST:PORT of each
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
    // One after the other: the others hold the cluster.
    for (RunNote note : closed) {
      long deadline = System.nanoTime() + (long) (PATIENCE_SECONDS * 1e9);
      String before = daemons.noteOf(note.name());
      daemons.restart(note, host);
      // At once: it comes back there, also when nobody waits for that any more.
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

  /** The address by which other machines most likely reach this one; empty when it has none. */
  private static Optional<String> ownAddress() {
    for (String far : ANYWHERE) {
      try {
        InetAddress own = towards(new InetSocketAddress(far, 9));
        if (reachable(own)) {
          return Optional.of(text(own));
        }
      } catch (IOException | UncheckedIOException noWayOut) {
        // Then by its interfaces.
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

  /** An address as it is typed and shown. */
  public static String text(InetAddress address) {
    return NodeAddress.hostOf(address.getHostAddress());
  }

  private static boolean reachable(InetAddress address) {
    return !address.isLoopbackAddress()
        && !address.isAnyLocalAddress()
        && !address.isLinkLocalAddress();
  }

  /**
   * The address of this machine from which packets there would go out; none is sent.
   *
   * @throws IOException when there is no way
   */
  public static InetAddress towards(InetSocketAddress other) throws IOException {
    try (DatagramSocket probe = new DatagramSocket()) {
      probe.connect(other);
      return probe.getLocalAddress();
    }
  }
}
