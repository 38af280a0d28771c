package dev.mosey.program.worker;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.mosey.program.Step;
import dev.mosey.protocol.job.Resources;
import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.locks.LockSupport;

/**
 * Preloads the classes for starting, checkpointing and resuming a program. That takes about 400 ms
 * of CPU time, which would otherwise add to the downtime of the first migration.
 */
final class WorkerWarmup {
  /** Programs that finish within this delay are rarely migrated. */
  private static final long DELAY_NANOS = 1_000_000_000L;

  private WorkerWarmup() {}

  private record Sample(
      long number,
      int[] numbers,
      double[] reals,
      String text,
      Map<String, Long> counts,
      List<Part> parts) {}

  private record Part(byte[] bytes, boolean flag) {}

  static void run() throws IOException {
    ObjectMapper mapper = Stepper.createMapper();
    Part part = new Part(new byte[] {1}, /* flag= */ true);
    Sample sample =
        new Sample(1, new int[] {1}, new double[] {1}, "a", Map.of("a", 1L), List.of(part));
    mapper.readValue(new ByteArrayInputStream(mapper.writeValueAsBytes(sample)), Sample.class);
    warmUpStartPath();
  }

  /** Exercises the code that runs between the run request and the first step. */
  private static void warmUpStartPath() throws IOException {
    Task task =
        new Task(
            "a.1",
            -1,
            /* entry= */ null,
            "a",
            1,
            Resources.NONE,
            "",
            "",
            List.of(),
            /* state= */ null,
            "",
            0,
            1);
    byte[] frame = new ToWorker.Run(task).bytes();
    ToWorker.read(new DataInputStream(new BufferedInputStream(new ByteArrayInputStream(frame))));
    new FromWorker.Started().frame();
    try (BufferedInputStream file =
        new BufferedInputStream(Files.newInputStream(Path.of("/proc/self/stat")))) {
      file.readAllBytes();
    }
    var _ = List.of(Step.next(OptionalInt.empty()), Step.done());
  }

  /** Runs the warm-up on a background thread after a delay. */
  static void runInBackground() {
    Thread thread =
        new Thread(
            () -> {
              LockSupport.parkNanos(DELAY_NANOS);
              try {
                run();
              } catch (IOException e) {
                throw new IllegalStateException(e);
              }
            },
            "warming");
    thread.setDaemon(true);
    thread.setPriority(Thread.MIN_PRIORITY);
    thread.start();
  }
}
