package dev.mosey.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * A log that the tasks write themselves, independently of the cluster. Each line is appended in one
 * write, so the file order is the order of events. Timestamps are the system uptime.
 */
final class WitnessLog {
  /**
   * A job that logs its own progress. Arguments: the log file, the number of steps, the seconds per
   * step ("short": none, except in one task of a hundred), and optionally the exit status to fail
   * with.
   *
   * <p>A lock detects concurrent attempts. A checkpointing job may hold it for a second after its
   * lease expired, if it was killed during a write to a stalled disk. A live job takes the lock
   * only briefly in each step, because it cannot be checkpointed while holding one. The holder has
   * no mounted file open, because closing one can delay the exit of a killed process. A job that
   * lease expiry suspends takes no lock, because its stale attempt would keep it; two running
   * attempts interleave their log lines instead.
   *
   * <p>On request, the job checkpoints between two steps and exits; on a full disk it keeps
   * running. Each output line names the attempt that wrote it, and a failed write fails the job.
   */
  static final String SCRIPT =
      """
      log=$1; steps=$2; pause=$3; status=${4:-0}
      case $pause.${MOSEY_TASK:-} in short.*17) pause=0.3 ;; short.*) pause=0 ;; esac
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
      if [ -z "${LIVE:-}${SUSPENDS:-}" ]; then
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
          flock -n -E 99 "$log.$MOSEY_ID" sleep 0.03 >/dev/null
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

  /** Appended to the log's name for the file that lists tasks with corrupt memory. */
  static final String CORRUPTION_SUFFIX = ".corrupt";

  /**
   * A Perl program that runs a command while it keeps changing 8 MiB of memory, and verifies every
   * word of it. Arguments: the file for reports, and the command.
   */
  static final String MEMORY_CHECKER =
      """
      my $report = shift; my $child = fork // exit 1; exec @ARGV unless $child;
      my @seeds = 1 .. 2048; my $memory = "";
      sub page { pack("Q", $seeds[shift]) x 512 }
      $memory .= page($_) for 0 .. $#seeds;
      sub verify {
        return unless grep substr($memory, $_ << 12, 4096) ne page($_), @_;
        open my $file, ">>", $report; print $file "$ENV{MOSEY_ID}\\n"; exit 1;
      }
      until (waitpid $child, 1) {
        for my $page (map int(rand @seeds), 1 .. 16) {
          verify($page); $seeds[$page] += @seeds; substr($memory, $page << 12, 4096, page($page));
        }
        select undef, undef, undef, 0.02;
      }
      verify(0 .. $#seeds);
      kill $? & 127, $$; exit $? >> 8;
      """;

  /** Marks the environment of a job that lease expiry suspends. */
  static final String SUSPENDS_VARIABLE = "SUSPENDS=yes";

  /** The script's file name when it is sent as an input file. */
  static final String SCRIPT_NAME = "witness.sh";

  /** Appended to the task id to name the result file. */
  static final String RESULT_SUFFIX = ".out";

  /** The exit status of jobs that fail on purpose. */
  static final int FAILURE_STATUS = 3;

  static final int RETRIES = 1;

  private WitnessLog() {}

  /** The kind of test job. */
  enum Kind {
    /** Restarts from the beginning on each host. */
    RESTART,
    /** Like {@link #RESTART}, with the default lease, whose expiry suspends the task. */
    SUSPENDING,
    /**
     * Never migrates, and has the default lease, which its host extends while the home is absent.
     */
    EXTENDING,
    /** Writes its own checkpoints. */
    CHECKPOINT,
    /** Runs {@link WitnessProgram}. */
    JAVA,
    /** Migrates transparently, so it always logs the attempt number that it started with. */
    LIVE,
    /** Runs at most once, and is lost if its host fails. */
    ONCE,
    /** Has two nodes, and runs as a job step on the second. */
    MULTI_NODE,
    /** Always fails after its last step, and is retried. */
    FAILING,
    /** Receives its script as an input file and returns its output as a result file. */
    FILES,
    /** Writes its output to its home's disk, through a mount if it runs elsewhere. */
    MOUNTED,
    /** Migrates live and appends to a file on its home, so losing the host requires a rollback. */
    MOUNTED_LIVE
  }

  /** An event in the life of an attempt. */
  enum Event {
    START,
    STEP,
    /** The attempt has checkpointed and is exiting. */
    LEFT,
    END,
    /** The attempt has run all steps and fails on purpose. */
    FAILED,
    TWICE;

    /** True if the attempt exits after this event. */
    boolean isFinal() {
      return this == LEFT || this == END || this == FAILED;
    }
  }

  /**
   * One log entry.
   *
   * @param seconds the system uptime
   * @param id the task id
   * @param step the completed step, or the step at which the attempt starts
   */
  record Line(double seconds, Event event, String id, int incarnation, String host, int step) {}

  /**
   * Returns all entries in order.
   *
   * @throws IOException if the file cannot be read or has a malformed line
   */
  static List<Line> read(Path file) throws IOException {
    List<Line> lines = new ArrayList<>();
    if (!Files.exists(file)) {
      return lines;
    }
    for (String text : Files.readAllLines(file)) {
      String[] fields = text.split(" ");
      try {
        Event event = Event.valueOf(fields[1].toUpperCase(Locale.ROOT));
        lines.add(
            new Line(
                Double.parseDouble(fields[0]),
                event,
                fields[2],
                Integer.parseInt(fields[3]),
                fields[4],
                Integer.parseInt(fields[5])));
      } catch (RuntimeException e) {
        throw new IOException(file + " has a malformed line: " + text, e);
      }
    }
    return lines;
  }
}
