package dev.mosey.node.load;

import dev.mosey.policy.host.GpuUse;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.load.MachineShare;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.policy.load.SmoothedLoads;
import dev.mosey.policy.load.SteadyValue;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.load.LoadReport;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Computes this node's load from machine samples and the process host's guest list. A workload
 * counts with its requested cores, or its measured use if that is larger, as soon as it is
 * accepted, whether or not it is runnable, and stops counting when it starts to migrate away.
 */
final class LocalLoad {
  /** The weight of the newest run queue sample. Samples are instantaneous and need smoothing. */
  private static final double SMOOTHING_FACTOR = 0.25;

  /**
   * An intermittent load of up to this many cores is often absent from several samples in a row.
   */
  private static final double INTERMITTENT_CORES = 1;

  private static final Set<GuestActivity> PHASES_WITHOUT_LOAD =
      EnumSet.of(
          GuestActivity.OFFERED,
          GuestActivity.MOVING,
          GuestActivity.LEFT,
          GuestActivity.FROZEN,
          GuestActivity.BLOCKED,
          GuestActivity.SUSPENDED);

  private static final Set<GuestActivity> STOPPED_PHASES =
      EnumSet.of(
          GuestActivity.LEFT, GuestActivity.FROZEN, GuestActivity.BLOCKED, GuestActivity.SUSPENDED);

  private final HostId self;
  private final int configuredCores;
  private MachineProbe.Sample sample;
  private Guests guests = new Guests(List.of(), Resources.NONE, 0, 0, Map.of());
  private double speed;
  private int siblingCount;
  private double siblingsDemand;

  /** The smoothed run queue without Mosey's tasks. Negative samples cancel out positive noise. */
  private double otherRunnable = Double.NaN;

  private SteadyValue steadyGuestLoad = SteadyValue.NONE;
  private SteadyValue steadyOthers = SteadyValue.NONE;
  private SmoothedLoads guestLoads = SmoothedLoads.NONE;
  private SmoothedLoads externalLoads = SmoothedLoads.NONE;
  private Mode mode = Mode.OPEN;
  private String reason = "";
  private Resources copies = Resources.NONE;
  private long pendingTasks;
  private int headPriority;
  private long headSinceMillis;
  private long seq;

  /**
   * Starts with zero load.
   *
   * @param configuredCores the configured core count; 0 detects it
   */
  LocalLoad(HostId self, int configuredCores, double speed, MachineProbe.Sample initialSample) {
    this.self = self;
    this.configuredCores = configuredCores;
    this.speed = speed;
    this.sample = initialSample;
  }

  void setSpeed(double newSpeed) {
    speed = newSpeed;
  }

  void setCopies(Resources newCopies) {
    copies = newCopies;
  }

  void setMode(Mode newMode, String newReason) {
    reason = newReason;
    mode = newMode;
  }

  void setQueue(long pendingCount, int priority, long sinceMillis) {
    pendingTasks = pendingCount;
    headPriority = priority;
    headSinceMillis = sinceMillis;
  }

  /** Sets the number of other nodes on this machine and the CPU demand of their workloads. */
  void setSiblings(int count, double demand) {
    siblingCount = count;
    siblingsDemand = demand;
  }

  /**
   * Applies a change in the guests without waiting for a sample. Returns true if the last one just
   * left.
   */
  boolean updateGuests(Guests newGuests) {
    boolean wasRunning = hasRunningTasks();
    guests = newGuests;
    guestLoads = guestLoads.withImmediateChange(currentGuestLoad());
    return wasRunning && !hasRunningTasks();
  }

  boolean hasRunningTasks() {
    return guests.usedSlots() > 0;
  }

  /** Updates the smoothed loads with the periodic sample. */
  void onSample(MachineProbe.Sample newSample) {
    sample = newSample;
    double others = newSample.runnable() - ownRunnable() - siblingsDemand;
    otherRunnable =
        Double.isNaN(otherRunnable)
            ? others
            : otherRunnable + SMOOTHING_FACTOR * (others - otherRunnable);
    steadyOthers = steadyOthers.withSample(Math.max(0, others));
    if (steadyOthers.limit(otherRunnable, INTERMITTENT_CORES) < otherRunnable) {
      // Heavy work has ended.
      otherRunnable = steadyOthers.value();
      externalLoads = SmoothedLoads.NONE;
    }
    steadyGuestLoad = steadyGuestLoad.withSample(currentGuestLoad());
    guestLoads = steadyGuestLoad.limit(guestLoads.withSample(currentGuestLoad()), 0);
    double externalDemand = Math.max(0, otherRunnable);
    externalLoads =
        externalLoads.withSample(
            MachineShare.externalLoad(externalDemand, newSample.cores(), speed));
  }

  private double currentGuestLoad() {
    return Loads.load(demand(), cores(), speed);
  }

  private double demand() {
    double demand = 0;
    for (GuestView guest : guests.guests()) {
      if (!PHASES_WITHOUT_LOAD.contains(guest.phase())) {
        demand += guest.demand();
      }
    }
    return demand;
  }

  /** Includes departing tasks, which still run or are being checkpointed. */
  private double ownRunnable() {
    return guests.guests().stream()
        .filter(guest -> !STOPPED_PHASES.contains(guest.phase()))
        .mapToDouble(guest -> Math.max(guest.demand(), guest.cpuUsage().runnable()))
        .sum();
  }

  private int cores() {
    return configuredCores > 0
        ? configuredCores
        : MachineShare.cores(sample.cores(), sample.limitCores(), siblingCount + 1);
  }

  /** Creates the report for peers, with the next sequence number. */
  LoadReport nextReport(long wallMillis) {
    return buildReport(
        ++seq,
        guestLoads.exported() + externalLoads.exported(),
        externalLoads.exported(),
        Math.max(0, sample.memoryFreeMb() - guests.arrivingMemoryMb()),
        wallMillis);
  }

  /** Creates a report with the internal load. This report must not be sent to peers. */
  LoadReport internalReport(long wallMillis) {
    return buildReport(
        seq,
        guestLoads.internal() + externalLoads.internal(),
        externalLoads.internal(),
        sample.memoryFreeMb(),
        wallMillis);
  }

  private LoadReport buildReport(
      long sequenceNumber, double load, double externalLoad, long memoryFreeMb, long wallMillis) {
    int usedSlots = guests.usedSlots();
    return new LoadReport(
        self,
        sequenceNumber,
        0,
        load,
        speed,
        cores(),
        usedSlots + guests.freeSlots(),
        usedSlots,
        NodeNote.REASON.addTo(guests.reportedFree().plus(copies), reason),
        sample.memoryTotalMb(),
        memoryFreeMb,
        sample.pressureCpu(),
        sample.pressureMemory(),
        sample.pressureIo(),
        guests.diskFull() && mode == Mode.OPEN ? "full" : mode.externalName(),
        pendingTasks,
        headPriority,
        headSinceMillis == 0 ? 0 : Math.max(1, wallMillis - headSinceMillis),
        sample.machineId(),
        externalLoad,
        sample.swapTotalMb(),
        sample.swapFreeMb());
  }

  List<String> readErrors() {
    return sample.readErrors();
  }

  GpuUse gpuUse() {
    return guests.gpus();
  }
}
