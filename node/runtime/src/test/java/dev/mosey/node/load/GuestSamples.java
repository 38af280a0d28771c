package dev.mosey.node.load;

import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.NodeLoss;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Builds sample guest lists, as a process host reports them. */
public final class GuestSamples {
  private static final NodeName ALPHA = NodeName.of("alpha");

  private GuestSamples() {}

  /** Returns a job specification without a time limit. */
  public static JobSpec spec(MoveMode move, Resources resources) {
    return spec(move, resources, 0);
  }

  /** Returns a job specification with a time limit. */
  public static JobSpec spec(MoveMode move, Resources resources, long limitMillis) {
    return new JobSpec(
        Kind.COMMAND,
        "",
        "ann",
        List.of("true"),
        "/",
        resources,
        50,
        null,
        null,
        null,
        null,
        null,
        null,
        limitMillis,
        0,
        10_000,
        0,
        move,
        NodeLoss.RESTART,
        false,
        List.of(),
        List.of(),
        List.of(),
        0,
        null,
        null);
  }

  /** Returns the id of a task whose home is alpha. */
  public static ProcessId id(int number) {
    return new ProcessId(ALPHA, number, ProcessId.SINGLE);
  }

  /** Returns a CPU-bound guest on its first attempt that requests no resources. */
  public static GuestView guest(
      int number, GuestActivity phase, MoveMode move, long arrivedAtMillis) {
    return new GuestView(
        id(number),
        1,
        spec(move, Resources.NONE),
        phase,
        arrivedAtMillis,
        using(1),
        1 << 20,
        1 << 16);
  }

  /** Returns a list of {@code count} running guests that migrate by checkpoint. */
  public static Guests running(int count, int freeSlots, long arrivedAtMillis) {
    List<GuestView> guests = new ArrayList<>();
    for (int i = 1; i <= count; i++) {
      guests.add(guest(i, GuestActivity.RUNNING, MoveMode.CHECKPOINT, arrivedAtMillis));
    }
    return of(guests, freeSlots);
  }

  public static Guests of(List<GuestView> guests, int freeSlots) {
    return new Guests(guests, Resources.of(freeSlots, 1_000), freeSlots, 0, Map.of(ALPHA, 0L));
  }

  /** Returns the usage of a task that keeps this many cores busy. */
  public static CpuUsage using(double cores) {
    return new CpuUsage(cores, cores, (int) cores, 0, 0);
  }
}
