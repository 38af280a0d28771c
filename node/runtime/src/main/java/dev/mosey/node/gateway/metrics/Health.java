package dev.mosey.node.gateway.metrics;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.home.Home;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.json.Json;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Implements {@code /alive}, {@code /ready} and {@code /health}. A node is alive whenever its API
 * responds, so transient problems never fail the liveness check. It is ready when it is Up in a
 * cluster and its job records are open. The health check lists all problems, including those that
 * do not affect readiness.
 */
public final class Health {
  /**
   * The inputs of the checks.
   *
   * @param self this node
   * @param memberStatus the node's Pekko member status in lower case, such as {@code up}, or null
   *     before it joins a cluster
   * @param cluster the current membership
   * @param homeStatus the condition of the job records; fails if the home does not reply in time
   * @param hasDiskSpace whether the disk has space for new jobs
   */
  public record Sources(
      NodeName self,
      Supplier<String> memberStatus,
      Supplier<MembershipView> cluster,
      Supplier<CompletableFuture<Home.Status>> homeStatus,
      Supplier<Boolean> hasDiskSpace) {}

  /**
   * A health problem.
   *
   * @param code a stable, machine-readable code
   * @param message a one-line description
   * @param hint how to fix the problem, or null
   * @param ready whether the node is ready despite the problem
   */
  record Finding(String code, String message, String hint, boolean ready) {}

  private final Sources sources;

  public Health(Sources sources) {
    this.sources = sources;
  }

  /** Always returns 200. */
  public ApiResponse alive() {
    return ApiResponse.ok(Map.of("status", "alive", "node", sources.self()));
  }

  /** Returns 200 if the node is ready and 503 otherwise. The future never fails. */
  public CompletableFuture<ApiResponse> ready() {
    return runChecks()
        .thenApply(findings ->
            findings.stream()
                .filter(finding -> !finding.ready())
                .findFirst()
                .map(blocker ->
                    ApiResponse.of(Problem.of(503, "not_ready", blocker.message(), blocker.hint())))
                .orElse(ApiResponse.ok(Map.of("status", "ready", "node", sources.self()))));
  }

  /**
   * Lists all problems, with status 200 if the node is ready and 503 otherwise. The future never
   * fails.
   */
  public CompletableFuture<ApiResponse> health() {
    return runChecks()
        .thenApply(findings -> {
          boolean ready = findings.stream().allMatch(Finding::ready);
          Map<String, Object> body = new LinkedHashMap<>();
          body.put("status", findings.isEmpty() ? "ok" : ready ? "degraded" : "not_ready");
          body.put("node", sources.self());
          body.put("problems", findings);
          return new ApiResponse(ready ? 200 : 503, Json.bytes(body));
        });
  }

  private CompletableFuture<List<Finding>> runChecks() {
    List<Finding> findings = new ArrayList<>();
    checkMembership(findings);
    return sources
        .homeStatus()
        .get()
        .handle((homeStatus, failure) -> {
          checkJobRecords(findings, failure == null ? homeStatus : null);
          checkEnvironment(findings);
          return findings;
        });
  }

  private void checkMembership(List<Finding> findings) {
    String status = sources.memberStatus().get();
    if (status == null) {
      List<String> connectivityProblems =
          sources.cluster().get().connectivityProblems().stream().map(Reason::text).toList();
      findings.add(
          new Finding(
              "no_cluster",
              sources.self() + " has not joined a cluster yet",
              connectivityProblems.isEmpty()
                  ? "the node keeps trying its seeds and known members; see its log if this lasts"
                  : connectivityProblems.getFirst(),
              false));
    } else if (!status.equals("up")) {
      findings.add(
          new Finding(
              "not_up",
              sources.self() + " is not up (cluster status: " + status + ")",
              "try again later",
              false));
    }
  }

  private void checkJobRecords(List<Finding> findings, Home.Status homeStatus) {
    if (homeStatus == null) {
      findings.add(
          new Finding(
              "books_silent",
              "the node's job queue is not responding",
              "see the node's log for details",
              false));
    } else if (homeStatus.closing()) {
      findings.add(
          new Finding("shutting_down", "the node is shutting down", "use another node", false));
    } else if (!homeStatus.open()) {
      findings.add(
          new Finding(
              "books_closed",
              "the job records are not open",
              "see the node's log for the cause; the node reopens them automatically",
              false));
    }
  }

  private void checkEnvironment(List<Finding> findings) {
    // A dead node soon stops being a member, but remains a problem until it is forgotten.
    MembershipView cluster = sources.cluster().get();
    Set<NodeName> unreachable = new TreeSet<>(cluster.unreachable());
    unreachable.addAll(cluster.formerMembers());
    unreachable.remove(sources.self());
    for (NodeName node : unreachable) {
      findings.add(
          new Finding(
              "unreachable",
              "node " + node + " is unreachable",
              "run 'mosctl status' for details, or 'mosctl forget "
                  + node
                  + "' if it will not return",
              true));
    }
    if (!sources.hasDiskSpace().get()) {
      findings.add(
          new Finding(
              "disk_full",
              "the disk is full: new jobs are refused",
              "free some space in the data directory's file system",
              true));
    }
  }
}
