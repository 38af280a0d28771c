package dev.mosey.sim.explore;

import dev.mosey.policy.home.BooksLimits;
import dev.mosey.policy.host.GuestsSettings;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WireMessage;

/** What the model's homes and hosts stand on: clocks, a network and each other's disks. */
interface ModelEnvironment {
  ClockReading nowAt(NodeName node);

  /** Puts a message under way, which need not arrive, nor only once. */
  void send(NodeName from, NodeName to, WireMessage message);

  /** Whether this node can give out the image now. */
  boolean has(NodeName node, String blob);

  /** The home of this name. */
  HomeNode home(NodeName name);

  GuestsSettings settings();

  BooksLimits limits();

  SafetyRules rules();

  /** Slots of each host. */
  int slots();

  /** How long it may take until what was killed is gone; 0 = it is gone at once. */
  long killMillis();
}
