package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.CircuitBreakerSettings;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.GrantedLeases;
import dev.mosey.policy.lease.HomeConnectivity;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.lease.ShortLeases;
import dev.mosey.policy.lease.WitnessEvidence;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.ExpiryAction;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.UserLoad;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * A home's in-memory state about its hosts: the reports received and leases granted since the job
 * records were opened.
 *
 * <p>None of this state is durable. After a restart the next reports rebuild it, and the home waits
 * for any earlier leases to expire.
 */
public final class HomeLinks {
  /** Peak memory usage below this is too small to matter for placement, and is not recorded. */
  private static final long PEAK_BYTES_MIN = 256 << 20;

  /**
   * The number of {@code NO_IMAGE} refusals after which an image is abandoned even though the
   * home's copy is intact.
   */
  static final int IMAGE_REFUSALS_MAX = 3;

  /** The time that hosts may need to discover this home and report after it joins the cluster. */
  private static final long FIRST_REPORTS_MILLIS = 3_000;

  private final long openedMillis;
  private final LeaseRules leaseRules;
  private final SafetyRules rules;
  private final Map<NodeName, HostLink> hosts = new TreeMap<>();
  private final GrantedLeases<TaskKey> leases;
  private final Map<TaskKey, Integer> startedIncarnations = new HashMap<>();

  /** Peak memory usage by job number. Measured again after a restart. */
  private final Map<Long, Long> peakBytesByJob = new HashMap<>();

  private final Map<TaskKey, ImageRefusals> imageRefusalsByTask = new HashMap<>();
  private final Map<TaskKey, RestoreFailures> restoreFailures = new HashMap<>();
  private final Map<TaskKey, Fetch> fetches = new HashMap<>();
  private final Map<Long, Map<NodeName, Refusal>> refusals = new HashMap<>();

  /**
   * Refusals from hosts that cannot run a user's tasks, by user. One refusal applies to all jobs of
   * that user.
   */
  private final Map<String, Map<NodeName, Refusal>> refusalsByUser = new HashMap<>();

  private final DependencyQueries dependencyQueries = new DependencyQueries();

  /** When each task left the queue, in boot-time milliseconds. Migrations do not change this. */
  private final Map<TaskKey, Long> dequeuedMillis = new HashMap<>();

  private final PendingOrders pendingOrders = new PendingOrders();
  private final PendingDeliveries deliveries;
  private final LostInputs lostInputs;
  private final HostCircuitBreaker circuitBreaker;
  private Map<String, UserLoad> remoteUserLoads = Map.of();
  private long joinedMillis = Long.MIN_VALUE;
  private final Map<NodeName, Long> reachableSinceMillis = new HashMap<>();
  private PeerTable peers = PeerTable.EMPTY;
  private HomeConnectivity connectivity = new HomeConnectivity();
  private WitnessEvidence evidence = new WitnessEvidence();
  private ShortLeases<TaskKey> shortLeases = new ShortLeases<>();

  /**
   * Records that a host lacks something that a job needs.
   *
   * @param code the kind of refusal
   * @param reason the host's explanation
   * @param untilMillis when the host may be tried again, in boot-time milliseconds
   */
  public record Refusal(RefusalCode code, String reason, long untilMillis) {}

  /** The state of an image transfer to this home. */
  record Fetch(int incarnation, Image image, int failures, boolean inProgress, String failure) {}

  /**
   * The hosts that failed to fetch an image, or the job's inputs if {@code image} is null. See
   * {@link #hostsMissingImage}.
   */
  private record ImageRefusals(Blob image, List<NodeName> hosts) {}

  /** Creates the initial state, with no reports and no leases. */
  public HomeLinks(
      LeaseRules leaseRules,
      SafetyRules rules,
      CircuitBreakerSettings breakerSettings,
      ClockReading openedAt) {
    this(
        leaseRules,
        rules,
        openedAt.bootMillis(),
        new GrantedLeases<>(),
        new HostCircuitBreaker(breakerSettings),
        new PendingDeliveries(),
        new LostInputs());
  }

  private HomeLinks(
      LeaseRules leaseRules,
      SafetyRules rules,
      long openedMillis,
      GrantedLeases<TaskKey> leases,
      HostCircuitBreaker circuitBreaker,
      PendingDeliveries deliveries,
      LostInputs lostInputs) {
    this.circuitBreaker = circuitBreaker;
    this.deliveries = deliveries;
    this.lostInputs = lostInputs;
    this.leaseRules = leaseRules;
    this.rules = rules;
    this.openedMillis = openedMillis;
    this.leases = leases;
  }

  /** Returns a deep copy. */
  public HomeLinks copy() {
    HomeLinks copy =
        new HomeLinks(
            leaseRules,
            rules,
            openedMillis,
            leases.copy(),
            circuitBreaker.copy(),
            deliveries.copy(),
            lostInputs.copy());
    hosts.forEach((node, link) -> copy.hosts.put(node, link.copy()));
    copy.startedIncarnations.putAll(startedIncarnations);
    copy.peakBytesByJob.putAll(peakBytesByJob);
    copy.imageRefusalsByTask.putAll(imageRefusalsByTask);
    copy.restoreFailures.putAll(restoreFailures);
    copy.fetches.putAll(fetches);
    refusals.forEach((job, byNode) -> copy.refusals.put(job, new TreeMap<>(byNode)));
    refusalsByUser.forEach((user, byNode) -> copy.refusalsByUser.put(user, new TreeMap<>(byNode)));
    copy.dependencyQueries.copyFrom(dependencyQueries);
    copy.dequeuedMillis.putAll(dequeuedMillis);
    copy.pendingOrders.copyFrom(pendingOrders);
    copy.remoteUserLoads = remoteUserLoads;
    copy.joinedMillis = joinedMillis;
    copy.peers = peers;
    copy.reachableSinceMillis.putAll(reachableSinceMillis);
    copy.connectivity = connectivity.copy();
    copy.evidence = evidence.copy();
    copy.shortLeases = shortLeases.copy();
    return copy;
  }

  /** Sets each user's load and demand at all other homes, as last reported by them. */
  public void setRemoteUserLoads(Map<String, UserLoad> users) {
    remoteUserLoads = Map.copyOf(users);
  }

  /**
   * Sets when this daemon joined a cluster, in boot-time milliseconds. {@code Long.MAX_VALUE} means
   * that it has not joined yet.
   */
  public void setJoinedMillis(long bootMillis) {
    joinedMillis = bootMillis;
  }

  /** Sets the other nodes, after a change of membership. */
  public void setPeers(PeerTable newPeers, ClockReading now) {
    for (PeerTable.Peer peer : newPeers.peers().values()) {
      if (peer.isReachable()) {
        reachableSinceMillis.putIfAbsent(peer.name(), now.bootMillis());
      } else {
        reachableSinceMillis.remove(peer.name());
      }
    }
    reachableSinceMillis.keySet().retainAll(newPeers.peers().keySet());
    peers = newPeers;
  }

  /**
   * True if the node has just become reachable. Its capacity offers can overtake its first report.
   */
  boolean isFirstReportDue(NodeName node, BooksLimits limits, ClockReading now) {
    Long sinceMillis = reachableSinceMillis.get(node);
    HostLink link = hosts.get(node);
    return sinceMillis != null
        && now.bootMillis() - sinceMillis < limits.reportTimeoutMillis()
        && (link == null || !link.hasReported() || link.receivedMillis() < sinceMillis);
  }

  PeerTable peers() {
    return peers;
  }

  /** Returns the record of this home's own absences. */
  public HomeConnectivity connectivity() {
    return connectivity;
  }

  /** Returns the replies of witnesses. */
  public WitnessEvidence evidence() {
    return evidence;
  }

  /** True if the host may have been permitted to extend the current attempt's lease. */
  boolean mayBeExtended(TaskKey task, TaskState taskState) {
    GrantedLeases.Grant grant = leases.latestGrant(task, taskState.incarnation());
    return taskState.witnesses() != null
        && (grant == null || grant.placedMillis() == Long.MIN_VALUE || grant.isExtensible());
  }

  /** True once every host has had enough time to send its first report. */
  boolean isStartupGraceOver(ClockReading now) {
    return now.bootMillis() - FIRST_REPORTS_MILLIS >= joinedMillis;
  }

  UserLoad remoteLoad(String user) {
    return remoteUserLoads.getOrDefault(user, UserLoad.NONE);
  }

  /**
   * Removes the guests from a report if the host is bound to different job records with this home's
   * name. Such a host ignores this home's orders, and its job numbers refer to other jobs.
   */
  private Report filterReport(Report report, BooksId localId) {
    BooksId reportedId = report.books();
    NodeName node = report.host().node();
    boolean isForeign = reportedId != null && !localId.isKnownAs(reportedId);
    // Once the other records have been forgotten, the host accepts the next orders.
    circuitBreaker.setForeignBinding(
        node, isForeign && !reportedId.isForgotten() ? localId.home() : null);
    return isForeign
        ? new Report(
                report.host(),
                report.seq(),
                reportedId,
                /* guests= */ List.of(),
                /* partial= */ true,
                report.continues())
            .from(report.machine())
        : report;
  }

  /**
   * Records a report.
   *
   * @param localId the ID of the local job records
   * @return the part of the report that concerns these records, or null if the report is stale or
   *     comes from another machine with the same session
   */
  Report recordReport(Report report, BooksId localId, ClockReading now) {
    if (isStale(report)) {
      return null;
    }
    Report filteredReport = filterReport(report, localId);
    link(report.host()).recordReport(filteredReport, now.bootMillis());
    return filteredReport;
  }

  private boolean isStale(Report report) {
    HostLink link = hosts.get(report.host().node());
    long knownSession = link == null ? 0 : link.host().session();
    return report.host().session() < knownSession
        || report.host().session() == knownSession
            && (report.seq() <= link.reportSeq()
                || link.hasReported() && link.isFromOtherMachine(report));
  }

  /** True if the report is new and concerns these job records. Does not record the report. */
  boolean isNewReport(Report report, BooksId localId) {
    HostLink link = hosts.get(report.host().node());
    boolean isForeign = report.books() != null && !localId.isKnownAs(report.books());
    return !isStale(report) && !isForeign && (link == null || !link.isFromOtherMachine(report));
  }

  /** Records that the host is alive, before its report is processed. */
  void recordHeartbeat(HostId host, ClockReading now) {
    HostLink link = hosts.get(host.node());
    if (link != null && link.hasReported() && link.host().equals(host)) {
      link.recordHeartbeat(now.bootMillis());
    }
  }

  /** Returns the link to a host, creating it or advancing it to a newer session if needed. */
  HostLink link(HostId host) {
    HostLink link = hosts.computeIfAbsent(host.node(), node -> new HostLink(host));
    if (link.host().session() < host.session()) {
      link.startSession(host);
    }
    return link;
  }

  /**
   * True if the host has restarted since this session. The home's own node need not report that.
   */
  boolean isSuperseded(Books books, HostId host) {
    HostLink link = hosts.get(host.node());
    HostId self = books.openedBy();
    return link != null && link.host().session() > host.session()
        || self.node().equals(host.node()) && self.session() > host.session();
  }

  /** Returns the link to a node, or null if there is none. */
  public HostLink host(NodeName node) {
    return hosts.get(node);
  }

  /** True if the node has reported within the minimum lease duration. */
  boolean hasReportedRecently(NodeName node, BooksLimits limits, ClockReading now) {
    HostLink link = hosts.get(node);
    return link != null
        && link.hasReported()
        && now.bootMillis() - link.receivedMillis() < limits.leaseMillisMin();
  }

  /** Returns when the job records were opened, in boot-time milliseconds. */
  public long openedMillis() {
    return openedMillis;
  }

  /** Returns the leases granted since the job records were opened. */
  public GrantedLeases<TaskKey> leases() {
    return leases;
  }

  /** Returns the leases that are shortened because of a recent checkpoint. */
  public ShortLeases<TaskKey> shortLeases() {
    return shortLeases;
  }

  /** Returns the longest lease that the task's host can hold. */
  long enforcedLeaseMillis(Books books, TaskKey task) {
    return shortLeases.isConfirmed(task)
        ? shortLeases.requested(task).millis()
        : leaseMillis(books.job(task.job()).spec(), books.limits());
  }

  /** Returns the circuit breaker that excludes failing hosts. */
  public HostCircuitBreaker circuitBreaker() {
    return circuitBreaker;
  }

  /** Returns the task exits that are waiting for file delivery. */
  PendingDeliveries deliveries() {
    return deliveries;
  }

  /** Returns the jobs that cannot start because an input is lost. */
  LostInputs lostInputs() {
    return lostInputs;
  }

  /** Returns the lease timing rules. */
  public LeaseRules leaseRules() {
    return leaseRules;
  }

  /** Returns the safety rules in effect. */
  public SafetyRules rules() {
    return rules;
  }

  /**
   * Returns when the task's current attempt counts as lost if its host does not report, in
   * boot-time milliseconds. By then all its leases have expired, and the host has had one lease
   * duration to acknowledge the task.
   */
  long leaseExpiryMillis(Books books, TaskKey task) {
    TaskState taskState = books.taskState(task);
    long leaseMillis = leaseMillis(books.job(task.job()).spec(), books.limits());
    GrantedLeases.Grant grant = leases.latestGrant(task, taskState.incarnation());
    long timeoutMillis = leaseRules.homeWaitMillis(leaseMillis);
    if (grant != null && shortLeases.isConfirmed(task)) {
      // Grants are recorded with the full duration.
      return grant.untilMillis()
          - timeoutMillis
          + leaseRules.homeWaitMillis(shortLeases.requested(task).millis());
    }
    if (grant == null || grant.placedMillis() == Long.MIN_VALUE) {
      // A lease may have been granted just before the job records were reopened.
      long earliestExpiry =
          rules.homeWaitsAfterRestart() ? openedMillis + timeoutMillis : openedMillis;
      return grant == null ? earliestExpiry : Math.max(earliestExpiry, grant.untilMillis());
    }
    return Math.max(
        grant.placedMillis()
            + leaseRules.homeWaitMillis(limitIfUnconfirmed(books, task, leaseMillis)),
        grant.untilMillis());
  }

  /**
   * True if the attempt may be given up early, because its host has never listed it. That excludes
   * jobs that would be killed or end as lost, and migrations through a stored image, whose progress
   * may exist only there. The source of a direct migration completes its image instead.
   */
  boolean isUnconfirmed(Books books, TaskKey task) {
    TaskState taskState = books.taskState(task);
    JobSpec spec = books.job(task.job()).spec();
    GrantedLeases.Grant grant = leases.latestGrant(task, taskState.incarnation());
    HostLink link = hosts.get(taskState.host().node());
    return spec.survivesLeaseExpiry()
        && spec.restartsWhenLost()
        && (!taskState.arrivedByMigration() || Image.isPartial(taskState.image()))
        && grant != null
        && grant.placedMillis() != Long.MIN_VALUE
        && !hasRun(task, taskState.incarnation())
        && (link == null || link.guest(books.processOf(task), taskState.incarnation()) == null);
  }

  /** Limits a lease duration to that of an unconfirmed attempt, if this is one. */
  long limitIfUnconfirmed(Books books, TaskKey task, long leaseMillis) {
    return isUnconfirmed(books, task)
        ? Math.min(leaseMillis, leaseRules.startLeaseMillis())
        : leaseMillis;
  }

  /**
   * True if the host is reporting but has not acknowledged the task for more than a lease duration.
   * The home then stops granting leases, so that the task can be placed elsewhere when the last one
   * expires.
   */
  boolean isUnacknowledged(Books books, TaskKey task, ClockReading now) {
    TaskState taskState = books.taskState(task);
    HostLink link = hosts.get(taskState.host().node());
    boolean isMissingOnHost =
        link != null
            && taskState.host().equals(link.host())
            && link.isMissing(books.processOf(task), taskState.incarnation());
    long leaseMillis =
        isMissingOnHost ? limitIfUnconfirmed(books, task, leaseMillis(books, task)) : 0;
    if (leaseMillis == 0 || mayBeExtended(task, taskState)) {
      return false;
    }
    GrantedLeases.Grant grant = leases.latestGrant(task, taskState.incarnation());
    long placedMillis = grant == null ? openedMillis : Math.max(openedMillis, grant.placedMillis());
    long timeoutMillis =
        leaseRules.homeWaitMillis(leaseMillis) + books.limits().reportTimeoutMillis();
    return now.bootMillis() >= placedMillis + timeoutMillis;
  }

  /** True if the task is unacknowledged and its last lease has expired. */
  boolean isPlacementExpired(Books books, TaskKey task, ClockReading now) {
    return isUnacknowledged(books, task, now) && now.bootMillis() >= leaseExpiryMillis(books, task);
  }

  /**
   * Returns the task's lease duration. Tasks on the home's own node die with it and need no lease
   * (0), unless another node can take over the job records.
   */
  long leaseMillis(Books books, TaskKey task) {
    boolean isLocal = books.taskState(task).host().node().equals(books.openedBy().node());
    if (isLocal && !leaseRules.requiresLocalLeases() || !rules.enforcesLeases()) {
      return 0;
    }
    return leaseMillis(books.job(task.job()).spec(), books.limits());
  }

  /**
   * Returns the time until which a job restored from a backup may still be running on an unknown
   * host, in boot-time milliseconds. For other jobs the time lies in the past.
   */
  long backupRecoveryDeadline(Books books, Job job) {
    return books.backupRecovery().contains(job.number())
        ? openedMillis + leaseRules.homeWaitMillis(leaseMillis(job.spec(), books.limits()))
        : Long.MIN_VALUE;
  }

  /** True while an attempt that a restored backup does not record may still be running. */
  boolean awaitsBackupRecovery(Books books, Job job, ClockReading now) {
    return backupRecoveryDeadline(books, job) > now.bootMillis()
        || isRestoredAndExtensible(books, job)
            && (!isStartupGraceOver(now) || !unconfirmedHosts(books, job).isEmpty());
  }

  /** Returns the nodes that may still be extending a lease of a restored job. */
  List<NodeName> unconfirmedHosts(Books books, Job job) {
    if (!isRestoredAndExtensible(books, job)) {
      return List.of();
    }
    long waitMillis = leaseRules.homeWaitMillis(job.spec().leaseMillis());
    return peers.peers().values().stream()
        .filter(peer -> peer.support() != PeerTable.Support.NO)
        .map(PeerTable.Peer::name)
        .filter(node -> !evidence.hasStoppedExtending(node, waitMillis))
        .toList();
  }

  private static boolean isRestoredAndExtensible(Books books, Job job) {
    return books.backupRecovery().contains(job.number())
        && job.spec().onExpiry() == ExpiryAction.EXTEND;
  }

  /** Returns a job's lease duration in milliseconds. */
  public static long leaseMillis(JobSpec spec, BooksLimits limits) {
    return spec.leaseMillis() > 0 ? spec.leaseMillis() : limits.leaseMillisDefault();
  }

  /** True if a host has reported that this attempt started. */
  public boolean hasRun(TaskKey task, int incarnation) {
    return startedIncarnations.getOrDefault(task, 0) >= incarnation;
  }

  void recordStarted(TaskKey task, int incarnation) {
    startedIncarnations.merge(task, incarnation, Math::max);
  }

  /** Returns the unexpired refusals that apply to a job, by node. */
  public Map<NodeName, Refusal> refusals(Job job, ClockReading now) {
    Map<NodeName, Refusal> jobRefusals = refusals.getOrDefault(job.number(), Map.of());
    Map<NodeName, Refusal> userRefusals = refusalsByUser.getOrDefault(job.spec().user(), Map.of());
    if (jobRefusals.isEmpty() && userRefusals.isEmpty()) {
      return Map.of();
    }
    Map<NodeName, Refusal> result = new TreeMap<>(jobRefusals);
    result.putAll(userRefusals);
    result.values().removeIf(refusal -> refusal.untilMillis() <= now.bootMillis());
    return result;
  }

  void recordRefusal(long job, NodeName node, Refusal refusal) {
    refusals.computeIfAbsent(job, key -> new TreeMap<>()).put(node, refusal);
  }

  void recordUserRefusal(String user, NodeName node, Refusal refusal) {
    refusalsByUser.computeIfAbsent(user, key -> new TreeMap<>()).put(node, refusal);
  }

  /** Returns the number of consecutive failures to fetch the task's image. */
  public int fetchFailures(TaskKey task) {
    Fetch fetch = fetches.get(task);
    return fetch == null ? 0 : fetch.failures();
  }

  /**
   * Returns the hosts that failed to fetch the task's image or inputs, with one entry per counted
   * failure. A single host never reaches the limit, because the problem may be local to that host.
   */
  public List<NodeName> hostsMissingImage(TaskKey task) {
    ImageRefusals imageRefusals = imageRefusalsByTask.get(task);
    return imageRefusals == null ? List.of() : imageRefusals.hosts();
  }

  void recordMissingImage(TaskKey task, Image resumeImage, NodeName host) {
    Blob image = resumeImage == null ? null : resumeImage.blob();
    ImageRefusals previous = imageRefusalsByTask.get(task);
    boolean isSameImage = previous != null && Objects.equals(previous.image(), image);
    List<NodeName> hosts = new ArrayList<>(isSameImage ? previous.hosts() : List.of());
    boolean isSingleHost = hosts.stream().allMatch(host::equals);
    if (hosts.size() < (isSingleHost ? IMAGE_REFUSALS_MAX - 1 : IMAGE_REFUSALS_MAX)) {
      hosts.add(host);
    }
    imageRefusalsByTask.put(task, new ImageRefusals(image, List.copyOf(hosts)));
  }

  /** Counts a failed restore, and returns the counts for this image. */
  RestoreFailures recordRestoreFailure(TaskKey task, Blob image, NodeName host) {
    return restoreFailures.compute(
        task, (key, previous) -> RestoreFailures.add(previous, image, host));
  }

  /** Returns the task's restore failures, or null if there are none. */
  RestoreFailures restoreFailures(TaskKey task) {
    return restoreFailures.get(task);
  }

  /** Clears the hosts' failures to fetch an image, after the home's copy has proved corrupt. */
  void onImageLost(TaskKey task, Blob image) {
    ImageRefusals imageRefusals = imageRefusalsByTask.get(task);
    if (imageRefusals == null || !image.equals(imageRefusals.image())) {
      return;
    }
    imageRefusalsByTask.remove(task);
    circuitBreaker.clearFailures(task::equals);
    Map<NodeName, Refusal> jobRefusals = refusals.getOrDefault(task.job(), new TreeMap<>());
    imageRefusals.hosts().stream()
        .filter(host -> jobRefusals.containsKey(host))
        .filter(host -> jobRefusals.get(host).code() == RefusalCode.NO_IMAGE)
        .forEach(jobRefusals::remove);
  }

  /**
   * Records that a job's input is corrupt at the home, and clears the hosts' failures to fetch it.
   */
  void onInputLost(long job, Reason reason) {
    lostInputs.add(job, reason);
    circuitBreaker.clearFailures(task -> task.job() == job);
    refusals
        .getOrDefault(job, new TreeMap<>())
        .values()
        .removeIf(refusal -> refusal.code() == RefusalCode.NO_IMAGE);
  }

  Fetch fetchState(TaskKey task) {
    return fetches.get(task);
  }

  void putFetch(TaskKey task, Fetch fetch) {
    fetches.put(task, fetch);
  }

  DependencyQueries dependencyQueries() {
    return dependencyQueries;
  }

  void recordDequeued(TaskKey task, ClockReading now) {
    dequeuedMillis.put(task, now.bootMillis());
  }

  /**
   * Returns the time since a task was placed. Falls back to the wall clock, which may have been set
   * since, only for a task that was placed before the home restarted.
   */
  long runMillis(TaskKey task, TaskState taskState, ClockReading now) {
    Long startMillis = dequeuedMillis.get(task);
    return startMillis == null
        ? Math.max(0, now.epochMillis() - taskState.sinceMillis())
        : now.bootMillis() - startMillis;
  }

  /** Returns the signals and checkpoint requests in transit. */
  public PendingOrders pendingOrders() {
    return pendingOrders;
  }

  /** Drops the leases and orders of an attempt that has left its host. */
  void onTaskLeftHost(TaskKey task) {
    leases.remove(task);
    shortLeases.withdraw(task);
    if (rules.enforces(ProtocolRule.SIGNALS_FOLLOW_TASK)) {
      pendingOrders.carryOver(task);
    } else {
      pendingOrders.remove(task);
    }
  }

  /** Drops all state of a finished task. */
  void onTaskFinished(TaskKey task) {
    onTaskLeftHost(task);
    pendingOrders.remove(task);
    fetches.remove(task);
    startedIncarnations.remove(task);
    dequeuedMillis.remove(task);
    imageRefusalsByTask.remove(task);
    restoreFailures.remove(task);
    deliveries.remove(task);
  }

  /** Drops all state of a finished job. */
  void onJobFinished(long job) {
    refusals.remove(job);
    lostInputs.remove(job);
    peakBytesByJob.remove(job);
  }

  /** Records the memory usage of one of the job's tasks. */
  void recordMemoryUsage(long job, long bytes) {
    if (bytes >= PEAK_BYTES_MIN) {
      peakBytesByJob.merge(job, bytes, Math::max);
    }
  }

  /** Returns the peak memory usage of any process of the job, or 0 if it is small or unknown. */
  public long peakBytes(long job) {
    return peakBytesByJob.getOrDefault(job, 0L);
  }

  /**
   * Job records in a shared database may be taken over by an older node, which ignores witnesses.
   */
  Witnesses witnessesFor(JobSpec spec, NodeName host) {
    boolean isExtensible =
        spec.onExpiry() == ExpiryAction.EXTEND
            && spec.leaseMillis() > 0
            && !leaseRules().requiresLocalLeases();
    return isExtensible ? peers().witnessesFor(host) : null;
  }
}
