package dev.mosey.tools.submit;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.follow.WaitCommand;

/** The options of {@code mosq submit}. */
public final class SubmitOptions {
  public static final Option NAME = Option.value("-J, --job-name, --name", "NAME", "Name the job.");
  public static final Option PRIORITY =
      Option.value("-p, --priority", "N", "Set the priority; lower starts sooner (default: 50).");
  public static final Option CORES =
      Option.value("-c, --cores", "N", "Request N cores per task (default: 1).");
  static final Option NODES =
      Option.value(
          "-N, --nodes",
          "N",
          "Give each task N nodes, for mpirun or srun. Resources then count per node.");
  public static final Option MEMORY =
      Option.value("-m, --mem, --memory", "SIZE", "Request memory per task, e.g. 2G.");
  static final Option ARRAY =
      Option.value(
          "-a, --array",
          "RANGE",
          "Run one task per index of FIRST-LAST[:STEP][%MAX] or of a list such as 1,5,7-9. %MAX"
              + " limits how many run at once, and can be given alone with --each or --each-line."
              + " The index is in $MOSEY_TASK and replaces {} in the arguments, except for commands"
              + " such as find that use {} themselves.");
  static final Option EACH_LINE =
      Option.value(
              "--each-line",
              "FILE",
              "Run one task per line of FILE (- for stdin). The line is in $MOSEY_ENTRY and"
                  + " replaces {} in the arguments.")
          .of(Values.FILE);
  static final Option NULL =
      Option.flag(
          "-0, --null",
          "Read NUL-terminated entries instead of lines, as written by find -print0.");
  static final Option EACH =
      Option.flag(
          "--each",
          "Run one task per value after ::: at the end of the command, or per line of stdin, as GNU"
              + " parallel does; :::+, :::: and ::::+ also work. Placeholders: {} the value, {.}"
              + " without its extension, {/} its base name, {//} its directory, {/.} its base name"
              + " without extension, {2} the value from the second :::, {#} the task number.");
  static final Option CHUNK =
      Option.value(
          "--chunk",
          "N",
          "Give each task up to N consecutive values; chunks get smaller toward the end. {} expands"
              + " to all values of the chunk, {1} to the first and {-1} to the last. Other"
              + " placeholders work as with --each.");
  public static final Option AFTER =
      Option.value("--after", "ID,..", "Start after these jobs succeed; cancel if one fails.")
          .many()
          .of(Values.ID);
  public static final Option AFTER_ANY =
      Option.value("--after-any", "ID,..", "Start after these jobs finish, even if they fail.")
          .many()
          .of(Values.ID);
  public static final Option AFTER_NOT_OK =
      Option.value(
              "--after-not-ok", "ID,..", "Start after these jobs fail; cancel if one succeeds.")
          .many()
          .of(Values.ID);
  public static final Option AFTER_START =
      Option.value("--after-start", "ID,..", "Start after these jobs have started.")
          .many()
          .of(Values.ID);
  public static final Option SINGLETON =
      Option.flag("--singleton", "Start after your earlier jobs with the same --name finish.");
  public static final Option AFTER_EACH =
      Option.value(
              "--after-each",
              "ID",
              "Start each task after the task with the same index in that array.")
          .of(Values.ID);
  public static final Option BEGIN =
      Option.value(
          "--begin",
          "WHEN",
          "Do not start before WHEN: +DURATION, HH:MM or YYYY-MM-DD[THH:MM[:SS]]. Append Z for"
              + " UTC.");
  public static final Option TIME_LIMIT =
      Option.value(
          "-t, --time, --time-limit", "TIME", "Kill and fail a task after TIME, e.g. 30m.");
  static final Option IDLE_LIMIT =
      Option.value(
          "--idle-limit",
          "TIME",
          "Kill and fail a task that neither uses CPU nor writes output for this long.");
  public static final Option RETRIES =
      Option.value("--retries", "N", "Retry a failed task up to N times.");
  public static final Option MAX_FAILURES =
      Option.value(
          "--max-failures",
          "N",
          "Cancel an array's pending tasks once N tasks have failed; 0 means no limit.");
  static final Option RETRY_MEMORY =
      Option.value(
          "--retry-memory", "xN", "Multiply the memory request by N on each retry, e.g. x2.");
  static final Option ENV =
      Option.value("--env", "NAME=VALUE", "Set an environment variable for the job.").many();
  static final Option EXPORT =
      Option.value(
          "--export",
          "VARS",
          "Choose which of your environment variables the job gets: all (default), none, or a list"
              + " of names.");
  static final Option CWD =
      Option.value("--chdir, --cwd", "DIR", "Run in DIR (default: the current directory).")
          .of(Values.DIRECTORY);
  static final Option STDIN =
      Option.value(
              "--stdin",
              "FILE",
              "Copy FILE (- for stdin) at submission and use it as the job's stdin.")
          .of(Values.FILE);
  static final Option STDOUT =
      Option.value(
              "--stdout",
              "FILE",
              "Copy the job's stdout to FILE on the home node when the job finishes. %j is the job"
                  + " ID and %t the array index; without %t or {}, array tasks write to"
                  + " FILE.INDEX.")
          .of(Values.FILE);
  static final Option STDERR =
      Option.value("--stderr", "FILE", "Like --stdout, for stderr.").of(Values.FILE);
  static final Option PROGRESS =
      Option.value(
          "--progress",
          "REGEX",
          "Read the job's progress from its output. REGEX has one group (percent) or two (done,"
              + " total). Presets: blender, ffmpeg, rsync.");
  static final Option IN =
      Option.value(
              "--in",
              "FILE",
              "Copy a file or directory, as it is at submission, into the job's private directory.")
          .many()
          .of(Values.FILE);
  static final Option OUT =
      Option.value(
              "--out",
              "GLOB",
              "Copy matching files back from the private directory when the job finishes, e.g."
                  + " 'plots/*.png'.")
          .many();
  static final Option REQUIRE_OUT =
      Option.flag("--require-out", "Fail the job if an --out pattern matches no file.");
  static final Option NOTIFY =
      Option.value(
          "--notify",
          "CMD|URL",
          "When the whole job finishes, run CMD on the home node, or POST the job to URL as JSON.");
  public static final Option ON =
      Option.value("--on", "NODE,..", "Run only on these nodes.").many().of(Values.NODE);
  public static final Option NOT =
      Option.value("--not", "NODE,..", "Never run on these nodes.").many().of(Values.NODE);
  public static final Option NEED =
      Option.value("--need", "NAME[=N],..", "Request a named resource, e.g. gpu or gpu=2.").many();
  public static final Option GPU_TYPE =
      Option.value(
          "--gpu-type",
          "TYPE",
          "Request GPUs of this type, e.g. a100; one unless --need gives a number.");
  public static final Option EXCLUSIVE =
      Option.flag(
          "--exclusive",
          "Give each task a whole node with its GPUs and at least --cores cores. The node's core"
              + " count is in $MOSEY_CORES.");
  public static final Option WHERE =
      Option.value(
              "--where",
              "LABEL,..",
              "Run only on nodes that have all these labels; 'a|b' accepts either.")
          .many();

  /** The environment variable that sets the user's default for {@code --move}. */
  public static final String MOVE_VARIABLE = "MOSEY_MOVE";

  static final Option MOVE =
      Option.value(
              "--move",
              "MODE",
              "Choose how the job migrates: transparent (checkpoint the unmodified program),"
                  + " checkpoint (the program saves its own state), restart (start over on the new"
                  + " node) or never. live is like transparent, but isolates the job from the"
                  + " start. The default, auto, means live for --jar, the mode that a script"
                  + " declares, and otherwise the tune move.")
          .of(Values.words("auto", "transparent", "live", "never", "restart", "checkpoint"));
  static final Option NODE_LOSS =
      Option.value(
              "--node-loss",
              "ACTION",
              "Choose what happens if the job's node is lost: restart (default) or fail.")
          .of(Values.words("restart", "fail"));
  static final Option LEASE =
      Option.value(
          "--lease",
          "TIME",
          "Kill and requeue a task after this long without contact with its home node (default: the"
              + " task keeps running or waits for its home).");
  static final Option GRACE =
      Option.value(
          "--grace",
          "TIME",
          "Allow this long to exit after SIGTERM, or to write a checkpoint (default: 30s).");
  static final Option CHECKPOINT =
      Option.value(
          "-A, --checkpoint-every",
          "TIME",
          "Checkpoint the job at this interval. With --jar, Mosey chooses an interval by default.");
  static final Option LOCK =
      Option.flag("--lock", "Keep the load balancer from migrating the job.");
  static final Option KEY =
      Option.value(
          "--key",
          "KEY",
          "Set an idempotency key: submitting again with the same KEY prints the first job's ID.");
  static final Option HOLD = Option.flag("--hold", "Submit the job as held; see 'mosq release'.");
  static final Option DRY_RUN =
      Option.flag("--dry-run", "Show where the job would run; do not submit it.");
  static final Option WAIT =
      Option.flag("--bar, --wait", "Wait for the job and exit with its status.");
  static final Option FOLLOW = Option.flag("--follow", "Like --wait, and print the job's output.");
  static final Option JAR =
      Option.value("--jar", "FILE", "Run a Java program from this jar file.").of(Values.FILE);
  static final Option CLASS =
      Option.value("--class", "NAME", "Name the class to run from the --jar file.");

  static final Option SCRIPT =
      Option.value("--script", "FILE", "Run a batch script (- for stdin).").of(Values.FILE);

  private SubmitOptions() {}

  /** Adds all options to the command, grouped as help lists them. */
  public static Command<CommandContext> addTo(Command<CommandContext> submit) {
    return submit
        .optionGroup(
            "Common options", NAME, CORES, MEMORY, TIME_LIMIT, NEED, AFTER, SCRIPT, WAIT, FOLLOW)
        .optionGroup("Job arrays", ARRAY, EACH_LINE, NULL, EACH, CHUNK, MAX_FAILURES)
        .optionGroup(
            "When and where to start",
            NODES,
            PRIORITY,
            AFTER_ANY,
            AFTER_NOT_OK,
            AFTER_START,
            AFTER_EACH,
            SINGLETON,
            BEGIN,
            HOLD,
            ON,
            NOT,
            WHERE,
            GPU_TYPE,
            EXCLUSIVE)
        .optionGroup(
            "Environment and files",
            ENV,
            EXPORT,
            CWD,
            WorkingDirectory.FILES,
            HomeOption.HOME,
            HomeOption.NO_COPY,
            HomeOption.MISSING,
            StableOption.STABLE,
            SystemOption.SYSTEM,
            SystemOption.ARCH,
            STDIN,
            STDOUT,
            STDERR,
            IN,
            OUT,
            REQUIRE_OUT)
        .optionGroup(
            "Migration and failures",
            MOVE,
            LOCK,
            CHECKPOINT,
            NODE_LOSS,
            LEASE,
            GRACE,
            IDLE_LIMIT,
            RETRIES,
            RETRY_MEMORY)
        .optionGroup(
            "Other options", NOTIFY, PROGRESS, WaitCommand.TIMEOUT, KEY, DRY_RUN, JAR, CLASS);
  }
}
