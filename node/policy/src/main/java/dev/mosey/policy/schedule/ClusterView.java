package dev.mosey.policy.schedule;

import dev.mosey.policy.balance.InFlightLoad;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.policy.load.SpeedCurve;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The scheduler's view of the cluster: members, their loads, and in-flight tasks. */
public final class ClusterView {
  private static final int IN_FLIGHT_MAX = 20_000;

  /** After this time, either gossip has delivered a newer report or the host is unresponsive. */
  private static final long PROBE_EXPIRY_MILLIS = 10_000;

  private final NodeName self;
  private final InFlightLoad<Object> inFlight;
  private final Function<NodeName, Resources> resourceLookup;
  private Set<NodeName> members = Set.of();
  private Set<NodeName> unreachable = Set.of();
  private @Nullable Supplier<LoadSnapshot> loads;
  private @Nullable Guests guests;
  private Partners partners = Partners.NONE;
  private boolean isolated;
  private boolean admitsLocalJobs;
  private final Map<NodeName, ProbeResult> probeResults = new HashMap<>();

  /** A load report received in response to a probe. */
  private record ProbeResult(LoadReport report, long atMillis) {
    LoadReport reportAt(long nowMillis) {
      return report.aged(Math.max(0, nowMillis - atMillis));
    }

    boolean isAtLeastAsNewAs(LoadReport other) {
      long session = report.host().session();
      long otherSession = other.host().session();
      return session > otherSession || session == otherSession && report.seq() >= other.seq();
    }
  }

  ClusterView(
      NodeName self, PlacementSettings settings, Function<NodeName, Resources> resourceLookup) {
    this.self = self;
    this.resourceLookup = resourceLookup;
    this.inFlight =
        new InFlightLoad<>(
            settings.visibleAfter().toMillis(),
            settings.migrationTimeout().toMillis(),
            IN_FLIGHT_MAX);
  }

  /** Keeps the set of members, because thousands of simulated nodes share one. */
  void setMembers(Set<NodeName> newMembers, Set<NodeName> newUnreachable) {
    members = newMembers;
    unreachable = Set.copyOf(newUnreachable);
  }

  /** Returns the node's labels and named resources. */
  Resources resourcesOf(NodeName node) {
    return resourceLookup.apply(node);
  }

  /**
   * Returns the requirements for restoring a live checkpoint taken on the node, or null if unknown.
   *
   * @param code the instruction sets that the job can use
   */
  public @Nullable MachineCompatibility restoreRequirements(
      NodeName node, JobSpec spec, InstructionUse code) {
    MachineCompatibility compatibility = MachineCompatibility.fromResources(resourcesOf(node));
    return compatibility == null
        ? null
        : compatibility
            .withCode(compatibility.scansCode() ? code : InstructionUse.ALL)
            .withBundledLibraries()
            .forJob(spec);
  }

  /** Sets the source of the load table. The simulator builds a snapshot only when it is read. */
  public void setLoads(Supplier<LoadSnapshot> snapshot) {
    loads = snapshot;
  }

  /** Sets the local guests, which are more current than this node's load report. */
  void setGuests(Guests newGuests) {
    guests = newGuests;
  }

  /** Sets the pool's partner clusters. */
  public void setPartners(Partners newPartners) {
    partners = newPartners;
  }

  /** Returns the pool's partner clusters and their rules. */
  public Partners partners() {
    return partners;
  }

  /**
   * Sets which tasks this node exchanges with others.
   *
   * @param isIsolated true if the local home's tasks run only here and no other tasks are accepted
   * @param admitsLocal true if the node accepts its own home's tasks although it reports itself as
   *     closed
   */
  public void setIsolation(boolean isIsolated, boolean admitsLocal) {
    isolated = isIsolated;
    admitsLocalJobs = admitsLocal;
  }

  /**
   * Returns why the node accepts no guests, or null if it is open or reports no specific reason.
   */
  public @Nullable String closedReason(NodeName node) {
    return loads == null
        ? null
        : Stream.concat(
                Stream.of(loads.get().exportedReport()),
                loads.get().peers().stream().map(peer -> peer.report()))
            .filter(report -> report.host().node().equals(node))
            .findFirst()
            .map(report ->
                NodeNote.REASON.listIn(report.free()).stream()
                    .findFirst()
                    .orElse(Mode.explain(report.mode())))
            .orElse(null);
  }

  /** Returns the facts about a node that need no load report. */
  public NodeProfile profileOf(NodeName node) {
    return new NodeProfile.Member(node, resourcesOf(node));
  }

  /** Returns the checks for a job of the given home. */
  public Eligibility eligibility(NodeName home, JobSpec spec) {
    // A slot's host can make the home run any code as the user.
    return Eligibility.of(spec)
        .withPartnerRules(host ->
            spec.options().isSpread() && !partners.clusterOf(home).equals(partners.clusterOf(host))
                ? host + " belongs to a partner cluster, which gets no slots of mosrun --spread"
                : denialReason(home, host));
  }

  /** True if the home's jobs may run on the host. */
  public boolean isAllowed(NodeName home, NodeName host) {
    return denialReason(home, host) == null;
  }

  /** Returns why the home's jobs must not run on the host, or null if they may. */
  private @Nullable String denialReason(NodeName home, NodeName host) {
    return isolated && home.equals(self) != host.equals(self)
        ? self
            + " is isolated and exchanges no tasks with other nodes; undo this with 'mosctl rejoin'"
        : partners.denialReason(home, host);
  }

  /** Records the load report from a host's response to a probe. */
  void recordProbeResult(LoadReport report, long nowMillis) {
    probeResults.values().removeIf(result -> nowMillis - result.atMillis() > PROBE_EXPIRY_MILLIS);
    probeResults.put(report.host().node(), new ProbeResult(report, nowMillis));
  }

  /** Returns this node's report including later arrivals, or null before the first report. */
  public @Nullable LoadReport localReport(long nowMillis) {
    return loads == null
        ? null
        : withRecentArrivals(loads.get().exportedReport())
            .aged(Math.max(0, nowMillis - loads.get().atMillis()));
  }

  /**
   * Adds the load of tasks that arrived after the report. Readers infer departures from the task
   * count.
   */
  private LoadReport withRecentArrivals(LoadReport localReport) {
    if (guests == null) {
      return localReport;
    }
    int running = guests.usedSlots();
    double addedDemand = Math.max(0, running - localReport.running()) * Loads.DEFAULT_DEMAND;
    double load =
        localReport.load() + Loads.load(addedDemand, localReport.cores(), localReport.speed());
    return localReport.counting(
        load,
        running,
        guests.reportedFree().plus(new Resources(CopyStatus.entriesIn(localReport.free()))));
  }

  /** Returns the fair-share usage and each home's next job. */
  ClusterUsage usage() {
    return loads == null ? ClusterUsage.NONE : loads.get().usage();
  }

  /** True once the first load table has arrived. */
  public boolean hasLoads() {
    return loads != null;
  }

  /** Returns the tasks that this node has sent to others, and that their reports may still lack. */
  public InFlightLoad<Object> inFlight() {
    return inFlight;
  }

  /** True for this node and for reachable members. */
  public boolean isReachable(NodeName name) {
    return name.equals(self) || members.contains(name) && !unreachable.contains(name);
  }

  /** Returns all members, including this node, except those known never to run guests. */
  public Set<NodeName> hosts() {
    Set<NodeName> hosts = new TreeSet<>(members);
    hosts.add(self);
    if (loads != null) {
      if (loads.get().exportedReport().hostsNothing()) {
        hosts.remove(self);
      }
      for (LoadSnapshot.Peer peer : loads.get().peers()) {
        if (peer.report().hostsNothing()) {
          hosts.remove(peer.report().host().node());
        }
      }
    }
    return hosts;
  }

  /** Returns the reports of the other reachable members. */
  public List<LoadReport> peerReports() {
    List<LoadReport> reports = new ArrayList<>();
    if (loads != null) {
      for (LoadSnapshot.Peer peer : loads.get().peers()) {
        if (isReachable(peer.report().host().node())) {
          reports.add(peer.report());
        }
      }
    }
    return reports;
  }

  /** Returns all node states for placement. This node comes first, with its exported load. */
  public Map<NodeName, NodeState> placementStates(long nowMillis) {
    return states(
        loads == null ? null : withRecentArrivals(loads.get().exportedReport()), nowMillis);
  }

  /** Returns all node states for migration. This node comes first, with its internal load. */
  public Map<NodeName, NodeState> migrationStates(long nowMillis) {
    Map<NodeName, NodeState> states =
        states(loads == null ? null : loads.get().internalReport(), nowMillis);
    // An older node would judge the loads differently, and send the tasks back.
    if (!states.values().stream()
        .allMatch(node -> SpeedCurve.isPublishedIn(node.totalResources()))) {
      states.replaceAll(
          (_, node) -> node.withTotalResources(SpeedCurve.flattened(node.totalResources())));
    }
    return states;
  }

  private Map<NodeName, NodeState> states(@Nullable LoadReport localReport, long nowMillis) {
    if (loads == null || localReport == null) {
      return Map.of();
    }
    long elapsedMillis = Math.max(0, nowMillis - loads.get().atMillis());
    List<LoadReport> reports = new ArrayList<>();
    List<Long> knownMillis = new ArrayList<>();
    reports.add((admitsLocalJobs ? localReport.opened() : localReport).aged(elapsedMillis));
    knownMillis.add(Long.MAX_VALUE / 2);
    for (LoadSnapshot.Peer peer : loads.get().peers()) {
      if (isReachable(peer.report().host().node())) {
        ProbeResult probeResult = probeResults.get(peer.report().host().node());
        reports.add(
            probeResult != null && probeResult.isAtLeastAsNewAs(peer.report())
                ? probeResult.reportAt(nowMillis)
                : peer.report().aged(elapsedMillis));
        knownMillis.add(peer.knownMillis() + elapsedMillis);
      }
    }
    Map<NodeName, NodeState> states = new LinkedHashMap<>();
    NodeState.fromReports(reports, knownMillis)
        .forEach(
            state -> states.put(state.name(), state.withTotalResources(resourcesOf(state.name()))));
    states.putAll(inFlight.applyTo(states, nowMillis));
    return states;
  }
}
