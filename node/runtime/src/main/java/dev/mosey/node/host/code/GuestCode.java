package dev.mosey.node.host.code;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Holds the scanner that a host's guests share, and their latest results for the scheduler. */
public final class GuestCode {
  private final Supplier<List<MembershipView.Node>> peers;
  private final Map<ProcessId, InstructionUse> uses = new ConcurrentHashMap<>();
  final CodeScanner scanner;

  /** A virtual thread that waits for an absent home's mount would block its carrier thread. */
  final Executor threads =
      Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("job-code-", 1).factory());

  /** Takes the other nodes, including absent ones, on which a checkpoint may be restored later. */
  public GuestCode(Users users, Supplier<List<MembershipView.Node>> peers) {
    this.scanner = new CodeScanner(users);
    this.peers = peers;
  }

  /** Returns the sets that the guest was last seen to use. Each checkpoint checks them again. */
  public InstructionUse useOf(ProcessId id) {
    return uses.getOrDefault(id, InstructionUse.BASIC);
  }

  /** Forgets the guests that have left. */
  public void retain(Predicate<ProcessId> isPresent) {
    uses.keySet().removeIf(isPresent.negate());
  }

  void publish(ProcessId id, InstructionUse use) {
    uses.put(id, use);
  }

  /** Returns null if the node is unknown or does not support live migration. */
  @Nullable MachineCompatibility machineOf(NodeName node) {
    return machines().get(node);
  }

  /** Scans are useless while all nodes have the same instruction sets. */
  boolean hasOtherCpuThan(MachineCompatibility local) {
    return machines().values().stream().anyMatch(peer -> peer.differingFeatures(local) != 0);
  }

  private Map<NodeName, MachineCompatibility> machines() {
    Map<NodeName, MachineCompatibility> machines = new HashMap<>();
    for (MembershipView.Node node : peers.get()) {
      MachineCompatibility machine = MachineCompatibility.fromResources(node.resources());
      if (machine != null) {
        machines.put(node.name(), machine);
      }
    }
    return machines;
  }
}
