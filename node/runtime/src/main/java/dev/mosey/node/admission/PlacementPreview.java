package dev.mosey.node.admission;

import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.NodeProfile;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.place.BestNodes;
import dev.mosey.policy.place.PlacementObstacles;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.job.JobSpec;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.NullUnmarked;

/** Predicts the placement of a job that has not been submitted. */
@NullUnmarked
final class PlacementPreview {
  private PlacementPreview() {}

  /** Describes where a task would be placed now, for {@code --dry-run}. */
  static CompletableFuture<Map<String, Object>> describe(
      ActorQueries queries, JobSpec spec, ClusterQueries cluster) {
    record Preview(
        List<BestNodes.Choice> choices,
        List<Candidate> candidates,
        Optional<String> unschedulableReason) {}
    return queries
        .queryScheduler(view ->
            new Preview(
                spec.options().isMultiNode()
                    ? List.of()
                    : view.bestNodes(spec.resources(), 1, Eligibility.of(spec)),
                view.candidates(/* job= */ null, spec, Map.of(), /* requirements= */ null),
                view.explainUnschedulable(spec)))
        .thenApply(preview -> {
          Map<String, Object> body = new LinkedHashMap<>();
          preview.choices().stream()
              .findFirst()
              .ifPresent(choice -> body.put("node", choice.node()));
          body.put(
              "message",
              preview.choices().isEmpty()
                  ? "the job would wait: "
                      + preview.unschedulableReason().orElse(describeWait(preview.candidates()))
                      + describeUnreachable(spec, cluster)
                  : "the job would start on " + preview.choices().getFirst().node());
          if (spec.options().isMultiNode()
              && preview.candidates().stream().anyMatch(Candidate::could)) {
            body.put("message", "the job would start on " + spec.options().nodeCount() + " nodes");
          }
          DirectoryRules.singleNodeNotice(spec).ifPresent(note -> body.put("note", note));
          body.put("nodes", preview.candidates());
          return body;
        });
  }

  /**
   * Returns the reason why none of the current nodes could ever run the job, or empty if one could,
   * now or later.
   */
  static CompletableFuture<Optional<String>> unschedulableReason(
      ActorQueries queries, JobSpec spec) {
    return queries.queryScheduler(view -> view.explainUnschedulable(spec));
  }

  private static String describeWait(List<Candidate> nodes) {
    if (PlacementObstacles.areAllCopying(nodes)) {
      return "no suitable node has copied the job's software yet";
    }
    return PlacementObstacles.areAllClosed(nodes)
        ? "no suitable node is accepting tasks; 'mosctl status' shows which are blocked or drained"
        : "no node has free capacity";
  }

  /** Names the unreachable nodes that suit the job, which the scheduler does not consider. */
  static String describeUnreachable(JobSpec spec, ClusterQueries cluster) {
    List<String> names =
        cluster.nodes().stream()
            .filter(node -> !node.reachable() && !cluster.isSelf(node.name()))
            .map(node -> new NodeProfile.Member(node.name(), node.resources()))
            .filter(Eligibility.of(spec)::allows)
            .map(node -> node.name().value())
            .toList();
    return names.isEmpty() ? "" : "; unreachable: " + String.join(", ", names);
  }
}
