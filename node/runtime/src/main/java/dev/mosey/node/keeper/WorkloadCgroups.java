package dev.mosey.node.keeper;

import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Control groups (version 2) for bodies that ask for memory or for more than a core: the kernel
 * gives them no more memory than that, and their share of the processor.
 *
 * <p>They lie in this daemon's own group if that is its alone, as where systemd delegates it. A
 * group with groups in it may have no process, so the daemon itself moves into one of them. Else
 * root makes a group for them at the top. Where neither can be done memory is watched only.
 *
 * <p>What a daemon has left the next one removes: the kernel removes no group that is in use.
 */
public final class WorkloadCgroups {
  private static final Logger LOG = LoggerFactory.getLogger(WorkloadCgroups.class);

  /** The group of the daemon, its keeper, and the bodies that ask for nothing. */
  private static final String DAEMON = "mosd";

  private static final String PROCESSES = "cgroup.procs";
  private static final String WEIGHT = "cpu.weight";

  /** What the kernel gives a group of which nobody says more. */
  private static final long WEIGHT_OF_CORE = 100;

  private static final long WEIGHT_MOST = 10_000;

  private final Path base;
  private final String why;
  private final Set<Path> left = new TreeSet<>();
  private long sharing;

  private WorkloadCgroups(Path base, String why) {
    this.base = base;
    this.why = why;
  }

  /** None, for this reason: memory is watched. */
  public static WorkloadCgroups none(String why) {
    return new WorkloadCgroups(null, why);
  }

  /**
   * Those of this daemon; to be called before it has started anything, or after it has taken the
   * place of another.
   *
   * @param node its name
   * @param nice how much lower the priority of bodies is than that of others
   */
  public static WorkloadCgroups open(String node, int nice) {
    Set<Long> own =
        ProcessHandle.current().descendants().map(ProcessHandle::pid).collect(Collectors.toSet());
    own.add(ProcessHandle.current().pid());
    boolean root = "root".equals(System.getProperty("user.name"));
    return open(Path.of("/sys/fs/cgroup"), Path.of("/proc/self/cgroup"), own, root, node, nice);
  }

  static WorkloadCgroups open(
      Path top, Path membership, Set<Long> own, boolean root, String node, int nice) {
    if (!Files.exists(top.resolve("cgroup.controllers"))) {
      return none("cgroup v2 is not available");
    }
    try {
      Path here = groupIn(top, membership);
      // That at the real top, not that of a container, has no type: there is only one like it.
      boolean atTop = here.equals(top) && !Files.exists(top.resolve("cgroup.type"));
      if (!atTop && isOnly(here, own)) {
        return within(here, own);
      }
      if (!root) {
        return none("the daemon has no cgroup of its own; run it as a systemd service");
      }
      Path apart = top.resolve("mosey-" + node);
      divide(top);
      Files.createDirectories(apart);
      divide(apart);
      attempt(apart.resolve("cpu.weight.nice"), Integer.toString(nice));
      return new WorkloadCgroups(apart, null).swept();
    } catch (IOException | NumberFormatException refused) {
      return none("cannot create cgroups for tasks: " + refused.getMessage());
    }
  }

  /** The group of this process. */
  private static Path groupIn(Path top, Path membership) throws IOException {
    for (String line : Files.readAllLines(membership)) {
      if (line.startsWith("0::/")) {
        return top.resolve(line.substring("0::/".length())).normalize();
      }
    }
    throw new IOException("the daemon is not in any cgroup v2 group");
  }

  private static boolean isOnly(Path group, Set<Long> own) throws IOException {
    return Files.isWritable(group.resolve(PROCESSES))
        && Files.readAllLines(group.resolve(PROCESSES)).stream()
            .allMatch(line -> own.contains(Long.parseLong(line.strip())));
  }

  private static WorkloadCgroups within(Path here, Set<Long> own) throws IOException {
    boolean moved = here.endsWith(DAEMON); // by the daemon whose place this one has taken
    Path base = moved ? here.getParent() : here;
    if (!moved) {
      Files.createDirectories(base.resolve(DAEMON));
      for (long pid : own) {
        Files.writeString(base.resolve(DAEMON).resolve(PROCESSES), Long.toString(pid));
      }
    }
    divide(base);
    return new WorkloadCgroups(base, null).swept();
  }

  /** The groups in it can have limits from now on. */
  private static void divide(Path group) throws IOException {
    Files.writeString(group.resolve("cgroup.subtree_control"), "+memory");
    attempt(group.resolve("cgroup.subtree_control"), "+cpu");
  }

  private static void attempt(Path file, String text) {
    try {
      Files.writeString(file, text);
    } catch (IOException refused) {
      LOG.debug("event=control-group-as-it-was file={} reason={}", file, refused.getMessage());
    }
  }

  /** Why there are none; null when there are. */
  public String why() {
    return why;
  }

  /**
   * A group for a body, which is to join it.
   *
   * @param name the same for the same body, also after this daemon has been replaced
   * @return its directory; null where there are none, or it asks for nothing
   */
  public synchronized Path make(String name, Resources asked) {
    removeLeft();
    if (base == null || asked.memoryMb() <= 0 && asked.cores() <= 1) {
      return null;
    }
    Path group = base.resolve(name);
    try {
      Files.createDirectories(group);
      if (asked.memoryMb() > 0) {
        Files.writeString(
            group.resolve("memory.max"), Long.toString((long) (asked.memoryMb() * (1 << 20))));
        attempt(group.resolve("memory.swap.max"), "0");
        attempt(group.resolve("memory.oom.group"), "1");
      }
      attempt(group.resolve(WEIGHT), Long.toString(weight(asked.cores())));
      left.remove(group);
      return group;
    } catch (IOException refused) {
      LOG.warn("event=no-control-group name={} reason=\"{}\"", name, refused.getMessage());
      remove(group);
      return null;
    }
  }

  private static long weight(double cores) {
    return Math.clamp(Math.round(cores * WEIGHT_OF_CORE), 1, WEIGHT_MOST);
  }

  /** So many bodies run in the daemon's own group, and share what that gets. */
  public synchronized void share(long bodies) {
    if (base != null && bodies != sharing && Files.isDirectory(base.resolve(DAEMON))) {
      sharing = bodies;
      attempt(base.resolve(DAEMON).resolve(WEIGHT), Long.toString(weight(1.0 + bodies)));
    }
  }

  /** The group of a body that this daemon has taken over; null if it has none. */
  public Path find(String name) {
    return base != null && Files.isDirectory(base.resolve(name)) ? base.resolve(name) : null;
  }

  /** Whether the kernel has ended the body because it needed more memory than it had asked for. */
  public static boolean hasRunOut(Path group) {
    try {
      return Files.readAllLines(group.resolve("memory.events")).stream()
          .anyMatch(line -> line.startsWith("oom_kill ") && !line.endsWith(" 0"));
    } catch (IOException gone) {
      return false;
    }
  }

  /** The body has ended. */
  public synchronized void remove(Path group) {
    left.add(group);
    removeLeft();
  }

  private WorkloadCgroups swept() throws IOException {
    try (DirectoryStream<Path> groups = Files.newDirectoryStream(base, Files::isDirectory)) {
      groups.forEach(group -> left.add(group));
    }
    left.remove(base.resolve(DAEMON));
    removeLeft();
    left.clear(); // what is in use is removed by whoever uses it
    return this;
  }

  /** The last of its processes may be on its way out still: then it goes the next time. */
  private void removeLeft() {
    left.removeIf(
        group -> {
          try {
            Files.deleteIfExists(group);
            return true;
          } catch (IOException inUse) {
            return false;
          }
        });
  }
}
