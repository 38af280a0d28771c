package dev.mosey.node.admission;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.cluster.SizeLimits;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.script.JobScan;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The checks of {@link Admission} that need no I/O. A base is the stored job, or null. */
final class JobChecks {

  private static final int NAMES_MAX = 5;
  private static final int NAME_LENGTH_MAX = 100;

  /** Each host puts these on a job's PATH. */
  private static final Pattern SLURM_COMMAND =
      Pattern.compile("s(acct|acctmgr|alloc|batch|cancel|control|eff|info|queue|run|share)");

  private JobChecks() {}

  /** A larger job that an earlier version has accepted may keep its size. */
  static void requireSize(JobSpec spec, @Nullable JobSpec base) {
    int bytes = Json.bytes(spec).length;
    if (bytes > SizeLimits.SPEC_BYTES_MAX && (base == null || bytes > Json.bytes(base).length)) {
      throw ApiException.refused(
          "the job specification exceeds the limit of " + SizeLimits.SPEC_BYTES_MAX + " bytes",
          "list fewer nodes and patterns, and put long values in a file");
    }
  }

  /** A dependency on an unknown home could never be met. An unreachable home may return. */
  static void requireKnownHomes(
      JobSpec spec, @Nullable JobSpec base, Collection<MembershipView.Node> nodes) {
    for (After dependency : spec.after()) {
      JobId job = dependency.job();
      if (nodes.stream().noneMatch(node -> node.name().equals(job.home()))
          && (base == null || !base.after().contains(dependency))) {
        throw ApiException.refused(
            "invalid dependency " + job + ": no such node: " + job.home(),
            "run 'mosctl status' to list the nodes");
      }
    }
  }

  /** A job that names its nodes may have been accepted without the directory check. */
  static @Nullable String uncheckedDirectoryWarning(JobSpec spec, @Nullable JobSpec base) {
    boolean hasUncheckedNodes =
        base != null
            && spec.origin() == null
            && spec.staging() == null
            && !base.on().isEmpty()
            && (spec.on().isEmpty() || !Set.copyOf(base.on()).containsAll(spec.on()));
    return hasUncheckedNodes ? "the job uses whatever its host has under " + spec.cwd() : null;
  }

  /** Only warns, because the command may be installed before the job starts, or on other hosts. */
  static @Nullable String missingCommandWarning(JobSpec spec, JobScan scan, NodeName self) {
    // The user sees the error of an attached job at once.
    if (scan.missing().isEmpty() || spec.attached() != null) {
      return null;
    }
    boolean mayRunHere = Eligibility.of(spec).allowsName(self);
    boolean knowsNames = mayRunHere || spec.options().usesHomeSystem();
    // Input files and dependencies may supply a program.
    boolean knowsPaths =
        (mayRunHere || spec.exports() != null) && spec.staging() == null && spec.after().isEmpty();
    List<String> names =
        scan.missing().stream()
            .filter(name ->
                (name.contains("/") ? knowsPaths : knowsNames)
                    && (knowsNames || !name.startsWith("/")))
            .filter(name -> !SLURM_COMMAND.matcher(name).matches())
            .limit(NAMES_MAX)
            .map(name ->
                "'"
                    + name.substring(0, Math.min(name.length(), NAME_LENGTH_MAX))
                        .replace("\r", "\\r")
                    + "'")
            .toList();
    return names.isEmpty()
        ? null
        : "command not found or not executable on "
            + self
            + ": "
            + String.join(", ", names)
            + "; check its name, its permissions and your PATH";
  }
}
