package dev.mosey.node.keeper;

import dev.mosey.linux.SystemCalls;
import dev.mosey.node.keeper.ProcessTable.Entry;
import dev.mosey.protocol.attach.TcpSocket;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Finds a workload's sockets, and signals its batch script or its job steps. The keeper cannot do
 * this, because it may be older than the daemon. The process names are set by {@code mosd-step}.
 */
public final class JobProcesses {
  private static final String STEP_PREFIX = "srun:";
  private static final String HELPER_NAME = "srun-helper";
  private static final String WARDEN_NAME = "mosd-warden";
  private static final String LIVE_WRAPPER_NAME = "mosd-live";

  /** The program of a live job is below mosd-live, its supervisor and the guard. */
  private static final int LIVE_WRAPPER_DEPTH = 3;

  private static final long PID_LIMIT = 1 << 22;

  private final ProcessTable table = ProcessTable.read();
  private final long mainPid;
  private final Map<Long, Entry> members;

  /** Takes a snapshot of the workload that has this main process. Blocks while reading /proc. */
  public JobProcesses(long mainPid) {
    this.mainPid = mainPid;
    long warden = table.parent(mainPid);
    this.members =
        nameOf(warden).equals(WARDEN_NAME) ? table.withDescendants(Set.of(warden)) : Map.of();
  }

  /** Signals the job's own program, but none of its children. */
  public void signalScript(int number) {
    long pid = mainPid;
    int depth = nameOf(mainPid).equals(LIVE_WRAPPER_NAME) ? LIVE_WRAPPER_DEPTH : 0;
    for (int level = 0; level < depth; level++) {
      pid = firstChild(pid);
    }
    if (members.containsKey(pid)) {
      SystemCalls.kill(pid, number);
    }
  }

  /**
   * Signals the tasks of job steps and their descendants, but not srun itself.
   *
   * @param step a step ID, or null for all steps
   */
  public void signalSteps(int number, Integer step) {
    Set<Long> selectedSteps = new HashSet<>();
    Set<Long> spared = new HashSet<>();
    for (long pid : members.keySet()) {
      String name = nameOf(pid);
      if (name.startsWith(STEP_PREFIX) || name.equals(HELPER_NAME)) {
        spared.add(pid);
      }
      if (step == null ? name.startsWith(STEP_PREFIX) : name.equals(STEP_PREFIX + step)) {
        selectedSteps.add(pid);
      }
    }
    for (long pid : table.withDescendants(selectedSteps).keySet()) {
      if (!spared.contains(pid)) {
        SystemCalls.kill(pid, number);
      }
    }
  }

  /** Returns the TCP sockets on which the workload listens, by process and descriptor. */
  public List<TcpSocket> listeningSockets() throws IOException {
    Map<String, TcpSocket> byLink = new HashMap<>();
    TcpSocket.read(TcpSocket.TABLES).stream()
        .filter(TcpSocket::listens)
        .forEach(socket -> byLink.put("socket:[" + socket.inode() + "]", socket));
    return members.keySet().stream()
        .sorted()
        .filter(pid -> !nameOf(pid).equals(HELPER_NAME))
        .flatMap(pid -> openFiles(pid).stream())
        .map(byLink::get)
        .filter(Objects::nonNull)
        .distinct()
        .toList();
  }

  private static List<String> openFiles(long pid) {
    List<String> links = new ArrayList<>();
    for (File descriptor :
        Objects.requireNonNullElse(new File("/proc/" + pid + "/fd").listFiles(), new File[0])) {
      try {
        links.add(Files.readSymbolicLink(descriptor.toPath()).toString());
      } catch (IOException e) {
        // The descriptor has been closed.
      }
    }
    return links;
  }

  /** Returns the child with the next PID after its parent's, even if the counter has wrapped. */
  private long firstChild(long parent) {
    long parentPid = namespacePid(parent);
    return members.values().stream()
        .filter(entry -> entry.parent() == parent)
        .map(Entry::pid)
        .min(
            Comparator.comparingLong(
                pid -> Math.floorMod(namespacePid(pid) - parentPid, PID_LIMIT)))
        .orElse(0L);
  }

  /** Returns the PID in the process's own namespace, which a migration preserves. */
  private static long namespacePid(long pid) {
    return read(pid, "status")
        .lines()
        .filter(line -> line.startsWith("NSpid:"))
        .map(line -> Long.parseLong(line.substring(line.lastIndexOf('\t') + 1)))
        .findFirst()
        .orElse(Long.MAX_VALUE);
  }

  private static String nameOf(long pid) {
    return read(pid, "comm").strip();
  }

  private static String read(long pid, String file) {
    try {
      return Files.readString(Path.of("/proc/" + pid, file), StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return ""; // The process has exited.
    }
  }
}
