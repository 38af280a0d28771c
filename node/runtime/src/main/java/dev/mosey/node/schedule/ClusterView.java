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

/** The cluster as the scheduler sees it: members, loads, and what is under way. */
final class ClusterView {
  private static final int UNDERWAY_MAX = 20_000;

  /** By then gossip has brought something newer, or the host is silent. */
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

  /** What a host has said when it was asked. */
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

  /** What that node has for jobs that ask for it by name. */
  Resources has(NodeName node) {
    return has.apply(node);
  }

  /** What the machine must be on which a live program goes on that runs at this node; or null. */
  MachineCompatibility needsAt(NodeName node) {
    MachineCompatibility kind = MachineCompatibility.in(has(node));
    return kind == null ? null : kind.carried();
  }

  void loads(LoadSnapshot newest) {
    loads = newest;
  }

  /** What runs here now: more of it than this node's own report knows. */
  void guests(Guests changed) {
    guests = changed;
  }

  void partners(Partners changed) {
    partners = changed;
  }

  /** What the clusters of the pool let each other do. */
  Partners partners() {
    return partners;
  }

  /**
   * Whom this node lets in.
   *
   * @param now whether what is at home here goes nowhere else, and nothing else comes
   * @param toItself whether it lets in what is at home here, although it says that it is closed
   */
  void isolated(boolean now, boolean toItself) {
    isolated = now;
    opensToItself = toItself;
  }

  /** Why that node takes no guests; null when it does, or says no more than that. */
  String closedFor(NodeName node) {
    return loads == null
        ? null
        : loads.others().stream()
            .filter(known -> known.report().host().node().equals(node))
            .findFirst()
            .map(known -> Mode.why(known.report().mode()))
            .orElse(null);
  }

  /** The nodes on which jobs of that home must not run. */
  Set<NodeName> forbidden(NodeName home) {
    if (partners.none() && !isolated) {
      return Set.of();
    }
    return hosts().stream().filter(host -> !allows(home, host)).collect(Collectors.toSet());
  }

  /** Whether jobs of that home may run on that host. */
  boolean allows(NodeName home, NodeName host) {
    return refusal(home, host) == null;
  }

  /** Why jobs of that home must not run on that host, in words; null when they may. */
  String refusal(NodeName home, NodeName host) {
    return isolated && home.equals(self) != host.equals(self)
        ? self
            + " is isolated and exchanges no tasks with other nodes; undo this with 'mosctl rejoin'"
        : partners.refusal(home, host);
  }

  /** A host has answered how it is now. */
  void heard(LoadReport report, long nowMillis) {
    heard.values().removeIf(old -> nowMillis - old.atMillis() > HEARD_MILLIS);
    heard.put(report.host().node(), new Heard(report, nowMillis));
  }

  /** This node's own report, with what has come since; null before there is one. */
  LoadReport own(long nowMillis) {
    return loads == null
        ? null
        : counted(loads.own()).aged(Math.max(0, nowMillis - loads.atMillis()));
  }

  /** The report counts what has come since it was made; what has gone, its readers count. */
  private LoadReport counted(LoadReport own) {
    if (guests == null) {
      return own;
    }
    int running = guests.running();
    double come = Math.max(0, running - own.running()) * Loads.USUAL_DEMAND;
    double load = own.load() + Loads.load(come, own.cores(), own.speed());
    return own.counting(load, running, guests.free());
  }

  /** What users have used, and what would start next at each home. */
  ClusterUsage use() {
    return loads == null ? ClusterUsage.NONE : loads.use();
  }

  boolean known() {
    return loads != null;
  }

  InFlightLoad<Object> underway() {
    return underway;
  }

  /** Whether it is this node, or another member that answers. */
  boolean answers(NodeName name) {
    return name.equals(self) || members.contains(name) && !unreachable.contains(name);
  }

  /** Every member that runs guests or may do so for all that is known, this node among them. */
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

  /** Reports of the other members that answer. */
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

  /** Every node as others see it, this one first: for placing. */
  Map<NodeName, NodeState> exported(long nowMillis) {
    return states(loads == null ? null : counted(loads.own()), nowMillis);
  }

  /** Every node, this one first and with the load it uses about itself: for sending away. */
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
