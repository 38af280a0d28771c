package dev.mosey.policy.balance;

import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Factory methods for the inputs of balancing decisions. */
final class BalanceFixtures {
  static final NodeName ALPHA = NodeName.of("alpha");
  static final NodeName BETA = NodeName.of("beta");
  static final NodeName GAMMA = NodeName.of("gamma");

  private BalanceFixtures() {}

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

  static NodeState withFreeMemory(NodeState node, long freeMb) {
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
  static NodeState withMemoryPressure(NodeState node, double percent) {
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
        node.externalLoad(),
        percent,
        node.totalResources());
  }

  static Candidate candidate(int jobNumber, int residentSeconds) {
    return candidate(jobNumber, residentSeconds, MoveMode.CHECKPOINT, 1 << 16, 1 << 20);
  }

  static Candidate candidate(
      int jobNumber, int residentSeconds, MoveMode moveMode, long imageBytes, long rssBytes) {
    return new Candidate(
        id(jobNumber),
        Resources.NONE,
        residentSeconds * 1_000L,
        false,
        rssBytes,
        imageBytes,
        moveMode,
        false,
        true,
        false);
  }

  static Candidate onFirstHost(Candidate candidate) {
    return copyWith(candidate, fields -> fields.isOnFirstHost = true);
  }

  static Candidate withNodeConstraints(
      Candidate candidate, List<NodeName> allowedNodes, List<NodeName> excludedNodes) {
    JobSpec spec =
        JobFixtures.job().resources(candidate.request()).spec().toBuilder()
            .on(allowedNodes)
            .not(excludedNodes)
            .build();
    return copyWith(candidate, fields -> fields.eligibility = Eligibility.of(spec));
  }

  static Candidate withRequest(Candidate candidate, Resources request) {
    return copyWith(candidate, fields -> fields.request = request);
  }

  static Candidate withFlags(
      Candidate candidate, boolean locked, boolean settled, boolean backingOff) {
    return copyWith(
        candidate,
        fields -> {
          fields.locked = locked;
          fields.settled = settled;
          fields.backingOff = backingOff;
        });
  }

  static Candidate withBusyCores(Candidate candidate, double cores) {
    return copyWith(candidate, fields -> fields.busyCores = cores);
  }

  static Candidate withWorkers(Candidate candidate, int count) {
    return copyWith(candidate, fields -> fields.undeclaredDemand = count - 1);
  }

  static Candidate forced(Candidate candidate) {
    return copyWith(candidate, fields -> fields.forced = true);
  }

  static Candidate withDirtyBytes(Candidate candidate, long bytes) {
    return copyWith(candidate, fields -> fields.dirtyBytes = bytes);
  }

  /** Returns a copy of the candidate that can be restored only on compatible machines. */
  static Candidate withCompatibility(Candidate candidate, MachineCompatibility compatibility) {
    return copyWith(
        candidate, fields -> fields.eligibility = fields.eligibility.withCheckpoint(compatibility));
  }

  static Candidate withOneWayTarget(Candidate candidate, NodeName desktop) {
    return copyWith(candidate, fields -> fields.isOneWay = node -> node.name().equals(desktop));
  }

  private static Candidate copyWith(Candidate candidate, Consumer<CandidateFields> change) {
    CandidateFields fields = new CandidateFields(candidate);
    change.accept(fields);
    return new Candidate(
        candidate.id(),
        fields.request,
        candidate.residentMillis(),
        fields.isOnFirstHost,
        candidate.rssBytes(),
        candidate.imageBytes(),
        candidate.moveMode(),
        fields.locked,
        fields.settled,
        fields.backingOff,
        fields.eligibility,
        fields.busyCores,
        fields.dirtyBytes,
        Loads.demand(fields.request) + fields.undeclaredDemand,
        fields.forced,
        fields.isOneWay,
        fields.writeRate);
  }

  /** A mutable copy of the candidate fields that tests override. */
  private static final class CandidateFields {
    WriteRate writeRate;
    Predicate<NodeState> isOneWay = Candidate.NEVER_ONE_WAY;
    private Resources request;
    private boolean isOnFirstHost;
    private boolean locked;
    private boolean settled;
    private boolean backingOff;
    private Eligibility eligibility;
    private double busyCores;
    private long dirtyBytes;
    private double undeclaredDemand;
    private boolean forced;

    CandidateFields(Candidate candidate) {
      request = candidate.request();
      undeclaredDemand = candidate.undeclaredDemand();
      forced = candidate.forced();
      isOnFirstHost = candidate.onFirstHost();
      locked = candidate.locked();
      settled = candidate.settled();
      backingOff = candidate.backingOff();
      eligibility = candidate.eligibility();
      busyCores = candidate.busyCores();
      dirtyBytes = candidate.dirtyBytes();
    }
  }

  static ProcessId id(int jobNumber) {
    return new ProcessId(ALPHA, jobNumber, ProcessId.SINGLE);
  }

  static BalanceInput balanceInput(NodeState self, List<NodeState> peers, Candidate... candidates) {
    return new BalanceInput(
        self, peers, List.of(candidates), new MoveCosts(0.5, 50 << 20, Map.of()), 100, false);
  }

  static Candidate writing(Candidate candidate, WriteRate rate) {
    return copyWith(candidate, fields -> fields.writeRate = rate);
  }
}
