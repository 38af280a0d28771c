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
 * One run of the daemon, from settings that were checked to its end. In this order:
 *
 * <ol>
 *   <li>the cluster's key, made if there is none;
 *   <li>the data directory: locked, its session raised, its stores opened;
 *   <li>what an earlier daemon left running is ended;
 *   <li>the keeper;
 *   <li>the actors, which open the books and the HTTP interface;
 *   <li>the cluster: knock, join, up; the ready line.
 * </ol>
 *
 * <p>A stop goes the other way: drain, leave, actors, keeper, stores.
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

  /** What the main thread waits for. */
  private sealed interface Happened {
    /** Somebody wants it to end, after so long a drain. */
    record Stop(String signal, Duration drain) implements Happened {}

    /** Somebody wants another daemon to take its place, at this address or null. */
    record Restart(String host) implements Happened {}

    /** The cluster does not let it in. */
    record NotLetIn(Reason why) implements Happened {}

    /** The membership is another one. */
    record Changed(MembershipView view) implements Happened {}

    /** It can't go on. */
    record Broken(String why) implements Happened {}
  }

  /**
   * A daemon that has not begun.
   *
   * @param restoreFrom a backup to bring the books back from, or null
   * @param deputyBy the node that has started this one as the deputy of a home that is away, or
   *     null
   * @param foresight what the next daemon, at the address given or null, will find wrong with its
   *     settings; empty when that can't be known
   * @param out for the ready line
   * @param err for why that is late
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
   * Runs until it is stopped; returns the exit status.
   *
   * @throws DaemonException with a line for the user
   */
  int run() {
    checkFree(settings.network().port(), "port");
    checkFree(settings.network().httpPort(), "http-port");
    // Beside the opening of the store; before the first connection.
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
      // Else it stays until the next daemon's replaces it: tools wait for that one.
      if (note != null && !isToBeFollowed()) {
        note.remove(keys);
      }
    }
  }

  /** Whether another daemon is to take this one's place in this process, now that it has ended. */
  boolean isToBeFollowed() {
    // A stop of which the next one will not know is for this one.
    return toBeFollowed && (passedOn.isPresent() || stop().isEmpty());
  }

  /** The address by which others are to reach that one, or null for the same. */
  String successorsHost() {
    return successorsHost;
  }

  /** What that one is left, or null. */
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
   * It can't go on. Where its books have been taken over, being frozen or cut off for too long, the
   * next daemon asks for them back; a deputy is not needed then.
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
   * Once cut off for too long it meets the deputy in the cluster: that one is asked for the books.
   */
  private Happened notLetIn(NodeStore store, Reason why) {
    return deputyBy.isEmpty() && !store.books().holdsRight()
        ? new Happened.Restart(null)
        : new Happened.NotLetIn(why);
  }

  /** Its books did not open, and need not any more. */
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

  /** Of this node for homes that are away; a deputy has none, and looks whether it is still one. */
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

  /** A second signal while draining: whoever sends it does not want to wait. */
  private boolean isStoppedAgain() {
    return stop().isPresent();
  }

  /** The signal of a stop that waits to be heeded. */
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

  /** The JDK's own code takes longer to make one than to load the native code for it. */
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

  /** The keeper that was left with its bodies; or, once nothing of before runs, a new one. */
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
    // What bears a new directory's fence can't be there yet.
    if (!isNew) {
      sweep(fence);
    }
    return new RestartingKeeper(null, starter, givenUp, groups);
  }
}
