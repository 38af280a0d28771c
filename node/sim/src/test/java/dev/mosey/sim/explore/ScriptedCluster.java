package dev.mosey.sim.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.policy.host.HostPolicySettings;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.PeerTable;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.WireMessage;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * A home and some hosts in virtual time, with production timeouts and faults that a test scripts.
 */
final class ScriptedCluster implements ModelEnvironment {
  static final NodeName HOME = NodeName.of("laptop");
  static final ProcessId TASK = new ProcessId(HOME, 1, ProcessId.SINGLE);
  private static final long TICK_MILLIS = 500;

  final HomeNode home = new HomeNode(HOME);

  /** Machines that reach no other machine. */
  final Set<String> offline = new HashSet<>();

  /** Machines that reach all others except the home's. */
  final Set<String> cutFromHome = new HashSet<>();

  boolean isHomeAsleep;
  private final Map<NodeName, HostNode> hosts = new TreeMap<>();
  private final Deque<InFlightMessage> inFlight = new ArrayDeque<>();
  private long nowMillis = 1_000_000;
  private long homeSession = 1;

  /** Creates the hosts. A name such as {@code a-2} denotes a second node on machine {@code a}. */
  ScriptedCluster(String hostNames) {
    for (String text : hostNames.split(" ", -1)) {
      NodeName name = NodeName.of(text);
      HostNode host =
          new HostNode(
              name,
              new HostMachine(new HostId(name, 1), settings(), rules(), List.of(), List.of()));
      host.handle(HostNode.capacityInput(slots()), this);
      hosts.put(name, host);
    }
    restartHome();
  }

  void restartHome() {
    home.restart(this, new HostId(HOME, homeSession++));
  }

  void restore(HomeNode.JournalEntry backup) {
    home.restoreBackup(backup, this, new HostId(HOME, homeSession++));
  }

  HostNode host(String name) {
    return hosts.get(NodeName.of(name));
  }

  Job job() {
    return home.books().job(1);
  }

  void tell(BooksCommand command) {
    home.machine.links().setPeers(peersOf(HOME), nowAt(HOME));
    home.handle(this, List.of(command));
  }

  void placeOn(String name) {
    tell(new BooksCommand.Place(List.of(new Assignment(1, List.of(Run.of(0)), host(name).id()))));
  }

  /** Returns the attempts that are executing, such as {@code a/1}. */
  List<String> executing() {
    return hosts.values().stream()
        .flatMap(host ->
            host.workloads.stream()
                .filter(ModelWorkload::isExecuting)
                .map(workload -> host.name + "/" + workload.incarnation()))
        .toList();
  }

  void finishOn(String name) {
    HostNode host = host(name);
    host.exitWorkload(host.workloads.getFirst(), 0, nowAt(host.name));
  }

  /** Advances the time, and checks throughout that at most one attempt executes. */
  void runSeconds(long seconds) {
    long endMillis = nowMillis + seconds * 1_000;
    while (nowMillis < endMillis) {
      nowMillis += TICK_MILLIS;
      hosts.values().forEach(host -> host.expireLeases(this));
      if (!isHomeAsleep) {
        tell(new BooksCommand.Tick());
      }
      for (HostNode host : hosts.values()) {
        while (!host.keeperEvents.isEmpty()) {
          host.handle(host.keeperEvents.removeFirst(), this);
        }
        host.handle(new HostInput.Tick(), this);
      }
      while (!inFlight.isEmpty()) {
        deliver(inFlight.removeFirst());
      }
      assertThat(executing()).hasSizeLessThan(2);
    }
  }

  private void deliver(InFlightMessage envelope) {
    if (!envelope.isForHome()) {
      hosts.get(envelope.to()).handle(envelope.toHostInput(), this);
    } else if (!isHomeAsleep) {
      home.receive(envelope, this);
    }
  }

  private static String machineOf(NodeName node) {
    return node.value().split("-", -1)[0];
  }

  private boolean areConnected(NodeName first, NodeName second) {
    List<String> machines = List.of(machineOf(first), machineOf(second));
    boolean isCut =
        machines.stream().anyMatch(offline::contains)
            || machines.contains(HOME.value()) && machines.stream().anyMatch(cutFromHome::contains);
    return !isCut || machines.getFirst().equals(machines.getLast());
  }

  @Override
  public void send(NodeName from, NodeName to, WireMessage message) {
    if (areConnected(from, to)) {
      inFlight.add(new InFlightMessage(from, to, message));
    }
  }

  /** Nodes named {@code old} advertise no support for witness requests. */
  @Override
  public PeerTable peersOf(NodeName name) {
    return PeerTable.of(
        machineOf(name),
        hosts.keySet().stream()
            .map(node ->
                new PeerTable.Peer(
                    node,
                    machineOf(node),
                    areConnected(name, node),
                    node.value().equals("old") ? PeerTable.Support.NO : PeerTable.Support.YES))
            .toList());
  }

  @Override
  public ClockReading nowAt(NodeName node) {
    return new ClockReading(nowMillis, nowMillis);
  }

  @Override
  public boolean hasImage(NodeName node, String blob) {
    return (node.equals(HOME) ? home.images : hosts.get(node).images).contains(blob);
  }

  @Override
  public HomeNode home(NodeName name) {
    return home;
  }

  @Override
  public HostPolicySettings settings() {
    return HostPolicySettings.DEFAULTS;
  }

  @Override
  public BooksLimits limits() {
    return BooksLimits.DEFAULTS;
  }

  @Override
  public SafetyRules rules() {
    return SafetyRules.SAFE;
  }

  @Override
  public int slots() {
    return 1;
  }

  @Override
  public long killMillis() {
    return 0;
  }
}
