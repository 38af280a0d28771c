package dev.mosey.protocol.wire;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.SignalTarget;
import dev.mosey.protocol.job.Witnesses;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * A home's instructions to a host about its tasks there. Sent in reply to each {@link Report}, and
 * also immediately after the home journals an event that concerns the host. A host applies orders
 * only if they name its current session and are newer than the last orders from these job records.
 *
 * @param books the id of the home's job records
 * @param seq increases with every message to this host since the job records were opened; older
 *     messages are dropped
 * @param to the host session that is addressed
 * @param answers the sequence number of the latest report that the home has read from that session.
 *     Leases count from that report's send time; 0 means no report, and grants no lease
 * @param orders one order per affected task
 * @param specs the specifications of the jobs in {@code Start} orders, by job number
 * @param checkpoints the home's space for checkpoints; null from older versions
 */
public record Orders(
    BooksId books,
    long seq,
    HostId to,
    long answers,
    List<Order> orders,
    Map<Long, JobSpec> specs,
    @JsonInclude(JsonInclude.Include.NON_NULL) CheckpointAllowance checkpoints)
    implements WireMessage {
  /** Copies the collections, dropping orders of types that this version does not know. */
  public Orders {
    orders = orders.stream().filter(Objects::nonNull).toList();
    specs = Map.copyOf(specs);
  }

  /** Creates orders that do not state the home's space for checkpoints. */
  public Orders(
      BooksId books,
      long seq,
      HostId to,
      long answers,
      List<Order> orders,
      Map<Long, JobSpec> specs) {
    this(books, seq, to, answers, orders, specs, /* checkpoints= */ null);
  }

  /** Returns a copy that states the home's space for checkpoints. */
  public Orders with(CheckpointAllowance allowance) {
    return new Orders(books, seq, to, answers, orders, specs, allowance);
  }

  /** An instruction about one attempt of one task. */
  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "o")
  @JsonSubTypes({
    @JsonSubTypes.Type(value = Order.Start.class, name = "start"),
    @JsonSubTypes.Type(value = Order.Renew.class, name = "renew"),
    @JsonSubTypes.Type(value = Order.Stop.class, name = "stop"),
    @JsonSubTypes.Type(value = Order.Moved.class, name = "moved"),
    @JsonSubTypes.Type(value = Order.MoveAborted.class, name = "move-aborted"),
    @JsonSubTypes.Type(value = Order.Drop.class, name = "drop"),
    @JsonSubTypes.Type(value = Order.PleaseMove.class, name = "please-move"),
    @JsonSubTypes.Type(value = Order.Signal.class, name = "signal"),
    @JsonSubTypes.Type(value = Order.SignalSteps.class, name = "signal-steps"),
    @JsonSubTypes.Type(value = Order.Freeze.class, name = "freeze"),
    @JsonSubTypes.Type(value = Order.Save.class, name = "save"),
    @JsonSubTypes.Type(value = Order.TimeLimit.class, name = "time-limit")
  })
  public sealed interface Order {
    /** Returns the task's id. */
    ProcessId id();

    /** Returns the attempt number. The order has no effect on other attempts. */
    int incarnation();

    /**
     * Starts a task, whose placement the home has journalled, as soon as a lease covers it.
     * Repeated until the host reports the task.
     *
     * @param image the image to resume from, or null to start from the beginning
     * @param move the number that the task's next migration number must exceed
     * @param leaseMillis the lease duration from the send time of the answered report; 0 on the
     *     home's own host, which needs no lease
     * @param entry the task's line from {@code --each-line}, or null
     * @param now true if a user forced the start despite a lack of capacity
     * @param skipped how many earlier attempts never started; 0 from older homes
     */
    record Start(
        ProcessId id,
        int incarnation,
        Image image,
        int move,
        long leaseMillis,
        String entry,
        boolean now,
        @JsonInclude(JsonInclude.Include.NON_DEFAULT) int skipped)
        implements Order {
      /** As {@code leaseMillis}, makes the host reserve capacity and wait for a renewal. */
      public static final long NO_LEASE = -1;

      /** Creates a start of a task whose earlier attempts may all have started. */
      public Start(
          ProcessId id,
          int incarnation,
          Image image,
          int move,
          long leaseMillis,
          String entry,
          boolean now) {
        this(id, incarnation, image, move, leaseMillis, entry, now, /* skipped= */ 0);
      }

      /** Creates a start that waits for free capacity. */
      public Start(
          ProcessId id, int incarnation, Image image, int move, long leaseMillis, String entry) {
        this(id, incarnation, image, move, leaseMillis, entry, /* now= */ false);
      }
    }

    /**
     * Renews the lease of a reported task.
     *
     * @param leaseMillis the lease duration from the send time of the answered report; 0 if no
     *     lease is needed
     * @param witnesses permits the host to extend the lease through these nodes; null if it may not
     * @param unlessExpired true if the renewal must not resume a suspended attempt, because job
     *     records that are now lost may have superseded it
     * @param shortLease replaces the lease even if that shortens it, or null; older hosts ignore it
     */
    record Renew(
        ProcessId id,
        int incarnation,
        long leaseMillis,
        Witnesses witnesses,
        boolean unlessExpired,
        @JsonInclude(JsonInclude.Include.NON_NULL) ShortLease shortLease)
        implements Order {
      /** Creates a renewal for the job's full lease. */
      public Renew(
          ProcessId id,
          int incarnation,
          long leaseMillis,
          Witnesses witnesses,
          boolean unlessExpired) {
        this(id, incarnation, leaseMillis, witnesses, unlessExpired, /* shortLease= */ null);
      }

      /** Creates a renewal that the host cannot extend. */
      public Renew(ProcessId id, int incarnation, long leaseMillis) {
        this(id, incarnation, leaseMillis, /* witnesses= */ null, /* unlessExpired= */ false);
      }
    }

    /**
     * Terminates the attempt, whose exit is then reported normally. An attempt that has not started
     * is refused permanently.
     *
     * @param graceMillis the delay between SIGTERM and SIGKILL; 0 kills immediately
     * @param why a one-line reason
     * @param cause the code for {@code why}
     */
    record Stop(ProcessId id, int incarnation, long graceMillis, String why, Cause cause)
        implements Order {

      /** Derives the cause from the text if an older home sent no code. */
      public Stop {
        cause = Cause.resolve(cause, why);
      }

      /** Creates the order as an older home sends it, without a code. */
      public Stop(ProcessId id, int incarnation, long graceMillis, String why) {
        this(id, incarnation, graceMillis, why, /* cause= */ null);
      }

      /** Returns the order to stop an attempt for this reason. */
      public static Stop of(ProcessId id, int incarnation, long graceMillis, Reason reason) {
        return new Stop(id, incarnation, graceMillis, reason.text(), reason.cause());
      }

      /** Returns the cause and its text, or null if the home gave no reason. */
      public Reason reason() {
        return Reason.of(cause, why);
      }
    }

    /**
     * The home has committed the requested migration, so the target owns the task and this attempt
     * is over. The source keeps the image until {@link Drop}.
     *
     * @param move the migration number
     * @param needsImage true if the source must complete a partial image before it discards its
     *     copy of the task
     */
    record Moved(
        ProcessId id,
        int incarnation,
        int move,
        @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean needsImage)
        implements Order {
      /** Creates an order that lets the source discard its copy at once. */
      public Moved(ProcessId id, int incarnation, int move) {
        this(id, incarnation, move, /* needsImage= */ false);
      }
    }

    /**
     * The home has journalled the requested migration as aborted, so the task resumes on the
     * source.
     *
     * @param move the migration number; all lower numbers are aborted too
     * @param why a one-line reason
     */
    record MoveAborted(ProcessId id, int incarnation, int move, String why) implements Order {}

    /**
     * Discards the host's remaining state for this attempt, which the home has recorded or does not
     * need.
     */
    record Drop(ProcessId id, int incarnation) implements Order {}

    /**
     * An unused migration request that remains from the first release's wire format. No release
     * sends it and hosts ignore it; migrations are requested over HTTP.
     *
     * @param target the target node, or null for any other node
     * @param reason the reason code for the move ledger
     */
    record PleaseMove(
        ProcessId id, int incarnation, dev.mosey.protocol.id.NodeName target, String reason)
        implements Order {}

    /**
     * Delivers a signal to the workload.
     *
     * @param signal the signal number
     * @param request a unique request id, so that a repeated order signals only once
     * @param target the processes to signal, or null for all. Older hosts always signal all
     * @param step the only job step to signal, or null
     */
    record Signal(
        ProcessId id,
        int incarnation,
        int signal,
        String request,
        SignalTarget target,
        Integer step)
        implements Order {
      /** Creates a signal to all processes. */
      public Signal(ProcessId id, int incarnation, int signal, String request) {
        this(id, incarnation, signal, request, /* target= */ null, /* step= */ null);
      }
    }

    /**
     * Delivers a signal to job steps. This is a separate type so that older hosts drop the order
     * instead of signalling the whole task.
     *
     * @param step the only job step to signal, or null for all steps
     */
    record SignalSteps(ProcessId id, int incarnation, int signal, String request, Integer step)
        implements Order {
      /** Returns the equivalent general order. */
      public Signal asSignal() {
        return new Signal(id, incarnation, signal, request, SignalTarget.STEPS, step);
      }
    }

    /**
     * Freezes or thaws a task. Freezing checkpoints and evicts the task or, if that is impossible,
     * suspends it in place. Repeated until the host's report agrees.
     *
     * @param frozen true to freeze, false to thaw
     */
    record Freeze(ProcessId id, int incarnation, boolean frozen) implements Order {}

    /**
     * Takes a checkpoint of the task now.
     *
     * @param request a unique request id, so that a repeated order takes only one checkpoint
     */
    record Save(ProcessId id, int incarnation, String request) implements Order {}

    /**
     * Replaces the attempt's time limit. Sent with every reply once the job has been updated.
     *
     * @param limitMillis the limit on the whole run time, or 0 for none
     */
    record TimeLimit(ProcessId id, int incarnation, long limitMillis) implements Order {}
  }
}
