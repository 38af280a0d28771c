package dev.mosey.protocol.job;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Identifies the pipes that are a client's standard streams. A host on the same machine connects
 * the program directly to them, as a shell would, which avoids forwarding the data.
 *
 * @param machine the client's boot id and pid namespace, or null if the pipes must not be opened
 * @param pid the client's process id
 * @param in the kernel's name for the client's stdin, such as {@code pipe:[123]}, or null if it is
 *     not a pipe
 * @param out the equivalent for stdout
 * @param err the equivalent for stderr. If it equals {@code out}, the program gets one pipe for
 *     both streams on any host. The two may then also name another kind of file.
 */
public record Pipes(String machine, long pid, String in, String out, String err) {
  private static final String PIPE_PREFIX = "pipe:[";

  /** Returns the pipes of a local process, or null if it has none. */
  public static Pipes of(long pid) {
    String in = pipeName(pid, 0);
    String out = pipeName(pid, 1);
    String err = pipeName(pid, 2);
    String machine = in == null && out == null && err == null ? null : localMachineId();
    return machine == null ? null : new Pipes(machine, pid, in, out, err);
  }

  /** True if the client's stdout and stderr are one file, as after {@code 2>&1}. */
  public boolean sharesOutput() {
    return out != null && out.equals(err);
  }

  /** Returns the local path of the client's stdin pipe, or null if it is not accessible. */
  public Path pathIn() {
    return path(0, in);
  }

  /** Returns the local path of the client's stdout pipe, or null if it is not accessible. */
  public Path pathOut() {
    return path(1, out);
  }

  /** Returns the local path of the client's stderr pipe, or null if it is not accessible. */
  public Path pathErr() {
    return path(2, err);
  }

  /**
   * Returns the descriptor's path only if it still refers to the same pipe, because the pid may
   * have been reused.
   */
  private Path path(int descriptor, String name) {
    boolean isSamePipe =
        name != null
            && name.equals(pipeName(pid, descriptor))
            && machine != null
            && machine.equals(localMachineId());
    return isSamePipe ? descriptorPath(pid, descriptor) : null;
  }

  private static Path descriptorPath(long pid, int descriptor) {
    return Path.of("/proc/" + pid + "/fd/" + descriptor);
  }

  /** Ignores a pipe that cannot be reopened, such as one that another user made before su. */
  private static String pipeName(long pid, int descriptor) {
    Path path = descriptorPath(pid, descriptor);
    String name = readLink(path);
    boolean isPipe = name != null && name.startsWith(PIPE_PREFIX);
    return isPipe && (descriptor == 0 ? Files.isReadable(path) : Files.isWritable(path))
        ? name
        : null;
  }

  private static String localMachineId() {
    try {
      String bootId = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
      String pidNamespace = readLink(Path.of("/proc/self/ns/pid"));
      return pidNamespace == null ? null : bootId + " " + pidNamespace;
    } catch (IOException e) {
      return null;
    }
  }

  private static String readLink(Path path) {
    try {
      return Files.readSymbolicLink(path).toString();
    } catch (IOException e) {
      return null;
    }
  }
}
