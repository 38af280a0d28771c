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
 * Where a body runs and what it was told: for a command that is to look after it.
 *
 * @param directory its working directory now
 * @param environment as it was started with it
 */
public record WorkloadEnvironment(Path directory, Map<String, String> environment) {
  /**
   * Whether a process runs as this user, or has ended.
   *
   * @param as null for whoever runs the keeper
   */
  public static boolean isOf(Account as, long pid) {
    int user = ProcessTable.user(pid);
    int expected = as == null ? ProcessTable.user(ProcessHandle.current().pid()) : as.user();
    return user == ProcessTable.NOBODY || user == expected;
  }

  /**
   * Those of the body below this program that carries a variable; empty when there is none.
   *
   * @param as whose it must be: anybody can set variables; null for whoever runs the keeper
   * @param isOnMount whether it runs in a mount of its home's files, which the daemon must not
   *     touch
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

  /** By its own name, unless that is another one here: it may see other file systems. */
  private static Path directory(Path link) throws IOException {
    Path name = Files.readSymbolicLink(link);
    return Files.exists(name) && Files.isSameFile(name, link) ? name : link;
  }
}
