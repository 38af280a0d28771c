package dev.mosey.node.testcluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A virtual network with one namespace per node, all on one bridge. The test JVM has a separate
 * link to each node, so it also reaches partitioned nodes. Requires root and {@code ip}. Device and
 * namespace names are unique to this instance, and everything is removed by {@link #close} or when
 * the JVM exits.
 */
public final class TestNetwork implements AutoCloseable {
  private static final int SUBNET_COUNT = 512;

  /** Starts at random, so that concurrent JVMs rarely collide. */
  private static final AtomicInteger NEXT_SUBNET =
      new AtomicInteger(ThreadLocalRandom.current().nextInt(SUBNET_COUNT));

  private final int subnet = NEXT_SUBNET.getAndIncrement() % SUBNET_COUNT;
  private final String tag = Long.toString(ProcessHandle.current().pid(), 36) + "-" + subnet;
  private final String bridge = "mtb" + tag;

  /** A subnet of 198.18.0.0/15, which is reserved for network tests (RFC 2544). */
  private final String prefix = "198.%d.%d.".formatted(18 + subnet / 256, subnet % 256);

  private final List<String> names = new ArrayList<>();
  private final Thread shutdownHook = new Thread(this::remove);

  /** Creates a network without nodes. */
  public TestNetwork() {
    Runtime.getRuntime().addShutdownHook(shutdownHook);
    ip("link add " + bridge + " type bridge");
    ip("addr add " + prefix + "1/24 dev " + bridge);
    ip("link set " + bridge + " up");
  }

  /** True if the test runs as root and {@code ip} is installed. */
  public static boolean isSupported() {
    try {
      new ProcessBuilder("ip", "-V").start().waitFor();
      return Integer.parseInt(run("id", "-u").strip()) == 0;
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Creates the namespace and links for a node. */
  TestNode.Location addNode(String name) {
    names.add(name);
    String address = addressOf(name);
    ip("netns add " + namespace(name));
    ip(
        "link add %s type veth peer name eth0 netns %s"
            .formatted(bridgeLink(name), namespace(name)));
    ip("link set %s master %s up".formatted(bridgeLink(name), bridge));
    ip("-n %s addr add %s/24 dev eth0".formatted(namespace(name), address));
    ip("-n %s link set eth0 up".formatted(namespace(name)));
    ip("-n %s link set lo up".formatted(namespace(name)));
    ip(
        "link add %s type veth peer name eth1 netns %s"
            .formatted(controlLink(name), namespace(name)));
    ip("link set %s up".formatted(controlLink(name)));
    ip("-n %s link set eth1 up".formatted(namespace(name)));
    ip("-n %s route add %s1 dev eth1".formatted(namespace(name), prefix));
    ip("route add %s dev %s src %s1".formatted(address, controlLink(name), prefix));
    return new TestNode.Location(List.of("ip", "netns", "exec", namespace(name)), address);
  }

  /** Partitions a node from all other nodes. The test JVM can still reach it. */
  public void partition(String name) {
    ip("link set " + bridgeLink(name) + " down");
  }

  /** Reconnects a partitioned node. */
  public void heal(String name) {
    ip("link set " + bridgeLink(name) + " up");
  }

  /** Breaks only the route between two nodes. */
  public void breakRoute(String from, String to) {
    ip("-n %s route add blackhole %s".formatted(namespace(from), addressOf(to)));
  }

  /** Undoes {@link #breakRoute}. */
  public void repairRoute(String from, String to) {
    ip("-n %s route del blackhole %s".formatted(namespace(from), addressOf(to)));
  }

  private String addressOf(String name) {
    return prefix + (names.indexOf(name) + 2);
  }

  private String namespace(String name) {
    return "mosey-test-" + tag + "-" + name;
  }

  private String bridgeLink(String name) {
    return "mt" + names.indexOf(name) + tag;
  }

  private String controlLink(String name) {
    return "mo" + names.indexOf(name) + tag;
  }

  private void remove() {
    for (String name : names) {
      run("ip", "link", "del", controlLink(name));
      run("ip", "link", "del", bridgeLink(name));
      run("ip", "netns", "del", namespace(name));
    }
    run("ip", "link", "del", bridge);
  }

  @Override
  public void close() {
    Runtime.getRuntime().removeShutdownHook(shutdownHook);
    remove();
  }

  private static void ip(String arguments) {
    String output = run(("ip " + arguments).split(" "));
    if (!output.isBlank()) {
      throw new AssertionError("ip " + arguments + ": " + output);
    }
  }

  /** Runs a command and returns its output, which is empty for a successful ip command. */
  private static String run(String... command) {
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      process.getOutputStream().close();
      return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
