package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.GrantedLeases;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Orders.Order;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.RefusalCode;
import dev.mosey.protocol.wire.UserLoad;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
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
  private static final long LARGE_BYTES = 256 << 20;

  /**
   * The number of {@code NO_IMAGE} refusals after which an image is abandoned even though the
   * home's copy is intact.
   */
  static final int NO_IMAGE_MAX = 3;

  /** The time that hosts may need to discover this home and report after it joins the cluster. */
  private static final long FIRST_REPORTS_MILLIS = 3_000;

  private final long openedMillis;
  private final LeaseRules leaseRules;
  private final SafetyRules rules;
  private final Map<NodeName, HostLink> hosts = new TreeMap<>();
  private final GrantedLeases<TaskKey> leases;
  private final Map<TaskKey, Integer> ran = new HashMap<>();

  /** Peak memory usage by job number. Measured again after a restart. */
  private final Map<Long, Long> peaks = new HashMap<>();

  private final Map<TaskKey, Lack> lacks = new HashMap<>();
  private final Map<TaskKey, RestoreFailures> restoreFailures = new HashMap<>();
  private final Map<TaskKey, Fetch> fetches = new HashMap<>();
  private final Map<Long, Map<NodeName, Refusal>> refusals = new HashMap<>();

  /**
   * Refusals from hosts that cannot run a user's tasks, by user. One refusal applies to all jobs of
   * that user.
   */
  private final Map<String, Map<NodeName, Refusal>> lackedUsers = new HashMap<>();

  private final Map<JobId, BooksCommand.DependencyEnded> news = new HashMap<>();
  private final Set<JobId> asked = new HashSet<>();
  private final List<Wish> wishes = new ArrayList<>();
  private final PendingDeliveries deliveries;
  private final LostInputs lostInputs;
  private final HostCircuitBreaker trust;
  private Map<String, UserLoad> elsewhere = Map.of();
  private long joinedMillis = Long.MIN_VALUE;

  /**
   * Records that a host lacks something that a job needs.
   *
   * @param code the kind of refusal
   * @param why the host's explanation
   * @param untilMillis when the host may be tried again, in boot-time milliseconds
   */
  public record Refusal(RefusalCode code, String why, long untilMillis) {}

  /** The state of an image transfer to this home. */
  record Fetch(int incarnation, Image image, int failures, boolean underWay) {}

  /**
   * The hosts that failed to fetch an image, or the job's inputs if {@code image} is null. See
   * {@link #noImage}.
   */
  private record Lack(Blob image, List<NodeName> hosts) {}

  /** An order that is resent until {@code untilMillis}. */
  record Wish(TaskKey task, Order order, long untilMillis) {}

  /** Creates the initial state, with no reports and no leases. */
  public HomeLinks(
      LeaseRules leaseRules,
      SafetyRules rules,
      HostCircuitBreaker.Rules trust,
      ClockReading opened) {
    this(
        leaseRules,
        rules,
        opened.bootMillis(),
        new GrantedLeases<>(),
        new HostCircuitBreaker(trust),
        new PendingDeliveries(),
        new LostInputs());
  }

  private HomeLinks(
      LeaseRules leaseRules,
      SafetyRules rules,
      long openedMillis,
      GrantedLeases<TaskKey> leases,
      HostCircuitBreaker trust,
      PendingDeliveries deliveries,
      LostInputs lostInputs) {
    this.trust = trust;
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
            trust.copy(),
            deliveries.copy(),
            lostInputs.copy());
    hosts.forEach((node, link) -> copy.hosts.put(node, link.copy()));
    copy.ran.putAll(ran);
    copy.peaks.putAll(peaks);
    copy.lacks.putAll(lacks);
    copy.restoreFailures.putAll(restoreFailures);
    copy.fetches.putAll(fetches);
    refusals.forEach((job, byNode) -> copy.refusals.put(job, new TreeMap<>(byNode)));
    lackedUsers.forEach((user, byNode) -> copy.lackedUsers.put(user, new TreeMap<>(byNode)));
    copy.news.putAll(news);
    copy.asked.addAll(asked);
    copy.wishes.addAll(wishes);
    copy.elsewhere = elsewhere;
    copy.joinedMillis = joinedMillis;
    return copy;
  }

  /** Sets each user's load and demand at all other homes, as last reported by them. */
  public void usersElsewhere(Map<String, UserLoad> users) {
    elsewhere = Map.copyOf(users);
  }

  /**
   * Sets when this daemon joined a cluster, in boot-time milliseconds. {@code Long.MAX_VALUE} means
   * that it has not joined yet.
   */
  public void joined(long bootMillis) {
    joinedMillis = bootMillis;
  }

  /** True once every host has had enough time to send its first report. */
  boolean couldHaveHeard(ClockReading now) {
    return now.bootMillis() - FIRST_REPORTS_MILLIS >= joinedMillis;
  }

  UserLoad elsewhere(String user) {
    return elsewhere.getOrDefault(user, UserLoad.NONE);
  }

  /**
   * Removes the guests from a report if the host is bound to different job records with this home's
   * name. Such a host ignores this home's orders, and its job numbers refer to other jobs.
   */
  private Report ofTheseBooks(Report report, BooksId own) {
    BooksId obeyed = report.books();
    NodeName node = report.host().node();
    boolean others = obeyed != null && !own.isKnownAs(obeyed);
    // Once the other records have been forgotten, the host accepts the next orders.
    trust.obeysOthers(node, others && !obeyed.isForgotten() ? own.home() : null);
    return others
        ? new Report(report.host(), report.seq(), obeyed, List.of(), true, report.continues())
            .from(report.machine())
        : report;
  }

  /**
   * Records a report.
   *
   * @param own the ID of the local job records
   * @return the part of the report that concerns these records, or null if the report is stale or
   *     comes from another machine with the same session
   */
  Report heard(Report report, BooksId own, ClockReading now) {
    if (isStale(report)) {
      return null;
    }
    Report said = ofTheseBooks(report, own);
    link(report.host()).heard(said, now.bootMillis());
    return said;
  }

  private boolean isStale(Report report) {
    HostLink link = hosts.get(report.host().node());
    long known = link == null ? 0 : link.host().session();
    return report.host().session() < known
        || report.host().session() == known
            && (report.seq() <= link.reportSeq() || link.isHeard() && link.isFromAnother(report));
  }

  /** True if the report is new and concerns these job records. Does not record the report. */
  boolean isNews(Report report, BooksId own) {
    HostLink link = hosts.get(report.host().node());
    boolean others = report.books() != null && !own.isKnownAs(report.books());
    return !isStale(report) && !others && (link == null || !link.isFromAnother(report));
  }

  /** Records that the host is alive, before its report is processed. */
  void spoke(HostId host, ClockReading now) {
    HostLink link = hosts.get(host.node());
    if (link != null && link.isHeard() && link.host().equals(host)) {
      link.spoke(now.bootMillis());
    }
  }

  /** Returns the link to a host, creating it or advancing it to a newer session if needed. */
  HostLink link(HostId host) {
    HostLink link = hosts.computeIfAbsent(host.node(), node -> new HostLink(host));
    if (link.host().session() < host.session()) {
      link.session(host);
    }
    return link;
  }

  /** Returns the link to a node, or null if there is none. */
  public HostLink host(NodeName node) {
    return hosts.get(node);
  }

  /** True if the node has reported within the minimum lease duration. */
  boolean speaks(NodeName node, BooksLimits limits, ClockReading now) {
    HostLink link = hosts.get(node);
    return link != null
        && link.isHeard()
        && now.bootMillis() - link.receivedMillis() < limits.leaseMillisMin();
  }

  /** Returns the links to all known hosts, ordered by name. */
  public Collection<HostLink> hosts() {
    return Collections.unmodifiableCollection(hosts.values());
  }

  /** Returns when the job records were opened, in boot-time milliseconds. */
  public long openedMillis() {
    return openedMillis;
  }

  /** Returns the leases granted since the job records were opened. */
  public GrantedLeases<TaskKey> leases() {
    return leases;
  }

  /** Returns the circuit breaker that excludes failing hosts. */
  public HostCircuitBreaker trust() {
    return trust;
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
  public long lapsesAt(TaskKey task, TaskState element, long leaseMillis) {
    GrantedLeases.Grant grant = leases.of(task, element.incarnation());
    long patience = leaseRules.homeWaits(leaseMillis);
    if (grant == null || grant.placedMillis() == Long.MIN_VALUE) {
      // A lease may have been granted just before the job records were reopened.
      long opened = rules.homeWaitsAfterOpening() ? openedMillis + patience : openedMillis;
      return grant == null ? opened : Math.max(opened, grant.untilMillis());
    }
    return Math.max(grant.placedMillis() + patience, grant.untilMillis());
  }

  /**
   * True if the host is reporting but has not acknowledged the task for more than a lease duration.
   * The home then stops granting leases, so that the task can be placed elsewhere when the last one
   * expires.
   */
  boolean isNotTaken(Books books, TaskKey task, ClockReading now) {
    TaskState element = books.elementOf(task);
    HostLink link = hosts.get(element.host().node());
    boolean lacked =
        link != null
            && element.host().equals(link.host())
            && link.lacks(books.processOf(task), element.incarnation());
    long lease = lacked ? leaseOf(books, task) : 0;
    if (lease == 0) {
      return false;
    }
    GrantedLeases.Grant grant = leases.of(task, element.incarnation());
    long placed = grant == null ? openedMillis : Math.max(openedMillis, grant.placedMillis());
    long patience = leaseRules.homeWaits(lease) + books.limits().silentMillis();
    return now.bootMillis() >= placed + patience;
  }

  /** True if the task is unacknowledged and its last lease has expired. */
  boolean isGivenUp(Books books, TaskKey task, ClockReading now) {
    return isNotTaken(books, task, now)
        && now.bootMillis() >= lapsesAt(task, books.elementOf(task), leaseOf(books, task));
  }

  /**
   * Returns the task's lease duration. Tasks on the home's own node die with it and need no lease
   * (0), unless another node can take over the job records.
   */
  long leaseOf(Books books, TaskKey task) {
    boolean own = books.elementOf(task).host().node().equals(books.openedBy().node());
    if (own && !leaseRules.ownToo() || !rules.leases()) {
      return 0;
    }
    return leaseOf(books.job(task.job()).spec(), books.limits());
  }

  /**
   * Returns the time until which a job restored from a backup may still be running on an unknown
   * host, in boot-time milliseconds. For other jobs the time lies in the past.
   */
  long settlesAt(Books books, Job job) {
    return books.fromBackup().has(job.number())
        ? openedMillis + leaseRules.homeWaits(leaseOf(job.spec(), books.limits()))
        : Long.MIN_VALUE;
  }

  /** Returns a job's lease duration in milliseconds. */
  public static long leaseOf(JobSpec spec, BooksLimits limits) {
    return spec.leaseMillis() > 0 ? spec.leaseMillis() : limits.leaseMillisDefault();
  }

  /** True if a host has reported that this attempt started. */
  public boolean hasRun(TaskKey task, int incarnation) {
    return ran.getOrDefault(task, 0) >= incarnation;
  }

  void ran(TaskKey task, int incarnation) {
    ran.merge(task, incarnation, Math::max);
  }

  /** Returns the unexpired refusals that apply to a job, by node. */
  public Map<NodeName, Refusal> refusals(Job job, ClockReading now) {
    Map<NodeName, Refusal> known = refusals.getOrDefault(job.number(), Map.of());
    Map<NodeName, Refusal> ofUser = lackedUsers.getOrDefault(job.spec().user(), Map.of());
    if (known.isEmpty() && ofUser.isEmpty()) {
      return Map.of();
    }
    Map<NodeName, Refusal> result = new TreeMap<>(known);
    result.putAll(ofUser);
    result.values().removeIf(refusal -> refusal.untilMillis() <= now.bootMillis());
    return result;
  }

  void refused(long job, NodeName node, Refusal refusal) {
    refusals.computeIfAbsent(job, j -> new TreeMap<>()).put(node, refusal);
  }

  void lacksUser(String user, NodeName node, Refusal refusal) {
    lackedUsers.computeIfAbsent(user, u -> new TreeMap<>()).put(node, refusal);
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
  public List<NodeName> noImage(TaskKey task) {
    Lack lack = lacks.get(task);
    return lack == null ? List.of() : lack.hosts();
  }

  void lackedImage(TaskKey task, Image from, NodeName host) {
    Blob image = from == null ? null : from.blob();
    Lack last = lacks.get(task);
    boolean same = last != null && Objects.equals(last.image(), image);
    List<NodeName> hosts = new ArrayList<>(same ? last.hosts() : List.of());
    boolean alone = hosts.stream().allMatch(host::equals);
    if (hosts.size() < (alone ? NO_IMAGE_MAX - 1 : NO_IMAGE_MAX)) {
      hosts.add(host);
    }
    lacks.put(task, new Lack(image, List.copyOf(hosts)));
  }

  /** Counts a failed restore, and returns the counts for this image. */
  RestoreFailures restoreFailed(TaskKey task, Blob image, NodeName host) {
    return restoreFailures.compute(task, (key, before) -> RestoreFailures.add(before, image, host));
  }

  /** Returns null if no restore of the task has failed. */
  RestoreFailures restoreFailures(TaskKey task) {
    return restoreFailures.get(task);
  }

  /** Clears the hosts' failures to fetch an image, after the home's copy has proved corrupt. */
  void lostImage(TaskKey task, Blob image) {
    Lack lack = lacks.get(task);
    if (lack == null || !image.equals(lack.image())) {
      return;
    }
    lacks.remove(task);
    trust.forgive(task::equals);
    Map<NodeName, Refusal> ofJob = refusals.getOrDefault(task.job(), new TreeMap<>());
    lack.hosts().stream()
        .filter(host -> ofJob.containsKey(host))
        .filter(host -> ofJob.get(host).code() == RefusalCode.NO_IMAGE)
        .forEach(ofJob::remove);
  }

  /**
   * Records that a job's input is corrupt at the home, and clears the hosts' failures to fetch it.
   */
  void lostInput(long job, Reason why) {
    lostInputs.lost(job, why);
    trust.forgive(task -> task.job() == job);
    refusals
        .getOrDefault(job, new TreeMap<>())
        .values()
        .removeIf(refusal -> refusal.code() == RefusalCode.NO_IMAGE);
  }

  Fetch fetch(TaskKey task) {
    return fetches.get(task);
  }

  void fetch(TaskKey task, Fetch fetch) {
    fetches.put(task, fetch);
  }

  /** Returns the queried outcome of a dependency, or null. */
  BooksCommand.DependencyEnded news(JobId job) {
    return news.get(job);
  }

  void news(BooksCommand.DependencyEnded what) {
    news.put(what.job(), what);
  }

  /** Marks a dependency as queried. Returns false if it was already marked. */
  boolean ask(JobId job) {
    return asked.add(job);
  }

  void wish(Wish wish) {
    wishes.add(wish);
  }

  /** Returns the pending orders for a task, and drops all expired ones. */
  List<Wish> wishes(ProcessId id, ClockReading now) {
    if (wishes.isEmpty()) {
      return List.of();
    }
    wishes.removeIf(wish -> wish.untilMillis() <= now.bootMillis());
    return wishes.stream().filter(wish -> wish.order().id().equals(id)).toList();
  }

  /** Drops the leases and pending orders of a task that has left its host. */
  void left(TaskKey task) {
    leases.forget(task);
    if (!wishes.isEmpty()) {
      wishes.removeIf(wish -> wish.task().equals(task));
    }
  }

  /** Drops all state of a finished task. */
  void ended(TaskKey task) {
    left(task);
    fetches.remove(task);
    ran.remove(task);
    lacks.remove(task);
    restoreFailures.remove(task);
    deliveries.ended(task);
  }

  /** Drops all state of a finished job. */
  void endedJob(long job) {
    refusals.remove(job);
    lostInputs.forget(job);
    peaks.remove(job);
  }

  /** Records the memory usage of one of the job's tasks. */
  void used(long job, long bytes) {
    if (bytes >= LARGE_BYTES) {
      peaks.merge(job, bytes, Math::max);
    }
  }

  /** Returns the peak memory usage of any process of the job, or 0 if it is small or unknown. */
  public long peakBytes(long job) {
    return peaks.getOrDefault(job, 0L);
  }
}
