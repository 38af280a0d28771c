package dev.mosey.node.gateway;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.files.DirectoryInspector.Evidence;
import dev.mosey.node.files.DirectoryInspector.Finding;
import dev.mosey.node.files.DirectoryVerifier;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.files.FilesMode;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin.Verdict;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/** Restricts a submitted job to the nodes that see the submitter's working directory. */
final class SubmitDirectoryCheck {
  /**
   * The outcome for one job.
   *
   * @param spec the job, with its origin if hosts must prove that they see the directory
   * @param warning why the job may run among other files than the submitter's, or null
   */
  record Result(JobSpec spec, String warning) {}

  private final ClusterQueries cluster;
  private final DirectoryVerifier verifier;
  private final Users users;
  private final FilesMode setting;
  private final boolean isDeputy;

  SubmitDirectoryCheck(
      ClusterQueries cluster,
      DirectoryVerifier verifier,
      Users users,
      FilesMode setting,
      boolean isDeputy) {
    this.cluster = cluster;
    this.verifier = verifier;
    this.users = users;
    this.setting = setting;
    this.isDeputy = isDeputy;
  }

  /**
   * Checks the job's directory; blocks.
   *
   * @throws ApiException 428 if the client must create a marker, 422 if no node sees its directory
   */
  Result apply(SubmitRequest request, JobSpec spec) {
    String path = pathToCheck(request, spec);
    FilesMode requested = mode(request, path);
    if (path == null) {
      return new Result(spec, null);
    }
    Path cwd = Path.of(path).normalize();
    boolean isOwn = request.cwdId() != null || isInHome(request, spec.user(), cwd);
    if (!DirectoryRules.needsProof(requested, setting, cwd.toString(), isOwn)) {
      return new Result(spec, null);
    }
    Map<NodeName, Finding> findings = findings(request, spec, path);
    Map<NodeName, Verdict> verdicts = new TreeMap<>();
    findings.forEach((node, finding) -> verdicts.put(node, finding.verdict()));
    if (!spec.on().isEmpty() && requested == null) {
      return new Result(spec, DirectoryRules.namedNodesWarning(spec, path, verdicts).orElse(null));
    }
    Optional<NodeName> origin =
        verdicts.get(cluster.self()) == Verdict.SAME
            ? Optional.of(cluster.self())
            : verdicts.keySet().stream()
                .filter(node -> verdicts.get(node) == Verdict.SAME)
                .findFirst();
    if (origin.isPresent()) {
      String id = findings.get(origin.get()).id();
      return new Result(
          spec.withOrigin(DirectoryRules.origin(origin.get(), path, id, verdicts)), null);
    }
    if (request.cwdId() == null && requested == null) {
      return new Result(
          spec,
          cluster.self()
              + " has no directory "
              + path
              + ", so the job uses whatever its host has under that path");
    }
    throw ApiException.refused(
        "no node could prove that it sees your directory " + path,
        "submit from a shared directory, send the files with mosq submit --in and --out, or set"
            + " MOSEY_FILES=local");
  }

  /** Returns null for a job that uses only a directory of its own. */
  private static String pathToCheck(SubmitRequest request, JobSpec spec) {
    String used = request.usesDirectory();
    if (used != null && (spec.staging() == null || !used.startsWith("/"))) {
      throw ApiException.refused(
          "'uses_directory' must be an absolute path, and needs 'in' or 'out'", null);
    }
    return spec.staging() == null ? spec.cwd() : used;
  }

  private static FilesMode mode(SubmitRequest request, String path) {
    if (request.files() == null) {
      return null;
    }
    if (path == null) {
      throw ApiException.refused(
          "--files does not apply to a job with --in or --out, which has its own directory",
          "leave --files out");
    }
    try {
      return FilesMode.parse(request.files());
    } catch (IllegalArgumentException e) {
      throw ApiException.refused("invalid value for 'files': " + e.getMessage(), null);
    }
  }

  private Map<NodeName, Finding> findings(SubmitRequest request, JobSpec spec, String path) {
    List<NodeName> nodes =
        cluster.nodes().stream()
            .filter(MembershipView.Node::reachable)
            .map(MembershipView.Node::name)
            .filter(node -> !isDeputy || !cluster.isSelf(node))
            .toList();
    String id = isDeputy ? null : verifier.idOf(spec.user(), path);
    if (id != null && (request.cwdId() == null || request.cwdId().equals(id))) {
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
    return verifier.ask(nodes, new Evidence(spec.user(), path, request.cwdId(), marker, null));
  }

  private boolean isInHome(SubmitRequest request, String user, Path cwd) {
    String sent = request.env() == null ? null : request.env().get("HOME");
    Path home = sent != null && sent.startsWith("/") ? Path.of(sent) : homeOf(user);
    return home != null && cwd.startsWith(home.normalize());
  }

  private Path homeOf(String user) {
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
