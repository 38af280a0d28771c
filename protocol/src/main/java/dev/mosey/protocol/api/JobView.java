package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * A job or one of its tasks as users see it, in the command line's JSON and over HTTP alike. Field
 * names are stable; fields are only ever added. Absent means not known or not applicable.
 *
 * @param id {@code alpha.17}; an element {@code alpha.17.3}
 * @param job the job it belongs to; equals {@code id} for a whole job
 * @param task the array index of an element
 * @param name as given at submit
 * @param kind {@code command}, {@code java}
 * @param command program and arguments
 * @param state one of {@link State}
 * @param reason why it is in this state, in one line
 * @param user who submitted it
 * @param priority lower = sooner
 * @param resources what one task asks for
 * @param home where its books are
 * @param host where it runs now, or, once it has ended, where it ran last; absent while it waits
 * @param incarnation of the process; for an array absent
 * @param leaseSeconds how long its host may run it without hearing from its home
 * @param submitted when it was taken in
 * @param started when its present or last incarnation was placed
 * @param ended when it ended
 * @param exit how it ended
 * @param restarts how often it was started again after a loss or failure
 * @param cpuSeconds processor time used
 * @param rssBytes resident memory now
 * @param move {@code never restart checkpoint live}
 * @param moves every move so far
 * @param array the indices of an array, as at submit
 * @param tasks number of tasks by state, for a job of several
 * @param progress what the program says of itself
 * @param cwd working directory
 * @param className the class of a java program
 * @param note what its user should know, in one line: a checkpoint failed, it repeated work after
 *     the loss of a host, its output could not be copied, or nobody could be told
 * @param frozen by whom it was frozen: {@code hand}, {@code load}, {@code memory} or {@code owner}
 * @param checkpoint the newest of it that is kept at its home
 * @param where labels that a node must bear to run it
 * @param cantMove why the balancer leaves it where it runs, in one word: {@link #ATTACHED} (its
 *     streams are passed through; this word also while it waits and when it has ended, and of one
 *     that moves all the same, by {@code live}), {@code never} (its job said so), {@code locked},
 *     {@code large} (above the tune {@code cost.image-max})
 * @param files image of the files that it has left behind, while they wait at its home
 * @param notice {@code notify} in JSON: who is still to be told when all of it has ended
 * @param recoverySeconds how long it takes at most until it runs again after its host is lost;
 *     absent when it does not, or is at its home
 * @param after the jobs on whose end it waits, or has waited
 * @param starts while it waits for room: when it will probably start, by how long what runs has run
 * @param out the files that it leaves behind, as patterns
 * @param quietSeconds how long it has written nothing, if that is long: it may hang
 * @param expectedMemoryMb how much memory a task of it will probably use, by those that have ended;
 *     absent when the job says it itself, or when that is little
 * @param timeLimitSeconds after which it is ended; absent: never
 * @param partition that sbatch was told, as it was typed
 * @param attempts where it has run before it went back to the queue, the newest of them
 * @param exports the directories of its home that it sees on hosts that do not share them
 * @param cause the code for {@code reason}
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record JobView(
    String id,
    String job,
    Integer task,
    String name,
    String kind,
    List<String> command,
    String state,
    String reason,
    String user,
    Integer priority,
    Map<String, Double> resources,
    String home,
    String host,
    Integer incarnation,
    Double leaseSeconds,
    Instant submitted,
    Instant started,
    Instant ended,
    Exit exit,
    Integer restarts,
    Double cpuSeconds,
    Long rssBytes,
    String move,
    List<MoveView> moves,
    String array,
    Map<String, Long> tasks,
    String progress,
    String cwd,
    String className,
    String note,
    String frozen,
    Checkpoint checkpoint,
    List<String> where,
    String cantMove,
    Blob files,
    @JsonProperty("notify") String notice,
    Double recoverySeconds,
    List<String> after,
    Instant starts,
    List<String> out,
    Double quietSeconds,
    Double expectedMemoryMb,
    Double timeLimitSeconds,
    String partition,
    List<Attempt> attempts,
    List<String> exports,
    Cause cause) {
  /** {@code cantMove} of a program that a client has the streams of, or had. */
  public static final String ATTACHED = "attached";

  /** The start of {@code reason} for {@link Cause#DEPENDENCY_FAILED}. Prefer {@code cause}. */
  public static final String IN_VAIN = "it waited for ";

  /** Derives the cause from the text if an older version wrote no code. */
  public JobView {
    cause = Cause.resolve(cause, reason);
  }

  /** Creates the view of a job without exports. */
  public JobView(
      String id,
      String job,
      Integer task,
      String name,
      String kind,
      List<String> command,
      String state,
      String reason,
      String user,
      Integer priority,
      Map<String, Double> resources,
      String home,
      String host,
      Integer incarnation,
      Double leaseSeconds,
      Instant submitted,
      Instant started,
      Instant ended,
      Exit exit,
      Integer restarts,
      Double cpuSeconds,
      Long rssBytes,
      String move,
      List<MoveView> moves,
      String array,
      Map<String, Long> tasks,
      String progress,
      String cwd,
      String className,
      String note,
      String frozen,
      Checkpoint checkpoint,
      List<String> where,
      String cantMove,
      Blob files,
      String notice,
      Double recoverySeconds,
      List<String> after,
      Instant starts,
      List<String> out,
      Double quietSeconds,
      Double expectedMemoryMb,
      Double timeLimitSeconds,
      String partition,
      List<Attempt> attempts) {
    this(
        id,
        job,
        task,
        name,
        kind,
        command,
        state,
        reason,
        user,
        priority,
        resources,
        home,
        host,
        incarnation,
        leaseSeconds,
        submitted,
        started,
        ended,
        exit,
        restarts,
        cpuSeconds,
        rssBytes,
        move,
        moves,
        array,
        tasks,
        progress,
        cwd,
        className,
        note,
        frozen,
        checkpoint,
        where,
        cantMove,
        files,
        notice,
        recoverySeconds,
        after,
        starts,
        out,
        quietSeconds,
        expectedMemoryMb,
        timeLimitSeconds,
        partition,
        attempts,
        null,
        null);
  }

  /**
   * A checkpoint.
   *
   * @param taken when
   * @param bytes its size
   */
  public record Checkpoint(Instant taken, long bytes) {}

  /**
   * A time in which it ran and did not come to its end.
   *
   * @param host where it was at last
   * @param incarnation the number of the attempt, by which its output can be asked for
   * @param started when it was placed
   * @param ended when its home knew that it did not run any more
   * @param reason why it went back to the queue, in one line
   * @param resumedFrom when the checkpoint was taken from which the next attempt resumed
   * @param restarted true if the next attempt started from the beginning
   * @param cause the code for {@code reason}
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  public record Attempt(
      String host,
      int incarnation,
      Instant started,
      Instant ended,
      String reason,
      Instant resumedFrom,
      Boolean restarted,
      Cause cause) {

    /** Derives the cause from the text if an older version wrote no code. */
    public Attempt {
      cause = Cause.resolve(cause, reason);
    }

    /** Creates an attempt as an older version wrote it, without a code. */
    public Attempt(
        String host,
        int incarnation,
        Instant started,
        Instant ended,
        String reason,
        Instant resumedFrom,
        Boolean restarted) {
      this(host, incarnation, started, ended, reason, resumedFrom, restarted, null);
    }

    /** Creates an attempt whose successor has not started. */
    public Attempt(String host, int incarnation, Instant started, Instant ended, String reason) {
      this(host, incarnation, started, ended, reason, null, null);
    }
  }

  /** The same with what is left to be done for it after its end, and what went wrong with that. */
  public JobView left(String line, Blob kept, String untold) {
    return with(line, cantMove, kept, untold, starts);
  }

  /** The same, which can't move for this reason. */
  public JobView fixed(String why) {
    return with(note, why, files, notice, starts);
  }

  /** The same, which will probably start then. */
  public JobView starting(Instant when) {
    return with(note, cantMove, files, notice, when);
  }

  /**
   * What lists show of it, since ten thousand would be long otherwise: no command where it has a
   * name, and nothing of its past.
   */
  public JobView brief() {
    return new JobView(
        id,
        job,
        task,
        name,
        null,
        name == null ? command : null,
        state,
        reason,
        user,
        priority,
        resources,
        home,
        host,
        incarnation,
        null,
        submitted,
        started,
        ended,
        exit,
        null,
        cpuSeconds,
        rssBytes,
        move,
        null,
        array,
        tasks,
        progress,
        null,
        className,
        note,
        frozen,
        null,
        null,
        cantMove,
        null,
        null,
        null,
        null,
        starts,
        null,
        quietSeconds,
        null,
        null,
        null,
        null,
        null,
        cause);
  }

  private JobView with(
      String newNote, String newCantMove, Blob newFiles, String newNotice, Instant newStarts) {
    return new JobView(
        id,
        job,
        task,
        name,
        kind,
        command,
        state,
        reason,
        user,
        priority,
        resources,
        home,
        host,
        incarnation,
        leaseSeconds,
        submitted,
        started,
        ended,
        exit,
        restarts,
        cpuSeconds,
        rssBytes,
        move,
        moves,
        array,
        tasks,
        progress,
        cwd,
        className,
        newNote,
        frozen,
        checkpoint,
        where,
        newCantMove,
        newFiles,
        newNotice,
        recoverySeconds,
        after,
        newStarts,
        out,
        quietSeconds,
        expectedMemoryMb,
        timeLimitSeconds,
        partition,
        attempts,
        exports,
        cause);
  }

  /** The states of a process, as the {@code state} field has them in lower case. */
  public enum State {
    /** In the queue. */
    WAITING,
    /** In the queue until released. */
    HELD,
    /** Given to a host, whose word that it runs is not here yet. */
    STARTING,
    /** Running. */
    RUNNING,
    /** Between two hosts. */
    MOVING,
    /** Stopped on purpose. */
    FROZEN,
    /** Ended with 0. */
    DONE,
    /** Ended otherwise. */
    FAILED,
    /** Ended by the user's wish. */
    CANCELLED,
    /** Its host was lost, and it must not run twice. */
    LOST,
    /** Its host or home does not answer. */
    UNKNOWN;

    /**
     * The state of this word.
     *
     * @throws IllegalArgumentException if there is none
     */
    public static State of(String word) {
      return valueOf(word.toUpperCase(java.util.Locale.ROOT));
    }

    /** The word in JSON and tables. */
    public String word() {
      return name().toLowerCase(java.util.Locale.ROOT);
    }

    /** Whether it will not change any more. */
    public boolean isEnd() {
      return this == DONE || this == FAILED || this == CANCELLED || this == LOST;
    }
  }
}
