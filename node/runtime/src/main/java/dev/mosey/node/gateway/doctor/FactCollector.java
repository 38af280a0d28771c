package dev.mosey.node.gateway.doctor;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.load.LoadView;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.schedule.SchedulerView;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.UnknownUserException;
import dev.mosey.node.user.Users;
import dev.mosey.policy.doctor.NodeFacts;
import dev.mosey.policy.doctor.NodeFacts.PathState;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.policy.tune.Tune;
import dev.mosey.policy.tune.Tunes;
import dev.mosey.protocol.load.LoadReport;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Collects this node's facts. A file server or directory service that hangs becomes a fact. */
public final class FactCollector {
  private static final long TIMEOUT_SECONDS = TimeFactor.scale(4);
  private static final int UNSAVED_TASKS_MAX = 10;

  /** The users and the mount points that every node is asked about. */
  record Query(List<String> users, List<String> networkPaths, Map<String, Integer> testPorts) {}

  private final MachineFiles machine = new MachineFiles(Path.of("/"));
  private final ActorQueries queries;
  private final BooleanSupplier isSleepBlockDenied;
  private final Users users;
  private final Path guestsDirectory;
  private final Supplier<Boolean> hasDiskSpace;
  private final Supplier<ExportRules.MountCapability> mountCapability;

  /** A probe that hangs is reused, so that repeated checks do not accumulate threads. */
  private final Map<String, CompletableFuture<PathState>> pathProbes = new ConcurrentHashMap<>();

  public FactCollector(
      BooleanSupplier isSleepBlockDenied,
      ActorQueries queries,
      Users users,
      Path guestsDirectory,
      Supplier<Boolean> hasDiskSpace,
      Supplier<ExportRules.MountCapability> mountCapability) {
    this.isSleepBlockDenied = isSleepBlockDenied;
    this.queries = queries;
    this.users = users;
    this.guestsDirectory = guestsDirectory;
    this.hasDiskSpace = hasDiskSpace;
    this.mountCapability = mountCapability;
  }

  List<String> networkMounts() {
    return machine.networkMounts();
  }

  boolean isMultiUser() {
    return !users.equals(Users.SINGLE_USER);
  }

  /** Returns the users who have recently run jobs, followed by this machine's other users. */
  List<String> knownUsers() {
    List<String> names =
        queries
            .queryLoads(view -> new ArrayList<>(view.usage().snapshot().usageByUser().keySet()))
            .join();
    names.addAll(machine.localUsers());
    return names;
  }

  /** Blocks for a few seconds at most. */
  NodeFacts collect(Query query, List<MembershipView.Node> peers) {
    Map<String, CompletableFuture<PathState>> paths = new TreeMap<>();
    query.networkPaths().forEach(path -> paths.put(path, probePath(path)));
    Map<String, CompletableFuture<Account>> lookups = new TreeMap<>();
    query.users().forEach(user -> lookups.put(user, lookUp(user)));
    PortProbe ports = PortProbe.of(peers, Objects.requireNonNullElse(query.testPorts(), Map.of()));

    Map<String, PathState> pathStates = new TreeMap<>();
    paths.forEach((path, probe) -> pathStates.put(path, probe.join()));
    List<Account> accounts = new ArrayList<>();
    NodeFacts.Accounts accountFacts =
        new NodeFacts.Accounts(
            new TreeMap<>(), new ArrayList<>(), new ArrayList<>(), machine.hasPamFile());
    lookups.forEach((user, lookup) -> {
      try {
        accounts.add(lookup.join());
        accountFacts.uids().put(user, Integer.toUnsignedLong(accounts.getLast().uid()));
      } catch (CompletionException e) {
        (e.getCause() instanceof UnknownUserException
                ? accountFacts.missing()
                : accountFacts.failedLookups())
            .add(user);
      }
    });
    Map<String, String> unsavedTasks = new LinkedHashMap<>();
    queries.queryScheduler(SchedulerView::unsavedAtLastSleep).join().entrySet().stream()
        .limit(UNSAVED_TASKS_MAX)
        .forEach(task -> unsavedTasks.put(task.getKey().toString(), task.getValue()));
    LoadReport report = queries.queryLoads(LoadView::localReport).join();
    return new NodeFacts(
        ports.failures(),
        ports.connectedNodes(),
        isMultiUser() ? accountFacts : null,
        pathStates,
        machine.noexecMount(guestsDirectory),
        !hasDiskSpace.get(),
        mountsForNewJobs(),
        probeGpus(accounts),
        new NodeFacts.Sleep(
            queries.queryScheduler(SchedulerView::inhibitorStatus).join(),
            machine.lacksNetworkHook(),
            isSleepBlockDenied.getAsBoolean() && machine.hasDesktop()),
        unsavedTasks,
        new SystemSettings(Path.of("/")).examine(System.getProperty("user.name"), isMultiUser()),
        report.mode().equals(Mode.UNHEALTHY.externalName())
            ? String.join("", NodeNote.REASON.listIn(report.free()))
            : null,
        NodeNote.GPU_FAULT.listIn(report.free()));
  }

  private ExportRules.MountCapability mountsForNewJobs() {
    String system = queries.queryLoads(view -> new Tunes(view.tuneSet()).text(Tune.SYSTEM)).join();
    ExportRules.MountCapability mounts = mountCapability.get();
    return system.equals("home") ? mounts.withAnyGlibc() : mounts;
  }

  private NodeFacts.Gpus probeGpus(List<Account> accounts) {
    return CompletableFuture.supplyAsync(() -> machine.gpus(accounts), Thread::startVirtualThread)
        .completeOnTimeout(null, TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .join();
  }

  private CompletableFuture<PathState> probePath(String path) {
    pathProbes.values().removeIf(CompletableFuture::isDone);
    // A virtual thread would keep its carrier for as long as the file system hangs.
    Executor newThread = Thread.ofPlatform().daemon().name("doctor-path")::start;
    return pathProbes
        .computeIfAbsent(
            path, _ -> CompletableFuture.supplyAsync(() -> machine.stateOf(path), newThread))
        .copy()
        .completeOnTimeout(PathState.UNRESPONSIVE, TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  private CompletableFuture<Account> lookUp(String user) {
    return CompletableFuture.supplyAsync(
            () -> {
              try {
                return users.account(user);
              } catch (IOException e) {
                throw new CompletionException(e);
              }
            },
            Thread::startVirtualThread)
        .orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }
}
