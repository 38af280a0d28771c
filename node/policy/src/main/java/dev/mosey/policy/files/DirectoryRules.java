package dev.mosey.policy.files;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.DirectoryOrigin.Exclusion;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Decides which jobs need the submitter's working directory, and formats the outcome for users. */
public final class DirectoryRules {
  /** Bounds the size of a job record. Nodes beyond this number are checked when a task arrives. */
  public static final int RECORDED_NODES_MAX = 64;

  private static final int NAMED_NODES_MAX = 4;

  /** Every machine has its own copy of these directories, so they are not expected to be shared. */
  private static final Set<String> NODE_LOCAL = Set.of("/", "/tmp", "/var/tmp");

  private DirectoryRules() {}

  /**
   * Returns whether hosts must prove that they see the submitter's directory.
   *
   * @param requested the value of {@code --files}, or null
   * @param setting the node's default
   * @param cwd the normalized working directory
   * @param isSubmittersOwn whether {@code cwd} is the submitter's current directory or lies in
   *     their home directory
   */
  public static boolean needsProof(
      FilesMode requested, FilesMode setting, String cwd, boolean isSubmittersOwn) {
    if (requested == FilesMode.SHARED) {
      return true;
    }
    return (requested == null ? setting : requested) != FilesMode.LOCAL
        && isSubmittersOwn
        && !NODE_LOCAL.contains(cwd);
  }

  /**
   * Records the verdicts of a check for a job. Undetermined nodes are left for a later check.
   *
   * @param exports null if the job has none
   * @param cannotMount returns why a node cannot mount the exports, or null
   */
  public static DirectoryOrigin origin(
      NodeName node,
      String path,
      String id,
      Map<NodeName, Verdict> verdicts,
      Exports exports,
      Function<NodeName, String> cannotMount) {
    DirectoryOrigin baseOrigin =
        new DirectoryOrigin(
            node,
            path,
            id,
            /* sharedWith= */ null,
            /* excluded= */ null,
            exports,
            /* mountingNodes= */ 0);
    List<NodeName> sharedWith = new ArrayList<>();
    List<Exclusion> excluded = new ArrayList<>();
    int mountingNodes = 0;
    for (Map.Entry<NodeName, Verdict> entry : new TreeMap<>(verdicts).entrySet()) {
      Verdict verdict = entry.getValue();
      if (verdict == Verdict.UNKNOWN || entry.getKey().equals(node)) {
        continue;
      }
      boolean needsMount = !ExportRules.toMount(exports, verdict == Verdict.SAME).isEmpty();
      String reason = needsMount ? cannotMount.apply(entry.getKey()) : null;
      if (obstacle(verdict, baseOrigin, reason) != null) {
        excluded.add(new Exclusion(entry.getKey(), verdict, reason));
      } else if (verdict == Verdict.SAME) {
        sharedWith.add(entry.getKey());
      } else {
        mountingNodes++;
      }
    }
    return new DirectoryOrigin(
        node, path, id, truncate(sharedWith), truncate(excluded), exports, mountingNodes);
  }

  private static <T> List<T> truncate(List<T> nodes) {
    return nodes.subList(0, Math.min(nodes.size(), RECORDED_NODES_MAX));
  }

  /** Explains why the check at submission has excluded a node; null if it has not. */
  public static String exclusion(DirectoryOrigin origin, NodeName node) {
    Exclusion exclusion = origin == null ? null : origin.exclusionOf(node);
    return exclusion == null
        ? null
        : obstacle(exclusion.verdict(), origin, exclusion.cannotMount());
  }

  /** True if the node's tasks use the job's files without a mount, because they are its own. */
  public static boolean ownsFiles(NodeName node, JobSpec spec) {
    return node.equals(spec.origin().node()) && CopyLayout.viewOf(spec) == null;
  }

  /** Formats the reason why a node cannot mount a job's exports. */
  public static String cannotMount(DirectoryOrigin origin, String reason) {
    return "cannot mount the files of " + origin.node() + ": " + reason;
  }

  /**
   * Explains why a node with this verdict cannot run a job; null if it can.
   *
   * @param cannotMount why the node cannot mount the exports that it needs, or null
   */
  public static String obstacle(Verdict verdict, DirectoryOrigin origin, String cannotMount) {
    if (verdict == Verdict.SAME || origin.isExported()) {
      return cannotMount == null ? null : cannotMount(origin, cannotMount);
    }
    String path = origin.path();
    return switch (verdict) {
      case SAME -> null;
      case DIFFERENT -> "directory " + path + " is not shared with " + origin.node();
      case MISSING -> "directory " + path + " does not exist on this node";
      case READ_ONLY -> "cannot verify that the read-only directory " + path + " is shared";
      case OLD_VERSION -> "runs an older Mosey, which cannot verify that " + path + " is shared";
      case UNKNOWN -> "could not check whether " + path + " is shared with " + origin.node();
    };
  }

  /** Returns a notice for the user if the working directory restricts the job to one node. */
  public static Optional<String> singleNodeNotice(JobSpec spec) {
    DirectoryOrigin origin = spec.origin();
    if (origin == null || !origin.sharedWith().isEmpty() || origin.mountingNodes() > 0) {
      return Optional.empty();
    }
    List<Exclusion> excludedNodes =
        origin.excluded().stream()
            .filter(exclusion -> !spec.not().contains(exclusion.node()))
            .toList();
    if (excludedNodes.isEmpty()) {
      return Optional.empty();
    }
    Exclusion first = excludedNodes.getFirst();
    if (first.cannotMount() != null && (origin.isExported() || first.verdict() == Verdict.SAME)) {
      return Optional.of(
          "only "
              + origin.node()
              + " has this job's files, and "
              + formatNames(excludedNodes)
              + " cannot mount them ("
              + first.node()
              + ": "
              + first.cannotMount()
              + ")");
    }
    return Optional.of(
        "only "
            + origin.node()
            + " has this job's files: "
            + notSharedMessage(origin.path(), excludedNodes)
            + "; to use other nodes, export the directory with "
            + filesOption(spec, ".")
            + " when submitting to "
            + origin.node()
            + ", send the files with --in and --out of 'mosq submit', or use each node's own files"
            + " with "
            + filesOption(spec, "local"));
  }

  /**
   * Returns the warning for a job that the user has sent to named nodes, if any of them does not
   * share the directory.
   *
   * @param origin null if no node has the directory
   */
  public static Optional<String> namedNodesWarning(
      JobSpec spec, String path, Map<NodeName, Verdict> verdicts, DirectoryOrigin origin) {
    List<Exclusion> unsharedNodes =
        spec.on().stream()
            .filter(spec::mayRunOn)
            .map(node -> new Exclusion(node, verdicts.getOrDefault(node, Verdict.UNKNOWN), null))
            .filter(exclusion -> exclusion.verdict() != Verdict.SAME)
            .toList();
    List<Exclusion> missing =
        unsharedNodes.stream().filter(exclusion -> exclusion.verdict() == Verdict.MISSING).toList();
    List<Exclusion> different =
        unsharedNodes.stream().filter(exclusion -> !missing.contains(exclusion)).toList();
    List<String> warnings = new ArrayList<>();
    if (!missing.isEmpty()) {
      warnings.add(
          "the job cannot run on " + formatNames(missing) + " until " + path + " exists there");
    }
    if (!different.isEmpty()) {
      boolean mayChangeNodes = spec.movesBy().moves() && spec.on().size() - missing.size() > 1;
      warnings.add(
          notSharedMessage(path, different)
              + ", so the job uses the files that it finds there"
              + (mayChangeNodes ? ", and sees different files after a migration; " : "; ")
              + filesOption(spec, "local")
              + " turns this warning off");
    }
    if (!unsharedNodes.isEmpty() && origin != null) {
      warnings.add(exportAdvice(spec, origin));
    }
    return warnings.stream().reduce((first, second) -> first + "; " + second);
  }

  private static String exportAdvice(JobSpec spec, DirectoryOrigin origin) {
    return spec.on().stream()
        .map(origin::exclusionOf)
        .filter(exclusion ->
            origin.isExported() && exclusion != null && exclusion.cannotMount() != null)
        .findFirst()
        .map(exclusion -> exclusion.node() + " cannot mount your files: " + exclusion.cannotMount())
        .orElse("to use your own files, export the directory with " + filesOption(spec, "."));
  }

  /** The Slurm commands have no {@code --files} option. */
  private static String filesOption(JobSpec spec, String value) {
    return (spec.slurm() == null ? "--files " : "MOSEY_FILES=") + value;
  }

  private static String notSharedMessage(String cwd, List<Exclusion> nodes) {
    boolean isCertain =
        nodes.stream()
            .map(Exclusion::verdict)
            .allMatch(verdict -> verdict == Verdict.DIFFERENT || verdict == Verdict.MISSING);
    return cwd
        + (isCertain ? " is not shared with " : " is not known to be shared with ")
        + formatNames(nodes);
  }

  private static String formatNames(List<Exclusion> nodes) {
    String names =
        nodes.stream()
            .limit(NAMED_NODES_MAX)
            .map(exclusion -> exclusion.node().value())
            .collect(Collectors.joining(", "));
    int omittedCount = nodes.size() - NAMED_NODES_MAX;
    return names + (omittedCount > 0 ? " and " + omittedCount + " more" : "");
  }
}
