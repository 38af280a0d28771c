package dev.mosey.node.keeper;

import dev.mosey.linux.SystemCalls;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** The keeper's OS process and its three pipes. It was started by this daemon or a previous one. */
sealed interface KeeperProcess {
  int STDERR = 2;
  String WRITE_ONLY = "1";

  long pid();

  OutputStream toKeeper();

  InputStream fromKeeper();

  InputStream stderr();

  /** Completes when the keeper has exited. */
  CompletableFuture<?> onExit();

  default boolean isAlive() {
    return !onExit().isDone();
  }

  /** Returns true if the keeper exits within the timeout. */
  default boolean waitFor(long seconds) throws InterruptedException {
    try {
      onExit().get(seconds, TimeUnit.SECONDS);
      return true;
    } catch (TimeoutException e) {
      return false;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  void destroyForcibly();

  /**
   * Duplicates the pipes so that they survive an exec. Java does not expose their descriptors, so
   * they are identified as the pipes that both processes have open.
   *
   * @throws IOException if they are not found in {@code /proc}
   */
  default DetachedKeeper prepareDetach(long lastWorkloadId) throws IOException {
    Map<Integer, String> daemonPipes = pipes("self");
    Map<Integer, String> keeperPipes = pipes(Long.toString(pid()));
    Set<String> keeperPipeNames = Set.copyOf(keeperPipes.values());
    int writeFd = -1;
    int readFd = -1;
    int stderrFd = -1;
    for (Map.Entry<Integer, String> pipe : daemonPipes.entrySet()) {
      if (!keeperPipeNames.contains(pipe.getValue())) {
        continue;
      }
      if (isWriteOnly(pipe.getKey())) {
        writeFd = pipe.getKey();
      } else if (pipe.getValue().equals(keeperPipes.get(STDERR))) {
        stderrFd = pipe.getKey();
      } else {
        readFd = pipe.getKey();
      }
    }
    if (writeFd < 0 || readFd < 0 || stderrFd < 0) {
      throw new IOException("cannot find the pipes to mosd-keeper");
    }
    return new DetachedKeeper(
        pid(),
        SystemCalls.duplicate(writeFd),
        SystemCalls.duplicate(readFd),
        SystemCalls.duplicate(stderrFd),
        lastWorkloadId);
  }

  private static Map<Integer, String> pipes(String process) throws IOException {
    Map<Integer, String> pipes = new TreeMap<>();
    try (Stream<Path> descriptors = Files.list(Path.of("/proc", process, "fd"))) {
      for (Path descriptor : (Iterable<Path>) descriptors::iterator) {
        String target = linkTarget(descriptor);
        if (target.startsWith("pipe:")) {
          pipes.put(Integer.valueOf(descriptor.getFileName().toString()), target);
        }
      }
    }
    return pipes;
  }

  private static String linkTarget(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).toString();
    } catch (IOException e) {
      return "";
    }
  }

  private static boolean isWriteOnly(int descriptor) throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/self/fdinfo", "" + descriptor))) {
      if (line.startsWith("flags:")) {
        return line.endsWith(WRITE_ONLY);
      }
    }
    return false;
  }

  /** A keeper started by this daemon. */
  record Started(Process process) implements KeeperProcess {
    @Override
    public long pid() {
      return process.pid();
    }

    @Override
    public OutputStream toKeeper() {
      return process.getOutputStream();
    }

    @Override
    public InputStream fromKeeper() {
      return process.getInputStream();
    }

    @Override
    public InputStream stderr() {
      return process.getErrorStream();
    }

    @Override
    public CompletableFuture<?> onExit() {
      return process.onExit();
    }

    @Override
    public boolean isAlive() {
      return process.isAlive();
    }

    @Override
    public void destroyForcibly() {
      process.destroyForcibly();
    }
  }

  /** A keeper inherited across an exec, and therefore still a child of this process. */
  record Adopted(
      DetachedKeeper state,
      OutputStream toKeeper,
      InputStream fromKeeper,
      InputStream stderr,
      CompletableFuture<?> onExit)
      implements KeeperProcess {
    /**
     * Reopens the inherited pipes.
     *
     * @throws IOException if a descriptor is not open
     */
    static Adopted of(DetachedKeeper state) throws IOException {
      FileOutputStream out = new FileOutputStream("/proc/self/fd/" + state.toKeeper());
      FileInputStream in = new FileInputStream("/proc/self/fd/" + state.fromKeeper());
      FileInputStream stderr = new FileInputStream("/proc/self/fd/" + state.complaints());
      // Close the inherited descriptors, or the keeper would never see EOF on its pipe.
      SystemCalls.close(state.toKeeper());
      SystemCalls.close(state.fromKeeper());
      SystemCalls.close(state.complaints());
      CompletableFuture<Object> exitFuture = new CompletableFuture<>();
      Thread.ofPlatform()
          .daemon()
          .name("keeper-end")
          .start(() -> {
            if (SystemCalls.waitFor(state.pid())) {
              exitFuture.complete(state);
            } else {
              ProcessHandle.of(state.pid())
                  .ifPresentOrElse(
                      handle -> handle.onExit().thenAccept(exitFuture::complete),
                      () -> exitFuture.complete(state));
            }
          });
      return new Adopted(state, out, in, stderr, exitFuture);
    }

    @Override
    public long pid() {
      return state.pid();
    }

    @Override
    public void destroyForcibly() {
      if (isAlive()) {
        SystemCalls.kill(pid(), SystemCalls.SIGKILL);
      }
    }
  }
}
