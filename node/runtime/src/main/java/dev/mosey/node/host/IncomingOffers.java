package dev.mosey.node.host;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.policy.host.HostInput;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Offer;
import dev.mosey.protocol.wire.OfferWithdrawn;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;

/**
 * Passes a migration offer on once this node has prepared everything that the guest needs. The
 * guest keeps running at the source until then. Only the host's actor calls it.
 */
@NullMarked
final class IncomingOffers {
  private final MigrationReceiver receiver;
  private final Executor actor;
  private final Consumer<HostInput> machine;

  /** The latest migration offer per task whose reply waits for this node's preparations. */
  private final Map<ProcessId, HostInput.OfferReceived> pendingOffers = new HashMap<>();

  IncomingOffers(MigrationReceiver receiver, Executor actor, Consumer<HostInput> machine) {
    this.receiver = receiver;
    this.actor = actor;
    this.machine = machine;
  }

  boolean isPending(ProcessId id) {
    return pendingOffers.containsKey(id);
  }

  void onOffer(NodeName source, Offer offer) {
    HostInput.OfferReceived input =
        new HostInput.OfferReceived(source, offer, /* unsuitableReason= */ null);
    if (pendingOffers.put(offer.id(), input) == null) {
      receiver
          .examineOffer(source, offer)
          .handle((refusal, failure) ->
              failure == null ? refusal : Optional.of(ErrorMessages.of(failure)))
          .thenAccept(refusal -> actor.execute(() -> onPrepared(offer.id(), refusal)));
    }
  }

  private void onPrepared(ProcessId id, Optional<String> refusal) {
    HostInput.OfferReceived offer = pendingOffers.remove(id);
    if (offer != null) {
      machine.accept(
          new HostInput.OfferReceived(offer.source(), offer.offer(), refusal.orElse(null)));
    }
  }

  /** An offer that is still being prepared would otherwise reserve a slot after its withdrawal. */
  void onWithdrawn(OfferWithdrawn withdrawn) {
    HostInput.OfferReceived pending = pendingOffers.get(withdrawn.id());
    if (pending != null
        && pending.offer().incarnation() == withdrawn.incarnation()
        && pending.offer().move() == withdrawn.move()) {
      pendingOffers.remove(withdrawn.id());
    }
    machine.accept(new HostInput.OfferWithdrawnReceived(withdrawn));
  }
}
