package dev.mosey.node.software;

import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Gives a host's tasks the installed software that their jobs ask for. */
public interface JobSoftware {
  /** For a host whose tasks use its own software without a comparison. */
  JobSoftware HOST = new JobSoftware() {};

  /**
   * Names the snapshot in a task's environment, so that commands started from the task use it too.
   */
  String SNAPSHOT_VARIABLE = "MOSEY_SNAPSHOT";

  /** In a single-user cluster, tells Mosey's commands in a task how to reach the task's host. */
  String HOST_KEYS_VARIABLE = "MOSEY_HOST_KEY_DIR";

  /**
   * The arguments with which {@code mosd-view} shows a snapshot to a task.
   *
   * @param covered the directories that are replaced with those below {@code root}
   * @param kept the paths inside them that stay as they are
   * @param substitutes further paths, with the directories of this host that they show
   */
  record View(Path root, List<String> covered, List<String> kept, Map<String, String> substitutes) {
    /** Returns the directory of all snapshots. The root is {@code STORE/ID/root}. */
    public Path store() {
      return root.resolve("../..").normalize();
    }

    /** Returns the file that tasks see as {@code /etc/hosts}; blocks. */
    public static Path hostsFileOf(@Nullable View view) {
      Path merged = view == null ? null : view.root().resolveSibling("hosts");
      return merged != null && Files.exists(merged) ? merged : Path.of("/etc/hosts");
    }
  }

  /** Returns why the job cannot start here now, or null; blocks. */
  default @Nullable String prepare(JobId job, JobSpec spec) {
    return null;
  }

  /** Returns null if the task sees this machine's real system; blocks. */
  default @Nullable View viewOf(@Nullable String snapshot, JobSpec spec) throws IOException {
    return null;
  }

  /** Adds the variables for the job's time zone and snapshot, and for Mosey's programs; blocks. */
  default Map<String, String> environmentOf(JobSpec spec, Map<String, String> submitted) {
    return submitted;
  }
}
