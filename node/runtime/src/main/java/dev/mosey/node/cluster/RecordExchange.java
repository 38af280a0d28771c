package dev.mosey.node.cluster;

import dev.mosey.policy.membership.ClusterRecord;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.NodeRecord;
import dev.mosey.protocol.wire.RecordSync;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Keeps this node's {@link ClusterRecord} equal to those of the nodes that it meets, with {@link
 * RecordSync} messages. Confined to the {@link Membership} actor.
 */
@NullMarked
final class RecordExchange {
  /** The members that hear of a change at once. The others ask within seconds. */
  private static final int FANOUT = 8;

  /** Bounds a reply. The next request fetches further rows. */
  private static final int ROWS_MAX = 200;

  private final NodeName self;
  private final RecordStore store;
  private final ClusterTransport transport;
  private final MemberRegistry registry;
  private final Random random = new Random();
  private @Nullable NodeRecord announcedRow;

  RecordExchange(MembershipDependencies dependencies, MemberRegistry registry) {
    this.self = dependencies.self().node();
    this.store = dependencies.records();
    this.transport = dependencies.transport();
    this.registry = registry;
  }

  /** Asks a node for the rows that differ, whether or not it is a member. */
  void requestFrom(NodeName peer, String address) {
    transport.sendTo(address, peer, request());
  }

  void requestFromMembers(int count) {
    randomMembers(count).forEach(member -> transport.send(member, request()));
  }

  private RecordSync request() {
    return new RecordSync(store.get().fingerprints(), List.of(), /* tunes= */ null);
  }

  /** Sends this node's row to some members if it has changed. */
  void announceOwnRow() {
    NodeRecord row = store.get().rows().get(self);
    if (row != null && !row.equals(announcedRow)) {
      announcedRow = row;
      RecordSync sync = new RecordSync(/* known= */ null, List.of(row), /* tunes= */ null);
      randomMembers(FANOUT).forEach(member -> transport.send(member, sync));
    }
  }

  private List<NodeName> randomMembers(int count) {
    List<NodeName> members = new ArrayList<>(registry.peersWith(RecordSync.CAPABILITY).keySet());
    Set<String> reachable = registry.reachableAddresses().keySet();
    members.removeIf(member -> !reachable.contains(member.value()));
    Collections.shuffle(members, random);
    return members.stream().limit(count).toList();
  }

  /** Merges a message from HOST:PORT, and answers it if it is a request. */
  void onSync(NodeName sender, String address, RecordSync sync) {
    ClusterRecord before = store.get();
    if (!sync.nodes().isEmpty()) {
      store.update(record -> record.merge(sync.nodes()));
      store.get().forgottenSince(before).keySet().forEach(registry::forgetHello);
    }
    if (sync.tunes() != null) {
      store.mergeTunes(sync.tunes());
    }
    if (sync.known() != null) {
      List<NodeRecord> rows = new ArrayList<>(store.get().rowsBeyond(sync.known()));
      Collections.shuffle(rows, random);
      transport.sendTo(
          address,
          sender,
          new RecordSync(
              /* known= */ null, rows.stream().limit(ROWS_MAX).toList(), store.get().tunes()));
    }
  }
}
