package dev.mosey.node.testcluster;

import dev.mosey.machines.CleanUp;
import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.VirtualNetwork;
import dev.mosey.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Controls the daemons of a {@link Testbed} directly. They run from the class path. The nodes are
 * killed by {@link #close}, or when the test JVM exits. {@link ClusterExtension} closes clusters
 * automatically and prints their logs when a test fails.
 *
 * <pre>
 *   try (TestCluster cluster = TestCluster.of("alpha", "beta", "gamma").slots(2).start()) {
 *     cluster.awaitUp(3);
 *     cluster.node("beta").kill9();
 *   }
 * </pre>
 */
public final class TestCluster implements AutoCloseable {
  /** Under load, nodes take several times as long to suspect and remove a member. */
  public static final Duration REMOVAL_TIMEOUT = Duration.ofMinutes(2);

  private static final List<TestCluster> OPEN_CLUSTERS = new CopyOnWriteArrayList<>();

  /**
   * Inheritable because test classes run in parallel, each on a thread that starts a new thread per
   * test.
   */
  private static final InheritableThreadLocal<Class<?>> TEST_CLASS = new InheritableThreadLocal<>();

  private final Class<?> owner = TEST_CLASS.get();

  private final Map<String, TestNode> nodes = new LinkedHashMap<>();
  private final Testbed testbed;
  private final CleanUp cleanUp;

  private TestCluster(Collection<String> names, Testbed.Option... options) {
    this.testbed = new Testbed(/* distribution= */ null, List.of(), options);
    this.cleanUp = new CleanUp(() -> forEachNode(TestNode::kill9));
    OPEN_CLUSTERS.add(this);
    names.forEach(name -> nodes.put(name, createNode(name)));
    TestNode seed = nodes.values().iterator().next();
    nodes.values().stream()
        .filter(node -> node != seed)
        .forEach(node -> node.argument("--seed", seed.address()));
  }

  /**
   * Creates a cluster with the named nodes. The first node bootstraps the cluster and is the seed
   * of the others.
   */
  public static TestCluster of(String... names) {
    return new TestCluster(List.of(names), Testbed.Option.ONE_MACHINE);
  }

  /** Creates a cluster in which each node has its own network namespace. */
  public static TestCluster inNetwork(String... names) {
    return new TestCluster(List.of(names), Testbed.Option.ONE_MACHINE, Testbed.Option.OWN_NETWORKS);
  }

  public VirtualNetwork network() {
    return testbed.network();
  }

  /**
   * Creates a node that removes unreachable members sooner than by default and skips the one-second
   * CPU calibration.
   */
  private TestNode createNode(String name) {
    testbed.add(Machine.named(name));
    return new TestNode(name, testbed, keyDirectory())
        .set("cluster.stable-after", "3s")
        .set("load.calibration-delay", "1h");
  }

  /** Sets the number of slots on every node. */
  public TestCluster slots(int slots) {
    return set("slots", String.valueOf(slots));
  }

  /** Sets a configuration key, relative to {@code mosd}, on every node. */
  public TestCluster set(String key, String value) {
    return forEachNode(node -> node.set(key, value));
  }

  /** Adds an option to every node's JVM. */
  public TestCluster jvmOption(String option) {
    return forEachNode(node -> node.jvmOption(option));
  }

  public TestCluster forEachNode(Consumer<TestNode> action) {
    nodes.values().forEach(action);
    return this;
  }

  /** Starts every node without waiting. */
  public TestCluster start() {
    return forEachNode(TestNode::start);
  }

  /**
   * Asserts that exactly this many nodes are running, and waits until they are up and see each
   * other.
   */
  public TestCluster awaitUp(int count) {
    Set<String> runningNames = new TreeSet<>();
    forEachNode(node -> {
      if (node.isAlive()) {
        runningNames.add(node.name());
      }
    });
    if (runningNames.size() != count) {
      throw new AssertionError(runningNames + " are running, expected " + count);
    }
    for (String name : runningNames) {
      node(name).awaitUp();
    }
    for (String name : runningNames) {
      node(name).awaitMembers(runningNames);
    }
    return this;
  }

  /**
   * Turns off automatic migration. Waits for every running node, because each balances its own
   * guests, and a new task can migrate at once.
   */
  public void disableBalancing() {
    List<TestNode> runningNodes = runningNodesExcept();
    runningNodes.getFirst().jobs().tune("policy", "static");
    for (TestNode node : runningNodes) {
      Await.until(
          Duration.ofSeconds(30),
          node.name() + " has the tune",
          () -> node.jobs().tuneValue("policy").equals("static"));
    }
  }

  public TestNode node(String name) {
    return nodes.get(name);
  }

  /** Returns all nodes in creation order. */
  public List<TestNode> nodes() {
    return List.copyOf(nodes.values());
  }

  /** Returns the running nodes other than the named ones. */
  public List<TestNode> runningNodesExcept(String... names) {
    return nodes().stream()
        .filter(node -> node.isAlive() && !List.of(names).contains(node.name()))
        .toList();
  }

  /** Returns the temporary directory that holds all files of the cluster. */
  public Path directory() {
    return testbed.directory();
  }

  public Path keyDirectory() {
    return directory().resolve("key");
  }

  /** Adds a node that uses the first node as its seed, without starting it. */
  public TestNode add(String name) {
    TestNode node = createNode(name);
    node.argument("--seed", nodes().getFirst().address());
    nodes.put(name, node);
    return node;
  }

  /**
   * Resets the cluster after a failed test: heals partitions, resumes stopped nodes, restarts
   * killed nodes, undrains all nodes and cancels the submitted jobs.
   */
  void reset() {
    if (network() != null) {
      forEachNode(node -> network().heal(node.name()));
    }
    List<TestNode> startedNodes = nodes().stream().filter(TestNode::wasStarted).toList();
    for (TestNode node : startedNodes) {
      if (node.isAlive()) {
        node.sigcont();
      } else {
        node.start();
      }
    }
    for (TestNode node : startedNodes) {
      TestJobs jobs = node.awaitUp().jobs();
      jobs.controlNode(node.name(), "undrain");
      TestJobs.ids(jobs.list("/jobs?scope=local")).stream()
          .filter(node.submittedIds()::contains)
          .forEach(jobs::cancel);
    }
  }

  @Override
  public void close() {
    cleanUp.close();
    OPEN_CLUSTERS.remove(this);
    testbed.close();
  }

  /**
   * Sets the test class that owns clusters opened from now on by this thread and its children; null
   * for none.
   */
  static void setOwner(Class<?> testClass) {
    TEST_CLASS.set(testClass);
  }

  /** Returns the open clusters of the current test class. */
  static List<TestCluster> openClusters() {
    return OPEN_CLUSTERS.stream().filter(cluster -> cluster.owner == TEST_CLASS.get()).toList();
  }

  /** Resets every open cluster of the current test class. */
  static void resetAll() {
    openClusters().forEach(TestCluster::reset);
  }

  static void closeAll() {
    openClusters().forEach(TestCluster::close);
  }

  /** Returns the log tail of every node in the current test class's clusters. */
  static String logs() {
    StringBuilder logs = new StringBuilder();
    for (TestCluster cluster : openClusters()) {
      for (TestNode node : cluster.nodes()) {
        logs.append("---- ").append(node.name());
        logs.append(node.isAlive() ? ", running\n" : ", ended\n").append(node.tail()).append('\n');
      }
    }
    return logs.toString();
  }
}
