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
 * What {@code mosixd restart} does. Nodes go side by side, as many at once as this machine starts
 * well within a lease. Each sees to it first that the next daemon will take its settings, and goes
 * on if it won't. It can't know that of another version: then the first node goes alone, and if it
 * does not come back the others run on as they are.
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
   * A node that was asked to let another daemon take its place.
   *
   * @param before tells its note from the next daemon's
   * @param checked whether the next daemon is sure to take its settings
   * @param deadline by {@link System#nanoTime}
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

  /** Whoever is told that they are back may ask any of them for any other. */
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

  /** Awaits the daemon that runs in this one's process, or in a new one if that has ended. */
  private RunNote awaitReady(RunNote note, long deadline) {
    ProcessHandle process = ProcessHandle.of(note.pid()).orElse(null);
    Daemons.Started started =
        process == null ? service.begin(note.name()) : new Daemons.Started(note.name(), process);
    return service.awaitReady(started, deadline, 1);
  }
}
