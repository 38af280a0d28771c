package dev.mosey.node.testcluster;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A cluster of daemon processes on this machine, with a temporary directory and a fresh key. The
 * nodes are killed by {@link #close}, or when the test JVM exits. {@link ClusterLogs} closes
 * clusters automatically and prints their logs when a test fails.
 *
 * <pre>
 *   try (TestCluster cluster = TestCluster.of("alpha", "beta", "gamma").slots(2).start()) {
 *     cluster.awaitUp(3);
 *     cluster.node("beta").kill9();
 *   }
 * </pre>
 */
public final class TestCluster implements AutoCloseable {
  private static final List<TestCluster> OPEN = new CopyOnWriteArrayList<>();

  static {
    Runtime.getRuntime()
        .addShutdownHook(new Thread(() -> OPEN.forEach(cluster -> cluster.each(TestNode::kill9))));
  }

  /**
   * Inheritable because test classes run in parallel, each on a thread that starts a new thread per
   * test.
   */
  private static final InheritableThreadLocal<Class<?>> TEST_CLASS = new InheritableThreadLocal<>();

  private final Class<?> opener = TEST_CLASS.get();

  private final Path directory;
  private final Map<String, TestNode> nodes = new LinkedHashMap<>();
  private final Function<String, TestNode.Place> places;
  private final TestNetwork network;

  private TestCluster(Collection<String> names, TestNetwork network) {
    this.network = network;
    this.places = network == null ? name -> TestNode.Place.LOOPBACK : network::place;
    try {
      directory = Files.createTempDirectory("mosey-test");
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    }
    OPEN.add(this);
    Iterator<Integer> ports = TestPorts.free(2 * names.size()).iterator();
    for (String name : names) {
      nodes.put(name, node(name, ports.next(), ports.next()));
    }
    TestNode first = nodes.values().iterator().next();
    nodes.values().stream()
        .filter(node -> node != first)
        .forEach(node -> node.argument("--seed", first.address()));
  }

  /**
   * Creates a cluster with the named nodes. The first node founds the cluster and is the seed of
   * the others.
   */
  public static TestCluster of(String... names) {
    return new TestCluster(List.of(names), null);
  }

  /** Creates a cluster in which each node has its own network namespace. */
  public static TestCluster in(TestNetwork network, String... names) {
    return new TestCluster(List.of(names), network);
  }

  /**
   * Creates a node that removes unreachable members sooner than by default and skips the one-second
   * CPU calibration.
   */
  private TestNode node(String name, int port, int httpPort) {
    Path own = directory.resolve(name);
    return new TestNode(name, port, httpPort, places.apply(name), own, keyDirectory())
        .set("cluster.stable-after", "3s")
        .set("load.calibration-delay", "1h");
  }

  /** Sets the number of slots on every node. */
  public TestCluster slots(int slots) {
    return set("slots", String.valueOf(slots));
  }

  /** Sets a configuration key, relative to {@code mosd}, on every node. */
  public TestCluster set(String key, String value) {
    return each(node -> node.set(key, value));
  }

  /** Adds an option to every node's JVM. */
  public TestCluster jvmOption(String option) {
    return each(node -> node.jvmOption(option));
  }

  public TestCluster each(Consumer<TestNode> action) {
    nodes.values().forEach(action);
    return this;
  }

  /** Starts every node without waiting. */
  public TestCluster start() {
    return each(TestNode::start);
  }

  /**
   * Asserts that exactly this many nodes are running, and waits until they are up and see each
   * other.
   */
  public TestCluster awaitUp(int count) {
    Set<String> running = new TreeSet<>();
    each(
        node -> {
          if (node.alive()) {
            running.add(node.name());
          }
        });
    if (running.size() != count) {
      throw new AssertionError(running + " are running, expected " + count);
    }
    for (String name : running) {
      node(name).awaitUp();
    }
    for (String name : running) {
      node(name).awaitMembers(running);
    }
    return this;
  }

  public TestNode node(String name) {
    return nodes.get(name);
  }

  /** Returns all nodes in creation order. */
  public List<TestNode> nodes() {
    return List.copyOf(nodes.values());
  }

  /** Returns the running nodes other than the named ones. */
  public List<TestNode> others(String... names) {
    return nodes().stream()
        .filter(node -> node.alive() && !List.of(names).contains(node.name()))
        .toList();
  }

  /** Returns the temporary directory that holds all files of the cluster. */
  public Path directory() {
    return directory;
  }

  public Path keyDirectory() {
    return directory.resolve("key");
  }

  /** Adds a node that uses the first node as its seed, without starting it. */
  public TestNode add(String name) {
    List<Integer> ports = TestPorts.free(2);
    TestNode node = node(name, ports.getFirst(), ports.getLast());
    node.argument("--seed", nodes().getFirst().address());
    nodes.put(name, node);
    return node;
  }

  /**
   * Resets the cluster after a failed test: heals partitions, resumes stopped nodes, restarts
   * killed nodes, undrains all nodes and cancels the submitted jobs.
   */
  void undo() {
    if (network != null) {
      each(node -> network.mend(node.name()));
    }
    List<TestNode> begun = nodes().stream().filter(TestNode::begun).toList();
    for (TestNode node : begun) {
      if (node.alive()) {
        node.sigcont();
      } else {
        node.start();
      }
    }
    for (TestNode node : begun) {
      TestJobs jobs = node.awaitUp().jobs();
      jobs.verb(node.name(), "undrain");
      TestJobs.ids(jobs.list("/jobs?scope=local")).stream()
          .filter(node.submitted()::contains)
          .forEach(jobs::cancel);
    }
  }

  @Override
  public void close() {
    each(TestNode::kill9);
    OPEN.remove(this);
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    } catch (IOException | UncheckedIOException stillWritten) {
      System.err.println("cannot delete " + directory + ": " + stillWritten.getMessage());
    }
  }

  /**
   * Sets the test class that owns clusters opened from now on by this thread and its children; null
   * for none.
   */
  static void openedFor(Class<?> testClass) {
    TEST_CLASS.set(testClass);
  }

  /** Returns the open clusters of the current test class. */
  static List<TestCluster> open() {
    return OPEN.stream().filter(each -> each.opener == TEST_CLASS.get()).toList();
  }

  /** Resets every open cluster of the current test class. */
  static void undoAll() {
    open().forEach(TestCluster::undo);
  }

  static void closeAll() {
    open().forEach(TestCluster::close);
  }

  /** Returns the log tail of every node in the current test class's clusters. */
  static String logs() {
    StringBuilder logs = new StringBuilder();
    for (TestCluster cluster : open()) {
      for (TestNode node : cluster.nodes()) {
        logs.append("---- ").append(node.name());
        logs.append(node.alive() ? ", running\n" : ", ended\n").append(node.tail()).append('\n');
      }
    }
    return logs.toString();
  }
}
