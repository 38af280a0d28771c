package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.job.Cause;
import java.util.List;
import java.util.Map;

/**
 * The response for {@code mosq why}, which explains why a task is pending, stays on its host or has
 * migrated.
 *
 * @param id the task or job; absent when explaining the whole queue
 * @param state its state
 * @param summary the explanation in one sentence
 * @param reason the explanation as a stable, machine-readable code
 * @param nodes whether each node could run the task
 * @param moves the task's migrations so far
 * @param recoverySeconds the maximum time from the loss of the host until the task runs again
 * @param figures the values behind the decision, by name
 * @param stays why the balancer does not migrate the task
 * @param homes for the whole queue: each home with pending tasks, and why its first task is pending
 * @param incomplete for the whole queue: the nodes that did not respond
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record WhyView(
    String id,
    String state,
    String summary,
    String reason,
    List<Candidate> nodes,
    List<MoveView> moves,
    Double recoverySeconds,
    Map<String, Double> figures,
    Stays stays,
    List<OfHome> homes,
    List<String> incomplete) {
  /** Creates the explanation for a single task or job. */
  public WhyView(
      String id,
      String state,
      String summary,
      String reason,
      List<Candidate> nodes,
      List<MoveView> moves,
      Double recoverySeconds,
      Map<String, Double> figures,
      Stays stays) {
    this(
        id,
        state,
        summary,
        reason,
        nodes,
        moves,
        recoverySeconds,
        figures,
        stays,
        /* homes= */ null,
        /* incomplete= */ null);
  }

  /**
   * Explains the head of one home's queue.
   *
   * @param home the home's name
   * @param id the first task in its queue
   * @param reason why that task is pending, as a stable code
   * @param summary the explanation in one sentence
   */
  public record OfHome(String home, String id, String reason, String summary) {}

  /**
   * Explains why the last balancing round did not migrate a task.
   *
   * @param reason a stable code, such as {@code gain_too_small}, {@code no_fresh_peer} or {@code
   *     locked}
   * @param sentence the explanation for the user
   * @param best the best target considered; absent if there was none
   * @param figures the values behind the decision, by name
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record Stays(String reason, String sentence, String best, Map<String, Double> figures) {}

  /**
   * Explains whether one node could run the job.
   *
   * @param node the node's name
   * @param could true if the job could start there now
   * @param why a one-line explanation
   * @param lasting true if the obstacle remains until the job or the node is changed
   * @param keptFor the job for which the node has reserved capacity; absent if irrelevant
   * @param cause the code for {@code why}; absent if the job could run there
   */
  public record Candidate(
      String node,
      boolean could,
      String why,
      boolean lasting,
      @JsonInclude(JsonInclude.Include.NON_NULL) String keptFor,
      @JsonInclude(JsonInclude.Include.NON_NULL) Cause cause) {

    /** Creates an entry without a code. */
    public Candidate(String node, boolean could, String why, boolean lasting, String keptFor) {
      this(node, could, why, lasting, keptFor, /* cause= */ null);
    }

    /** Creates an entry for a node without a reservation. */
    public Candidate(String node, boolean could, String why, boolean lasting) {
      this(node, could, why, lasting, /* keptFor= */ null);
    }
  }
}
