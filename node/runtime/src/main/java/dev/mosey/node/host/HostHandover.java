package dev.mosey.node.host;

import dev.mosey.node.host.ProcessHost.Command;
import dev.mosey.node.host.ProcessHost.Handing;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.keeper.KeeperHandoverState;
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
  /** A message that advances the handover. */
  sealed interface Step extends ProcessHost.Internal {}

  private record TooLate() implements Step {}

  private record KeeperDone(KeeperHandoverState handed, String failed) implements Step {}

  private record GuestDone(HostHandoverState.Carried carried) implements Step {}

  /** Sends a command to a guest's actor. */
  interface Tell {
    void tell(ProcessId id, int incarnation, ProcessCommand command);
  }

  private final ActorContext<Command> context;
  private final HostMachine guests;
  private final Keeper keeper;
  private final Attachments attachments;
  private final Tell tell;
  private final Map<ProcessId, HostHandoverState.Carried> done = new LinkedHashMap<>();
  private ProcessHost.HandOver wish;
  private Runnable beforeKeeper;
  private KeeperHandoverState handed;
  private List<StreamHandoverState> streams;
  private boolean keeperAsked;

  HostHandover(
      ActorContext<Command> context,
      HostMachine guests,
      Keeper keeper,
      Attachments attachments,
      Tell tell) {
    this.context = context;
    this.guests = guests;
    this.keeper = keeper;
    this.attachments = attachments;
    this.tell = tell;
  }

  /**
   * Starts the handover.
   *
   * @param closing stops idle helper processes; runs just before the keeper is handed over
   */
  void begin(ProcessHost.HandOver asked, Runnable closing) {
    wish = asked;
    beforeKeeper = closing;
    context.scheduleOnce(asked.ready(), context.getSelf(), new TooLate());
    look();
  }

  /** Hands over the keeper if the guests are ready. Must be called after every state change. */
  void look() {
    if (wish == null || keeperAsked || !guests.isReadyToHandOver()) {
      return;
    }
    keeperAsked = true;
    beforeKeeper.run();
    Duration patience = wish.patience();
    context.pipeToSelf(
        CompletableFuture.supplyAsync(() -> keeper.handOver(patience)),
        (kept, failure) ->
            failure == null
                ? new KeeperDone(kept, null)
                : new KeeperDone(null, ErrorMessages.of(WorkloadFactory.cause(failure))));
  }

  /** Processes a step, and returns true if the handover is complete. */
  boolean take(Step step) {
    switch (step) {
      case TooLate ignored -> {
        if (!keeperAsked) {
          refuse("timed out waiting for the tasks on this node to be ready for the new daemon");
        }
      }
      case KeeperDone kept -> {
        handed = kept.handed();
        if (handed == null) {
          refuse(kept.failed());
        } else {
          streams = attachments.leave();
          guests.carried().guests().forEach(this::ask);
        }
      }
      case GuestDone guest -> done.put(guest.carried().guest().id(), guest.carried());
    }
    return handed != null && isComplete();
  }

  private void refuse(String why) {
    if (wish != null) {
      wish.replyTo().tell(new Handing(null, why));
    }
    wish = null;
  }

  private void ask(Guest guest) {
    ActorRef<Command> self = context.getSelf();
    tell.tell(
        guest.id(),
        guest.incarnation(),
        new ProcessCommand.HandOver(guest, carried -> self.tell(new GuestDone(carried))));
  }

  /**
   * Replies and returns true once all guests' states are collected. Guests that have exited
   * meanwhile are not awaited; their output reaches the home through the spool.
   */
  private boolean isComplete() {
    HostMachine.Carried carried = guests.carried();
    List<ProcessId> wanted = carried.guests().stream().map(Guest::id).toList();
    if (!done.keySet().containsAll(wanted)) {
      return false;
    }
    HostHandoverState over =
        new HostHandoverState(
            keeper.complete(handed),
            carried.since(),
            done.values().stream().filter(each -> wanted.contains(each.guest().id())).toList(),
            streams.stream()
                .filter(each -> each.exit() != null || wanted.contains(each.id()))
                .toList());
    wish.replyTo().tell(new Handing(over, null));
    return true;
  }
}
