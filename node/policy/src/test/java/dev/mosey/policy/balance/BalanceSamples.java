package dev.mosey.policy.balance;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Factory methods for the inputs of balancing decisions. */
final class BalanceSamples {
  static final NodeName ALPHA = NodeName.of("alpha");
  static final NodeName BETA = NodeName.of("beta");
  static final NodeName GAMMA = NodeName.of("gamma");

  private BalanceSamples() {}

  static NodeState node(String name, double load) {
    return node(name, load, 1, 1, 0);
  }

  static NodeState node(String name, double load, double speed, int cores, long ageMillis) {
    return new NodeState(
        new HostId(NodeName.of(name), 1),
        load,
        speed,
        cores,
        100,
        (int) Math.round(load * speed * cores),
        Resources.of(100, 100_000),
        16_000,
        8_000,
        true,
        ageMillis,
        3_600_000);
  }

  static NodeState closed(NodeState node) {
    return new NodeState(
        node.host(),
        node.load(),
        node.speed(),
        node.cores(),
        node.slots(),
        node.running(),
        node.free(),
        node.memoryTotalMb(),
        node.memoryFreeMb(),
        false,
        node.ageMillis(),
        node.knownMillis());
  }

  static NodeState memory(NodeState node, long freeMb) {
    return new NodeState(
        node.host(),
        node.load(),
        node.speed(),
        node.cores(),
        node.slots(),
        node.running(),
        node.free(),
        node.memoryTotalMb(),
        freeMb,
        node.open(),
        node.ageMillis(),
        node.knownMillis());
  }

  /**
   * Returns a copy of the node on which tasks stall on memory for the given percentage of the time.
   */
  static NodeState pressed(NodeState node, double percent) {
    return new NodeState(
        node.host(),
        node.load(),
        node.speed(),
        node.cores(),
        node.slots(),
        node.running(),
        node.free(),
        node.memoryTotalMb(),
        node.memoryFreeMb(),
        node.open(),
        node.ageMillis(),
        node.knownMillis(),
        node.foreign(),
        percent,
        node.has());
  }

  static Candidate process(int number, int residentSeconds) {
    return process(number, residentSeconds, MoveMode.CHECKPOINT, 1 << 16, 1 << 20);
  }

  static Candidate process(
      int number, int residentSeconds, MoveMode move, long imageBytes, long rssBytes) {
    return new Candidate(
        id(number),
        Resources.NONE,
        residentSeconds * 1_000L,
        false,
        rssBytes,
        imageBytes,
        move,
        false,
        true,
        false,
        List.of(),
        List.of());
  }

  /** Returns a copy of the candidate that is still on the host where it first started. */
  static Candidate begun(Candidate candidate) {
    return changed(candidate, draft -> draft.first = true);
  }

  static Candidate only(Candidate candidate, List<NodeName> on, List<NodeName> not) {
    return changed(
        candidate,
        draft -> {
          draft.on = on;
          draft.not = not;
        });
  }

  static Candidate asking(Candidate candidate, Resources request) {
    return changed(candidate, draft -> draft.request = request);
  }

  static Candidate flags(Candidate candidate, boolean locked, boolean settled, boolean backingOff) {
    return changed(
        candidate,
        draft -> {
          draft.locked = locked;
          draft.settled = settled;
          draft.backingOff = backingOff;
        });
  }

  /** Returns a copy of the candidate with the given CPU usage. */
  static Candidate busy(Candidate candidate, double cores) {
    return changed(candidate, draft -> draft.busyCores = cores);
  }

  /** Returns a copy of the candidate with the given number of dirty bytes in its image. */
  static Candidate dirty(Candidate candidate, long bytes) {
    return changed(candidate, draft -> draft.dirtyBytes = bytes);
  }

  /** Returns a copy of the candidate that can be restored only on compatible machines. */
  static Candidate needing(Candidate candidate, MachineCompatibility kind) {
    return changed(candidate, draft -> draft.needs = kind);
  }

  private static Candidate changed(Candidate candidate, Consumer<Draft> change) {
    Draft draft = new Draft(candidate);
    change.accept(draft);
    return new Candidate(
        candidate.id(),
        draft.request,
        candidate.residentMillis(),
        draft.first,
        candidate.rssBytes(),
        candidate.imageBytes(),
        candidate.move(),
        draft.locked,
        draft.settled,
        draft.backingOff,
        draft.on,
        draft.not,
        draft.busyCores,
        draft.dirtyBytes,
        draft.needs);
  }

  /** A mutable copy of the candidate fields that tests override. */
  private static final class Draft {
    private Resources request;
    private boolean first;
    private boolean locked;
    private boolean settled;
    private boolean backingOff;
    private List<NodeName> on;
    private List<NodeName> not;
    private double busyCores;
    private long dirtyBytes;
    private MachineCompatibility needs;

    Draft(Candidate of) {
      request = of.request();
      first = of.first();
      locked = of.locked();
      settled = of.settled();
      backingOff = of.backingOff();
      on = of.on();
      not = of.not();
      busyCores = of.busyCores();
      dirtyBytes = of.dirtyBytes();
      needs = of.needs();
    }
  }

  static ProcessId id(int number) {
    return new ProcessId(ALPHA, number, ProcessId.SINGLE);
  }

  static BalanceInput situation(NodeState self, List<NodeState> peers, Candidate... candidates) {
    return new BalanceInput(
        self, peers, List.of(candidates), new MoveCosts(0.5, 50 << 20, Map.of()), 100, false);
  }
}
