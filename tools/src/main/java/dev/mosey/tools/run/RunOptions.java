package dev.mosey.tools.run;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.submit.StableOption;
import dev.mosey.tools.submit.SubmitOptions;
import dev.mosey.tools.submit.SystemOption;
import dev.mosey.tools.submit.WorkingDirectory;
import java.util.List;

/**
 * The options of {@code mosrun}: the single-letter options of MOSIX, most with an added long name.
 */
final class RunOptions {
  static final Option ON =
      Option.value(
              "-r, --on", "NODE", "Run only on this node; replaces MOSIX's -{n} and -{a.b.c.d}.")
          .of(Values.NODE);
  static final Option HOME =
      Option.flag("-h, --home", "Run only on the node you are connected to.");
  static final Option BEST = Option.flag("-b, --best", "Run on the best node (the default).");
  static final Option AMONG =
      Option.value("-j, --among", "NODE,..", "Run on the best of these nodes.").of(Values.NODE);
  static final Option ANYWHERE =
      Option.flag(
          "-F, --anywhere", "Run on any node if none of those selected by -r, -j or -h is up.");
  static final Option LOCK =
      Option.flag("-L, --lock", "Keep the program on the node where it starts.");
  static final Option UNLOCK =
      Option.flag("-l, --unlock", "Override the -L of an enclosing mosrun.");
  static final Option QUEUE =
      Option.maybe(
          "-q, --queue",
          "PRI",
          "Wait in the queue with priority PRI; lower runs sooner (default: 50).");
  static final Option QUEUE_ALIAS = Option.maybe("-Q", "PRI", "Same as -q.");
  static final Option PARALLEL =
      Option.value(
          "-P, --parallel",
          "N",
          "Request N cores, for a program that runs N processes in parallel. With --spread, let the"
              + " program see N cores.");
  static final Option SPREAD =
      Option.flag(
          "--spread",
          "Run on this machine, and let the program's busy processes borrow the cores of other"
              + " nodes.");
  static final Option JOB = Option.value("-J, --job", "NAME", "Set the job name shown by mosq.");
  static final Option MEMORY =
      Option.value(
          "-m, --memory",
          "MB",
          "Request this much memory, e.g. 500 or 2G; nodes with that much free are preferred, and"
              + " the program is killed if it uses more.");
  static final Option NATIVE =
      Option.maybe(
          "-E", "/DIR", "Run in /DIR if given; otherwise ignored (MOSIX: native batch job).");
  static final Option BATCH =
      Option.maybe("-M", "/DIR", "Run in /DIR if given; otherwise ignored (MOSIX: batch job).");
  static final Option ARGUMENT_0 =
      Option.flag("-z", "Drop the argument after the program name (MOSIX used it as argv[0]).");
  static final Option CWD =
      Option.value("--cwd", "DIR", "Set the working directory (default: the current directory).")
          .of(Values.DIRECTORY);
  static final Option MOVE =
      Option.value(
              "--move",
              "HOW",
              "Set the migration mode: transparent migrates the running program along with its"
                  + " streams, unless it has a terminal; live also isolates it from the start"
                  + " (default: $MOSEY_MOVE, or the tune move).")
          .of(Values.words("transparent", "live", "never"));
  static final Option FORWARD =
      Option.value(
              "--forward",
              "PORT",
              "Make a TCP port of the program available to you at 127.0.0.1. With auto as PORT, use"
                  + " the first port on which the program listens. LOCAL:PORT chooses the local"
                  + " number.")
          .many();
  static final Option DETACH =
      Option.flag("--detach", "Keep the program running if mosrun is killed or disconnected.");
  static final Option DIE_BY_SIGNAL =
      Option.flag(
          "--die-by-signal",
          "Die by any signal that kills the program, instead of exiting with 128+N.");
  static final Option ATTACH =
      Option.value("--attach", "ID", "Reattach to a program started with 'mosrun --detach'.")
          .of(Values.ID);
  static final Option NO_STDIN =
      Option.flag("--no-stdin", "Do not read stdin; give the program empty input.");

  static final Option BESIDE =
      Option.value(
              "--beside",
              "ID",
              "Run on the node of process ID, with its directory and environment, like 'mosq"
                  + " exec'.")
          .of(Values.ID);

  static final Option KEEP = Option.flag("--keep", "Store a copy of the output for 'mosq logs'.");

  static final Option COMMAND_FILE =
      Option.value(
          "-S",
          "MAX",
          "Treat COMMAND as FILE[,FAILED]: run the lines of FILE, MAX at a time, and write failed"
              + " lines to FAILED.");
  static final Option NO_TERMINAL =
      Option.flag("--no-terminal", "Give the program pipes even when run from a terminal.");

  static final Option SHELL_COMMAND =
      Option.flag("-c", "Run a single COMMAND argument with 'sh -c'; otherwise ignored.");

  static final Option SHELL_ERREXIT =
      Option.flag("-e", "With -c, exit on the first failure, like 'sh -e'; otherwise ignored.");
  static final Option SHELL_NOUNSET =
      Option.flag(
          "-u", "With -c, treat unset variables as errors, like 'sh -u'; otherwise ignored.");

  static final Option CHECKPOINT_INTERVAL =
      Option.value(
          "-A",
          "MIN",
          "Checkpoint every MIN minutes, and resume from the latest checkpoint if the node fails.");
  static final Option CHECKPOINT_FILE =
      Option.value(
              "-C",
              "FILE",
              "Take checkpoints and write FILE.1 for use with -R; Ctrl-C checkpoints and stops the"
                  + " program.")
          .of(Values.FILE);

  /** MOSIX options that are ignored with a notice. */
  static final List<Option> IGNORED_OPTIONS =
      List.of(
          Option.maybe(
              "-G", "CLASS", "Ignored: use setcl to choose the clusters where jobs may run."),
          Option.value("-D", "DD:HH:MM", "Ignored: MOSIX only displayed this run time estimate."),
          Option.value("-N", "MAX", "Ignored: the two newest checkpoints are always kept."),
          Option.value(
                  "-O", "FD=FILE", "Ignored: MOSIX used this option with -R to replace open files.")
              .many(),
          Option.value(
                  "-X",
                  "DIR",
                  "Ignored: files are always written on the node where the program runs.")
              .many(),
          Option.value(
              "-d", "DECAY", "Ignored: load statistics decay at the same rate for all programs."));

  static final Option NOT_COMPUTING = Option.flag("-n", "Ignored: in MOSIX, this option undid -c.");
  static final Option WARN_CALLS = Option.flag("-w", "Ignored: all system calls are supported.");
  static final Option HOME_CLOCK =
      Option.flag("-t", "Ignored: the program always uses the clock of the node where it runs.");

  /** MOSIX flags that a shell takes too, or that do not change how a program runs in Mosey. */
  static final List<Option> COMPATIBILITY_OPTIONS =
      List.of(
          SHELL_COMMAND,
          NOT_COMPUTING,
          SHELL_ERREXIT,
          WARN_CALLS,
          SHELL_NOUNSET,
          HOME_CLOCK,
          Option.flag("-T", "Ignored: in MOSIX, this option undid -t."),
          Option.flag("-i", "Ignored: the program always has exclusive use of stdin."));

  static final Option RESUME =
      Option.value(
              "-R",
              "FILE|ID",
              "Resume the program saved with -C FILE; with an ID, same as 'migrate ID continue'.")
          .of(Values.ID);
  static final Option INSPECT =
      Option.value("-I", "FILE|ID", "Show a process and its checkpoint, like 'mosq show'.")
          .of(Values.ID);

  private RunOptions() {}

  /** Returns all options in the order in which help lists them. */
  static Option[] all() {
    List<Option> options =
        new java.util.ArrayList<>(
            List.of(
                ON,
                HOME,
                BEST,
                AMONG,
                ANYWHERE,
                LOCK,
                UNLOCK,
                QUEUE,
                QUEUE_ALIAS,
                PARALLEL,
                SPREAD,
                JOB,
                COMMAND_FILE,
                MEMORY,
                SubmitOptions.NEED,
                SubmitOptions.GPU_TYPE,
                NATIVE,
                BATCH,
                ARGUMENT_0,
                CWD,
                WorkingDirectory.FILES,
                StableOption.STABLE,
                SystemOption.SYSTEM,
                SystemOption.ARCH,
                MOVE,
                NO_STDIN,
                NO_TERMINAL,
                FORWARD,
                DETACH,
                ATTACH,
                BESIDE,
                KEEP,
                DIE_BY_SIGNAL,
                CHECKPOINT_INTERVAL,
                CHECKPOINT_FILE,
                RESUME,
                INSPECT));
    options.addAll(IGNORED_OPTIONS);
    options.addAll(COMPATIBILITY_OPTIONS);
    return options.toArray(Option[]::new);
  }

  /** Rejects the option, if given, in the modes that do not attach to exactly one program. */
  static void requireSingleAttachedProgram(CommandContext context, Option option) {
    for (Option mode :
        List.of(COMMAND_FILE, CHECKPOINT_FILE, CHECKPOINT_INTERVAL, RESUME, INSPECT)) {
      if (context.arguments().has(option) && context.arguments().has(mode)) {
        throw Failure.usage(
            option.name() + " cannot be combined with " + mode.name(), /* hint= */ null);
      }
    }
  }
}
