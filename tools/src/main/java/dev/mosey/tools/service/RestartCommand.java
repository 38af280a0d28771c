package dev.mosey.tools.service;

import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.output.OutputFormat;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;

/**
 * Implements {@code mosixd restart}. Nodes restart in parallel, but only as many at once as this
 * machine can start well within a lease. Each daemon first verifies that its successor will accept
 * the settings, and keeps running otherwise. That check is not possible across versions, so the
 * first node then restarts alone, and the others are left running if it does not come back.
 */
final class RestartCommand {
  private static final int AT_ONCE = Runtime.getRuntime().availableProcessors() + 1;

  private static final long MEET_NANOS = 10_000_000_000L;

  private final ServiceCommands service;
  private final Daemons daemons;
  private final long patienceNanos;

  private RestartCommand(ServiceCommands service) {
    this.service = service;
    this.daemons = service.daemons();
    double seconds =
        service.patience(
            ServiceCommands.PATIENCE_SECONDS + ServiceCommands.PATIENCE_TO_STOP_SECONDS);
    this.patienceNanos = (long) (seconds * 1e9);
  }

  /**
   * A node that has been asked to restart.
   *
   * @param before the version of the old daemon's run file
   * @param checked whether the new daemon is known to accept the settings
   * @param deadline a {@link System#nanoTime} value
   */
  private record Asked(RunNote note, String before, boolean checked, long deadline) {}

  static int run(CommandContext run) {
    ServiceCommands service = new ServiceCommands(run);
    RestartCommand restart = new RestartCommand(service);
    List<RunNote> running = service.runningOnes();
    List<RunNote> restarted = new ArrayList<>();
    Deque<Asked> away = new ArrayDeque<>();
    for (RunNote note : running) {
      if (away.size() == AT_ONCE) {
        restarted.add(restart.awaitSuccessor(away.remove()));
      }
      Asked asked = restart.ask(note);
      away.add(asked);
      if (!asked.checked() && restarted.isEmpty() && away.size() == 1) {
        restarted.add(restart.awaitSuccessor(away.remove()));
      }
    }
    while (!away.isEmpty()) {
      restarted.add(restart.awaitSuccessor(away.remove()));
    }
    if (restarted.isEmpty() && run.mode() != OutputFormat.JSON) {
      run.note("you have no running nodes on this machine");
    }
    restart.awaitEachOther(restarted);
    service.print(restarted, Set.of(), " was restarted: ");
    return 0;
  }

  private Asked ask(RunNote note) {
    long deadline = System.nanoTime() + patienceNanos;
    RunNote ready = note.url().isEmpty() ? awaitReady(note, deadline) : note;
    String before = daemons.noteOf(ready.name());
    return new Asked(ready, before, daemons.restart(ready, null), deadline);
  }

  /**
   * Waits until the restarted nodes see each other, so that any of them can serve requests about
   * the others once the command returns.
   */
  private void awaitEachOther(List<RunNote> restarted) {
    long deadline = System.nanoTime() + MEET_NANOS;
    for (RunNote note : restarted) {
      while (!daemons.knows(note, restarted) && System.nanoTime() < deadline) {
        Daemons.pause();
      }
    }
  }

  private RunNote awaitSuccessor(Asked asked) {
    RunNote note = asked.note();
    while (asked.before().equals(daemons.noteOf(note.name())) && note.alive()) {
      if (System.nanoTime() > asked.deadline()) {
        throw Failure.refused(
            "timed out waiting for " + note.name() + " to restart", "check the node's log");
      }
      Daemons.pause();
    }
    return awaitReady(note, asked.deadline());
  }

  /**
   * Waits for the daemon in the node's existing process, or starts a new process if that one has
   * exited.
   */
  private RunNote awaitReady(RunNote note, long deadline) {
    ProcessHandle process = ProcessHandle.of(note.pid()).orElse(null);
    Daemons.Started started =
        process == null ? service.begin(note.name()) : new Daemons.Started(note.name(), process);
    return service.awaitReady(started, deadline, 1);
  }
}
