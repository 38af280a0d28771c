package dev.mosey.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * What the jobs wrote down themselves, in one file outside of the cluster: each line is appended in
 * one write, so that the file's order is the order of what happened. The clock is the machine's.
 */
final class WitnessLog {
  /**
   * A job that is seen; arguments: file, steps, seconds of a step. Its lock shows two at once; only
   * one that saves may still have it for a second, when it was killed for its lease and is in a
   * write to a disk that waits. Asked to leave where it can save, it does so between two steps; on
   * a full disk it can't, and stays. Each line of output says which incarnation has written it; one
   * that can't be written is a failure. A fourth argument is the status with which it fails. A live
   * job takes its lock only briefly in each step, because it cannot be checkpointed while it holds
   * one.
   */
  static final String SCRIPT =
      """
      log=$1; steps=$2; pause=$3; status=${4:-0}
      say() {
        read -r clock rest </proc/uptime
        echo "$clock $1 $MOSEY_ID $MOSEY_INCARNATION $MOSEY_HOST $2" >>"$log"
      }
      saved() {
        { echo "$step" >"$MOSEY_CHECKPOINT_DIR/new"; } 2>/dev/null &&
          [ -s "$MOSEY_CHECKPOINT_DIR/new" ] &&
          mv "$MOSEY_CHECKPOINT_DIR/new" "$MOSEY_CHECKPOINT_DIR/step"
      }
      leave=
      dying=0
      [ -z "${MOSEY_CHECKPOINT_DIR:-}" ] || { dying=1; trap 'leave=1' TERM; }
      step=1
      [ ! -e "${MOSEY_CHECKPOINT_DIR:-}/step" ] || read -r step <"$MOSEY_CHECKPOINT_DIR/step"
      if [ -z "${LIVE:-}" ]; then
        exec 9>"$log.$MOSEY_ID"
        flock -w "$dying" 9 || [ -n "$leave" ] || say twice 0
      fi
      say start "$step"
      while [ "$step" -le "$steps" ]; do
        if [ -n "$leave" ] && saved; then
          say left "$step"
          exit 85
        fi
        if [ -n "${LIVE:-}" ]; then
          flock -n -E 99 "$log.$MOSEY_ID" sleep 0.03
          [ $? != 99 ] || say twice 0
        fi
        sleep "$pause" 9>&-
        say step "$step"
        echo "$step of $steps by $MOSEY_INCARNATION" || status=1
        step=$((step + 1))
      done
      word=end
      [ "$status" -eq 0 ] || word=failed
      say "$word" "$steps"
      exit "$status"
      """;

  /** The script's name where it is brought along. */
  static final String BROUGHT = "witness.sh";

  /** There the file with its output is called by its id and this. */
  static final String LEFT_BEHIND = ".out";

  /** Status of those that fail, and how often they are tried again. */
  static final int FAILURE = 3;

  static final int RETRIES = 1;

  private WitnessLog() {}

  /** What kind of work it is. */
  enum Kind {
    /** Begins again wherever it comes. */
    RESTART,
    /** Saves itself. */
    CHECKPOINT,
    /** {@link WitnessProgram}. */
    JAVA,
    /** Is moved without knowing: it says always which incarnation it began as. */
    LIVE,
    /** Runs once at most, and is lost with its host. */
    ONCE,
    /** Fails whenever it has come to its end, and is tried again. */
    FAILING,
    /** Is brought to its host itself, and its output is a file that is brought back. */
    FILES,
    /** Writes its output to its home's disk, through a mount if it runs elsewhere. */
    MOUNTED,
    /** Is live and appends to a file of its home from other nodes, so a loss needs a rollback. */
    MOUNTED_LIVE
  }

  /** What happened to an incarnation. */
  enum Word {
    START,
    STEP,
    /** It has saved and leaves. */
    LEFT,
    END,
    /** It has come to its end and fails. */
    FAILED,
    TWICE;

    /** Whether no more is to come of the incarnation. */
    boolean isLast() {
      return this == LEFT || this == END || this == FAILED;
    }
  }

  /**
   * One line.
   *
   * @param seconds of the machine's clock
   * @param id process
   * @param step that is done, or from which it begins
   */
  record Line(double seconds, Word word, String id, int incarnation, String host, int step) {}

  /**
   * All that was written, in order.
   *
   * @throws IOException when it can't be read, or has a line that the script does not write
   */
  static List<Line> read(Path file) throws IOException {
    List<Line> lines = new ArrayList<>();
    if (!Files.exists(file)) {
      return lines;
    }
    for (String text : Files.readAllLines(file)) {
      String[] words = text.split(" ");
      try {
        Word word = Word.valueOf(words[1].toUpperCase(Locale.ROOT));
        lines.add(
            new Line(
                Double.parseDouble(words[0]),
                word,
                words[2],
                Integer.parseInt(words[3]),
                words[4],
                Integer.parseInt(words[5])));
      } catch (RuntimeException garbled) {
        throw new IOException(file + " has a malformed line: " + text, garbled);
      }
    }
    return lines;
  }
}
