package dev.mosey.node.keeper;

import dev.mosey.node.config.BootClock;
import java.io.Closeable;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A workload run by {@link JavaKeeper}. It has one thread per stream, and one that waits for the
 * main process, kills any leftover processes and reports the exit.
 */
final class JavaKeeperWorkload implements KeeperWorkload {
  /** The environment variable that identifies all processes of the workload. */
  private static final String MARKER_VARIABLE = "MOSEY_BODY";

  /** Variables addressed to the keeper, which are removed from the program's environment. */
  private static final Set<String> KEEPER_VARIABLES =
      Set.of(
          WorkloadSpec.UMASK,
          WorkloadSpec.LIMITS,
          WorkloadSpec.STDOUT,
          WorkloadSpec.STDERR,
          WorkloadSpec.CGROUP);

  private static final Logger LOG = LoggerFactory.getLogger(JavaKeeperWorkload.class);
  private static final int CHUNK_BYTES = 64 << 10;

  /**
   * Java cannot pass descriptors above 2 to a child, so a shell opens them from two named pipes.
   */
  private static final String OPEN_CONTROL_SCRIPT = "exec 3<\"$1\" 4>\"$2\"; shift 2; exec \"$@\"";

  private final long id;
  private final WorkloadSpec spec;
  private final WorkloadListener listener;
  private final Consumer<JavaKeeperWorkload> onExit;
  private final Credit outputCredit;
  private final Credit controlCredit;
  private final InputWriter stdin = new InputWriter(WorkloadStream.STDIN);
  private final InputWriter control = new InputWriter(WorkloadStream.CONTROL);
  private final List<Thread> readers = new ArrayList<>();
  private final Object listenerLock = new Object();
  private String marker;
  private Process process;
  private Path controlIn;
  private Path controlOut;
  private volatile long leaseBootMillis;
  private volatile boolean isLeaseExpired;
  private volatile boolean isFinished;
  private final Set<WorkloadStream> closedOutputs = ConcurrentHashMap.newKeySet();
  private volatile boolean isReported;
  private volatile String lostReason;

  JavaKeeperWorkload(
      long id, WorkloadSpec spec, WorkloadListener listener, Consumer<JavaKeeperWorkload> onExit) {
    this.id = id;
    this.spec = spec;
    this.listener = listener;
    this.onExit = onExit;
    this.outputCredit = new Credit(spec.outputCreditBytes());
    this.controlCredit = new Credit(spec.controlCreditBytes());
    this.leaseBootMillis = spec.leaseBootMillis();
  }

  void start(List<String> prefix, String fence, Path fifoDirectory) throws IOException {
    marker = fence + "." + ProcessHandle.current().pid() + "." + id;
    List<String> command = new ArrayList<>();
    if (spec.control()) {
      Files.createDirectories(fifoDirectory); // A /tmp cleaner may have removed it.
      controlIn = makeFifo(fifoDirectory.resolve(id + ".in"));
      controlOut = makeFifo(fifoDirectory.resolve(id + ".out"));
      command.addAll(List.of("/bin/sh", "-c", OPEN_CONTROL_SCRIPT, "sh"));
      command.addAll(List.of(controlIn.toString(), controlOut.toString()));
    }
    command.addAll(prefix);
    command.addAll(spec.command());
    ProcessBuilder builder = new ProcessBuilder(command);
    if (spec.directory() != null) {
      builder.directory(spec.directory().toFile());
    }
    builder.environment().clear();
    builder.environment().putAll(spec.environment());
    builder.environment().keySet().removeAll(KEEPER_VARIABLES);
    builder.environment().put(OrphanSweep.FENCE_VARIABLE, fence);
    builder.environment().put(MARKER_VARIABLE, marker);
    switch (spec.stdin()) {
      case WorkloadSpec.Input.FromPipe _, WorkloadSpec.Input.FromTerminal _ ->
          builder.redirectInput(ProcessBuilder.Redirect.PIPE);
      case WorkloadSpec.Input.FromFile file -> {
        Path base = spec.directory() == null ? Path.of("") : spec.directory();
        builder.redirectInput(base.resolve(file.path()).toFile());
      }
      case WorkloadSpec.Input.Nothing _ -> builder.redirectInput(Path.of("/dev/null").toFile());
    }
    process = builder.start();
    notifyListener(() -> listener.onStarted(this, process.pid()));
    startStreamThreads();
    newThread("wait", this::awaitExit).start();
  }

  private static Path makeFifo(Path path) throws IOException {
    if (SystemCalls.makeFifo(path.toString())) {
      return path;
    }
    throw new IOException("cannot create the named pipe " + path);
  }

  private void startStreamThreads() {
    startReader("stdout", process::getInputStream, outputCredit, WorkloadStream.STDOUT);
    startReader("stderr", process::getErrorStream, outputCredit, WorkloadStream.STDERR);
    if (spec.stdin() instanceof WorkloadSpec.Input.FromPipe) {
      newThread("stdin", () -> stdin.run(process::getOutputStream)).start();
    }
    if (!spec.control()) {
      return;
    }
    // Opening a named pipe blocks until the peer opens it, so each thread opens its own.
    startReader(
        "control",
        () -> new FileInputStream(controlOut.toFile()),
        controlCredit,
        WorkloadStream.CONTROL);
    newThread("control-in", () -> control.run(() -> new FileOutputStream(controlIn.toFile())))
        .start();
  }

  private Thread newThread(String name, Runnable task) {
    return Thread.ofPlatform().daemon().name("body-" + id + "-" + name).unstarted(task);
  }

  private void startReader(
      String name, StreamOpener<InputStream> opener, Credit credit, WorkloadStream stream) {
    Thread thread = newThread(name, () -> readLoop(opener, credit, stream));
    readers.add(thread);
    thread.start();
  }

  private void readLoop(StreamOpener<InputStream> opener, Credit credit, WorkloadStream stream) {
    try (InputStream in = opener.open()) {
      byte[] chunk = new byte[CHUNK_BYTES];
      while (true) {
        int count = in.read(chunk, 0, Math.min(chunk.length, credit.await()));
        if (count < 0 || closedOutputs.contains(stream)) {
          return;
        }
        credit.consume(count);
        byte[] bytes = Arrays.copyOf(chunk, count);
        notifyListener(
            () -> {
              if (stream == WorkloadStream.CONTROL) {
                listener.onControl(this, bytes);
              } else {
                listener.onOutput(this, stream, bytes);
              }
            });
      }
    } catch (IOException e) {
      LOG.debug("event=stream-closed body={} stream={} reason=\"{}\"", id, stream, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void awaitExit() {
    try {
      int status = process.waitFor();
      OrphanSweep.Result sweepResult = OrphanSweep.sweep(MARKER_VARIABLE, marker, false);
      if (!sweepResult.unkillable().isEmpty()) {
        LOG.error("event=survivors body={} processes=\"{}\"", id, sweepResult.unkillable());
      }
      closeControl();
      if (lostReason == null) {
        for (Thread reader : readers) {
          reader.join();
        }
      }
      isFinished = true;
      stdin.stop();
      control.stop();
      onExit.accept(this); // Free the slot before reporting the exit.
      notifyListener(() -> reportExit(status));
      isReported = true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void reportExit(int status) {
    if (lostReason != null) {
      listener.onLost(this, lostReason);
    } else if (status > 128) {
      listener.onExited(this, new WorkloadExit(true, status - 128, 0, 0, 0));
    } else {
      listener.onExited(this, new WorkloadExit(false, status, 0, 0, 0));
    }
  }

  /**
   * Deletes the named pipes, and unblocks threads still waiting for the exited workload to open
   * them.
   */
  private void closeControl() {
    if (!spec.control()) {
      return;
    }
    for (Path path : List.of(controlIn, controlOut)) {
      try (Closeable _ = new RandomAccessFile(path.toFile(), "rw")) {
        Files.deleteIfExists(path);
      } catch (IOException e) {
        LOG.debug("event=control-closed body={} reason=\"{}\"", id, e.getMessage());
      }
    }
  }

  /** Runs listener callbacks one at a time, and logs their exceptions. */
  private void notifyListener(Runnable callback) {
    synchronized (listenerLock) {
      try {
        callback.run();
      } catch (RuntimeException e) {
        LOG.error("event=listener-failed body={}", id, e);
      }
    }
  }

  void refuse(StartFailure failure) {
    isFinished = true;
    notifyListener(() -> listener.onRefused(this, failure));
  }

  /** Kills the workload, which is then reported as lost with this reason. */
  void killAsLost(String reason) {
    lostReason = reason;
    kill();
  }

  boolean isReported() {
    return isReported;
  }

  void enforceLease(long nowBootMillis) {
    if (isFinished || isLeaseExpired || leaseBootMillis == 0 || leaseBootMillis > nowBootMillis) {
      return;
    }
    if (process == null) {
      return;
    } // A workload that is still starting is killed on the next check.
    isLeaseExpired = true;
    notifyListener(() -> listener.onLeaseExpired(this));
    kill();
  }

  void reportUsage() {
    Map<Long, ProcessTable.Entry> processes = processTree(ProcessTable.read());
    if (isFinished || processes.isEmpty()) {
      return;
    }
    WorkloadUsage usage = ProcessTable.usage(processes.keySet());
    notifyListener(() -> listener.onUsage(this, usage));
  }

  private Map<Long, ProcessTable.Entry> processTree(ProcessTable table) {
    return OrphanSweep.select(table, MARKER_VARIABLE, marker, Set.of());
  }

  @Override
  public long id() {
    return id;
  }

  @Override
  public void leaseUntil(long bootMillis) {
    if (bootMillis <= 0) {
      throw new IllegalArgumentException("invalid lease deadline (ms since boot): " + bootMillis);
    }
    setLease(bootMillis);
  }

  @Override
  public void clearLease() {
    setLease(0);
  }

  private synchronized void setLease(long bootMillis) {
    boolean hasExpired = leaseBootMillis != 0 && leaseBootMillis <= BootClock.system().millis();
    if (!hasExpired) {
      leaseBootMillis = bootMillis;
    }
  }

  /** Does nothing, since {@link JavaKeeper} refuses workloads that need a terminal. */
  @Override
  public void resize(int rows, int columns) {}

  @Override
  public void signal(int number, Scope scope) {
    if (number < 1 || number > 64) {
      throw new IllegalArgumentException("invalid signal number " + number);
    }
    runAsync(
        () -> {
          // Without setsid the workload has no process group of its own, so fall back to the tree.
          boolean sentToGroup = scope == Scope.GROUP && SystemCalls.kill(-process.pid(), number);
          if (!sentToGroup) {
            processTree(ProcessTable.read()).keySet().forEach(pid -> SystemCalls.kill(pid, number));
          }
        });
  }

  @Override
  public void freeze() {
    runAsync(
        () -> {
          ProcessTable.freeze(this::processTree);
          notifyListener(() -> listener.onFrozen(this));
        });
  }

  @Override
  public void thaw() {
    runAsync(
        () ->
            processTree(ProcessTable.read())
                .keySet()
                .forEach(pid -> SystemCalls.kill(pid, SystemCalls.SIGCONT)));
  }

  @Override
  public void kill() {
    runAsync(() -> OrphanSweep.sweep(MARKER_VARIABLE, marker, false));
  }

  /** Runs the task on a new thread, because scanning /proc is slow and callers must not block. */
  private void runAsync(Runnable task) {
    if (!isFinished && process != null) {
      newThread("ask", task).start();
    }
  }

  @Override
  public void grantOutput(int bytes) {
    outputCredit.grant(bytes);
  }

  @Override
  public void grantControl(int bytes) {
    controlCredit.grant(bytes);
  }

  @Override
  public int inputCapacity(WorkloadStream stream) {
    return inputWriter(stream).capacity();
  }

  @Override
  public void write(WorkloadStream stream, byte[] bytes) {
    inputWriter(stream).write(bytes);
  }

  @Override
  public void closeStream(WorkloadStream stream) {
    if (stream == WorkloadStream.STDIN || stream == WorkloadStream.CONTROL) {
      inputWriter(stream).close();
    } else {
      closedOutputs.add(stream);
      outputCredit.grant(1); // Wakes a reader that waits for credit.
    }
  }

  private InputWriter inputWriter(WorkloadStream stream) {
    return switch (stream) {
      case STDIN -> stdin;
      case CONTROL -> control;
      case STDOUT, STDERR -> throw new IllegalArgumentException(stream + " is not an input stream");
    };
  }

  /** Opens a stream; may block until the other end is opened. */
  private interface StreamOpener<T extends Closeable> {
    T open() throws IOException;
  }

  /** The number of output bytes that may still be read. */
  private static final class Credit {
    private long bytes;

    Credit(int bytes) {
      this.bytes = bytes;
    }

    /** Blocks until credit is available, and returns the amount. */
    synchronized int await() throws InterruptedException {
      while (bytes <= 0) {
        wait();
      }
      return (int) bytes;
    }

    /** Two streams share one credit, so it can be overdrawn by one chunk. */
    synchronized void consume(int count) {
      bytes -= count;
    }

    synchronized void grant(int count) {
      if (count < 0) {
        throw new IllegalArgumentException("cannot grant a negative credit of " + count + " bytes");
      }
      bytes = Math.min(WorkloadSpec.CREDIT_BYTES_MAX, bytes + count);
      notifyAll();
    }
  }

  /** Queues input and writes it to one of the workload's streams. */
  private final class InputWriter {
    private final WorkloadStream stream;
    private final Queue<byte[]> queue = new ArrayDeque<>();
    private int capacity = INPUT_WINDOW_BYTES;
    private boolean isClosing;

    InputWriter(WorkloadStream stream) {
      this.stream = stream;
    }

    synchronized int capacity() {
      return capacity;
    }

    synchronized void write(byte[] bytes) {
      if (bytes.length > capacity) {
        throw new IllegalStateException(
            "cannot write %d bytes to workload %d: only %d bytes are free in its input window"
                .formatted(bytes.length, id, capacity));
      }
      if (isClosing || isFinished) {
        return;
      }
      capacity -= bytes.length;
      queue.add(bytes);
      notifyAll();
    }

    synchronized void close() {
      isClosing = true;
      notifyAll();
    }

    synchronized void stop() {
      queue.clear();
      close();
    }

    private synchronized byte[] next() throws InterruptedException {
      while (queue.isEmpty() && !isClosing) {
        wait(TimeUnit.SECONDS.toMillis(1));
      }
      return queue.poll();
    }

    private synchronized void releaseCapacity(int bytes) {
      capacity += bytes;
    }

    void run(StreamOpener<OutputStream> opener) {
      boolean isPipeBroken = false;
      try (OutputStream out = opener.open()) {
        for (byte[] bytes = next(); bytes != null; bytes = next()) {
          try {
            if (!isPipeBroken) {
              out.write(bytes);
            }
            if (!isPipeBroken) {
              out.flush();
            }
          } catch (IOException e) {
            isPipeBroken = true; // Discard further input, so that the sender does not stall.
          }
          releaseCapacity(bytes.length);
          if (!isFinished) {
            notifyListener(() -> listener.onInputConsumed(JavaKeeperWorkload.this, stream));
          }
        }
      } catch (IOException e) {
        LOG.debug("event=input-closed body={} reason=\"{}\"", id, e.getMessage());
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
