package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import dev.mosey.protocol.job.Cause;
import java.util.List;
import java.util.Map;

/**
 * Why a process waits, stays or moved; with the figures that decided.
 *
 * @param id the process or job; absent for the whole queue
 * @param state its state
 * @param summary one sentence
 * @param reason the same as a stable word, for programs
 * @param nodes for each node whether it could run there
 * @param moves its moves so far
 * @param recoverySeconds how long it takes at most until it runs again after its host is lost
 * @param figures by name
 * @param stays why the balancer leaves it where it is
 * @param homes for the whole queue: each home where something waits, and why the first there does
 * @param incomplete for the whole queue: the nodes that did not answer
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
  /** About one process or job. */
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
    this(id, state, summary, reason, nodes, moves, recoverySeconds, figures, stays, null, null);
  }

  /**
   * Where something waits.
   *
   * @param home its name
   * @param id the process that is first in its queue
   * @param reason why that one waits, as a stable word
   * @param summary one sentence
   */
  public record OfHome(String home, String id, String reason, String summary) {}

  /**
   * Why a process stayed in the last round of balancing.
   *
   * @param reason a stable word: {@code gain_too_small no_fresh_peer locked ...}
   * @param sentence the same for people
   * @param best the node that came nearest; absent when none was looked at
   * @param figures what decided, by name
   */
  @JsonInclude(JsonInclude.Include.NON_EMPTY)
  public record Stays(String reason, String sentence, String best, Map<String, Double> figures) {}

  /**
   * One node in the answer.
   *
   * @param node its name
   * @param could whether it could run there now
   * @param why one line
   * @param lasting whether waiting does not change it: it never could, as both are
   * @param keptFor the job for which the node keeps room; absent when that matters not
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
      this(node, could, why, lasting, keptFor, null);
    }

    /** Of a node that keeps no room. */
    public Candidate(String node, boolean could, String why, boolean lasting) {
      this(node, could, why, lasting, null);
    }
  }
}
