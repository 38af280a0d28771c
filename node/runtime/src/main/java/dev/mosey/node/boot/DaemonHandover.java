package dev.mosey.node.boot;

import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.keeper.ProcessExec;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.protocol.json.Json;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restarts the daemon in place with {@code exec}, passing state to the successor through a file.
 * The file identifies the process, so any other process ignores it.
 */
final class DaemonHandover {
  private static final Logger LOG = LoggerFactory.getLogger(DaemonHandover.class);
  private static final int START_TIME_FIELD = 19;
  private static final String RESTORE_OPTION = "--restore-from";

  /**
   * The change times of the class path's files when this class was loaded. A later difference may
   * mean an upgrade.
   */
  private static final List<Object> INITIAL_CTIMES = classPathCtimes();

  private DaemonHandover() {}

  /**
   * The content of the handover file.
   *
   * @param pid the id of the process that wrote the file
   * @param startTicks the process's start time in kernel clock ticks, which guards against pid
   *     reuse
   * @param left the state for the successor
   */
  private record HandoverFile(long pid, String startTicks, State left) {}

  /**
   * The state that a daemon passes to its successor.
   *
   * @param over the state of the running workloads
   * @param stop the stop signal that arrived during the handover and that the successor must
   *     handle, or null
   */
  record State(HostHandoverState over, String stop) {
    /** The state of a daemon that has no predecessor. */
    static final State NONE = new State(/* over= */ null, /* stop= */ null);
  }

  static void write(AtomicFile file, State state) {
    HandoverFile content = new HandoverFile(ProcessHandle.current().pid(), startTicks(), state);
    file.writeText(new String(Json.bytes(content), StandardCharsets.UTF_8));
  }

  /** Reads and deletes the handover file. Returns its state only if this same process wrote it. */
  static Optional<State> consume(AtomicFile file) {
    Optional<String> text = file.readText();
    if (text.isEmpty()) {
      return Optional.empty();
    }
    try {
      Files.delete(file.path());
      HandoverFile content =
          Json.parse(text.get().getBytes(StandardCharsets.UTF_8), HandoverFile.class);
      boolean sameProcess =
          content.pid() == ProcessHandle.current().pid()
              && content.startTicks().equals(startTicks());
      return sameProcess ? Optional.of(content.left()) : Optional.empty();
    } catch (IOException | IllegalArgumentException e) {
      LOG.warn("event=nothing-taken-over reason=\"{}\"", e.getMessage());
      return Optional.empty();
    }
  }

  /**
   * Returns the successor's command line. The launcher may by now point to another version. Drops
   * {@code --restore-from}, because restoring the backup again would undo all later changes.
   *
   * @param host the successor's advertised address, or null to keep the current one
   */
  static List<String> successorCommand(List<String> arguments, String host) {
    List<String> command = new ArrayList<>();
    Iterator<String> iterator = relaunchCommand(arguments).iterator();
    while (iterator.hasNext()) {
      String argument = iterator.next();
      if (argument.equals(RESTORE_OPTION)) {
        iterator.next();
      } else if (!argument.startsWith(RESTORE_OPTION + "=")) {
        command.add(argument);
      }
    }
    if (host != null) {
      command.addAll(List.of("--host", host)); // The last occurrence wins.
    }
    return command;
  }

  private static List<String> relaunchCommand(List<String> arguments) {
    String launcher = System.getProperty("mosey.launcher");
    if (launcher != null && Files.isExecutable(Path.of(launcher))) {
      List<String> command = new ArrayList<>(List.of(launcher));
      command.addAll(arguments);
      return command;
    }
    return currentCommandLine();
  }

  /** True if a successor started now would run the same version as this daemon. */
  static boolean isSuccessorSameVersion() {
    String launcher = System.getProperty("mosey.launcher");
    String installDirectory = System.getProperty("mosey.home");
    try {
      boolean sameLauncher =
          launcher == null
              || installDirectory != null
                  && Files.isSameFile(
                      Path.of(launcher), Path.of(installDirectory, "bin", "launch"));
      return sameLauncher && INITIAL_CTIMES.equals(classPathCtimes());
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Returns the ctime of each file on the class path. The mtime is unreliable, because builds set
   * it.
   */
  private static List<Object> classPathCtimes() {
    List<Object> times = new ArrayList<>();
    for (String file : System.getProperty("java.class.path").split(File.pathSeparator)) {
      try {
        times.add(Files.getAttribute(Path.of(file), "unix:ctime"));
      } catch (IOException e) {
        times.add("gone");
      }
    }
    return times;
  }

  /**
   * Returns this process's own command line, for a daemon that was started without the launcher.
   */
  private static List<String> currentCommandLine() {
    try {
      String line = Files.readString(Path.of("/proc/self/cmdline"));
      List<String> command = new ArrayList<>(List.of(line.split("\0")));
      command.set(0, Files.readSymbolicLink(Path.of("/proc/self/exe")).toString());
      return command;
    } catch (IOException e) {
      throw new DaemonException(
          DaemonException.REFUSED, "cannot read /proc/self", "start the node again manually");
    }
  }

  /**
   * Replaces this process's program with the successor. Does not return.
   *
   * @param hostState the state to hand over, or null
   */
  static void exec(List<String> command, HostHandoverState hostState) {
    ProcessExec.exec(command, hostState == null ? null : hostState.keeper());
  }

  private static String startTicks() {
    try {
      String stat = Files.readString(Path.of("/proc/self/stat"));
      return stat.substring(stat.lastIndexOf(')') + 2).split(" ")[START_TIME_FIELD];
    } catch (IOException e) {
      return "";
    }
  }
}
