package dev.mosey.tools.run;

import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.queue.WorkingDirectory;
import java.util.List;

/** What {@code mosrun} can be told: MOSIX's letters, and longer names where there are some. */
final class RunOptions {
  static final Option ON =
      Option.value("-r, --on", "NODE", "Only on this node: MOSIX's -{n} and -{a.b.c.d}, by name.")
          .of(Values.NODE);
  static final Option HOME = Option.flag("-h, --home", "Only on the node that is asked.");
  static final Option BEST = Option.flag("-b, --best", "On the best node: so it is anyway.");
  static final Option AMONG =
      Option.value("-j, --among", "NODE,..", "Only on one of these nodes: the best of them.")
          .of(Values.NODE);
  static final Option ANYWHERE =
      Option.flag("-F, --anywhere", "Should -r, -j or -h name no node that is up: anywhere.");
  static final Option LOCK = Option.flag("-L, --lock", "It stays where it starts.");
  static final Option UNLOCK =
      Option.flag("-l, --unlock", "It takes back the -L of an outer mosrun.");
  static final Option QUEUE =
      Option.maybe(
          "-q, --queue", "PRI", "Waits for its turn; PRI as in mosq submit -p, 50 if left out.");
  static final Option QUEUE_TOO = Option.maybe("-Q", "PRI", "The same as -q.");
  static final Option PARALLEL =
      Option.value("-P, --parallel", "N", "It has N processes that work at the same time.");
  static final Option JOB = Option.value("-J, --job", "NAME", "The name by which mosq lists it.");
  static final Option MEMORY =
      Option.value(
          "-m, --memory",
          "MB",
          "It may need so much memory, like 500 or 2G: not where less is free, if there is a"
              + " choice.");
  static final Option NATIVE =
      Option.maybe("-E", "/DIR", "A native batch job: as without it; /DIR is its directory there.");
  static final Option BATCH =
      Option.maybe("-M", "/DIR", "A batch job: as without it; /DIR is its directory there.");
  static final Option ARGUMENT_0 =
      Option.flag("-z", "The word after the program is its argument 0, and is left out.");
  static final Option CWD =
      Option.value("--cwd", "DIR", "Its working directory; where you are by default.")
          .of(Values.DIRECTORY);
  static final Option MOVE =
      Option.value(
              "--move",
              "HOW",
              "live: it moves while it runs, and its streams with it; never is the default, or what"
                  + " $MOSEY_MOVE says. With a terminal it stays.")
          .of(Values.words("live", "never"));
  static final Option DETACH =
      Option.flag("--detach", "It goes on should this mosrun be killed or lose its connection.");
  static final Option ATTACH =
      Option.value("--attach", "ID", "Joins a program that an earlier mosrun --detach left.")
          .of(Values.ID);
  static final Option NO_INPUT =
      Option.flag("--no-stdin", "It reads nothing: your standard input is left alone.");

  static final Option BESIDE =
      Option.value(
              "--beside",
              "ID",
              "Where this process runs, in its directory and with its environment: mosq exec.")
          .of(Values.ID);

  static final Option KEEP =
      Option.flag("--keep", "Its home keeps a copy of what it writes: mosq logs has it then.");

  static final Option LINES =
      Option.value(
          "-S",
          "MAX",
          "COMMAND is FILE[,FAILED]: runs its lines, MAX at once; failed ones go there.");
  static final Option NO_TERMINAL =
      Option.flag("--no-terminal", "Its streams are pipes, also where yours are a terminal.");

  static final Option PURE_CPU =
      Option.flag("-c", "With one word: that is a line for sh. Else no meaning: it does not move.");

  static final Option UNTIL_FAILURE =
      Option.flag(
          "-e", "With -c: the line ends with the first failure, as sh -e. Else no meaning.");
  static final Option SET_ONLY =
      Option.flag("-u", "With -c: what is not set is an error, as sh -u. Else no meaning.");

  static final Option SAVE_EVERY =
      Option.value(
          "-A",
          "MIN",
          "A checkpoint every MIN minutes, from which it goes on when its host is lost.");
  static final Option SAVE_TO =
      Option.value(
              "-C",
              "FILE",
              "Takes checkpoints, and writes FILE.1 for -R; Ctrl-C stops it at a checkpoint.")
          .of(Values.FILE);

  /** What has no meaning here; the manual page says why. */
  static final List<Option> WITHOUT_MEANING =
      List.of(
          Option.maybe("-G", "CLASS", "No meaning: setcl says to which clusters jobs may go."),
          Option.value("-D", "DD:HH:MM", "No meaning: MOSIX only displayed this estimate."),
          Option.value("-N", "MAX", "No meaning: homes keep the two newest checkpoints."),
          Option.value("-O", "FD=FILE", "No meaning: it belongs to -R.").many(),
          Option.value("-X", "DIR", "No meaning: every file is written where the program runs.")
              .many(),
          Option.value("-d", "DECAY", "No meaning: all loads decay alike."),
          PURE_CPU,
          Option.flag("-n", "No meaning: it takes back -c."),
          UNTIL_FAILURE,
          Option.flag("-w", "No meaning: no system call is unsupported."),
          SET_ONLY,
          Option.flag("-t", "No meaning: the time of day is that of its node."),
          Option.flag("-T", "No meaning: it takes back -t."),
          Option.flag("-i", "No meaning: standard input is always the program's alone."));

  static final Option CONTINUE =
      Option.value(
              "-R",
              "FILE|ID",
              "Goes on with the program of -C FILE; with an id: migrate ID continue.")
          .of(Values.ID);
  static final Option INSPECT =
      Option.value("-I", "FILE|ID", "Tells of a process and its checkpoint, as mosq show does.")
          .of(Values.ID);

  private RunOptions() {}

  /** All of them, in the order of help. */
  static Option[] all() {
    List<Option> all =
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
                QUEUE_TOO,
                PARALLEL,
                JOB,
                LINES,
                MEMORY,
                NATIVE,
                BATCH,
                ARGUMENT_0,
                CWD,
                WorkingDirectory.FILES,
                MOVE,
                NO_INPUT,
                NO_TERMINAL,
                DETACH,
                ATTACH,
                BESIDE,
                KEEP,
                SAVE_EVERY,
                SAVE_TO,
                CONTINUE,
                INSPECT));
    all.addAll(WITHOUT_MEANING);
    return all.toArray(Option[]::new);
  }
}
