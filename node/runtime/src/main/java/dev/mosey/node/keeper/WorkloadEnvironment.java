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
 */
public record WorkloadEnvironment(Path directory, Map<String, String> environment) {
  /**
   * Returns true if the process runs as the given account or has exited.
   *
   * @param as the account, or null for the keeper's user
   */
  public static boolean isOf(Account as, long pid) {
    int user = ProcessTable.user(pid);
    int expected = as == null ? ProcessTable.user(ProcessHandle.current().pid()) : as.user();
    return user == ProcessTable.NOBODY || user == expected;
  }

  /**
   * Finds the workload among the daemon's descendants that has the given variable.
   *
   * @param as the required owner, since any user can set variables; null for the keeper's user
   * @param isOnMount true if the workload runs in a mount of its home's files, which the daemon
   *     must not access
   */
  public static Optional<WorkloadEnvironment> of(
      String variable, String value, Account as, boolean isOnMount) {
    ProcessTable table = ProcessTable.read();
    Set<Long> found = table.marked(variable, value);
    found.retainAll(table.withDescendants(Set.of(ProcessHandle.current().pid())).keySet());
    return found.stream()
        .filter(pid -> !found.contains(table.parent(pid)))
        .filter(pid -> as == null || as.user() == ProcessTable.user(pid))
        .sorted()
        .findFirst()
        .flatMap(pid -> of(pid, isOnMount));
  }

  private static Optional<WorkloadEnvironment> of(long pid, boolean isOnMount) {
    try {
      Path process = Path.of("/proc/" + pid);
      String all = Files.readString(process.resolve("environ"), StandardCharsets.ISO_8859_1);
      Map<String, String> environment = new HashMap<>();
      for (String each : all.split("\0")) {
        int equals = each.indexOf('=');
        if (equals > 0) {
          byte[] bytes = each.substring(equals + 1).getBytes(StandardCharsets.ISO_8859_1);
          environment.put(each.substring(0, equals), new String(bytes, StandardCharsets.UTF_8));
        }
      }
      Path cwd = process.resolve("cwd");
      return Optional.of(
          new WorkloadEnvironment(
              isOnMount ? Files.readSymbolicLink(cwd) : directory(cwd), environment));
    } catch (IOException gone) {
      return Optional.empty();
    }
  }

  /**
   * Returns the link's target, or the /proc link itself if the target path means something else in
   * the daemon's mount namespace.
   */
  private static Path directory(Path link) throws IOException {
    Path name = Files.readSymbolicLink(link);
    return Files.exists(name) && Files.isSameFile(name, link) ? name : link;
  }
}
