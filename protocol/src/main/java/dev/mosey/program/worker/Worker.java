package dev.mosey.program.worker;

import dev.mosey.program.Context;
import dev.mosey.protocol.job.Resources;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * The main class of a JVM that runs one program. It receives its task and requests on file
 * descriptor 3 ({@link ToWorker}), replies on descriptor 4 ({@link FromWorker}), and exits with the
 * program's status. EOF on descriptor 3 means that the daemon is gone, and terminates the worker.
 */
public final class Worker {
  /** Images up to this size are sent inside the frame rather than as a file. */
  public static final int INLINE_BYTES_MAX = 32 * 1024;

  /** The argument of {@link #main} that starts a standby worker, which preloads its program. */
  public static final String IDLE = "idle";

  /** The argument of {@link #main} that only loads classes, to build a class data archive. */
  public static final String TRAIN = "train";

  private static final int BUFFER_BYTES = 64 * 1024;
  private static final long NANOS_PER_MILLI = 1_000_000;

  /** The minimum interval between progress messages to the daemon. */
  private static final long PROGRESS_INTERVAL_NANOS = 200 * NANOS_PER_MILLI;

  private final OutputStream control;
  private final LinkedBlockingQueue<ToWorker> requests = new LinkedBlockingQueue<>();
  private final CountingOutputStream out;
  private final CountingOutputStream err;
  private Task task;
  private Stepper<?> preloadedStepper;
  private String preloadedJar;

  /** The path of the image that the preloaded program has already restored, or null. */
  private String preloadedImage;

  private String reportedProgress;
  private String progress;
  private long lastProgressNanos;
  private CheckpointPace pace;
  private long nextCheckpointNanos;
  private boolean checkpointWarningPrinted;

  private Worker(OutputStream control) {
    this.control = control;
    this.out = new CountingOutputStream(new FileOutputStream(FileDescriptor.out));
    this.err = new CountingOutputStream(new FileOutputStream(FileDescriptor.err));
  }

  /**
   * Runs the worker until its program finishes.
   *
   * @param arguments empty for a normal worker; {@value #IDLE}, a jar and a class name to preload
   *     that program while waiting for a task; or {@value #TRAIN} to load the worker's classes for
   *     a class data archive and exit
   */
  public static void main(String[] arguments) throws IOException {
    String mode = arguments.length == 0 ? "" : arguments[0];
    if (mode.equals(TRAIN)) {
      WorkerWarmup.run();
      return;
    }
    Worker worker = new Worker(new FileOutputStream("/proc/self/fd/4"));
    System.setOut(new PrintStream(worker.out, false, StandardCharsets.UTF_8));
    System.setErr(new PrintStream(worker.err, true, StandardCharsets.UTF_8));
    if (mode.equals(IDLE)) {
      WorkerWarmup.run();
      worker.preloadProgram(arguments[1], arguments[2]);
    }
    Thread listener = new Thread(worker::readRequests, "control");
    listener.setDaemon(true);
    listener.start();
    if (!mode.equals(IDLE)) {
      WorkerWarmup.runInBackground();
    }
    worker.send(new FromWorker.Ready());
    int status = worker.run();
    System.out.flush();
    System.err.flush();
    // Halt rather than exit, so that the program's shutdown hooks cannot delay termination.
    Runtime.getRuntime().halt(status);
  }

  /**
   * Preloads the program. A failure is ignored, because it recurs and is reported when the task
   * starts. Output from class initialization is held back and becomes part of the task's output.
   */
  private void preloadProgram(String jar, String className) {
    out.hold();
    err.hold();
    try {
      preloadedStepper = Stepper.load(Path.of(jar), className, new WorkerContext());
      preloadedStepper.warmUp();
      preloadedJar = jar;
    } catch (Throwable e) {
      preloadedStepper = null;
    }
  }

  private Stepper<?> loadStepper() throws ProgramException, IOException {
    boolean usePreloaded =
        preloadedStepper != null
            && task.jar().equals(preloadedJar)
            && preloadedStepper.hasClassName(task.className());
    out.release(usePreloaded);
    err.release(usePreloaded);
    return usePreloaded
        ? preloadedStepper
        : Stepper.load(Path.of(task.jar()), task.className(), new WorkerContext());
  }

  private void readRequests() {
    try (InputStream pipe = new FileInputStream("/proc/self/fd/3");
        DataInputStream in = new DataInputStream(new BufferedInputStream(pipe))) {
      while (true) {
        requests.add(ToWorker.read(in));
      }
    } catch (IOException e) {
      Runtime.getRuntime().halt(1);
    }
  }

  private int run() throws IOException {
    try {
      while (task == null) {
        switch (requests.take()) {
          case ToWorker.Run run -> task = run.task();
          case ToWorker.ReadAhead preload -> {
            preloadImage(preload.image());
            send(new FromWorker.Ready());
          }
          case ToWorker.Pack ignored -> {} // There is no state to checkpoint yet.
          case ToWorker.Continue ignored -> {}
        }
      }
      try (Stepper<?> stepper = loadStepper()) {
        return run(stepper);
      }
    } catch (ProgramException e) {
      System.out.flush();
      System.err.println("mosey: " + e.getMessage());
      return e.status();
    } catch (Throwable e) {
      System.out.flush();
      System.err.print(Stepper.trace(e));
      return 1;
    }
  }

  private int run(Stepper<?> stepper) throws Exception {
    if (task.state() == null) {
      stepper.start(task.arguments());
    } else if (stepper != preloadedStepper || !task.state().equals(preloadedImage)) {
      restore(stepper, task.state());
    }
    send(new FromWorker.Started());
    pace = new CheckpointPace(task.checkpointMillis(), task.lossMillis());
    nextCheckpointNanos = System.nanoTime() + pace.intervalNanos();
    OptionalInt status = OptionalInt.empty();
    while (status.isEmpty()) {
      handleRequests(stepper);
      status = stepper.step();
      out.flushPending();
      reportProgress();
    }
    return status.getAsInt();
  }

  private static void restore(Stepper<?> stepper, String file)
      throws ProgramException, IOException {
    try (InputStream image = Files.newInputStream(Path.of(file))) {
      stepper.resume(new BufferedInputStream(image, BUFFER_BYTES));
    }
  }

  /**
   * Restores an image in advance. A failure is ignored, because it recurs and is reported when the
   * task starts.
   */
  private void preloadImage(String image) {
    if (preloadedStepper == null) {
      return;
    }
    preloadedImage = null;
    try {
      restore(preloadedStepper, image);
      preloadedImage = image;
    } catch (ProgramException | IOException | RuntimeException | LinkageError e) {
      preloadedStepper.warmUp();
    }
  }

  /**
   * Handles the queued requests between two steps, and takes a periodic checkpoint if one is due.
   */
  private void handleRequests(Stepper<?> stepper) throws IOException, InterruptedException {
    boolean paused = false;
    for (ToWorker request = requests.poll();
        request != null;
        request = paused ? requests.take() : requests.poll()) {
      switch (request) {
        case ToWorker.Pack pack ->
            paused = writeCheckpoint(stepper, pack.request()) && pack.pause();
        case ToWorker.Continue ignored -> paused = false;
        case ToWorker.Run ignored -> {} // The task is already running.
        case ToWorker.ReadAhead ignored -> {}
      }
    }
    if (pace.isOn() && System.nanoTime() - nextCheckpointNanos >= 0) {
      takePeriodicCheckpoint(stepper);
    }
  }

  private void takePeriodicCheckpoint(Stepper<?> stepper) throws IOException {
    long startNanos = System.nanoTime();
    // Skip this checkpoint if the daemon has not yet collected the previous image.
    if (Files.notExists(imagePath(0))) {
      writeCheckpoint(stepper, 0);
      pace.took(System.nanoTime() - startNanos);
    }
    nextCheckpointNanos = System.nanoTime() + pace.intervalNanos();
  }

  private Path imagePath(int requestId) {
    return Path.of(task.scratch(), "image-" + requestId);
  }

  private boolean writeCheckpoint(Stepper<?> stepper, int requestId) throws IOException {
    long startNanos = System.nanoTime();
    System.out.flush();
    System.err.flush();
    try (ImageOutputStream image = new ImageOutputStream(imagePath(requestId))) {
      stepper.pack(image);
      image.finish();
      long micros = (System.nanoTime() - startNanos) / 1_000;
      send(
          new FromWorker.Packed(
              requestId, image.bytes(), image.path(), out.totalBytes(), err.totalBytes(), micros));
      return true;
    } catch (ProgramException | IOException | RuntimeException | StackOverflowError e) {
      String reason = e.getMessage() == null ? e.getClass().getName() : e.getMessage();
      Files.deleteIfExists(imagePath(requestId));
      if (requestId == 0 && !checkpointWarningPrinted) {
        checkpointWarningPrinted = true;
        System.err.println("mosey: checkpoint failed: " + reason);
      }
      send(new FromWorker.NotPacked(requestId, reason));
      return false;
    }
  }

  private void reportProgress() throws IOException {
    if (progress == null || progress.equals(reportedProgress)) {
      return;
    }
    long now = System.nanoTime();
    if (reportedProgress != null && now - lastProgressNanos < PROGRESS_INTERVAL_NANOS) {
      return;
    }
    lastProgressNanos = now;
    reportedProgress = progress;
    send(new FromWorker.Progress(progress));
  }

  private void send(FromWorker message) throws IOException {
    control.write(message.frame());
  }

  /** The context that is passed to the program. */
  private final class WorkerContext implements Context {
    @Override
    public void print(String text) {
      System.out.print(text);
    }

    @Override
    public void printError(String text) {
      System.err.print(text);
      System.err.flush();
    }

    @Override
    public void progress(String line) {
      String text = line == null ? "" : line.replaceAll("\\p{Cntrl}", " ");
      progress = text.substring(0, Math.min(text.length(), PROGRESS_CHARACTERS_MAX));
    }

    @Override
    public String id() {
      return task.id();
    }

    @Override
    public OptionalInt task() {
      return task.task() < 0 ? OptionalInt.empty() : OptionalInt.of(task.task());
    }

    @Override
    public String entry() {
      return task.entry();
    }

    @Override
    public String host() {
      return task.host();
    }

    @Override
    public int incarnation() {
      return task.incarnation();
    }

    @Override
    public Resources resources() {
      return task.resources();
    }
  }

  /** A buffered stream that counts its bytes and can hold output back. */
  private static final class CountingOutputStream extends OutputStream {
    private final OutputStream delegate;
    private final byte[] buffer = new byte[8192];
    private int bufferedBytes;
    private long totalBytes;
    private ByteArrayOutputStream heldOutput;

    CountingOutputStream(OutputStream delegate) {
      this.delegate = delegate;
    }

    synchronized long totalBytes() {
      return totalBytes;
    }

    /** Holds all output back until {@link #release}. */
    synchronized void hold() {
      heldOutput = new ByteArrayOutputStream();
    }

    /** Writes or discards the held output, and stops holding. */
    synchronized void release(boolean keepOutput) throws IOException {
      if (heldOutput == null) {
        return;
      }
      byte[] heldBytes = heldOutput.toByteArray();
      heldOutput = null;
      if (keepOutput) {
        write(heldBytes, 0, heldBytes.length);
      }
    }

    synchronized void flushPending() throws IOException {
      if (bufferedBytes > 0) {
        flush();
      }
    }

    @Override
    public synchronized void write(int value) throws IOException {
      if (heldOutput != null) {
        heldOutput.write(value);
        return;
      }
      if (bufferedBytes == buffer.length) {
        flush();
      }
      buffer[bufferedBytes++] = (byte) value;
      totalBytes++;
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) throws IOException {
      if (heldOutput != null) {
        heldOutput.write(bytes, offset, length);
        return;
      }
      totalBytes += length;
      if (length > buffer.length - bufferedBytes) {
        flush();
      }
      if (length >= buffer.length) {
        delegate.write(bytes, offset, length);
      } else {
        System.arraycopy(bytes, offset, buffer, bufferedBytes, length);
        bufferedBytes += length;
      }
    }

    @Override
    public synchronized void flush() throws IOException {
      int length = bufferedBytes;
      bufferedBytes = 0;
      delegate.write(buffer, 0, length);
    }
  }

  /** Buffers an image in memory, and spills it to a file once it is too large to inline. */
  private static final class ImageOutputStream extends OutputStream {
    private final Path path;
    private ByteArrayOutputStream memoryBuffer = new ByteArrayOutputStream();
    private OutputStream fileStream;

    ImageOutputStream(Path path) {
      this.path = path;
    }

    @Override
    public void write(int value) throws IOException {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      if (fileStream == null && memoryBuffer.size() + length > INLINE_BYTES_MAX) {
        fileStream = new BufferedOutputStream(Files.newOutputStream(path), BUFFER_BYTES);
        memoryBuffer.writeTo(fileStream);
        memoryBuffer = null;
      }
      (fileStream == null ? memoryBuffer : fileStream).write(bytes, offset, length);
    }

    byte[] bytes() {
      return fileStream == null ? memoryBuffer.toByteArray() : null;
    }

    String path() {
      return fileStream == null ? null : path.toString();
    }

    void finish() throws IOException {
      if (fileStream != null) {
        fileStream.flush();
      }
    }

    @Override
    public void close() throws IOException {
      if (fileStream != null) {
        fileStream.close();
      }
    }
  }
}
