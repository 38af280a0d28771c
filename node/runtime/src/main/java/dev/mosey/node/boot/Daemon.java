package dev.mosey.node.boot;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.ClusterLifecycle;
import dev.mosey.node.cluster.ClusterTransport;
import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.RecordStore;
import dev.mosey.node.cluster.address.AddressMonitor;
import dev.mosey.node.cluster.address.ListenAddress;
import dev.mosey.node.config.ConfigProblems;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.node.config.NodeSettings;
import dev.mosey.node.gateway.nodes.DaemonControl;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperException;
import dev.mosey.node.keeper.Keepers;
import dev.mosey.node.keeper.OrphanSweep;
import dev.mosey.node.keeper.WorkloadCgroups;
import dev.mosey.node.store.Backup;
import dev.mosey.node.store.NodeStore;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.BackgroundWriter;
import dev.mosey.node.store.disk.MachineIdentity;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.protocol.wire.WitnessRequest;
import java.io.IOException;
import java.io.PrintStream;
import java.net.BindException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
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

  /** How long tools wait for a starting node to rejoin before they use it on its own. */
  private static final long JOIN_WAIT_SECONDS = 10;

  private final NodeSettings settings;
  private final Path restoreFrom;
  private final Optional<NodeName> deputyBy;
  private final Function<String, Optional<ConfigProblems>> restartValidator;
  private final ReadyAnnouncer announcer;
  private final KeyDirectory keyDirectory;
  private final RunFile runFile;
  private final BlockingQueue<Event> events = new LinkedBlockingQueue<>();
  private final CompletableFuture<Void> stopRequested = new CompletableFuture<>();

  /** Null until the main thread has accepted a restart request. */
  private Successor plannedSuccessor;

  /**
   * The daemon that is to replace this one in the same process.
   *
   * @param host the new advertised address, or null if it is unchanged
   * @param handoverState the running tasks that the successor adopts, or null
   * @param inheritsStop true if a stop request has been forwarded to the successor
   */
  record Successor(String host, HostHandoverState handoverState, boolean inheritsStop) {
    static Successor at(String host) {
      return new Successor(host, /* handoverState= */ null, /* inheritsStop= */ false);
    }

    Successor withHandoverState(HostHandoverState state) {
      return new Successor(host, state, inheritsStop);
    }

    Successor withInheritedStop() {
      return new Successor(host, handoverState, /* inheritsStop= */ true);
    }
  }

  /** An event handled by the main thread. */
  private sealed interface Event {
    /** A request to shut down after draining for at most the given time. */
    record Stop(String signal, Duration drainTimeout) implements Event {}

    /**
     * A request to restart in place. The host is the new advertised address, or null to keep the
     * current one.
     */
    record Restart(String host) implements Event {}

    /** The cluster refused to admit this node. */
    record JoinRefused(Reason reason) implements Event {}

    record MembershipChanged(MembershipView view) implements Event {}

    record AddressPolled(AddressMonitor.Status status) implements Event {}

    record JoinDelayed() implements Event {}

    /** The node has failed and must exit. */
    record FatalError(String reason) implements Event {}
  }

  /**
   * Creates a daemon without starting it.
   *
   * @param restoreFrom the backup to restore the job records from, or null
   * @param deputyBy the node that started this daemon as the deputy of an unreachable home, or null
   * @param restartValidator given the new advertised address or null, returns the configuration
   *     problems that a restarted daemon would find; empty if they cannot be predicted
   * @param out receives the ready line
   * @param err receives the reasons why joining the cluster is delayed
   */
  Daemon(
      NodeSettings settings,
      Path restoreFrom,
      String deputyBy,
      Function<String, Optional<ConfigProblems>> restartValidator,
      PrintStream out,
      PrintStream err) {
    this.settings = settings;
    this.restoreFrom = restoreFrom;
    this.deputyBy = Optional.ofNullable(deputyBy).map(NodeName::of);
    this.restartValidator = restartValidator;
    this.keyDirectory = new KeyDirectory(settings.keyDirectory());
    this.runFile =
        new RunFile(
            settings.name(),
            keyDirectory,
            settings.users().shared() && deputyBy == null ? settings.users().loginSocket() : null);
    this.announcer = new ReadyAnnouncer(settings.name(), out, err);
  }

  /**
   * Runs the daemon until it is stopped, and returns the exit status.
   *
   * @throws DaemonException with a user-facing message if the daemon cannot start or fails
   */
  int run() {
    NetworkSettings network = settings.network();
    if (NodeAddress.isLoopback(network.bindHost())) {
      // Fails before anything is created. Other addresses are selected once the store is open.
      AddressFollower.checkPortsFree(network, ListenAddress.of(network.host(), network.bindHost()));
    }
    // Loads in parallel with opening the store, and must finish before the first connection.
    CompletableFuture<Boolean> cryptoInstalled =
        CompletableFuture.supplyAsync(NativeCrypto::install);
    ClusterKey key = openClusterKey(cryptoInstalled::join);
    try (NodeStore store = openStore()) {
      store.directory().recordMachine(MachineIdentity.current(), settings.isAuto("name"));
      HostId self = new HostId(settings.name(), store.directory().identity().session());
      String fence = store.directory().fenceId();
      AtomicFile handoverFile = store.directory().file("succession");
      DaemonHandover.State inherited =
          DaemonHandover.consume(handoverFile).orElse(DaemonHandover.State.NONE);
      HostHandoverState inheritedState = inherited.over();
      try (RestartingKeeper keeper =
          startKeeper(fence, inheritedState, store.directory().isNew())) {
        DaemonSignals.listen(this::onSignal);
        if (inherited.stop() != null) {
          onSignal(inherited.stop());
        }
        cryptoInstalled.join();
        return runNode(key, store, keeper, self, keeper.wasAdopted() ? inheritedState : null);
      } finally {
        writeHandover(handoverFile);
      }
    } catch (StoreException e) {
      throw new DaemonException(DaemonException.REFUSED, e.getMessage(), e.hint());
    } catch (KeeperException e) {
      throw new DaemonException(DaemonException.REFUSED, e.getMessage(), e.hint());
    } finally {
      // On a restart the run file stays until the successor replaces it, so that tools wait for the
      // successor.
      if (successor().isEmpty()) {
        runFile.remove();
      }
    }
  }

  /** Returns the daemon to start after this one has stopped, if any. */
  Optional<Successor> successor() {
    // A pending stop that was not forwarded to the successor cancels the restart.
    return Optional.ofNullable(plannedSuccessor)
        .filter(successor -> successor.inheritsStop() || !hasPendingStop());
  }

  /**
   * If tasks were handed over, passes their state and any pending stop request to the successor.
   */
  private void writeHandover(AtomicFile file) {
    if (plannedSuccessor == null || plannedSuccessor.handoverState() == null) {
      return;
    }
    Optional<String> stopSignal = pendingStopSignal();
    if (stopSignal.isPresent()) {
      plannedSuccessor = plannedSuccessor.withInheritedStop();
    }
    DaemonHandover.write(
        file, new DaemonHandover.State(plannedSuccessor.handoverState(), stopSignal.orElse(null)));
  }

  private int runNode(
      ClusterKey key,
      NodeStore store,
      Keeper keeper,
      HostId self,
      HostHandoverState inheritedState) {
    ClusterTransport transport = new ClusterTransport(self, settings.cluster().messageBytes());
    BackgroundWriter recordWriter =
        new BackgroundWriter(store.directory().file(RecordStore.FILE_NAME));
    RecordStore records =
        new RecordStore(
            self.node(), name -> store.directory().file(name).readText(), recordWriter::write);
    ClusterLifecycle cluster = createCluster(key, store, transport, records);
    AddressMonitor monitor = new AddressMonitor(settings, cluster.peers());
    AddressFollower follower = new AddressFollower(settings, cluster, monitor);
    StandbyHomes deputies = startStandbyHomes(store, transport, cluster);
    Node node;
    try {
      node =
          Node.start(
              new Node.Dependencies(
                  settings,
                  key,
                  store,
                  keeper,
                  transport,
                  cluster,
                  follower.address(),
                  self,
                  reason -> onFatalError(store, reason),
                  stopRequested,
                  control(store, deputies),
                  inheritedState,
                  deputyBy.isPresent()));
    } catch (CancellationException e) {
      deputies.close();
      return abortStartup();
    }
    try (monitor) {
      cluster.start(node.localEndpoints());
      announcer.onPortsOpen();
      monitor.start(status -> events.add(new Event.AddressPolled(status)));
      CompletableFuture.delayedExecutor(
              follower.address().isOffline() ? 0 : JOIN_WAIT_SECONDS, TimeUnit.SECONDS)
          .execute(() -> events.add(new Event.JoinDelayed()));
      int exitStatus = runEventLoop(node, cluster, follower);
      if (plannedSuccessor == null) {
        deputies.stop();
      }
      return exitStatus;
    } catch (BindException e) {
      throw new DaemonException(
          DaemonException.REFUSED,
          e.getMessage(),
          "choose another port with --port, or stop the program that uses this one");
    } finally {
      deputies.close();
      cluster.close();
      node.stop();
      recordWriter.awaitWrite();
    }
  }

  private ClusterLifecycle createCluster(
      ClusterKey key, NodeStore store, ClusterTransport transport, RecordStore records) {
    Set<String> capabilities = new HashSet<>(ClusterLifecycle.CAPABILITIES);
    if (deputyBy.isPresent()) {
      capabilities.remove(WitnessRequest.CAPABILITY); // A deputy's host never replies.
    }

    return new ClusterLifecycle(
        new ClusterLifecycle.Dependencies(
            settings,
            key,
            transport,
            records,
            capabilities,
            store.directory().isRelocated(),
            view -> events.add(new Event.MembershipChanged(view)),
            reason -> events.add(joinRefusedEvent(store, reason))));
  }

  private DaemonControl control(NodeStore store, StandbyHomes deputies) {
    return new DaemonControl(
        this::onShutdownRequest,
        host -> events.add(new Event.Restart(host)),
        host -> validateRestart(store, host),
        directory -> Backup.create(store, directory),
        deputies::adopt);
  }

  private Optional<ConfigProblems> validateRestart(NodeStore store, String host) {
    if (!store.directory().space().isExhausted()) {
      return restartValidator.apply(host);
    }
    ConfigProblems problems = new ConfigProblems();
    problems.addError("its disk is full", "free disk space on that node, then try again");
    return Optional.of(problems);
  }

  private void onShutdownRequest(Duration drainTimeout) {
    Duration timeout = drainTimeout == null ? settings.shutdown().drainTimeout() : drainTimeout;
    requestStop(new Event.Stop("shutdown", timeout));
  }

  /**
   * Shuts down after a fatal error. If the job records were taken over because this node was paused
   * or partitioned for too long, restarts instead, so that the successor reclaims them. A deputy
   * never restarts.
   */
  private void onFatalError(NodeStore store, String reason) {
    if (store.books().isTakenOver() && deputyBy.isEmpty()) {
      LOG.warn("event=books-taken why=\"{}\": restarting the node", reason);
      requestStop(new Event.Restart(/* host= */ null));
    } else {
      requestStop(new Event.FatalError(reason));
    }
  }

  /**
   * Returns the event for a refused join. A home that lost its writer lease in a long partition
   * finds its deputy in the cluster, so it restarts to reclaim the job records.
   */
  private Event joinRefusedEvent(NodeStore store, Reason reason) {
    return deputyBy.isEmpty() && !store.books().holdsWriterLease()
        ? new Event.Restart(/* host= */ null)
        : new Event.JoinRefused(reason);
  }

  /**
   * Handles a stop, restart or failure that occurred before the job records were open. Returns the
   * exit status.
   */
  private int abortStartup() {
    for (Event event : events) {
      if (event instanceof Event.Restart) {
        plannedSuccessor = Successor.at(/* host= */ null);
        return 0;
      }
      if (event instanceof Event.FatalError error) {
        throw fatalException(error.reason());
      }
    }
    LOG.info("event=stopping signal={} books=not-open-yet", pendingStopSignal().orElse("none"));
    return 0;
  }

  private static DaemonException fatalException(String reason) {
    return new DaemonException(
        DaemonException.REFUSED,
        reason,
        "no accepted job is lost; fix the problem, then start the node again");
  }

  /**
   * Starts managing this node's deputies for unreachable homes. A node that is itself a deputy
   * starts none, and only checks whether it is still needed.
   */
  private StandbyHomes startStandbyHomes(
      NodeStore store, ClusterTransport transport, ClusterLifecycle cluster) {
    if (deputyBy.isPresent()) {
      return StandbyHomes.forDeputy(
          settings,
          cluster::view,
          store.home().requestedBy(),
          claimant -> requestStop(new Event.Stop("wanted-by-" + claimant, Duration.ZERO)));
    }
    return StandbyHomes.start(settings, store, transport::selfAddress, cluster::view);
  }

  private int runEventLoop(Node node, ClusterLifecycle cluster, AddressFollower follower) {
    while (true) {
      switch (takeEvent()) {
        case Event.MembershipChanged change -> {
          node.onMembershipChanged(change.view());
          runFile.onMembershipChanged(change.view(), node.httpUrls());
          announcer.onMembershipChanged(change.view(), node.httpUrls().url());
        }
        case Event.AddressPolled poll -> follower.follow(poll.status(), node);
        case Event.JoinDelayed delay -> runFile.onJoinDelayed(node.httpUrls());
        case Event.JoinRefused refusal -> {
          cluster.leave(Duration.ZERO);
          throw new DaemonException(
              DaemonException.REFUSED,
              settings.name() + " cannot join its cluster: " + refusal.reason().text(),
              JoinReasons.hint(refusal.reason().cause()));
        }
        case Event.FatalError error -> throw fatalException(error.reason());
        case Event.Restart restart -> {
          LOG.info("event=restarting");
          runFile.onRestarting();
          plannedSuccessor = Successor.at(restart.host());
          HostHandoverState handoverState =
              node.handOver(
                  settings.shutdown().handoverTimeout(), settings.shutdown().takeoverTimeout());
          plannedSuccessor = plannedSuccessor.withHandoverState(handoverState);
          if (handoverState == null) {
            node.drain(settings.shutdown().interruptTimeout(), this::hasPendingStop);
          }
          cluster.leaveForRestart(settings.shutdown().leaveTimeout());
          return 0;
        }
        case Event.Stop stop -> {
          LOG.info("event=stopping signal={} drain_seconds={}", stop.signal(), stop.drainTimeout());
          node.drain(stop.drainTimeout(), this::hasPendingStop);
          cluster.leave(settings.shutdown().leaveTimeout());
          return 0;
        }
      }
    }
  }

  /** True if another stop request arrived during the drain, which cuts the drain short. */
  private boolean hasPendingStop() {
    return pendingStopSignal().isPresent();
  }

  /** Returns the signal of the first stop request that is still queued. */
  private Optional<String> pendingStopSignal() {
    return events.stream()
        .filter(Event.Stop.class::isInstance)
        .map(stop -> ((Event.Stop) stop).signal())
        .findFirst();
  }

  private void onSignal(String signal) {
    if (signal.equals("HUP")) {
      // systemd stops a login session with SIGTERM and SIGHUP, which must count as one request.
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS)
          .execute(() -> {
            if (!stopRequested.isDone()) {
              onSignal("INT");
            }
          });
      return;
    }
    Duration drainTimeout =
        signal.equals("INT")
            ? settings.shutdown().interruptTimeout()
            : settings.shutdown().drainTimeout();
    requestStop(new Event.Stop(signal, drainTimeout));
  }

  private void requestStop(Event event) {
    if (event instanceof Event.Stop) {
      runFile.onStopping();
    }
    events.add(event);
    stopRequested.complete(null);
  }

  private Event takeEvent() {
    while (true) {
      try {
        return events.take();
      } catch (InterruptedException e) {
        LOG.warn("event=interrupted");
      }
    }
  }

  /**
   * Loads or generates the cluster key. Generation waits for the native crypto provider, because
   * loading it is faster than generating a key with the JDK's provider.
   */
  private ClusterKey openClusterKey(Runnable awaitCrypto) {
    try {
      return ClusterKey.open(keyDirectory, awaitCrypto);
    } catch (IOException e) {
      throw new DaemonException(
          DaemonException.REFUSED,
          FileTrouble.why(e),
          "check the key directory, or choose another with --key-dir");
    }
  }

  private NodeStore openStore() {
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
      return StoreSettings.from(settings.effectiveConfig());
    } catch (IllegalArgumentException e) {
      throw new DaemonException(DaemonException.USAGE, e.getMessage());
    }
  }

  private static void killOrphans(String fence) {
    OrphanSweep.Result result = OrphanSweep.sweep(fence);
    if (!result.found().isEmpty()) {
      LOG.warn("event=swept found={}", result.found());
    }
    if (!result.unkillable().isEmpty()) {
      throw new DaemonException(
          DaemonException.REFUSED,
          "cannot kill the processes left by an earlier run of this node: " + result.unkillable(),
          "kill them manually, then start the node again");
    }
  }

  /**
   * Adopts the previous daemon's keeper and its workloads if possible. Otherwise kills leftover
   * processes and starts a new keeper.
   */
  private RestartingKeeper startKeeper(
      String fence, HostHandoverState inheritedState, boolean isNewDirectory) {
    Consumer<String> onKeeperLost =
        reason ->
            requestStop(
                new Event.FatalError(
                    "the keeper (process supervisor) exited and cannot be restarted: " + reason));
    Function<Consumer<String>, Keeper> starter =
        onExit -> Keepers.start(settings.keeper(), fence, onExit);
    int nice = HostSettings.from(settings.effectiveConfig()).nice();
    WorkloadCgroups cgroups = WorkloadCgroups.open(settings.name().value(), nice);
    if (inheritedState != null) {
      try {
        return new RestartingKeeper(
            onExit -> Keepers.adopt(inheritedState.keeper(), settings.keeper(), fence, onExit),
            starter,
            onKeeperLost,
            cgroups);
      } catch (KeeperException e) {
        LOG.warn("event=nothing-taken-over reason=\"{}\"", e.getMessage());
      }
    }
    // No process can carry the fence token of a new data directory, so there is nothing to sweep.
    if (!isNewDirectory) {
      killOrphans(fence);
    }
    return new RestartingKeeper(/* adopter= */ null, starter, onKeeperLost, cgroups);
  }
}
