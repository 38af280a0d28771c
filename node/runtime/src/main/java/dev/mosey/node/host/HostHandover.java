package dev.mosey.node.host;

import dev.mosey.node.host.ProcessHost.Command;
import dev.mosey.node.host.ProcessHost.HandoverResult;
import dev.mosey.node.host.guest.ProcessCommand;
import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.keeper.DetachedKeeper;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.stream.Attachments;
import dev.mosey.node.stream.StreamHandoverState;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.host.HostMachine;
import dev.mosey.protocol.id.ProcessId;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.ActorContext;

/**
 * Prepares a host for takeover by a new daemon, in these steps:
 *
 * <ol>
 *   <li>Wait until migrations have completed or aborted, and guests that cannot be handed over have
 *       left.
 *   <li>Drain the keeper's events and stop it from sending more.
 *   <li>Disconnect the clients of attached programs, which reconnect to the new daemon.
 *   <li>Collect the state of each guest actor after it has processed the remaining events.
 * </ol>
 *
 * <p>Called only by the host actor.
 */
final class HostHandover {
  private static final int WRITE_WAIT_SECONDS = 5;

  /** A message that advances the handover. */
  sealed interface Step extends ProcessHost.Internal {}

  private record ReadyTimeout() implements Step {}

  private record KeeperDone(DetachedKeeper keeperState) implements Step {}

  private record KeeperFailed(String reason) implements Step {}

  private record GuestDone(HostHandoverState.GuestState state) implements Step {}

  /** Sends a command to a guest's actor. */
  interface GuestSender {
    void send(ProcessId id, int incarnation, ProcessCommand command);
  }

  private final ActorContext<Command> context;
  private final HostMachine machine;
  private final Keeper keeper;
  private final Attachments attachments;
  private final GuestSender guestSender;
  private final Map<ProcessId, HostHandoverState.GuestState> guestStates = new LinkedHashMap<>();
  private ProcessHost.HandOver request;
  private Runnable beforeKeeperHandover;
  private DetachedKeeper keeperState;
  private List<StreamHandoverState> streams;
  private boolean isKeeperHandoverStarted;
  private HostHandoverState hostState;

  HostHandover(
      ActorContext<Command> context,
      HostMachine machine,
      Keeper keeper,
      Attachments attachments,
      GuestSender guestSender) {
    this.context = context;
    this.machine = machine;
    this.keeper = keeper;
    this.attachments = attachments;
    this.guestSender = guestSender;
  }

  /**
   * Starts the handover.
   *
   * @param cleanup stops idle helper processes; runs just before the keeper is handed over
   */
  void begin(ProcessHost.HandOver command, Runnable cleanup) {
    request = command;
    beforeKeeperHandover = cleanup;
    context.scheduleOnce(command.readyTimeout(), context.getSelf(), new ReadyTimeout());
    advance();
  }

  /** Hands over the keeper if the guests are ready. Must be called after every state change. */
  void advance() {
    if (request == null || isKeeperHandoverStarted || !machine.isReadyToHandOver()) {
      return;
    }
    isKeeperHandoverStarted = true;
    beforeKeeperHandover.run();
    Duration timeout = request.takeoverTimeout();
    context.pipeToSelf(
        CompletableFuture.supplyAsync(() -> keeper.detach(timeout)),
        (state, failure) ->
            failure == null
                ? new KeeperDone(state)
                : new KeeperFailed(ErrorMessages.of(ErrorMessages.unwrap(failure))));
  }

  /** Processes a step, and returns true if the handover is complete. */
  boolean onStep(Step step) {
    switch (step) {
      case ReadyTimeout ignored -> {
        if (!isKeeperHandoverStarted) {
          refuse("timed out waiting for the tasks on this node to be ready for the new daemon");
        }
      }
      case KeeperDone result -> {
        keeperState = result.keeperState();
        streams = attachments.handOver();
        machine.handoverState().guests().forEach(this::requestGuestState);
      }
      case KeeperFailed failure -> refuse(failure.reason());
      case GuestDone guest -> guestStates.put(guest.state().guest().id(), guest.state());
    }
    return keeperState != null && tryComplete();
  }

  private void refuse(String reason) {
    if (request != null) {
      request.replyTo().tell(new HandoverResult(/* state= */ null, reason));
    }
    request = null;
  }

  private void requestGuestState(Guest guest) {
    ActorRef<Command> self = context.getSelf();
    guestSender.send(
        guest.id(),
        guest.incarnation(),
        new ProcessCommand.HandOver(guest, state -> self.tell(new GuestDone(state))));
  }

  /**
   * Returns true once all guests' states are collected. Guests that have exited meanwhile are not
   * awaited; their output reaches the home through the spool.
   */
  private boolean tryComplete() {
    HostMachine.HandoverState state = machine.handoverState();
    List<ProcessId> expectedIds = state.guests().stream().map(Guest::id).toList();
    if (!guestStates.keySet().containsAll(expectedIds)) {
      return false;
    }
    hostState =
        new HostHandoverState(
            keeper.completeDetach(keeperState),
            state.oldestSession(),
            guestStates.values().stream()
                .filter(entry -> expectedIds.contains(entry.guest().id()))
                .toList(),
            streams.stream()
                .filter(entry -> entry.exit() != null || expectedIds.contains(entry.id()))
                .toList());
    return true;
  }

  /** Reports the complete handover once the host's last writes have finished. */
  void replyAfter(CompletableFuture<Void> writes) {
    ActorRef<HandoverResult> replyTo = request.replyTo();
    HandoverResult result = new HandoverResult(hostState, /* failure= */ null);
    // Without a reply in time, the daemon would terminate the tasks. Closing the store also waits
    // for the writes.
    writes
        .completeOnTimeout(null, WRITE_WAIT_SECONDS, TimeUnit.SECONDS)
        .whenComplete((_, _) -> replyTo.tell(result));
  }
}
