package dev.mosey.node.load;

import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.Guests;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.load.MachineShare;
import dev.mosey.policy.load.SmoothedLoads;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Computes this node's load from machine samples and the process host's guest list. A workload
 * counts with its requested cores as soon as it is accepted, whether or not it is runnable, and
 * stops counting when it starts to migrate away.
 */
final class LocalLoad {
  /** The weight of the newest run queue sample. Samples are instantaneous and need smoothing. */
  private static final double NEWEST = 0.25;

  private static final Set<Phase> NO_LOAD =
      EnumSet.of(Phase.OFFERED, Phase.MOVING, Phase.LEFT, Phase.FROZEN, Phase.RESTING);

  private final HostId self;
  private final int fixedCores;
  private MachineProbe.Sample sample;
  private Guests guests = new Guests(List.of(), Resources.NONE, 0, 0, Map.of());
  private double speed;
  private int siblings;
  private double siblingsDemand;
  private double runnable = -1;
  private SmoothedLoads bodies = SmoothedLoads.NONE;
  private SmoothedLoads foreign = SmoothedLoads.NONE;
  private Mode mode = Mode.OPEN;
  private long waiting;
  private int headPriority;
  private long headSinceMillis;
  private long seq;

  /**
   * Starts with zero load.
   *
   * @param fixedCores the configured core count; 0 detects it
   */
  LocalLoad(HostId self, int fixedCores, double speed, MachineProbe.Sample first) {
    this.self = self;
    this.fixedCores = fixedCores;
    this.speed = speed;
    this.sample = first;
  }

  void speed(double measured) {
    speed = measured;
  }

  void mode(Mode changed) {
    mode = changed;
  }

  void queue(long waitingNow, int priority, long sinceMillis) {
    waiting = waitingNow;
    headPriority = priority;
    headSinceMillis = sinceMillis;
  }

  /** Sets the number of other nodes on this machine and the CPU demand of their workloads. */
  void siblings(int count, double demand) {
    siblings = count;
    siblingsDemand = demand;
  }

  /**
   * Applies a change in the guests without waiting for a sample. Returns true if the last one just
   * left.
   */
  boolean guests(Guests changed) {
    boolean ran = runsAny();
    guests = changed;
    bodies = bodies.atOnce(bodiesLoad());
    return ran && !runsAny();
  }

  boolean runsAny() {
    return guests.running() > 0;
  }

  /** Updates the smoothed loads with the periodic sample. */
  void sampled(MachineProbe.Sample next) {
    sample = next;
    runnable = runnable < 0 ? next.runnable() : runnable + NEWEST * (next.runnable() - runnable);
    bodies = bodies.next(bodiesLoad());
    double others = MachineShare.foreign(runnable, demand(), siblingsDemand);
    foreign = foreign.next(MachineShare.foreignLoad(others, next.cores(), speed));
  }

  private double bodiesLoad() {
    return Loads.load(demand(), cores(), speed);
  }

  private double demand() {
    double demand = 0;
    for (GuestView guest : guests.guests()) {
      if (!NO_LOAD.contains(guest.phase())) {
        demand += Loads.demand(guest.spec().resources());
      }
    }
    return demand;
  }

  private int cores() {
    return fixedCores > 0
        ? fixedCores
        : MachineShare.cores(sample.cores(), sample.limitCores(), siblings + 1);
  }

  /** Creates the report for peers, with the next sequence number. */
  LoadReport report(long wallMillis) {
    return report(++seq, bodies.exported() + foreign.exported(), foreign.exported(), wallMillis);
  }

  /** Creates a report with the internal load. This report must not be sent to peers. */
  LoadReport belief(long wallMillis) {
    return report(seq, bodies.own() + foreign.own(), foreign.own(), wallMillis);
  }

  private LoadReport report(long number, double load, double foreignLoad, long wallMillis) {
    int occupied = guests.running();
    return new LoadReport(
        self,
        number,
        0,
        load,
        speed,
        cores(),
        occupied + guests.freeSlots(),
        occupied,
        guests.free(),
        sample.memoryTotalMb(),
        sample.memoryFreeMb(),
        sample.pressureCpu(),
        sample.pressureMemory(),
        sample.pressureIo(),
        guests.diskFull() && mode == Mode.OPEN ? "full" : mode.word(),
        waiting,
        headPriority,
        headSinceMillis == 0 ? 0 : Math.max(1, wallMillis - headSinceMillis),
        sample.id(),
        foreignLoad,
        sample.swapTotalMb(),
        sample.swapFreeMb());
  }

  List<String> unread() {
    return sample.unread();
  }
}
