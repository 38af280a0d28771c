package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost.Guests;
import dev.mosey.node.load.LoadSnapshot;
import dev.mosey.policy.balance.InFlightLoad;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.partner.Partners;
import dev.mosey.protocol.id.NodeName;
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
import java.util.stream.Collectors;

/** The scheduler's view of the cluster: members, their loads, and in-flight tasks. */
final class ClusterView {
  private static final int UNDERWAY_MAX = 20_000;

  /** After this time, either gossip has delivered a newer report or the host is unresponsive. */
  private static final long HEARD_MILLIS = 10_000;

  private final NodeName self;
  private final InFlightLoad<Object> underway;
  private final Function<NodeName, Resources> has;
  private Set<NodeName> members = Set.of();
  private Set<NodeName> unreachable = Set.of();
  private LoadSnapshot loads;
  private Guests guests;
  private Partners partners = Partners.NONE;
  private boolean isolated;
  private boolean opensToItself;
  private final Map<NodeName, Heard> heard = new HashMap<>();

  /** A load report received in response to a probe. */
  private record Heard(LoadReport report, long atMillis) {
    LoadReport at(long nowMillis) {
      return report.aged(Math.max(0, nowMillis - atMillis));
    }

    boolean newerThan(LoadReport other) {
      long here = report.host().session();
      long there = other.host().session();
      return here > there || here == there && report.seq() >= other.seq();
    }
  }

  ClusterView(NodeName self, ScheduleSettings settings, Function<NodeName, Resources> has) {
    this.self = self;
    this.has = has;
    this.underway =
        new InFlightLoad<>(
            settings.visibleAfter().toMillis(), settings.movePatience().toMillis(), UNDERWAY_MAX);
  }

  void members(Set<NodeName> all, Set<NodeName> silent) {
    members = Set.copyOf(all);
    unreachable = Set.copyOf(silent);
  }

  /** Returns the node's labels and named resources. */
  Resources has(NodeName node) {
    return has.apply(node);
  }

  /**
   * Returns the requirements for restoring a live checkpoint taken on the node, or null if unknown.
   */
  MachineCompatibility needsAt(NodeName node) {
    MachineCompatibility kind = MachineCompatibility.in(has(node));
    return kind == null ? null : kind.carried();
  }

  void loads(LoadSnapshot newest) {
    loads = newest;
  }

  /** Sets the local guests, which are more current than this node's load report. */
  void guests(Guests changed) {
    guests = changed;
  }

  void partners(Partners changed) {
    partners = changed;
  }

  /** Returns the pool's partner clusters and their rules. */
  Partners partners() {
    return partners;
  }

  /**
   * Sets which tasks this node exchanges with others.
   *
   * @param now true if the local home's tasks run only here and no other tasks are accepted
   * @param toItself true if the node accepts its own home's tasks although it reports itself as
   *     closed
   */
  void isolated(boolean now, boolean toItself) {
    isolated = now;
    opensToItself = toItself;
  }

  /**
   * Returns why the node accepts no guests, or null if it is open or reports no specific reason.
   */
  String closedFor(NodeName node) {
    return loads == null
        ? null
        : loads.others().stream()
            .filter(known -> known.report().host().node().equals(node))
            .findFirst()
            .map(known -> Mode.why(known.report().mode()))
            .orElse(null);
  }

  /** Returns the nodes on which the home's jobs must not run. */
  Set<NodeName> forbidden(NodeName home) {
    if (partners.none() && !isolated) {
      return Set.of();
    }
    return hosts().stream().filter(host -> !allows(home, host)).collect(Collectors.toSet());
  }

  /** True if the home's jobs may run on the host. */
  boolean allows(NodeName home, NodeName host) {
    return refusal(home, host) == null;
  }

  /** Returns why the home's jobs must not run on the host, or null if they may. */
  String refusal(NodeName home, NodeName host) {
    return isolated && home.equals(self) != host.equals(self)
        ? self
            + " is isolated and exchanges no tasks with other nodes; undo this with 'mosctl rejoin'"
        : partners.refusal(home, host);
  }

  /** Records the load report from a host's response to a probe. */
  void heard(LoadReport report, long nowMillis) {
    heard.values().removeIf(old -> nowMillis - old.atMillis() > HEARD_MILLIS);
    heard.put(report.host().node(), new Heard(report, nowMillis));
  }

  /** Returns this node's report including later arrivals, or null before the first report. */
  LoadReport own(long nowMillis) {
    return loads == null
        ? null
        : counted(loads.own()).aged(Math.max(0, nowMillis - loads.atMillis()));
  }

  /**
   * Adds the load of tasks that arrived after the report. Readers infer departures from the task
   * count.
   */
  private LoadReport counted(LoadReport own) {
    if (guests == null) {
      return own;
    }
    int running = guests.running();
    double come = Math.max(0, running - own.running()) * Loads.USUAL_DEMAND;
    double load = own.load() + Loads.load(come, own.cores(), own.speed());
    return own.counting(load, running, guests.free());
  }

  /** Returns the fair-share usage and each home's next job. */
  ClusterUsage use() {
    return loads == null ? ClusterUsage.NONE : loads.use();
  }

  boolean known() {
    return loads != null;
  }

  InFlightLoad<Object> underway() {
    return underway;
  }

  /** True for this node and for reachable members. */
  boolean answers(NodeName name) {
    return name.equals(self) || members.contains(name) && !unreachable.contains(name);
  }

  /** Returns all members, including this node, except those known never to run guests. */
  Set<NodeName> hosts() {
    Set<NodeName> hosts = new TreeSet<>(members);
    hosts.add(self);
    if (loads != null) {
      if (loads.own().hostsNothing()) {
        hosts.remove(self);
      }
      for (LoadSnapshot.Known known : loads.others()) {
        if (known.report().hostsNothing()) {
          hosts.remove(known.report().host().node());
        }
      }
    }
    return hosts;
  }

  /** Returns the reports of the other reachable members. */
  List<LoadReport> others() {
    List<LoadReport> others = new ArrayList<>();
    if (loads != null) {
      for (LoadSnapshot.Known known : loads.others()) {
        if (answers(known.report().host().node())) {
          others.add(known.report());
        }
      }
    }
    return others;
  }

  /** Returns all node states for placement. This node comes first, with its exported load. */
  Map<NodeName, NodeState> exported(long nowMillis) {
    return states(loads == null ? null : counted(loads.own()), nowMillis);
  }

  /** Returns all node states for migration. This node comes first, with its internal load. */
  Map<NodeName, NodeState> believed(long nowMillis) {
    return states(loads == null ? null : loads.belief(), nowMillis);
  }

  private Map<NodeName, NodeState> states(LoadReport own, long nowMillis) {
    if (own == null) {
      return Map.of();
    }
    long since = Math.max(0, nowMillis - loads.atMillis());
    List<LoadReport> reports = new ArrayList<>();
    List<Long> known = new ArrayList<>();
    reports.add((opensToItself ? own.opened() : own).aged(since));
    known.add(Long.MAX_VALUE / 2);
    for (LoadSnapshot.Known other : loads.others()) {
      if (answers(other.report().host().node())) {
        Heard said = heard.get(other.report().host().node());
        boolean newer = said != null && said.newerThan(other.report());
        reports.add(newer ? said.at(nowMillis) : other.report().aged(since));
        known.add(other.forMillis() + since);
      }
    }
    Map<NodeName, NodeState> states = new LinkedHashMap<>();
    NodeState.comparable(reports, known)
        .forEach(state -> states.put(state.name(), state.having(has(state.name()))));
    Map<NodeName, NodeState> with = underway.over(states, nowMillis);
    states.replaceAll((name, state) -> with.get(name));
    return states;
  }
}
