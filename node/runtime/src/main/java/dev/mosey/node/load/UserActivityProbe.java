package dev.mosey.node.load;

import dev.mosey.node.user.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Determines how long this machine's users have been idle, from the access times of terminals
 * (including remote logins) and the session manager's desktop idle hints. Terminals of Mosey tasks
 * are ignored, because that input counts on the machine where the user sits.
 *
 * <p>The kernel updates a terminal's access time at most every eight seconds, but records the first
 * input after an idle period immediately. Not thread-safe.
 */
public final class UserActivityProbe {

  private static final Pattern IDLE_HINT =
      Pattern.compile("IdleHint=(yes|no)\\s+IdleSinceHint=(\\d+)\\s*");

  private static final Pattern DESKTOP = Pattern.compile("(?m)^TYPE=(x11|wayland)$");
  private static final Pattern ACTIVE = Pattern.compile("(?m)^ACTIVE=1$");
  private static final long COMMAND_TIMEOUT_MILLIS = 1_000;

  /** Excludes login and lock screens, some of which never report being idle. */
  private static final Pattern NON_USER_CLASS = Pattern.compile("(?m)^CLASS=(?!user)");

  private final Path devices;
  private final Path root;
  private final String sessionCommand;
  private final InstantSource clock;

  /**
   * Caches each terminal's timestamps and whether it belongs to a user rather than a Mosey task.
   */
  private final Map<Path, Terminal> terminals = new HashMap<>();

  private long desktopActivityMillis = Long.MIN_VALUE;

  private record Terminal(FileTime createdAt, FileTime accessedAt, boolean isUserTerminal) {}

  /**
   * Creates a probe for the local machine.
   *
   * @param devices usually {@code /dev}
   */
  public UserActivityProbe(Path devices) {
    this(devices, Path.of("/"), "loginctl", InstantSource.system());
  }

  /**
   * Creates a probe with replaceable sources, for tests.
   *
   * @param root the directory that contains {@code proc} and {@code run}
   * @param sessionCommand the command that queries login sessions
   */
  UserActivityProbe(Path devices, Path root, String sessionCommand, InstantSource clock) {
    this.devices = devices;
    this.root = root;
    this.sessionCommand = sessionCommand;
    this.clock = clock;
  }

  /** Returns the time since the last user activity, or {@link Long#MAX_VALUE} if none was found. */
  public long idleMillis() {
    long lastActivityMillis = Long.MIN_VALUE;
    for (Path device : ActivityFiles.list(devices, "{tty[0-9]*,console}")) {
      lastActivityMillis = Math.max(lastActivityMillis, accessTimeMillis(device));
    }
    for (Path device : ActivityFiles.list(devices.resolve("input"), "*")) {
      lastActivityMillis = Math.max(lastActivityMillis, accessTimeMillis(device));
    }
    List<Path> pseudoTerminals = ActivityFiles.list(devices.resolve("pts"), "[0-9]*");
    terminals.keySet().retainAll(new HashSet<>(pseudoTerminals));
    for (Path device : pseudoTerminals) {
      lastActivityMillis = Math.max(lastActivityMillis, lastInputMillis(device));
    }
    lastActivityMillis = Math.max(lastActivityMillis, lastDesktopActivityMillis());
    return lastActivityMillis == Long.MIN_VALUE
        ? Long.MAX_VALUE
        : Math.max(0, clock.millis() - lastActivityMillis);
  }

  /** True if a desktop is in the foreground, and has not reported that its user is idle. */
  public boolean isDesktopInUse() {
    return lastDesktopActivityMillis() > clock.millis() - 2 * COMMAND_TIMEOUT_MILLIS;
  }

  private static long accessTimeMillis(Path device) {
    try {
      return ((FileTime) Files.getAttribute(device, "lastAccessTime")).toMillis();
    } catch (IOException e) {
      return Long.MIN_VALUE;
    }
  }

  /**
   * Returns the time of the last user input on a pseudo-terminal. Scans for the terminal's owner
   * only after new input, which is infrequent.
   */
  private long lastInputMillis(Path device) {
    try {
      FileTime createdAt = (FileTime) Files.getAttribute(device, "unix:ctime");
      FileTime accessedAt = (FileTime) Files.getAttribute(device, "lastAccessTime");
      Terminal cached = terminals.get(device);
      boolean isSameTerminal = cached != null && cached.createdAt().equals(createdAt);
      boolean isUserTerminal =
          isSameTerminal && (!cached.isUserTerminal() || cached.accessedAt().equals(accessedAt))
              ? cached.isUserTerminal()
              : !new TaskTerminals(root.resolve("proc")).contains(device);
      if (!createdAt.equals(Files.getAttribute(device, "unix:ctime"))) {
        return Long.MIN_VALUE; // The terminal was replaced during the scan.
      }
      terminals.put(device, new Terminal(createdAt, accessedAt, isUserTerminal));
      return isUserTerminal ? accessedAt.toMillis() : Long.MIN_VALUE;
    } catch (IOException e) {
      return Long.MIN_VALUE;
    }
  }

  /** Queries the session manager. If the command fails, its previous answer still applies. */
  private long lastDesktopActivityMillis() {
    Set<String> desktops = new HashSet<>();
    for (Path session : ActivityFiles.list(root.resolve("run/systemd/sessions"), "[!.]*")) {
      String text = ActivityFiles.read(session);
      if (DESKTOP.matcher(text).find()
          && ACTIVE.matcher(text).find()
          && !NON_USER_CLASS.matcher(text).find()) {
        desktops.add(session.getFileName().toString());
      }
    }
    if (desktops.isEmpty()) {
      return Long.MIN_VALUE;
    }
    List<String> command =
        new ArrayList<>(
            List.of(
                sessionCommand, "show-session", "--property=IdleHint", "--property=IdleSinceHint"));
    command.addAll(desktops);
    long reportedMillis = parseLastActivityMillis(runCommand(command));
    if (reportedMillis != Long.MIN_VALUE) {
      desktopActivityMillis = reportedMillis;
    }
    return desktopActivityMillis;
  }

  private long parseLastActivityMillis(String hints) {
    long lastActivityMillis = Long.MIN_VALUE;
    Matcher matcher = IDLE_HINT.matcher(hints);
    while (matcher.find()) {
      long idleSinceMillis = Long.parseLong(matcher.group(2)) / 1_000;
      lastActivityMillis =
          Math.max(
              lastActivityMillis, matcher.group(1).equals("no") ? clock.millis() : idleSinceMillis);
    }
    return lastActivityMillis;
  }

  private static String runCommand(List<String> command) {
    try {
      Launcher.Result result =
          Launcher.inheriting(command).run(Duration.ofMillis(COMMAND_TIMEOUT_MILLIS));
      return result.hasTimedOut() ? "" : result.text();
    } catch (IOException e) {
      return "";
    }
  }
}
