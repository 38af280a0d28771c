package dev.mosey.node.load;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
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
  /** The command name of the session leader on terminals that Mosey creates. */
  private static final String WARDEN = "(mosd-warden)";

  private static final Pattern HINT =
      Pattern.compile("IdleHint=(yes|no)\\s+IdleSinceHint=(\\d+)\\s*");

  private static final Pattern DESKTOP = Pattern.compile("(?m)^TYPE=(x11|wayland)$");
  private static final Pattern ACTIVE = Pattern.compile("(?m)^ACTIVE=1$");
  private static final long PATIENCE_MILLIS = 1_000;
  private static final int TERMINALS_FIRST_MAJOR = 136;

  private final Path devices;
  private final Path root;
  private final String manager;
  private final InstantSource clock;

  /**
   * Caches each terminal's timestamps and whether it belongs to a user rather than a Mosey task.
   */
  private final Map<Path, Terminal> terminals = new HashMap<>();

  private record Terminal(FileTime made, FileTime read, boolean person) {}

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
   * @param manager the command that queries login sessions
   */
  UserActivityProbe(Path devices, Path root, String manager, InstantSource clock) {
    this.devices = devices;
    this.root = root;
    this.manager = manager;
    this.clock = clock;
  }

  /** Returns the time since the last user activity, or {@link Long#MAX_VALUE} if none was found. */
  public long idleMillis() {
    long last = Long.MIN_VALUE;
    for (Path device : in(devices, "{tty[0-9]*,console}")) {
      last = Math.max(last, readAt(device));
    }
    for (Path device : in(devices.resolve("input"), "*")) {
      last = Math.max(last, readAt(device));
    }
    List<Path> open = in(devices.resolve("pts"), "[0-9]*");
    terminals.keySet().retainAll(new HashSet<>(open));
    for (Path device : open) {
      last = Math.max(last, typedAt(device));
    }
    last = Math.max(last, desktopsUsedAt());
    return last == Long.MIN_VALUE ? Long.MAX_VALUE : Math.max(0, clock.millis() - last);
  }

  private static List<Path> in(Path directory, String names) {
    List<Path> found = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, names)) {
      entries.forEach(found::add);
    } catch (IOException | DirectoryIteratorException none) {
      return List.of();
    }
    return found;
  }

  private static long readAt(Path device) {
    try {
      return ((FileTime) Files.getAttribute(device, "lastAccessTime")).toMillis();
    } catch (IOException gone) {
      return Long.MIN_VALUE;
    }
  }

  /**
   * Returns the time of the last user input on a pseudo-terminal. Scans for the terminal's owner
   * only after new input, which is infrequent.
   */
  private long typedAt(Path device) {
    try {
      FileTime made = (FileTime) Files.getAttribute(device, "unix:ctime");
      FileTime read = (FileTime) Files.getAttribute(device, "lastAccessTime");
      Terminal known = terminals.get(device);
      boolean same = known != null && known.made().equals(made);
      boolean person = same && known.read().equals(read) ? known.person() : !isOfProgram(device);
      terminals.put(device, new Terminal(made, read, person));
      return person ? read.toMillis() : Long.MIN_VALUE;
    } catch (IOException gone) {
      return Long.MIN_VALUE;
    }
  }

  private boolean isOfProgram(Path device) throws IOException {
    int number = Integer.parseInt(device.toRealPath().getFileName().toString());
    // Encode the device number like the tty_nr field of /proc/PID/stat.
    int wanted = (TERMINALS_FIRST_MAJOR + (number >> 8)) << 8 | number & 0xff;
    for (Path process : in(root.resolve("proc"), "[0-9]*")) {
      String stat = text(process.resolve("stat"));
      int name = stat.indexOf(WARDEN);
      if (name > 0) {
        // The fields are state, ppid, pgrp, session and tty_nr.
        String[] fields = stat.substring(name + WARDEN.length()).strip().split(" ", 6);
        if (fields.length == 6 && fields[4].equals(Integer.toString(wanted))) {
          return true;
        }
      }
    }
    return false;
  }

  /** Queries the session manager. If the command times out, desktops are ignored for this poll. */
  private long desktopsUsedAt() {
    Set<String> desktops = new HashSet<>();
    for (Path session : in(root.resolve("run/systemd/sessions"), "*")) {
      String text = text(session);
      if (DESKTOP.matcher(text).find() && ACTIVE.matcher(text).find()) {
        desktops.add(session.getFileName().toString());
      }
    }
    if (desktops.isEmpty()) {
      return Long.MIN_VALUE;
    }
    List<String> command =
        new ArrayList<>(
            List.of(manager, "show-session", "--property=IdleHint", "--property=IdleSinceHint"));
    command.addAll(desktops);
    return usedAt(output(command));
  }

  private long usedAt(String hints) {
    long last = Long.MIN_VALUE;
    Matcher each = HINT.matcher(hints);
    while (each.find()) {
      long since = Long.parseLong(each.group(2)) / 1_000;
      last = Math.max(last, each.group(1).equals("no") ? clock.millis() : since);
    }
    return last;
  }

  private static String output(List<String> command) {
    try {
      Process process =
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
      process.getOutputStream().close();
      if (process.waitFor(PATIENCE_MILLIS, TimeUnit.MILLISECONDS)) {
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      }
      process.destroyForcibly();
    } catch (IOException none) {
      return "";
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return "";
  }

  private static String text(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1);
    } catch (IOException gone) {
      return "";
    }
  }
}
