package dev.mosey.node.files.daemon;

import dev.mosey.policy.files.CopyLayout;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.UUID;

/**
 * Decides which jobs share a mount and a file server.
 *
 * <p>{@link Exports#machine} ends with a digest of the user's groups. Hosts of version 0.2.0 keep
 * that field, so they too give each set of groups its own mount. A job without the digest was
 * submitted to that version, and keeps the keys that its running helpers have.
 */
final class ExportKeys {
  private static final String SEPARATOR = "/";

  private ExportKeys() {}

  /** Returns the value of {@link Exports#machine} for a new job. */
  static String machineAndGroups(String machineId, List<Integer> groups) {
    return machineId + SEPARATOR + digest(new TreeSet<>(groups));
  }

  /** A copy has its own file server, because an older one would serve the home's real files. */
  static String forCopy(String machineAndGroups, String copy) {
    return machineAndGroups + "-" + copy;
  }

  /** Returns the machine id of {@link Exports#machine}, or the user of a {@link #serverName}. */
  static String withoutGroups(String key) {
    return key.split(SEPARATOR, 2)[0];
  }

  /** A process keeps the groups with which it started, so each set needs its own file server. */
  static String serverName(JobSpec spec) {
    String machine = spec.exports().machine();
    return spec.user() + machine.substring(withoutGroups(machine).length());
  }

  /** Identifies a user's set of exports without naming its paths. */
  static String mountKey(JobSpec spec) {
    String view = CopyLayout.viewOf(spec);
    return view == null ? exportsKey(spec) : digest(List.of(exportsKey(spec), view));
  }

  private static String exportsKey(JobSpec spec) {
    Exports exports = spec.exports();
    if (!exports.machine().contains(SEPARATOR)) {
      return digest(List.of(spec.user(), exports));
    }
    return digest(
        Arrays.asList(
            spec.user(),
            exports.home(),
            exports.homeAlias(),
            exports.directories(),
            exports.aliases(),
            exports.revealed(),
            exports.uid(),
            exports.gid(),
            exports.machine()));
  }

  /** Like {@link #mountKey}, for a host that mounts only the named directories. */
  static String namedMountKey(JobSpec spec) {
    return digest(List.of(mountKey(spec), spec.exports().namedDirectories()));
  }

  private static String digest(Object value) {
    return UUID.nameUUIDFromBytes(Json.bytes(value)).toString();
  }
}
