package dev.mosey.node.boot;

import com.typesafe.config.ConfigRenderOptions;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.SharedStore;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes over unreachable homes by starting a deputy for each: a separate daemon that uses the
 * home's name, opens its job records in the shared store and runs no tasks. To other nodes, the
 * home appears to be back at a new address.
 *
 * <p>Rendezvous hashing of the node names selects the node that starts the deputy, so no
 * coordination is needed. Each later node in that order waits a little longer and acts as a
 * fallback. The database rejects a second takeover. A deputy exits when the original node reclaims
 * its job records.
 */
final class StandbyHomes implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StandbyHomes.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration DELAY_PER_RANK = Duration.ofSeconds(15);
  private static final long RETRY_NANOS = Duration.ofSeconds(60).toNanos();
  private static final long STOP_TIMEOUT_SECONDS = 20;
  private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(50);
  private static final long READY_POLL_NANOS = 50_000_000L;

  /**
   * A daemon process that this node started.
   *
   * @param startedNanos the start time, from {@code System.nanoTime}
   * @param log the file that receives its stderr
   * @param logOffset the character offset at which this process's part of the log starts
   */
  private record Deputy(Process process, long startedNanos, Path log, int logOffset) {}

  private final ScheduledExecutorService timer =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().name("mosey-deputies").daemon().factory());
  private final Map<NodeName, Deputy> deputiesByHome = new TreeMap<>();
  private final NodeSettings settings;
  private final Supplier<String> selfAddress;
  private final Supplier<MembershipView> membership;

  private StandbyHomes(
      NodeSettings settings, Supplier<String> selfAddress, Supplier<MembershipView> membership) {
    this.settings = settings;
    this.selfAddress = selfAddress;
    this.membership = membership;
  }

  /**
   * Creates the instance for a node that is itself a deputy. It takes over no homes, and only polls
   * whether the job records are being reclaimed.
   *
   * @param claimantSupplier returns the node that is reclaiming the job records, or an empty string
   * @param onReclaim called once with that node
   */
  static StandbyHomes forDeputy(
      NodeSettings settings,
      Supplier<MembershipView> membership,
      Supplier<String> claimantSupplier,
      Consumer<String> onReclaim) {
    StandbyHomes standbyHomes = new StandbyHomes(settings, () -> null, membership);
    standbyHomes.schedulePoll(() -> {
      String claimant = claimantSupplier.get();
      if (!claimant.isEmpty()) {
        standbyHomes.timer.shutdown();
        onReclaim.accept(claimant);
      }
    });
    return standbyHomes;
  }

  /**
   * Starts polling for homes to take over, if the settings enable takeover.
   *
   * @param selfAddress supplies this node's address, which deputies use as their seed
   * @param membership supplies this node's view of the membership
   */
  static StandbyHomes start(
      NodeSettings settings,
      NodeStore store,
      Supplier<String> selfAddress,
      Supplier<MembershipView> membership) {
    StandbyHomes standbyHomes = new StandbyHomes(settings, selfAddress, membership);
    Duration takeoverDelay = settings.sharing().takeoverAfter();
    if (store.shared().isPresent()
        && takeoverDelay.isPositive()
        && settings.roles().contains(NodeSettings.HOME)) {
      SharedStore sharedStore = store.shared().get();
      standbyHomes.schedulePoll(() -> {
        for (NodeName home : homesToTakeOver(sharedStore, takeoverDelay, membership.get())) {
          standbyHomes.takeOver(home);
        }
      });
    }
    return standbyHomes;
  }

  private void schedulePoll(Runnable poll) {
    ScheduledFuture<?> _ =
        timer.scheduleWithFixedDelay(
            () -> {
              try {
                poll.run();
              } catch (StoreException e) {
                LOG.debug("event=deputies-not-looked-after", e);
              } catch (RuntimeException e) {
                LOG.error("event=deputies-failed", e);
              }
            },
            POLL_INTERVAL.toMillis(),
            POLL_INTERVAL.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  /** Returns the homes that this node should take over now. */
  private static List<NodeName> homesToTakeOver(
      SharedStore sharedStore, Duration takeoverDelay, MembershipView view) {
    List<NodeName> homes = new ArrayList<>();
    if (!view.member()) {
      return homes;
    }
    Set<NodeName> reachable = new TreeSet<>(view.members());
    reachable.removeAll(view.unreachable());
    for (NodeName home : sharedStore.orphanedHomes(takeoverDelay)) {
      // Names are unique in a cluster, so wait until the member of that name has been removed.
      if (view.members().contains(home)) {
        continue;
      }
      int rank = takeoverOrder(home, reachable).indexOf(view.self());
      Duration rankedDelay = takeoverDelay.plus(DELAY_PER_RANK.multipliedBy(rank));
      if (rank == 0 || sharedStore.orphanedHomes(rankedDelay).contains(home)) {
        homes.add(home);
      }
    }
    return homes;
  }

  /**
   * Returns the nodes in the order in which they take over the home. Every node computes the same
   * order.
   */
  static List<NodeName> takeoverOrder(NodeName home, Set<NodeName> nodes) {
    return nodes.stream()
        .sorted(
            Comparator.comparingLong((NodeName node) -> rendezvousHash(home, node))
                .thenComparing(NodeName::value))
        .toList();
  }

  private static long rendezvousHash(NodeName home, NodeName node) {
    byte[] names = (home + " " + node).getBytes(StandardCharsets.UTF_8);
    return ByteBuffer.wrap(Sha256.newDigest().digest(names)).getLong();
  }

  private synchronized void takeOver(NodeName home) {
    Deputy previous = deputiesByHome.get(home);
    if (previous != null
        && (previous.process.isAlive()
            || System.nanoTime() - previous.startedNanos < RETRY_NANOS)) {
      return;
    }
    try {
      Deputy deputy =
          startDaemon(
              home,
              directory().resolve(home.value()),
              List.of("--deputy-by", settings.name().value()));
      LOG.warn(
          "event=takeover home={} deputy_pid={} log={}", home, deputy.process.pid(), deputy.log);
    } catch (IOException e) {
      LOG.error("event=takeover-failed home={}", home, e);
    }
  }

  /**
   * Opens the job records on a lost node's disk that was moved to this machine. Starts a daemon
   * under the lost node's name, which stops when this daemon does.
   *
   * @return the lost node's name, once its daemon is up
   * @throws StoreException of kind REFUSED if the disk cannot be adopted
   */
  NodeName adopt(Path disk) {
    NodeName home = DataDirectory.nameOf(disk);
    if (membership.get().members().contains(home)) {
      throw refusal(
          home + " is a member of the cluster",
          membership.get().unreachable().contains(home)
              ? "the node is unreachable; try again in a moment, after the cluster has removed it"
              : "only one node at a time can open a home's job records");
    }
    if (settings.sharing().shared()) {
      throw refusal(
          "this cluster keeps its job records in a database",
          "the disk of a lost node is not needed");
    }
    try {
      Deputy deputy;
      synchronized (this) {
        Deputy previous = deputiesByHome.get(home);
        if (previous != null && previous.process.isAlive()) {
          throw refusal(
              "the job records of " + home + " are being opened",
              "check the progress with 'mosctl status'");
        }
        deputy = startDaemon(home, disk, List.of());
      }
      LOG.warn("event=adopted home={} pid={} disk={}", home, deputy.process.pid(), disk);
      awaitUp(home, deputy);
      return home;
    } catch (IOException e) {
      throw refusal("cannot start a daemon for " + home + ": " + e.getMessage(), /* hint= */ null);
    }
  }

  private static StoreException refusal(String message, String hint) {
    return new StoreException(StoreException.Kind.REFUSED, message, hint, null);
  }

  private static void awaitUp(NodeName home, Deputy deputy) throws IOException {
    long deadlineNanos = System.nanoTime() + STARTUP_TIMEOUT.toNanos();
    while (System.nanoTime() < deadlineNanos) {
      boolean alive = deputy.process.isAlive();
      if (Files.size(readyFile(deputy.log)) > 0) {
        return;
      }
      if (!alive) {
        String logText = Files.readString(deputy.log).substring(deputy.logOffset);
        String lastError =
            logText
                .lines()
                .filter(line -> line.startsWith("mosd: "))
                .reduce((previous, next) -> next)
                .orElse("mosd: ?");
        throw refusal(lastError.substring("mosd: ".length()), "see the log in " + deputy.log);
      }
      LockSupport.parkNanos(READY_POLL_NANOS);
    }
    throw refusal(home + " is not up yet", "see the log in " + deputy.log);
  }

  /** A daemon writes only one line to standard output, when it has joined the cluster. */
  private static Path readyFile(Path log) {
    return log.resolveSibling(log.getFileName() + ".ready");
  }

  private Path directory() {
    return settings.data().resolve("deputies");
  }

  /** Starts a daemon that has only the home role. */
  private Deputy startDaemon(NodeName home, Path dataDirectory, List<String> extraArguments)
      throws IOException {
    if (selfAddress.get() == null) {
      throw new IOException("this node is still starting");
    }
    Files.createDirectories(directory());
    Path configFile = directory().resolve(home + ".conf");
    Files.writeString(
        configFile, settings.overrides().root().render(ConfigRenderOptions.concise()));
    List<String> command = daemonCommand();
    command.addAll(extraArguments);
    command.addAll(List.of("--name", home.value(), "--role", NodeSettings.HOME));
    command.addAll(List.of("--data", dataDirectory.toString(), "--port", "0", "--http-port", "0"));
    command.addAll(List.of("--seed", selfAddress.get(), "--config", configFile.toString()));
    if (!NodeAddress.isAutomatic(settings.network().host())) {
      // The configured address may have been replaced.
      command.addAll(List.of("--host", NodeAddress.parse(selfAddress.get()).host()));
    }
    Path log = directory().resolve(home + ".log");
    int logOffset = Files.exists(log) ? Files.readString(log).length() : 0;
    Process process =
        new ProcessBuilder(command)
            .redirectOutput(readyFile(log).toFile())
            .redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()))
            .start();
    Deputy deputy = new Deputy(process, System.nanoTime(), log, logOffset);
    deputiesByHome.put(home, deputy);
    return deputy;
  }

  /**
   * Returns the command that starts another daemon: the launcher if there is one, otherwise this
   * JVM with its options.
   */
  private static List<String> daemonCommand() throws IOException {
    String launcher = System.getProperty("mosey.launcher");
    if (launcher != null && Files.isExecutable(Path.of(launcher))) {
      return new ArrayList<>(List.of(launcher));
    }
    List<String> command = new ArrayList<>();
    command.add(Files.readSymbolicLink(Path.of("/proc/self/exe")).toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.add(MosdMain.class.getName());
    return command;
  }

  /** Shuts the deputies down cleanly, so that another node can take over immediately. */
  synchronized void stop() {
    timer.shutdownNow();
    deputiesByHome.values().forEach(deputy -> deputy.process.destroy());
    for (Deputy deputy : deputiesByHome.values()) {
      try {
        if (!deputy.process.waitFor(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
          LOG.warn("event=deputy-not-ended pid={}", deputy.process.pid());
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }

  /** Stops polling, but leaves the deputies running. */
  @Override
  public void close() {
    timer.shutdownNow();
  }
}
