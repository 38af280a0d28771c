package dev.mosey.node.keeper;

import dev.mosey.node.user.Account;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The directory and environment of a running workload, in which {@code mosq exec} runs its command.
 *
 * @param directory the current working directory
 * @param environment the initial environment
 * @param pid the workload's topmost process
 */
public record WorkloadEnvironment(Path directory, Map<String, String> environment, long pid) {
  /**
   * Returns true if the process runs as the given account or has exited.
   *
   * @param account the account, or null for the keeper's user
   */
  public static boolean runsAs(Account account, long pid) {
    int uid = ProcessTable.uidOf(pid);
    int expectedUid =
        account == null ? ProcessTable.uidOf(ProcessHandle.current().pid()) : account.uid();
    return uid == ProcessTable.NO_UID || uid == expectedUid;
  }

  /**
   * Finds the workload among the daemon's descendants that has the given variable.
   *
   * @param account the required owner, since any user can set variables; null for the keeper's user
   * @param isOnMount true if the workload runs in a mount of its home's files, which the daemon
   *     must not access
   */
  public static Optional<WorkloadEnvironment> find(
      String variable, String value, Account account, boolean isOnMount) {
    ProcessTable table = ProcessTable.read();
    Set<Long> pids = table.findByVariable(variable, value);
    pids.retainAll(table.withDescendants(Set.of(ProcessHandle.current().pid())).keySet());
    return pids.stream()
        .filter(pid -> !pids.contains(table.parent(pid)))
        .filter(pid -> account == null || account.uid() == ProcessTable.uidOf(pid))
        .sorted()
        .findFirst()
        .flatMap(pid -> read(pid, isOnMount));
  }

  private static Optional<WorkloadEnvironment> read(long pid, boolean isOnMount) {
    try {
      Path process = Path.of("/proc/" + pid);
      String content = Files.readString(process.resolve("environ"), StandardCharsets.ISO_8859_1);
      Map<String, String> environment = new HashMap<>();
      for (String entry : content.split("\0")) {
        int separator = entry.indexOf('=');
        if (separator > 0) {
          byte[] bytes = entry.substring(separator + 1).getBytes(StandardCharsets.ISO_8859_1);
          environment.put(entry.substring(0, separator), new String(bytes, StandardCharsets.UTF_8));
        }
      }
      Path cwd = process.resolve("cwd");
      return Optional.of(
          new WorkloadEnvironment(
              isOnMount ? Files.readSymbolicLink(cwd) : resolveDirectory(cwd), environment, pid));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /**
   * Returns the link's target, or the /proc link itself if the target path means something else in
   * the daemon's mount namespace.
   */
  private static Path resolveDirectory(Path link) throws IOException {
    Path target = Files.readSymbolicLink(link);
    return Files.exists(target) && Files.isSameFile(target, link) ? target : link;
  }
}
