package dev.mosey.node.admission;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.files.DirectoryInspector.Evidence;
import dev.mosey.node.files.DirectoryInspector.Finding;
import dev.mosey.node.files.DirectoryVerifier;
import dev.mosey.node.files.daemon.ExportPlanner;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.files.ExportRules;
import dev.mosey.policy.files.FilesMode;
import dev.mosey.policy.partner.Partners;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryId;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Kind;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.NullUnmarked;

/** Restricts a submitted job to the nodes that share or can mount its working directory. */
@NullUnmarked
public final class SubmitDirectoryCheck {
  /**
   * The outcome for one job.
   *
   * @param spec the job, with its origin if hosts must prove that they see the directory
   * @param warning why the job may see different files than the submitter, or null
   */
  record Result(JobSpec spec, String warning) {}

  private final ClusterQueries clusterQueries;
  private final DirectoryVerifier verifier;
  private final ExportPlanner planner;
  private final Users users;
  private final FilesMode defaultMode;
  private final boolean isDeputy;

  /**
   * Creates the check for this node.
   *
   * @param planner null if this node cannot serve files, because it is not the home of its jobs
   */
  public SubmitDirectoryCheck(
      ClusterQueries clusterQueries,
      DirectoryVerifier verifier,
      ExportPlanner planner,
      Users users,
      FilesMode defaultMode,
      boolean isDeputy) {
    this.clusterQueries = clusterQueries;
    this.verifier = verifier;
    this.planner = planner;
    this.users = users;
    this.defaultMode = defaultMode;
    this.isDeputy = isDeputy;
  }

  Users users() {
    return users;
  }

  /**
   * Checks the job's directory; blocks.
   *
   * @throws ApiException 428 if the client must create a marker, 422 if no node sees its directory
   */
  Result apply(SubmitRequest request, JobSpec spec, Partners partners) {
    String path = pathToCheck(request, spec);
    FilesMode requestedMode = requestedMode(request, path);
    if (path == null) {
      return new Result(spec, null);
    }
    Path cwd = Path.of(path).normalize();
    Path homeDirectory = homeDirectoryOf(request, spec.user(), users);
    boolean isUserDirectory =
        request.cwdId() != null
            || (requestedMode == FilesMode.EXPORT && request.usesDirectory() != null)
            || (homeDirectory != null && cwd.startsWith(homeDirectory.normalize()));
    boolean needsProof =
        DirectoryRules.needsProof(requestedMode, defaultMode, cwd.toString(), isUserDirectory);
    if (!needsProof && requestedExports(request).isEmpty()) {
      return new Result(spec, null);
    }
    Map<NodeName, Finding> findings = collectFindings(request, spec, path);
    boolean isLocalDirectory =
        findings.containsKey(clusterQueries.self())
            && findings.get(clusterQueries.self()).verdict() == Verdict.SAME;
    boolean wantsExports =
        (requestedMode == null ? defaultMode : requestedMode) == FilesMode.EXPORT;
    Exports exports =
        wantsExports ? planExports(request, spec, isLocalDirectory, homeDirectory, cwd) : null;
    if (exports != null) {
      exports = ExportRules.forJob(exports, spec.options());
    }
    if (!needsProof && exports.workingDirectory() == null && !exports.named().isEmpty()) {
      // The working directory is local to each node, so only the requested exports must be
      // accessible.
      path = exports.named().getFirst();
      findings = survey(spec.user(), path);
    }
    Result result = restrict(request, spec, path, findings, exports, partners);
    boolean lacksExports =
        wantsExports
            && exports == null
            && planner != null
            && findings.values().stream().anyMatch(finding -> finding.verdict() != Verdict.SAME);
    String obstacle = lacksExports ? planner.obstacle() : null;
    return obstacle == null
        ? result
        : new Result(
            result.spec(), clusterQueries.self() + " cannot export your files: " + obstacle);
  }

  private Result restrict(
      SubmitRequest request,
      JobSpec spec,
      String path,
      Map<NodeName, Finding> findings,
      Exports exports,
      Partners partners) {
    Map<NodeName, Verdict> verdicts = new TreeMap<>();
    findings.forEach((node, finding) -> verdicts.put(node, finding.verdict()));
    NodeName originNode =
        verdicts.get(clusterQueries.self()) == Verdict.SAME
            ? clusterQueries.self()
            : verdicts.keySet().stream()
                .filter(host -> verdicts.get(host) == Verdict.SAME)
                .findFirst()
                .orElse(null);
    Function<NodeName, String> mountObstacle =
        host ->
            ExportRules.obstacle(
                exports,
                findings.get(host).ability(),
                Op.PROTOCOL_VERSION,
                !partners.clusterOf(host).equals(partners.clusterOf(originNode)));
    DirectoryOrigin origin =
        originNode == null
            ? null
            : DirectoryRules.origin(
                originNode, path, findings.get(originNode).id(), verdicts, exports, mountObstacle);
    boolean isDefault = request.files() == null && requestedExports(request).isEmpty();
    boolean servesNamedNodes =
        origin != null
            && origin.isExported()
            && spec.on().stream().allMatch(host -> origin.exclusionOf(host) == null);
    // A snapshot would cover the named nodes' own directory.
    boolean isCovered =
        origin != null
            && spec.options().usesHomeSystem()
            && ExportRules.isWithinAny(path, List.of("/opt", "/usr"));
    if (!spec.on().isEmpty() && isDefault && !servesNamedNodes && !isCovered) {
      return new Result(
          spec, DirectoryRules.namedNodesWarning(spec, path, verdicts, origin).orElse(null));
    }
    if (origin != null) {
      return new Result(spec.withOrigin(origin), null);
    }
    if (request.cwdId() == null && isDefault) {
      return new Result(
          spec,
          clusterQueries.self()
              + " has no directory "
              + path
              + ", so the job uses whatever its host has under that path");
    }
    String userRefusal = users.refusalReason(spec.user());
    if (userRefusal != null) {
      throw ApiException.refused(
          "the job cannot use " + path + " on " + clusterQueries.self() + ": " + userRefusal,
          "submit as a user who can run jobs on that node");
    }
    throw ApiException.refused(
        "no node could confirm that it shares your directory " + path,
        "submit from a shared directory, send the files with 'mosq submit --in' and '--out', or set"
            + " MOSEY_FILES=local");
  }

  /** Returns the job's other possible hosts, unless it cannot or should not export anything. */
  List<NodeName> hostsThatNeedExports(SubmitRequest request, JobSpec spec) {
    DirectoryOrigin origin = spec.origin();
    if (planner == null
        || spec.kind() != Kind.COMMAND
        || spec.staging() != null
        || (spec.attached() != null && spec.attached().beside() != null)
        || Objects.requireNonNullElse(requestedMode(request, spec.cwd()), defaultMode)
            == FilesMode.LOCAL
        || (origin != null && !clusterQueries.isSelf(origin.node()))) {
      return List.of();
    }
    return reachableNodes().stream()
        .filter(node -> !clusterQueries.isSelf(node))
        .filter(Eligibility.of(spec)::allowsName)
        .toList();
  }

  /** Returns the paths that hosts do not see in a job's exports; blocks. */
  List<String> hiddenPaths(JobSpec spec) throws IOException {
    return planner.hiddenPaths(spec.user(), spec.exports());
  }

  /**
   * Returns false if one of the hosts answers, and cannot confirm that it sees this node's
   * directory; blocks.
   */
  boolean isShared(String user, String path, List<NodeName> hosts) {
    String id = verifier.idOf(user, path);
    return id == null
        || verifier.survey(user, path, id, hosts).join().values().stream()
            .map(Finding::verdict)
            .allMatch(verdict -> verdict == Verdict.SAME || verdict == Verdict.UNKNOWN);
  }

  /** Returns the hosts on which a job loses write access to its shared directory; blocks. */
  List<NodeName> hostsThatCannotWrite(JobSpec spec) {
    DirectoryOrigin origin = spec.origin();
    if (origin == null || origin.sharedWith().isEmpty() || verifier.isReadOnly(origin.path())) {
      return List.of();
    }
    return survey(spec.user(), origin.path()).entrySet().stream()
        .filter(finding -> finding.getValue().readOnly())
        .filter(finding -> !origin.isExported() || finding.getValue().ability().obstacle() != null)
        .map(Map.Entry::getKey)
        .filter(Eligibility.of(spec)::allowsName)
        .sorted()
        .toList();
  }

  private static List<String> requestedExports(SubmitRequest request) {
    return request.exports() == null ? List.of() : request.exports();
  }

  /**
   * Plans the job's exports. Returns null if exporting is not possible and the job requests no
   * exports.
   */
  private Exports planExports(
      SubmitRequest request, JobSpec spec, boolean isLocalDirectory, Path homeDirectory, Path cwd) {
    boolean isPossible = planner != null && isLocalDirectory && spec.kind() == Kind.COMMAND;
    if (!isPossible && !requestedExports(request).isEmpty()) {
      throw ApiException.refused(
          "only a command that is submitted on its home node's machine can export directories",
          "send the files with 'mosq submit --in' and '--out'");
    }
    try {
      return isPossible
          ? planner.plan(spec.user(), homeDirectory, cwd, requestedExports(request))
          : null;
    } catch (IllegalArgumentException | IOException e) {
      throw ApiException.refused(
          "cannot export the job's files: " + e.getMessage(),
          "give --files (or 'exports') directories with your data, such as /data or /tmp/inputs");
    }
  }

  /** Returns null for a job that uses only its private staging directory. */
  private static String pathToCheck(SubmitRequest request, JobSpec spec) {
    String usedDirectory = request.usesDirectory();
    if (usedDirectory != null && (spec.staging() == null || !usedDirectory.startsWith("/"))) {
      throw ApiException.refused(
          "'uses_directory' must be an absolute path, and needs 'in' or 'out'");
    }
    return spec.staging() == null ? spec.cwd() : usedDirectory;
  }

  private static FilesMode requestedMode(SubmitRequest request, String path) {
    boolean hasExports = !requestedExports(request).isEmpty();
    if (request.files() == null && !hasExports) {
      return null;
    }
    if (path == null) {
      throw ApiException.refused(
          "--files does not apply to a job with --in or --out, which has its own directory",
          "omit --files");
    }
    if (hasExports && request.files() != null && !request.files().equals("export")) {
      throw ApiException.refused(
          "--files " + request.files() + " exports nothing, so it cannot be combined with a path",
          "omit either the mode or the path");
    }
    try {
      return hasExports ? FilesMode.EXPORT : FilesMode.parse(request.files());
    } catch (IllegalArgumentException e) {
      throw ApiException.refused("invalid value for 'files': " + e.getMessage());
    }
  }

  private List<NodeName> reachableNodes() {
    return clusterQueries.nodes().stream()
        .filter(MembershipView.Node::reachable)
        .map(MembershipView.Node::name)
        .filter(node -> !isDeputy || !clusterQueries.isSelf(node))
        .toList();
  }

  private Map<NodeName, Finding> survey(String user, String path) {
    return verifier.survey(user, path, verifier.idOf(user, path), reachableNodes()).join();
  }

  private Map<NodeName, Finding> collectFindings(SubmitRequest request, JobSpec spec, String path) {
    List<NodeName> nodes = reachableNodes();
    String id = isDeputy ? null : verifier.idOf(spec.user(), path);
    boolean isMounted = request.filesHome() != null && DirectoryId.MOUNTED.equals(request.cwdId());
    if (id != null && (request.cwdId() == null || isMounted || request.cwdId().equals(id))) {
      return verifier.survey(spec.user(), path, id, nodes).join();
    }
    if (request.cwdId() == null) {
      return Map.of();
    }
    // The submitter is on another machine, so only the submitter can create the marker.
    if (request.cwdMarker() == null) {
      throw new ApiException(
          428,
          "marker_needed",
          "the nodes need a marker file to recognize your directory " + path,
          "repeat the request with 'cwd_marker', or without 'cwd_id'");
    }
    String marker = request.cwdMarker().isEmpty() ? null : request.cwdMarker();
    return verifier.collectFindings(
        nodes, new Evidence(spec.user(), path, request.cwdId(), marker, null));
  }

  static Path homeDirectoryOf(SubmitRequest request, String user, Users users) {
    String homeVariable = request.env() == null ? null : request.env().get("HOME");
    if (homeVariable != null && homeVariable.startsWith("/")) {
      return Path.of(homeVariable);
    }
    try {
      Account account = users.account(user);
      return account != null
          ? account.home()
          : Path.of(
              Objects.requireNonNullElse(System.getenv("HOME"), System.getProperty("user.home")));
    } catch (IOException unknownUser) {
      return null;
    }
  }
}
