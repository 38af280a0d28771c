package dev.mosey.node.host.code;

import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the instruction sets that one live job can use. Samples of the running job guide the
 * balancer and fill the scanner's cache. The check of the stopped job before each dump decides, and
 * uses only that cache. Thread-safe; no I/O happens under the lock.
 */
public final class JobCode {
  private static final long FIRST_INTERVAL_NANOS = Duration.ofMillis(500).toNanos();
  private static final long INTERVAL_NANOS_MAX = Duration.ofSeconds(15).toNanos();

  /** The root of the dumped processes. The supervisor's other children are CRIU and cp. */
  private static final String GUARD_NAME = "guard";

  /** A pause is retried this often for code that appears while earlier code is scanned. */
  private static final int RETRIES_MAX = 4;

  /**
   * The reason why a pause must not dump the job.
   *
   * @param mayRetry true if the answer can change after {@link #prepareSave}
   */
  public record Refusal(String reason, boolean mayRetry) {}

  private final GuestCode guests;
  private final ProcessId id;
  private final @Nullable String user;
  private final Supplier<MachineCompatibility> localMachine;

  private InstructionUse lastingUse;

  /** Replaces all scans, unless it is null. */
  private @Nullable InstructionUse strictUse;

  private InstructionUse imageUse = InstructionUse.ALL;
  private @Nullable Refusal refusal;
  private @Nullable NodeName target;
  private int retries;

  /** When a pause without a target stops waiting for scans. */
  private long scanDeadlineNanos = System.nanoTime();

  /** False while a scan must precede the dump for a pause. */
  private boolean isPrepared = true;

  /** The code that the latest check has seen, and which may have exited since; or null. */
  private @Nullable CodeSurvey checkedCode;

  /** Numbers the checks, so that a late one cannot replace the result of its successor. */
  private int checks;

  private boolean isSampling;
  private long intervalNanos = FIRST_INTERVAL_NANOS;
  private long sampledAtNanos = System.nanoTime();

  /**
   * Creates the tracker of a job that starts or is restored here.
   *
   * @param user the job's user; null in a single-user cluster
   * @param earlierUse the use that the job's image records
   */
  public JobCode(
      GuestCode guests,
      ProcessId id,
      @Nullable String user,
      InstructionUse earlierUse,
      Supplier<MachineCompatibility> localMachine) {
    this.guests = guests;
    this.id = id;
    this.user = user;
    this.lastingUse = earlierUse.lasting();
    this.localMachine = localMachine;
  }

  /** From now on, the job needs every set of this CPU. Messages name it by the description. */
  public synchronized void requireAllSets(String description) {
    strictUse =
        InstructionUse.BASIC.plus(
            new InstructionUse.Source(description, ~0L, /* isLasting= */ false));
    guests.publish(id, strictUse);
  }

  /** Returns the sets that stay needed, for the next daemon's {@link #addLastingSets}. */
  public synchronized long lastingSets() {
    return lastingUse.features();
  }

  /** Adds the sets that an earlier daemon has found. */
  public synchronized void addLastingSets(long sets) {
    lastingUse = lastingUse.plus(InstructionUse.Source.earlierProgram(sets));
  }

  /** Adds the lasting sets of an image that has arrived after this tracker was created. */
  public synchronized void inherit(InstructionUse earlierUse) {
    lastingUse = earlierUse.lasting();
  }

  /** Records an allocated key. A scan misses a job that finds glibc's functions with dlsym. */
  public synchronized void onProtectionKeysFound() {
    lastingUse = lastingUse.plus(InstructionUse.Source.PROTECTION_KEYS);
  }

  /**
   * Starts a sample if one is due.
   *
   * @param pid the outer {@code mosd-live} process
   */
  public synchronized void sampleIfDue(long pid) {
    if (strictUse != null) {
      guests.publish(id, strictUse);
    } else if (!isSampling && System.nanoTime() - sampledAtNanos >= intervalNanos) {
      sampledAtNanos = System.nanoTime();
      intervalNanos = Math.min(2 * intervalNanos, INTERVAL_NANOS_MAX);
      isSampling = needsScans();
      if (isSampling) {
        guests.threads.execute(() -> sampleInBackground(pid));
      }
    }
  }

  private synchronized boolean needsScans() {
    return strictUse == null && guests.hasOtherCpuThan(localMachine.get());
  }

  private void sampleInBackground(long pid) {
    try {
      sample(pid);
    } finally {
      synchronized (this) {
        isSampling = false;
      }
    }
  }

  private void sample(long pid) {
    CodeSurvey survey = survey(pid);
    survey.scan();
    record(survey.knownUse().plus(survey.scanNamedPrograms()));
  }

  private CodeSurvey survey(long pid) {
    Path outer = Path.of("/proc", Long.toString(pid));
    Path supervisor;
    try {
      supervisor = MappedCode.childrenOf(outer).stream().findFirst().orElse(outer);
    } catch (IOException | UncheckedIOException exited) {
      supervisor = outer;
    }
    return new CodeSurvey(guests.scanner, user, supervisor, GUARD_NAME);
  }

  private synchronized void record(InstructionUse currentUse) {
    lastingUse = lastingUse.plus(currentUse.lasting());
    guests.publish(id, currentUse.plus(lastingUse));
  }

  /**
   * Sets the target of the next pause, or null if the image is only stored.
   *
   * @param scanTimeout how long an image without a target waits for scans. It then needs every set
   *     for the unscanned code
   */
  public synchronized void setTarget(@Nullable NodeName node, Duration scanTimeout) {
    target = node;
    scanDeadlineNanos = System.nanoTime() + scanTimeout.toNanos();
    retries = 0;
    isPrepared = findObstacle(InstructionUse.ALL) == null || !needsScans();
  }

  /** False while the next pause must wait for {@link #prepareSave}. */
  public synchronized boolean isPrepared() {
    return isPrepared;
  }

  /** Scans the code of the running job if the next pause needs that. Blocks. */
  public void prepareSave(long pid) {
    CodeSurvey refused;
    long timeoutNanos;
    synchronized (this) {
      if (isPrepared) {
        return;
      }
      refused = retries == 0 ? null : checkedCode;
      timeoutNanos = target == null ? scanDeadlineNanos - System.nanoTime() : Long.MAX_VALUE;
    }
    awaitScan(refused == null ? () -> sample(pid) : refused::scan, timeoutNanos);
    synchronized (this) {
      isPrepared = true;
    }
  }

  /** Narrows {@link #imageUse} by scanning the dumped code while the job runs again. Blocks. */
  public void scanDumpedCode(Duration timeout) {
    CodeSurvey dumped;
    synchronized (this) {
      dumped = checkedCode;
    }
    if (dumped == null) {
      return;
    }
    awaitScan(dumped::scan, timeout.toNanos());
    InstructionUse safeUse = dumped.safeUse();
    synchronized (this) {
      if (dumped.equals(checkedCode)) {
        imageUse = safeUse.plus(lastingUse);
      }
    }
  }

  /** After a timeout, the scan continues in the background and benefits the next dump. */
  private void awaitScan(Runnable scan, long timeoutNanos) {
    CompletableFuture.runAsync(scan, guests.threads)
        .completeOnTimeout(null, timeoutNanos, TimeUnit.NANOSECONDS)
        .join();
  }

  /** Records the request for a dump. Returns true if {@link #checkStopped} should precede it. */
  public synchronized boolean onDumpRequested() {
    imageUse = InstructionUse.ALL.plus(lastingUse);
    refusal = null;
    checkedCode = null;
    return needsScans();
  }

  /**
   * Determines {@link #imageUse} while the job is stopped. Blocks.
   *
   * @param isSave true if the dump is for a pause, and false if the job continues afterwards
   * @return true if the dump may proceed
   */
  public boolean checkStopped(long pid, boolean isSave) {
    int check;
    synchronized (this) {
      check = ++checks;
    }
    CodeSurvey survey = CompletableFuture.supplyAsync(() -> survey(pid), guests.threads).join();
    boolean hasUnscannedFiles = survey.hasUnscannedFiles();
    InstructionUse safeUse = survey.safeUse();
    InstructionUse knownUse = survey.knownUse();
    synchronized (this) {
      if (check != checks) {
        return false;
      }
      record(knownUse);
      imageUse = safeUse.plus(lastingUse);
      checkedCode = survey;
      boolean mayScan = isSave && hasUnscannedFiles && retries++ < RETRIES_MAX;
      String obstacle = isSave ? findObstacle(imageUse) : null;
      if (mayScan && target == null && System.nanoTime() - scanDeadlineNanos < 0) {
        obstacle = "the job's code is still being scanned";
      }
      if (obstacle != null) {
        boolean mayRetry = mayScan && findObstacle(knownUse.plus(lastingUse)) == null;
        refusal = new Refusal(obstacle, mayRetry);
        isPrepared = !mayRetry;
      }
      return obstacle == null;
    }
  }

  private @Nullable String findObstacle(InstructionUse use) {
    NodeName node = target;
    MachineCompatibility machine = node == null ? null : guests.machineOf(node);
    return node == null || machine == null
        ? null
        : localMachine.get().withCode(use).findMissingInstructions(node.value(), machine);
  }

  /** Returns why {@link #checkStopped} has refused the latest dump, or null. */
  public synchronized @Nullable Refusal refusal() {
    return refusal;
  }

  /** Returns the sets that the latest dump needs. */
  public synchronized InstructionUse imageUse() {
    return imageUse;
  }
}
