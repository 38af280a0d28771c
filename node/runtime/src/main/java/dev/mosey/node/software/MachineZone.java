package dev.mosey.node.software;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Gives a job the time zone of its submitter's machine. A zone is written as {@code NAME (RULE)}.
 * The POSIX rule serves hosts that lack the zone's file, where the name would silently mean UTC.
 */
public final class MachineZone {
  private static final Pattern ZONE = Pattern.compile("(.*) \\((.*)\\)");
  private static final String UTC = "UTC (UTC0)";
  private static final long CACHE_NANOS = 1_000_000_000;

  private final Path root;
  private @Nullable String zone;
  private long readNanos;

  public MachineZone(Path root) {
    this.root = root;
  }

  /** Returns this machine's zone; blocks. */
  public synchronized String current() {
    if (zone == null || System.nanoTime() - readNanos > CACHE_NANOS) {
      zone = read();
      readNanos = System.nanoTime();
    }
    return zone;
  }

  private String read() {
    try {
      Path file = root.resolve("etc/localtime").toRealPath();
      // RFC 8536: the rule is the last line of the file.
      String content = Files.readString(file, StandardCharsets.ISO_8859_1).stripTrailing();
      String rule = content.substring(content.lastIndexOf('\n') + 1);
      String name = file.toString().replaceFirst(".*/zoneinfo/|.*", "");
      return rule.equals("UTC0")
          ? UTC
          : name + " (" + (rule.matches("[!-~]{1,80}") ? rule : "") + ")";
    } catch (IOException missing) {
      return UTC;
    }
  }

  /** Adds {@code TZ} unless the job has it, or will only see this machine's equal zone; blocks. */
  public Map<String, String> applyTo(
      Map<String, String> environment, @Nullable String jobZone, boolean mayMigrate) {
    if (jobZone == null
        || environment.containsKey("TZ")
        || (!mayMigrate && jobZone.equals(current()))) {
      return environment;
    }
    Matcher parts = ZONE.matcher(jobZone);
    Map<String, String> result = new HashMap<>(environment);
    if (parts.matches()) {
      boolean hasFile =
          Files.isRegularFile(root.resolve("usr/share/zoneinfo").resolve(parts.group(1)));
      result.put("TZ", parts.group(hasFile ? 1 : 2));
    }
    return result;
  }
}
