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
  private static final String MARK = "MOSEY_BODY";

  /** Variables addressed to the keeper, which are removed from the program's environment. */
  private static final Set<String> KEEPERS =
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
  private static final String OPEN_CONTROL = "exec 3<\"$1\" 4>\"$2\"; shift 2; exec \"$@\"";

  private final long id;
  private final WorkloadSpec spec;
  private final WorkloadListener listener;
  private final Consumer<JavaKeeperWorkload> onEnd;
  private final Credit outputCredit;
  private final Credit controlCredit;
  private final Feeder stdin = new Feeder(WorkloadStream.STDIN);
  private final Feeder control = new Feeder(WorkloadStream.CONTROL);
  private final List<Thread> readers = new ArrayList<>();
  private final Object callLock = new Object();
  private String mark;
  private Process process;
  private Path controlIn;
  private Path controlOut;
  private volatile long leaseBootMillis;
  private volatile boolean lapsed;
  private volatile boolean over;
  private final Set<WorkloadStream> unread = ConcurrentHashMap.newKeySet();
  private volatile boolean reported;
  private volatile String lostReason;

  JavaKeeperWorkload(
      long id, WorkloadSpec spec, WorkloadListener listener, Consumer<JavaKeeperWorkload> onEnd) {
    this.id = id;
    this.spec = spec;
    this.listener = listener;
    this.onEnd = onEnd;
    this.outputCredit = new Credit(spec.outputCreditBytes());
    this.controlCredit = new Credit(spec.controlCreditBytes());
    this.leaseBootMillis = spec.leaseBootMillis();
  }

  void start(List<String> prefix, String fence, Path scratch) throws IOException {
    mark = fence + "." + ProcessHandle.current().pid() + "." + id;
    List<String> command = new ArrayList<>();
    if (spec.control()) {
      Files.createDirectories(scratch); // A /tmp cleaner may have removed it.
      controlIn = makeFifo(scratch.resolve(id + ".in"));
      controlOut = makeFifo(scratch.resolve(id + ".out"));
      command.addAll(List.of("/bin/sh", "-c", OPEN_CONTROL, "sh"));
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
    builder.environment().keySet().removeAll(KEEPERS);
    builder.environment().put(OrphanSweep.VARIABLE, fence);
    builder.environment().put(MARK, mark);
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
    call(() -> listener.started(this, process.pid()));
    connect();
    thread("wait", this::awaitEnd).start();
  }

  private static Path makeFifo(Path path) throws IOException {
    if (SystemCalls.makeFifo(path.toString())) {
      return path;
    }
    throw new IOException("cannot create the named pipe " + path);
  }

  private void connect() {
    reader("stdout", process::getInputStream, outputCredit, WorkloadStream.STDOUT);
    reader("stderr", process::getErrorStream, outputCredit, WorkloadStream.STDERR);
    if (spec.stdin() instanceof WorkloadSpec.Input.FromPipe) {
      thread("stdin", () -> stdin.run(process::getOutputStream)).start();
    }
    if (!spec.control()) {
      return;
    }
    // Opening a named pipe blocks until the peer opens it, so each thread opens its own.
    reader(
        "control",
        () -> new FileInputStream(controlOut.toFile()),
        controlCredit,
        WorkloadStream.CONTROL);
    thread("control-in", () -> control.run(() -> new FileOutputStream(controlIn.toFile()))).start();
  }

  private Thread thread(String name, Runnable task) {
    return Thread.ofPlatform().daemon().name("body-" + id + "-" + name).unstarted(task);
  }

  private void reader(
      String name, Opening<InputStream> opening, Credit credit, WorkloadStream stream) {
    Thread thread = thread(name, () -> read(opening, credit, stream));
    readers.add(thread);
    thread.start();
  }

  private void read(Opening<InputStream> opening, Credit credit, WorkloadStream stream) {
    try (InputStream in = opening.open()) {
      byte[] chunk = new byte[CHUNK_BYTES];
      while (true) {
        int got = in.read(chunk, 0, Math.min(chunk.length, credit.await()));
        if (got < 0 || unread.contains(stream)) {
          return;
        }
        credit.take(got);
        byte[] bytes = Arrays.copyOf(chunk, got);
        call(
            () -> {
              if (stream == WorkloadStream.CONTROL) {
                listener.control(this, bytes);
              } else {
                listener.output(this, stream, bytes);
              }
            });
      }
    } catch (IOException e) {
      LOG.debug("event=stream-closed body={} stream={} reason=\"{}\"", id, stream, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void awaitEnd() {
    try {
      int status = process.waitFor();
      OrphanSweep.Result swept = OrphanSweep.sweep(MARK, mark, false);
      if (!swept.left().isEmpty()) {
        LOG.error("event=survivors body={} processes=\"{}\"", id, swept.left());
      }
      closeControl();
      if (lostReason == null) {
        for (Thread reader : readers) {
          reader.join();
        }
      }
      over = true;
      stdin.stop();
      control.stop();
      onEnd.accept(this); // Free the slot before reporting the exit.
      call(() -> report(status));
      reported = true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void report(int status) {
    if (lostReason != null) {
      listener.lost(this, lostReason);
    } else if (status > 128) {
      listener.exited(this, new WorkloadExit(true, status - 128, 0, 0, 0));
    } else {
      listener.exited(this, new WorkloadExit(false, status, 0, 0, 0));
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
  private void call(Runnable callback) {
    synchronized (callLock) {
      try {
        callback.run();
      } catch (RuntimeException e) {
        LOG.error("event=listener-failed body={}", id, e);
      }
    }
  }

  void refuse(StartFailure refusal) {
    over = true;
    call(() -> listener.refused(this, refusal));
  }

  /** Kills the workload, which is then reported as lost with this reason. */
  void lose(String reason) {
    lostReason = reason;
    kill();
  }

  boolean isReported() {
    return reported;
  }

  void enforceLease(long nowBootMillis) {
    if (over || lapsed || leaseBootMillis == 0 || leaseBootMillis > nowBootMillis) {
      return;
    }
    if (process == null) {
      return;
    } // A workload that is still starting is killed on the next check.
    lapsed = true;
    call(() -> listener.leaseLapsed(this));
    kill();
  }

  void reportUsage() {
    Map<Long, ProcessTable.Entry> processes = tree(ProcessTable.read());
    if (over || processes.isEmpty()) {
      return;
    }
    WorkloadUsage usage = ProcessTable.usage(processes.keySet());
    call(() -> listener.usage(this, usage));
  }

  private Map<Long, ProcessTable.Entry> tree(ProcessTable table) {
    return OrphanSweep.select(table, MARK, mark, Set.of());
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
  public void leaseFree() {
    setLease(0);
  }

  private synchronized void setLease(long bootMillis) {
    boolean late = leaseBootMillis != 0 && leaseBootMillis <= BootClock.system().millis();
    if (!late) {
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
    aside(
        () -> {
          // Without setsid the workload has no process group of its own, so fall back to the tree.
          boolean group = scope == Scope.GROUP && SystemCalls.kill(-process.pid(), number);
          if (!group) {
            tree(ProcessTable.read()).keySet().forEach(pid -> SystemCalls.kill(pid, number));
          }
        });
  }

  @Override
  public void freeze() {
    aside(
        () -> {
          ProcessTable.freeze(this::tree);
          call(() -> listener.frozen(this));
        });
  }

  @Override
  public void thaw() {
    aside(
        () ->
            tree(ProcessTable.read())
                .keySet()
                .forEach(pid -> SystemCalls.kill(pid, SystemCalls.SIGCONT)));
  }

  @Override
  public void kill() {
    aside(() -> OrphanSweep.sweep(MARK, mark, false));
  }

  /** Runs the task on a new thread, because scanning /proc is slow and callers must not block. */
  private void aside(Runnable task) {
    if (!over && process != null) {
      thread("ask", task).start();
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
  public int room(WorkloadStream stream) {
    return feeder(stream).room();
  }

  @Override
  public void write(WorkloadStream stream, byte[] bytes) {
    feeder(stream).write(bytes);
  }

  @Override
  public void end(WorkloadStream stream) {
    if (stream == WorkloadStream.STDIN || stream == WorkloadStream.CONTROL) {
      feeder(stream).end();
    } else {
      unread.add(stream);
      outputCredit.grant(1); // Wakes a reader that waits for credit.
    }
  }

  private Feeder feeder(WorkloadStream stream) {
    return switch (stream) {
      case STDIN -> stdin;
      case CONTROL -> control;
      case STDOUT, STDERR -> throw new IllegalArgumentException(stream + " is not an input stream");
    };
  }

  /** Opens a stream; may block until the other end is opened. */
  private interface Opening<T extends Closeable> {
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
    synchronized void take(int taken) {
      bytes -= taken;
    }

    synchronized void grant(int more) {
      if (more < 0) {
        throw new IllegalArgumentException("cannot grant a negative credit of " + more + " bytes");
      }
      bytes = Math.min(WorkloadSpec.CREDIT_BYTES_MAX, bytes + more);
      notifyAll();
    }
  }

  /** Queues input and writes it to one of the workload's streams. */
  private final class Feeder {
    private final WorkloadStream stream;
    private final Queue<byte[]> waiting = new ArrayDeque<>();
    private int room = INPUT_WINDOW_BYTES;
    private boolean ending;

    Feeder(WorkloadStream stream) {
      this.stream = stream;
    }

    synchronized int room() {
      return room;
    }

    synchronized void write(byte[] bytes) {
      if (bytes.length > room) {
        throw new IllegalStateException(
            "cannot write %d bytes to workload %d: only %d bytes are free in its input window"
                .formatted(bytes.length, id, room));
      }
      if (ending || over) {
        return;
      }
      room -= bytes.length;
      waiting.add(bytes);
      notifyAll();
    }

    synchronized void end() {
      ending = true;
      notifyAll();
    }

    synchronized void stop() {
      waiting.clear();
      end();
    }

    private synchronized byte[] next() throws InterruptedException {
      while (waiting.isEmpty() && !ending) {
        wait(TimeUnit.SECONDS.toMillis(1));
      }
      return waiting.poll();
    }

    private synchronized void taken(int bytes) {
      room += bytes;
    }

    void run(Opening<OutputStream> opening) {
      boolean broken = false;
      try (OutputStream out = opening.open()) {
        for (byte[] bytes = next(); bytes != null; bytes = next()) {
          try {
            if (!broken) {
              out.write(bytes);
            }
            if (!broken) {
              out.flush();
            }
          } catch (IOException e) {
            broken = true; // Discard further input, so that the sender does not stall.
          }
          taken(bytes.length);
          if (!over) {
            call(() -> listener.room(JavaKeeperWorkload.this, stream));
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
