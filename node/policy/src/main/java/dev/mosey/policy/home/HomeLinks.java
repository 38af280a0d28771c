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
 * What a home has heard of hosts, and granted them, since its opening. Nothing of it is journalled:
 * the next reports bring it back, and leases of an earlier opening are waited for.
 */
public final class HomeLinks {
  /** Of less memory no machine runs short. */
  private static final long LARGE_BYTES = 256 << 20;

  /** So many refusals give up an image that is kept at home, and sound there. */
  static final int NO_IMAGE_MAX = 3;

  /**
   * Once its node is a member, so long it may take until every host has found that and reported.
   */
  private static final long FIRST_REPORTS_MILLIS = 3_000;

  private final long openedMillis;
  private final LeaseRules leaseRules;
  private final SafetyRules rules;
  private final Map<NodeName, HostLink> hosts = new TreeMap<>();
  private final GrantedLeases<TaskKey> leases;
  private final Map<TaskKey, Integer> ran = new HashMap<>();

  /** By job; what is not known after a restart is learnt anew. */
  private final Map<Long, Long> peaks = new HashMap<>();

  private final Map<TaskKey, Lack> lacks = new HashMap<>();
  private final Map<TaskKey, RestoreFailures> restoreFailures = new HashMap<>();
  private final Map<TaskKey, Fetch> fetches = new HashMap<>();
  private final Map<Long, Map<NodeName, Refusal>> refusals = new HashMap<>();

  /** The same of hosts that run nothing of a user: one refusal counts for all of the jobs. */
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
   * A host's word that it lacks what a job needs.
   *
   * @param code which
   * @param why in its words
   * @param untilMillis when it is tried again, boot-time milliseconds
   */
  public record Refusal(RefusalCode code, String why, long untilMillis) {}

  /** An image on its way here. */
  record Fetch(int incarnation, Image image, int failures, boolean underWay) {}

  /** By whom one image, or null for what its job names, could not be had: see {@link #noImage}. */
  private record Lack(Blob image, List<NodeName> hosts) {}

  /** An order that is repeated for a while. */
  record Wish(TaskKey task, Order order, long untilMillis) {}

  /** Nothing heard and nothing granted. */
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

  /** An independent copy. */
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

  /** What users have and want at all other homes, as far as those have told. */
  public void usersElsewhere(Map<String, UserLoad> users) {
    elsewhere = Map.copyOf(users);
  }

  /** When this daemon came into a cluster, boot-time milliseconds; the largest long: not yet. */
  public void joined(long bootMillis) {
    joinedMillis = bootMillis;
  }

  /** Whether a host that has something to say could have said it by now. */
  boolean couldHaveHeard(ClockReading now) {
    return now.bootMillis() - FIRST_REPORTS_MILLIS >= joinedMillis;
  }

  UserLoad elsewhere(String user) {
    return elsewhere.getOrDefault(user, UserLoad.NONE);
  }

  /**
   * What a report says to these books. A host that obeys others under this home's name takes
   * nothing from here, and what it runs is theirs, whatever its number.
   */
  private Report ofTheseBooks(Report report, BooksId own) {
    BooksId obeyed = report.books();
    NodeName node = report.host().node();
    boolean others = obeyed != null && !own.isKnownAs(obeyed);
    // Once those are forgotten, the next orders are obeyed.
    trust.obeysOthers(node, others && !obeyed.isForgotten() ? own.home() : null);
    return others
        ? new Report(report.host(), report.seq(), obeyed, List.of(), true, report.continues())
            .from(report.machine())
        : report;
  }

  /**
   * Notes a report.
   *
   * @param own identity of these books
   * @return what it says to them; null when it is not newer than what was read, or from another
   *     machine in the same session, and must be ignored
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

  /** Whether it says anything new to these books; it is not noted. */
  boolean isNews(Report report, BooksId own) {
    HostLink link = hosts.get(report.host().node());
    boolean others = report.books() != null && !own.isKnownAs(report.books());
    return !isStale(report) && !others && (link == null || !link.isFromAnother(report));
  }

  /** The host lives; what it said is yet to be read. */
  void spoke(HostId host, ClockReading now) {
    HostLink link = hosts.get(host.node());
    if (link != null && link.isHeard() && link.host().equals(host)) {
      link.spoke(now.bootMillis());
    }
  }

  /** The link to this node, brought to this session when it is newer. */
  HostLink link(HostId host) {
    HostLink link = hosts.computeIfAbsent(host.node(), node -> new HostLink(host));
    if (link.host().session() < host.session()) {
      link.session(host);
    }
    return link;
  }

  /** What is known of a node, or null. */
  public HostLink host(NodeName node) {
    return hosts.get(node);
  }

  /** Whether a node spoke within the shortest lease: it is asked, not given up. */
  boolean speaks(NodeName node, BooksLimits limits, ClockReading now) {
    HostLink link = hosts.get(node);
    return link != null
        && link.isHeard()
        && now.bootMillis() - link.receivedMillis() < limits.leaseMillisMin();
  }

  /** Every node of which something is known, by name. */
  public Collection<HostLink> hosts() {
    return Collections.unmodifiableCollection(hosts.values());
  }

  /** When these books were opened, boot-time milliseconds. */
  public long openedMillis() {
    return openedMillis;
  }

  /** The leases that were granted since the opening. */
  public GrantedLeases<TaskKey> leases() {
    return leases;
  }

  /** On which hosts everything fails. */
  public HostCircuitBreaker trust() {
    return trust;
  }

  /** Which ends wait for what their tasks leave. */
  PendingDeliveries deliveries() {
    return deliveries;
  }

  /** Which jobs can begin nowhere. */
  LostInputs lostInputs() {
    return lostInputs;
  }

  /** How long leases are waited for. */
  public LeaseRules leaseRules() {
    return leaseRules;
  }

  /** Which rules are in force. */
  public SafetyRules rules() {
    return rules;
  }

  /**
   * When the task's present incarnation is given up if its host is not heard: every lease of it has
   * lapsed for certain, and its host had a lease's time to say that it has it. Boot-time
   * milliseconds.
   */
  public long lapsesAt(TaskKey task, TaskState element, long leaseMillis) {
    GrantedLeases.Grant grant = leases.of(task, element.incarnation());
    long patience = leaseRules.homeWaits(leaseMillis);
    if (grant == null || grant.placedMillis() == Long.MIN_VALUE) {
      // An earlier opening may have granted as late as its end.
      long opened = rules.homeWaitsAfterOpening() ? openedMillis + patience : openedMillis;
      return grant == null ? opened : Math.max(opened, grant.untilMillis());
    }
    return Math.max(grant.placedMillis() + patience, grant.untilMillis());
  }

  /**
   * Whether a host that speaks does not take what it was given: it has had a lease's time and more,
   * and holds nothing of it. From then on it is granted nothing, so that the task can go elsewhere
   * when the last lease has lapsed.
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

  /** Whether it is to be given up for that: no lease of it is left. */
  boolean isGivenUp(Books books, TaskKey task, ClockReading now) {
    return isNotTaken(books, task, now)
        && now.bootMillis() >= lapsesAt(task, books.elementOf(task), leaseOf(books, task));
  }

  /** 0 for guests of this home's own node, which die with it, unless its books may go elsewhere. */
  long leaseOf(Books books, TaskKey task) {
    boolean own = books.elementOf(task).host().node().equals(books.openedBy().node());
    if (own && !leaseRules.ownToo() || !rules.leases()) {
      return 0;
    }
    return leaseOf(books.job(task.job()).spec(), books.limits());
  }

  /**
   * Before this a job that was in a backup may run where the lost books sent it, whatever the
   * backup says: boot-time milliseconds; the past for every other job.
   */
  long settlesAt(Books books, Job job) {
    return books.fromBackup().has(job.number())
        ? openedMillis + leaseRules.homeWaits(leaseOf(job.spec(), books.limits()))
        : Long.MIN_VALUE;
  }

  /** Length of a job's lease. */
  public static long leaseOf(JobSpec spec, BooksLimits limits) {
    return spec.leaseMillis() > 0 ? spec.leaseMillis() : limits.leaseMillisDefault();
  }

  /** Whether a host has said of this incarnation that it ran. */
  public boolean hasRun(TaskKey task, int incarnation) {
    return ran.getOrDefault(task, 0) >= incarnation;
  }

  void ran(TaskKey task, int incarnation) {
    ran.merge(task, incarnation, Math::max);
  }

  /** Which nodes have said that they lack what the job needs; expired words are left out. */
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

  /** How often an image of the task could not be brought here, since the last success. */
  public int fetchFailures(TaskKey task) {
    Fetch fetch = fetches.get(task);
    return fetch == null ? 0 : fetch.failures();
  }

  /**
   * Which hosts said that they could not get what the task was to begin with, one for each time
   * that counts. One host alone never gives an image up: the trouble may be its own.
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

  /** These bytes are damaged at home: no host is to blame for having failed to get them. */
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

  /** What the job names is damaged at home: no host is to blame for having failed to get it. */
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

  /** What became of a job on which others hang, or null. */
  BooksCommand.DependencyEnded news(JobId job) {
    return news.get(job);
  }

  void news(BooksCommand.DependencyEnded what) {
    news.put(what.job(), what);
  }

  /** Notes that it was asked for; false when it was before. */
  boolean ask(JobId job) {
    return asked.add(job);
  }

  void wish(Wish wish) {
    wishes.add(wish);
  }

  /** The wishes for this process; those whose time is over are dropped. */
  List<Wish> wishes(ProcessId id, ClockReading now) {
    if (wishes.isEmpty()) {
      return List.of();
    }
    wishes.removeIf(wish -> wish.untilMillis() <= now.bootMillis());
    return wishes.stream().filter(wish -> wish.order().id().equals(id)).toList();
  }

  /** The task is not with a host any more: what was granted and wished for it is of no use. */
  void left(TaskKey task) {
    leases.forget(task);
    if (!wishes.isEmpty()) {
      wishes.removeIf(wish -> wish.task().equals(task));
    }
  }

  /** The task is over. */
  void ended(TaskKey task) {
    left(task);
    fetches.remove(task);
    ran.remove(task);
    lacks.remove(task);
    restoreFailures.remove(task);
    deliveries.ended(task);
  }

  /** The job is over. */
  void endedJob(long job) {
    refusals.remove(job);
    lostInputs.forget(job);
    peaks.remove(job);
  }

  /** A task of this job has used so much memory. */
  void used(long job, long bytes) {
    if (bytes >= LARGE_BYTES) {
      peaks.merge(job, bytes, Math::max);
    }
  }

  /** The most memory that a process of a task of this job has used; 0 = little, or not known. */
  public long peakBytes(long job) {
    return peaks.getOrDefault(job, 0L);
  }
}
