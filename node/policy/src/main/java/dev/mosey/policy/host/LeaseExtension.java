package dev.mosey.policy.host;

import dev.mosey.policy.lease.ExtensionLog;
import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.lease.ProtocolRule;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WitnessReply;
import dev.mosey.protocol.wire.WitnessRequest;

/** Extends the leases of guests whose home is absent, and serves as a witness for other hosts. */
final class LeaseExtension {
  /** A lease that has not been renewed for this long, or for half its duration, is extended. */
  private static final long OVERDUE_MILLIS = 5_000;

  private final HostTransition transition;
  private final GuestTable table;
  private final ExtensionLog log;
  private final long nowMillis;

  LeaseExtension(HostTransition transition) {
    this.transition = transition;
    this.table = transition.table;
    this.log = table.extensionLog;
    this.nowMillis = transition.now.bootMillis();
  }

  void onRequest(WitnessRequest request) {
    if (request.extendsLeases()) {
      log.recordExtension(request.home(), request.host(), nowMillis);
    }
    long sinceMillis = nowMillis - log.lastExtensionMillis(request.home(), request.host());
    transition.send(
        request.from().node(), new WitnessReply(table.self.node(), request, sinceMillis));
  }

  void onReply(WitnessReply reply) {
    WitnessRequest request = reply.request();
    // An earlier session's send time may be from another boot.
    if (request.from().equals(table.self) && request.sentMillis() <= nowMillis) {
      log.recordAcknowledgement(request.home(), reply.witness(), request.sentMillis());
      table.guestsOf(request.home()).stream().filter(this::isDue).forEach(this::extend);
    }
  }

  void tick() {
    for (Guest guest : table.allGuests()) {
      if (isDue(guest)) {
        guest.lease().witnesses().nodes().forEach(witness -> request(guest.id().home(), witness));
        extend(guest);
      }
    }
  }

  private void request(NodeName home, NodeName witness) {
    if (log.isRequestDue(home, witness, nowMillis)) {
      log.recordRequest(home, witness, nowMillis);
      transition.send(witness, new WitnessRequest(table.self, home, table.self.node(), nowMillis));
    }
  }

  private boolean isDue(Guest guest) {
    Lease lease = guest.lease();
    if (lease.witnesses() == null
        || !guest.phase().usesCapacity()
        || table.isForgotten(guest.id().home())) {
      return false;
    }
    long leaseMillis = guest.lease().durationMillis(guest.spec());
    long ageMillis = leaseMillis - lease.remainingMillis(nowMillis);
    return ageMillis >= Math.min(OVERDUE_MILLIS, leaseMillis / 2)
        && (lease.isValidAt(nowMillis)
            || !table.rules.enforces(ProtocolRule.EXTENDS_ONLY_VALID_LEASES));
  }

  private void extend(Guest guest) {
    NodeName home = guest.id().home();
    long sentMillis = log.acknowledgedMillis(home, guest.lease().witnesses(), nowMillis);
    Lease extension = Lease.granted(sentMillis, guest.lease().durationMillis(guest.spec()));
    if (extension.deadlineMillis() > guest.lease().deadlineMillis()) {
      log.recordExtension(home, table.self.node(), nowMillis);
      new OrdersHandler(transition)
          .renewLease(guest, guest.lease().until(extension.deadlineMillis()));
    }
  }
}
