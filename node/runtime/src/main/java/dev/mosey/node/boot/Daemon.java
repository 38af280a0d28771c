package dev.mosey.node.boot;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.ClusterTransport;
import dev.mosey.node.cluster.MemberFile;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.host.HostHandoverState;
import dev.mosey.node.host.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.keeper.OrphanSweep;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.store.AtomicFile;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.StoreException;
import dev.mosey.node.store.StoreSettings;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.text.FileTrouble;
import java.io.IOException;
import java.io.PrintStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one session of the daemon with validated settings. The startup sequence is:
 *
 * <ol>
 *   <li>load the cluster key, or generate one;
 *   <li>lock the data directory, increment its session number and open its stores;
 *   <li>kill the processes left by an earlier daemon;
 *   <li>start the keeper;
 *   <li>start the actors, which open the job records and the HTTP API;
 *   <li>contact the seeds, join the cluster and print the ready line.
 * </ol>
 *
 * <p>Shutdown runs in reverse: drain, leave the cluster, stop the actors and the keeper, close the
 * stores.
 */
final class Daemon {
  private static final Logger LOG = LoggerFactory.getLogger(Daemon.class);

  private final NodeSettings settings;
  private final Path restoreFrom;
  private final Optional<NodeName> deputyBy;
  private final Function<String, Optional<ConfigProblems>> foresight;
  private final PrintStream out;
  private final PrintStream err;
  private final KeyDirectory keys;
  private final BlockingQueue<Happened> happened = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> givenUp = new CompletableFuture<>();
  private final Set<Reason> late = new HashSet<>();
  private RunNote note;
  private boolean toBeFollowed;
  private String successorsHost;
  private HostHandoverState left;
  private Optional<String> passedOn = Optional.empty();

  /** An event handled by the main thread. */
  private sealed interface Happened {
    /** A request to shut down after draining for at most the given time. */
    record Stop(String signal, Duration drain) implements Happened {}

    /**
     * A request to restart in place. The host is the new advertised address, or null to keep the
     * current one.
     */
    record Restart(String host) implements Happened {}

    /** The cluster refused to admit this node. */
    record NotLetIn(Reason why) implements Happened {}

    record Changed(MembershipView view) implements Happened {}

    /** The node has failed and must exit. */
    record Broken(String why) implements Happened {}
  }

  /**
   * Creates a daemon without starting it.
   *
   * @param restoreFrom the backup to restore the job records from, or null
   * @param deputyBy the node that started this daemon as the deputy of an unreachable home, or null
   * @param foresight given the new advertised address or null, returns the configuration problems
   *     that a restarted daemon would find; empty if they cannot be predicted
   * @param out receives the ready line
   * @param err receives the reasons why joining the cluster is delayed
   */
  Daemon(
      NodeSettings settings,
      Path restoreFrom,
      String deputyBy,
      Function<String, Optional<ConfigProblems>> foresight,
      PrintStream out,
      PrintStream err) {
    this.settings = settings;
    this.restoreFrom = restoreFrom;
    this.deputyBy = Optional.ofNullable(deputyBy).map(NodeName::of);
    this.foresight = foresight;
    this.out = out;
    this.err = err;
    this.keys = new KeyDirectory(settings.keyDirectory());
  }

  /**
   * Runs the daemon until it is stopped, and returns the exit status.
   *
   * @throws DaemonException with a user-facing message if the daemon cannot start or fails
   */
  int run() {
    checkFree(settings.network().port(), "port");
    checkFree(settings.network().httpPort(), "http-port");
    // Loads in parallel with opening the store, and must finish before the first connection.
    CompletableFuture<Boolean> crypto = CompletableFuture.supplyAsync(NativeCrypto::install);
    ClusterKey key = key(crypto::join);
    try (NodeStore store = store()) {
      HostId self = new HostId(settings.name(), store.directory().identity().session());
      String fence = store.directory().fence();
      AtomicFile will = store.directory().file("succession");
      DaemonHandover.Left inherited =
          DaemonHandover.take(will).orElse(new DaemonHandover.Left(null, null));
      HostHandoverState before = inherited.over();
      try (RestartingKeeper keeper = keeper(fence, before, store.directory().isNew())) {
        DaemonSignals.listen(this::signalled);
        if (inherited.stop() != null) {
          signalled(inherited.stop());
        }
        crypto.join();
        return work(key, store, keeper, self, keeper.wasAdopted() ? before : null);
      } finally {
        if (left != null) {
          passedOn = stop();
          DaemonHandover.leave(will, new DaemonHandover.Left(left, passedOn.orElse(null)));
        }
      }
    } catch (StoreException failed) {
      throw new DaemonException(DaemonException.REFUSED, failed.getMessage(), failed.hint());
    } catch (KeeperException failed) {
      throw new DaemonException(DaemonException.REFUSED, failed.getMessage(), null);
    } finally {
      // On a restart the run file stays until the successor replaces it, so that tools wait for the
      // successor.
      if (note != null && !isToBeFollowed()) {
        note.remove(keys);
      }
    }
  }

  /** True if, after this daemon has stopped, a successor should be started in the same process. */
  boolean isToBeFollowed() {
    // A pending stop that was not forwarded to the successor cancels the restart.
    return toBeFollowed && (passedOn.isPresent() || stop().isEmpty());
  }

  /** Returns the successor's advertised address, or null if it is unchanged. */
  String successorsHost() {
    return successorsHost;
  }

  /** Returns the state to hand over to the successor, or null. */
  HostHandoverState left() {
    return left;
  }

  private int work(
      ClusterKey key, NodeStore store, Keeper keeper, HostId self, HostHandoverState before) {
    ClusterTransport office = new ClusterTransport(self, settings.cluster().messageBytes());
    AtomicFile members = store.directory().file("members");
    ClusterLifecycle cluster =
        new ClusterLifecycle(
            new ClusterLifecycle.Parts(
                settings,
                key,
                office,
                new MemberFile(members::readText, members::writeText),
                ClusterLifecycle.CAPABILITIES,
                view -> happened.add(new Happened.Changed(view)),
                why -> happened.add(notLetIn(store, why))));
    StandbyHomes deputies = deputies(store, office, cluster);
    Node node;
    try {
      node = Node.start(parts(key, store, keeper, office, cluster, self, deputies, before));
    } catch (CancellationException early) {
      deputies.close();
      return endEarly();
    }
    try {
      ClusterLifecycle.Presence presence = node.presence();
      cluster.begin(presence);
      int exit = waitForTheEnd(node, cluster, presence);
      if (!toBeFollowed) {
        deputies.stop();
      }
      return exit;
    } catch (BindException inUse) {
      throw new DaemonException(
          DaemonException.REFUSED,
          inUse.getMessage(),
          "choose another port with --port, or stop the program that uses this one");
    } finally {
      deputies.close();
      cluster.close();
      node.end();
    }
  }

  private Node.Parts parts(
      ClusterKey key,
      NodeStore store,
      Keeper keeper,
      ClusterTransport office,
      ClusterLifecycle cluster,
      HostId self,
      StandbyHomes deputies,
      HostHandoverState before) {
    return new Node.Parts(
        settings,
        key,
        store,
        keeper,
        office,
        cluster,
        self,
        why -> brokenOff(store, why),
        givenUp,
        drain ->
            giveUp(
                new Happened.Stop("shutdown", drain == null ? settings.shutdown().drain() : drain)),
        host -> happened.add(new Happened.Restart(host)),
        foresight,
        deputies::adopt,
        before,
        deputyBy.isPresent());
  }

  /**
   * Shuts down after a fatal error. If the job records were taken over because this node was paused
   * or partitioned for too long, restarts instead, so that the successor reclaims them. A deputy
   * never restarts.
   */
  private void brokenOff(NodeStore store, String why) {
    if (store.books().isTaken() && deputyBy.isEmpty()) {
      LOG.warn("event=books-taken why=\"{}\": restarting the node", why);
      giveUp(new Happened.Restart(null));
    } else {
      giveUp(new Happened.Broken(why));
    }
  }

  /**
   * Returns the event for a refused join. A home that lost its writer lease in a long partition
   * finds its deputy in the cluster, so it restarts to reclaim the job records.
   */
  private Happened notLetIn(NodeStore store, Reason why) {
    return deputyBy.isEmpty() && !store.books().holdsRight()
        ? new Happened.Restart(null)
        : new Happened.NotLetIn(why);
  }

  /**
   * Handles a stop, restart or failure that occurred before the job records were open. Returns the
   * exit status.
   */
  private int endEarly() {
    for (Happened one : happened) {
      if (one instanceof Happened.Restart) {
        toBeFollowed = true;
        return 0;
      }
      if (one instanceof Happened.Broken broken) {
        throw broken(broken.why());
      }
    }
    LOG.info("event=stopping signal={} books=not-open-yet", stop().orElse("none"));
    return 0;
  }

  private static DaemonException broken(String why) {
    return new DaemonException(
        DaemonException.REFUSED,
        why,
        "no accepted job is lost; fix the problem, then start the node again");
  }

  /**
   * Starts managing this node's deputies for unreachable homes. A node that is itself a deputy
   * starts none, and only checks whether it is still needed.
   */
  private StandbyHomes deputies(
      NodeStore store, ClusterTransport office, ClusterLifecycle cluster) {
    if (deputyBy.isPresent()) {
      return StandbyHomes.none(
          settings,
          cluster::view,
          store.home().wantedBy(),
          by -> giveUp(new Happened.Stop("wanted-by-" + by, Duration.ZERO)));
    }
    return StandbyHomes.start(settings, store, office::ownAddress, cluster::view);
  }

  private int waitForTheEnd(
      Node node, ClusterLifecycle cluster, ClusterLifecycle.Presence presence) {
    while (true) {
      switch (take()) {
        case Happened.Changed changed -> {
          node.membership(changed.view());
          sayReady(changed.view(), presence.httpUrl(), node.httpHere());
        }
        case Happened.NotLetIn refused -> {
          cluster.leave(Duration.ZERO);
          throw new DaemonException(
              DaemonException.REFUSED,
              settings.name() + " cannot join its cluster: " + refused.why().text(),
              JoinReasons.hint(refused.why().cause()));
        }
        case Happened.Broken broken -> throw broken(broken.why());
        case Happened.Restart restart -> {
          LOG.info("event=restarting");
          toBeFollowed = true;
          successorsHost = restart.host();
          left = node.handOver(settings.shutdown().handOver(), settings.shutdown().succession());
          if (left == null) {
            node.drain(settings.shutdown().interrupt(), this::isStoppedAgain);
          }
          cluster.leaveToASuccessor(settings.shutdown().leave());
          return 0;
        }
        case Happened.Stop stop -> {
          LOG.info("event=stopping signal={} drain_seconds={}", stop.signal(), stop.drain());
          node.drain(stop.drain(), this::isStoppedAgain);
          cluster.leave(settings.shutdown().leave());
          return 0;
        }
      }
    }
  }

  /** True if another stop request arrived during the drain, which cuts the drain short. */
  private boolean isStoppedAgain() {
    return stop().isPresent();
  }

  /** Returns the signal of the first stop request that is still queued. */
  private Optional<String> stop() {
    return happened.stream()
        .filter(Happened.Stop.class::isInstance)
        .map(stop -> ((Happened.Stop) stop).signal())
        .findFirst();
  }

  private void sayReady(MembershipView view, String httpUrl, String here) {
    if (note != null) {
      return;
    }
    if (!view.member()) {
      sayLate(view.blocked());
      return;
    }
    note = RunNote.ofThisProcess(settings.name().value(), httpUrl, here);
    try {
      note.leave(keys);
    } catch (IOException unwritable) {
      LOG.warn("event=no-run-note: commands need --node to find this node", unwritable);
    }
    int size = view.members().size();
    out.println("mosd: " + settings.name() + " is up in a cluster of " + size + ", " + httpUrl);
    out.flush();
  }

  /**
   * Reports each obstacle once. The tool that started this daemon reads the {@code cause:} line, so
   * all lines are written at once.
   */
  private void sayLate(List<Reason> reasons) {
    for (Reason reason : reasons) {
      if (late.add(reason)) {
        String hint = JoinReasons.hint(reason.cause());
        err.print(
            "mosd: "
                + settings.name()
                + " has not joined its cluster: "
                + reason.text()
                + "\n"
                + (hint == null ? "" : "hint: if this is the right cluster, " + hint + "\n")
                + "cause: "
                + reason.cause().word()
                + "\n");
        err.flush();
      }
    }
  }

  private void signalled(String signal) {
    Duration drain =
        signal.equals("INT") ? settings.shutdown().interrupt() : settings.shutdown().drain();
    giveUp(new Happened.Stop(signal, drain));
  }

  private void giveUp(Happened why) {
    happened.add(why);
    givenUp.complete(null);
  }

  private Happened take() {
    while (true) {
      try {
        return happened.take();
      } catch (InterruptedException nobodyDoesThat) {
        LOG.warn("event=interrupted");
      }
    }
  }

  private void checkFree(int port, String key) {
    if (port == 0) {
      return;
    }
    String host = settings.network().bindHost();
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(InetAddress.getByName(host), port));
    } catch (IOException inUse) {
      throw new DaemonException(
          DaemonException.REFUSED,
          "port " + port + " on " + host + " is in use",
          "choose another port with --"
              + key
              + " (0 picks a free one), or stop the program that uses this one");
    }
  }

  /**
   * Loads or generates the cluster key. Generation waits for the native crypto provider, because
   * loading it is faster than generating a key with the JDK's provider.
   */
  private ClusterKey key(Runnable crypto) {
    try {
      return ClusterKey.open(keys, crypto);
    } catch (IOException unusable) {
      throw new DaemonException(
          DaemonException.REFUSED,
          FileTrouble.why(unusable),
          "check the key directory, or choose another with --key-dir");
    }
  }

  private NodeStore store() {
    return NodeStore.open(
        settings.data(),
        settings.name(),
        storeSettings(settings),
        settings.sharing(),
        deputyBy,
        Optional.ofNullable(restoreFrom),
        Instant.now(),
        new SecureRandom());
  }

  static StoreSettings storeSettings(NodeSettings settings) {
    try {
      return StoreSettings.from(settings.all());
    } catch (IllegalArgumentException wrong) {
      throw new DaemonException(DaemonException.USAGE, wrong.getMessage(), null);
    }
  }

  private static void sweep(String fence) {
    OrphanSweep.Result swept = OrphanSweep.sweep(fence);
    if (!swept.found().isEmpty()) {
      LOG.warn("event=swept found={}", swept.found());
    }
    if (!swept.left().isEmpty()) {
      throw new DaemonException(
          DaemonException.REFUSED,
          "cannot kill the processes left by an earlier run of this node: " + swept.left(),
          "kill them manually, then start the node again");
    }
  }

  /**
   * Adopts the previous daemon's keeper and its workloads if possible. Otherwise kills leftover
   * processes and starts a new keeper.
   */
  private RestartingKeeper keeper(String fence, HostHandoverState before, boolean isNew) {
    Consumer<String> givenUp =
        why ->
            giveUp(
                new Happened.Broken(
                    "the keeper (process supervisor) exited and cannot be restarted: " + why));
    Function<Consumer<String>, Keeper> starter =
        onEnd -> Keepers.start(settings.keeper(), fence, onEnd);
    int nice = HostSettings.from(settings.all()).nice();
    WorkloadCgroups groups = WorkloadCgroups.open(settings.name().value(), nice);
    if (before != null) {
      try {
        return new RestartingKeeper(
            onEnd -> Keepers.adopt(before.keeper(), settings.keeper(), fence, onEnd),
            starter,
            givenUp,
            groups);
      } catch (KeeperException gone) {
        LOG.warn("event=nothing-taken-over reason=\"{}\"", gone.getMessage());
      }
    }
    // No process can carry the fence token of a new data directory, so there is nothing to sweep.
    if (!isNew) {
      sweep(fence);
    }
    return new RestartingKeeper(null, starter, givenUp, groups);
  }
}
