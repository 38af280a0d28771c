package dev.mosey.tools.service;

import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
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
  private static final int PARALLELISM = Runtime.getRuntime().availableProcessors() + 1;

  private static final long MEMBERSHIP_TIMEOUT_NANOS = 10_000_000_000L;

  private final ServiceCommands service;
  private final Daemons daemons;
  private final long timeoutNanos;

  private RestartCommand(ServiceCommands service) {
    this.service = service;
    this.daemons = service.daemons();
    double seconds =
        service.timeoutSeconds(
            ServiceCommands.START_TIMEOUT_SECONDS + ServiceCommands.STOP_TIMEOUT_SECONDS);
    this.timeoutNanos = (long) (seconds * 1e9);
  }

  /**
   * A node that has been asked to restart.
   *
   * @param previousVersion the version of the old daemon's run file
   * @param isConfigVerified whether the new daemon is known to accept the settings
   * @param deadlineNanos a {@link System#nanoTime} value
   */
  private record PendingRestart(
      RunNote daemonInfo, String previousVersion, boolean isConfigVerified, long deadlineNanos) {}

  static int run(CommandContext context) {
    ServiceCommands service = new ServiceCommands(context);
    RestartCommand command = new RestartCommand(service);
    List<RunNote> runningNodes = service.selectRunningNodes();
    List<RunNote> restartedNodes = new ArrayList<>();
    Deque<PendingRestart> pendingRestarts = new ArrayDeque<>();
    for (RunNote daemonInfo : runningNodes) {
      if (pendingRestarts.size() == PARALLELISM) {
        restartedNodes.add(command.awaitSuccessor(pendingRestarts.remove()));
      }
      PendingRestart pendingRestart = command.requestRestart(daemonInfo);
      pendingRestarts.add(pendingRestart);
      if (!pendingRestart.isConfigVerified()
          && restartedNodes.isEmpty()
          && pendingRestarts.size() == 1) {
        restartedNodes.add(command.awaitSuccessor(pendingRestarts.remove()));
      }
    }
    while (!pendingRestarts.isEmpty()) {
      restartedNodes.add(command.awaitSuccessor(pendingRestarts.remove()));
    }
    if (restartedNodes.isEmpty() && context.format() != OutputFormat.JSON) {
      service.printNoRunningNodes();
    }
    command.awaitMembership(restartedNodes);
    service.print(restartedNodes, Set.of(), " was restarted: ");
    return 0;
  }

  private PendingRestart requestRestart(RunNote daemonInfo) {
    long deadlineNanos = System.nanoTime() + timeoutNanos;
    RunNote readyDaemon =
        daemonInfo.url().isEmpty() ? awaitReady(daemonInfo, deadlineNanos) : daemonInfo;
    String previousVersion = daemons.runFileVersion(readyDaemon.name());
    return new PendingRestart(
        readyDaemon,
        previousVersion,
        daemons.restart(readyDaemon, /* host= */ null),
        deadlineNanos);
  }

  /**
   * Waits until the restarted nodes see each other, so that any of them can serve requests about
   * the others once the command returns.
   */
  private void awaitMembership(List<RunNote> restartedNodes) {
    long deadlineNanos = System.nanoTime() + MEMBERSHIP_TIMEOUT_NANOS;
    for (RunNote daemonInfo : restartedNodes) {
      while (!daemons.seesAllUp(daemonInfo, restartedNodes) && System.nanoTime() < deadlineNanos) {
        Daemons.pause();
      }
    }
  }

  private RunNote awaitSuccessor(PendingRestart pendingRestart) {
    RunNote daemonInfo = pendingRestart.daemonInfo();
    while (pendingRestart.previousVersion().equals(daemons.runFileVersion(daemonInfo.name()))
        && daemonInfo.alive()) {
      if (System.nanoTime() > pendingRestart.deadlineNanos()) {
        throw Failure.refused(
            "timed out waiting for " + daemonInfo.name() + " to restart", "check the node's log");
      }
      Daemons.pause();
    }
    return awaitReady(daemonInfo, pendingRestart.deadlineNanos());
  }

  /**
   * Waits for the daemon in the node's existing process, or starts a new process if that one has
   * exited.
   */
  private RunNote awaitReady(RunNote daemonInfo, long deadlineNanos) {
    ProcessHandle process = ProcessHandle.of(daemonInfo.pid()).orElse(null);
    Daemons.StartedDaemon daemon =
        process == null
            ? service.launch(daemonInfo.name())
            : new Daemons.StartedDaemon(daemonInfo.name(), process);
    return service.awaitReady(daemon, deadlineNanos, 1);
  }
}
