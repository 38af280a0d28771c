package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;

/** What {@code mosq submit} can be told. */
public final class SubmitOptions {
  static final Option NAME = Option.value("-J, --name", "NAME", "Its name in lists.");
  static final Option PRIORITY =
      Option.value("-p, --priority", "N", "Lower runs sooner: 0 is urgent, 50 the default.");
  static final Option CORES = Option.value("-c, --cores", "N", "Cores for each task; 1.");
  static final Option MEMORY =
      Option.value("-m, --memory", "SIZE", "Memory for each task, like 2G.");
  static final Option ARRAY =
      Option.value(
          "-a, --array",
          "RANGE",
          "One task for each index of FIRST-LAST[:STEP][%MAX], or of a list like 1,5,7-9; MAX run"
              + " at a time, without it as many as there is room for. {} in the arguments becomes"
              + " the index, as $MOSEY_TASK is, unless the command is one like find that has its"
              + " own {}. Beside a list of inputs %MAX stands alone.");
  static final Option EACH_LINE =
      Option.value(
              "--each-line",
              "FILE",
              "One task for each line of FILE (- is standard input); {} in the arguments becomes"
                  + " the line, which is also $MOSEY_ENTRY.")
          .of(Values.FILE);
  static final Option NULL =
      Option.flag(
          "-0, --null", "The entries of --each-line end with zero bytes, as of find -print0.");
  static final Option EACH =
      Option.flag(
          "--each",
          "One task for each value behind ::: at the end of the command, as GNU parallel has it:"
              + " also :::+, :::: and ::::+ with files, or the lines of standard input. In the"
              + " arguments {} becomes the value, {.} without its ending, {/} without its"
              + " directory, {//} its directory, {/.} its bare name, {2} that of the second :::,"
              + " {#} the number of the task.");
  static final Option CHUNK =
      Option.value(
          "--chunk",
          "N",
          "A task gets up to N values one after the other, fewer towards the end: {} becomes all of"
              + " them, {1} the first and {-1} the last; other marks as with --each.");
  static final Option AFTER =
      Option.value("--after", "ID,..", "Only when these have ended well; else it is cancelled.")
          .many()
          .of(Values.ID);
  static final Option AFTER_ANY =
      Option.value("--after-any", "ID,..", "Only when these have ended, well or not.")
          .many()
          .of(Values.ID);
  static final Option AFTER_EACH =
      Option.value("--after-each", "ID", "Each task after the same task of that array.")
          .of(Values.ID);
  static final Option BEGIN =
      Option.value(
          "--begin",
          "TIME",
          "Not before: +D (a duration), HH:MM, YYYY-MM-DD[THH:MM[:SS]], or in UTC with Z.");
  static final Option TIME_LIMIT =
      Option.value(
          "-t, --time-limit",
          "D",
          "Ended after this time: SIGTERM, then SIGKILL. It has failed then, and a status of 0"
              + " becomes 143.");
  static final Option IDLE_LIMIT =
      Option.value(
          "--idle-limit",
          "D",
          "Ended in the same way when it has neither computed nor written for so long.");
  static final Option RETRIES =
      Option.value("--retries", "N", "Run again so often when it fails by itself.");
  static final Option RETRY_MEMORY =
      Option.value(
          "--retry-memory",
          "xN",
          "Each time it is run again it asks for N times as much memory as the time before, like"
              + " x2.");
  static final Option ENV =
      Option.value("--env", "K=V", "Sets a variable of its environment.").many();
  static final Option EXPORT =
      Option.value(
          "--export", "WHAT", "Your environment: all (default), none, or NAME,.. of these only.");
  static final Option CWD =
      Option.value("--cwd", "DIR", "Its working directory; where you are by default.")
          .of(Values.DIRECTORY);
  static final Option STDIN =
      Option.value("--stdin", "FILE", "Its standard input, kept at submit (- is yours).")
          .of(Values.FILE);
  static final Option STDOUT =
      Option.value(
              "--stdout",
              "FILE",
              "Its output is copied there at its home in the end; %j is the job's id, %t the index"
                  + " of an array's task, which is added as .INDEX where there is no %t.")
          .of(Values.FILE);
  static final Option STDERR =
      Option.value("--stderr", "FILE", "The same for its standard error.").of(Values.FILE);
  static final Option PROGRESS =
      Option.value(
          "--progress",
          "REGEX",
          "How far it is, from what it prints: one group for the per cent, or two for what is done"
              + " and for all; ready-made: blender, ffmpeg, rsync.");
  static final Option IN =
      Option.value(
              "--in",
              "FILE",
              "A file or directory that it finds in a directory of its own, wherever it runs; kept"
                  + " at submit.")
          .many()
          .of(Values.FILE);
  static final Option OUT =
      Option.value(
              "--out",
              "GLOB",
              "Brought back from that directory when it has ended: a name, or a pattern like"
                  + " 'plots/*.png'.")
          .many();
  static final Option REQUIRE_OUT =
      Option.flag(
          "--require-out", "It has failed when one of these patterns names nothing in the end.");
  static final Option NOTIFY =
      Option.value(
          "--notify",
          "CMD|URL",
          "Told when all of it has ended: a command that its home runs, or an address to which the"
              + " job is posted as JSON.");
  static final Option ON =
      Option.value("--on", "NODE,..", "Only on these nodes.").many().of(Values.NODE);
  static final Option NOT =
      Option.value("--not", "NODE,..", "Never on these nodes.").many().of(Values.NODE);
  static final Option NEED =
      Option.value(
              "--need",
              "NAME[=N],..",
              "So much of what nodes have by name, like gpu=2; N is 1 if left out.")
          .many();
  static final Option WHERE =
      Option.value("--where", "LABEL,..", "Only on nodes that bear all of these labels.").many();

  /** The variable that says how a person's commands move when they are not told. */
  public static final String MOVE_DEFAULT = "MOSEY_MOVE";

  static final Option MOVE =
      Option.value(
              "--move",
              "HOW",
              "How it moves while it runs: live (any program, as it is), checkpoint (saves itself),"
                  + " restart (begins again), never; auto (default): live for java, what a script"
                  + " says, else never.")
          .of(Values.words("auto", "live", "never", "restart", "checkpoint"));
  static final Option NODE_LOSS =
      Option.value("--node-loss", "WHAT", "When its host is lost: restart (default) or fail.")
          .of(Values.words("restart", "fail"));
  static final Option LEASE =
      Option.value(
          "--lease",
          "D",
          "How long a host may run it without hearing from its home; 10s for what resumes"
              + " cheaply, else 10m.");
  static final Option GRACE =
      Option.value("--grace", "D", "Time to end after SIGTERM, or to be saved; 30s.");
  static final Option CHECKPOINT =
      Option.value(
          "-A, --checkpoint-every",
          "D",
          "Checkpointed so often while it runs; a java program by default as often as it pays.");
  static final Option LOCK = Option.flag("--lock", "The balancer leaves it where it is.");
  static final Option KEY =
      Option.value(
          "--key", "KEY", "Taken only once with the same key; repeated, it prints the same id.");
  static final Option HOLD = Option.flag("--hold", "Waits until mosq release.");
  static final Option DRY_RUN =
      Option.flag("--dry-run", "Says where it would run, and submits nothing.");
  static final Option WAIT =
      Option.flag(
          "--bar, --wait",
          "Waits until it has ended, on a terminal with a bar and the time left; exits with its"
              + " status.");
  static final Option FOLLOW =
      Option.flag("--follow", "Like --wait, and shows its output; the id goes to stderr.");
  static final Option JAR =
      Option.value("--jar", "FILE", "A java program: its jar.").of(Values.FILE);
  static final Option CLASS = Option.value("--class", "NAME", "Its class in the jar.");

  static final Option SCRIPT =
      Option.value(
              "--script",
              "FILE",
              "Runs this script (- is standard input) as it is now, with the arguments behind --;"
                  + " its lines #MOSEY ... and #SBATCH ... are options.")
          .of(Values.FILE);

  private SubmitOptions() {}

  /** All of them, in the order of help. */
  static Option[] all() {
    return new Option[] {
      NAME,
      PRIORITY,
      CORES,
      MEMORY,
      ARRAY,
      EACH_LINE,
      NULL,
      EACH,
      CHUNK,
      AFTER,
      AFTER_ANY,
      AFTER_EACH,
      BEGIN,
      TIME_LIMIT,
      IDLE_LIMIT,
      RETRIES,
      RETRY_MEMORY,
      ENV,
      EXPORT,
      CWD,
      WorkingDirectory.FILES,
      STDIN,
      STDOUT,
      STDERR,
      PROGRESS,
      IN,
      OUT,
      REQUIRE_OUT,
      NOTIFY,
      ON,
      NOT,
      NEED,
      WHERE,
      MOVE,
      NODE_LOSS,
      LEASE,
      GRACE,
      CHECKPOINT,
      LOCK,
      KEY,
      HOLD,
      DRY_RUN,
      WAIT,
      FOLLOW,
      Waiting.TIMEOUT,
      SCRIPT,
      JAR,
      CLASS
    };
  }
}
