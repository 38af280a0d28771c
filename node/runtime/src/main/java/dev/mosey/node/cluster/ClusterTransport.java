package dev.mosey.node.cluster;

import dev.mosey.node.config.BootClock;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Part;
import dev.mosey.protocol.wire.RecordSync;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.RouteProbe;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorRefResolver;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Sends and receives this node's cluster messages. Outgoing messages go to the peer's endpoint
 * actor, which has the same path on every node; incoming messages go to the {@link Recipients}. The
 * membership actor keeps the mapping from names to addresses up to date. Nodes that are not yet
 * members are addressed by HOST:PORT.
 */
public final class ClusterTransport implements Transport {
  /** The name of the endpoint actor, a child of the guardian. */
  static final String ENDPOINT_NAME = "post";

  private static final Logger LOG = LoggerFactory.getLogger(ClusterTransport.class);
  private static final int WARNINGS_MAX = 1_000;

  /** An upper bound on the envelope overhead of one fragment. */
  private static final int PART_OVERHEAD_BYTES = 512;

  private final HostId self;
  private final int messageBytesMax;
  private final Counters counters = new Counters();
  private final AtomicLong envelopeIds = new AtomicLong();
  private final EnvelopeAssembler assembler = new EnvelopeAssembler();
  private final Map<String, ActorRef<SerializedEnvelope>> endpoints = new ConcurrentHashMap<>();

  /**
   * The combinations of sender and message type for which a decoding failure has been logged as a
   * warning.
   */
  private final Set<String> warnedKeys = ConcurrentHashMap.newKeySet();

  /** When the first lease message was sent to each node since that node's last message. */
  private final Map<NodeName, Long> unansweredSinceNanos = new ConcurrentHashMap<>();

  private volatile MemberAddresses addresses = MemberAddresses.EMPTY;
  private volatile Map<NodeName, NodeName> relays = Map.of();
  private volatile BiConsumer<NodeName, RouteProbe> probeListener = (sender, probe) -> {};
  private volatile Recipients recipients;
  private volatile BiConsumer<String, Envelope> helloListener = (address, hello) -> {};
  private volatile ActorSystem<?> system;
  private volatile String selfAddress;

  /**
   * Message counts since the daemon started.
   *
   * @param sent messages passed to the network
   * @param received messages delivered to a recipient, including local messages
   * @param lost messages dropped because the destination was unknown or the transport was not ready
   * @param oversized messages too large to send even in fragments
   * @param unreadable incoming messages dropped as undecodable or misaddressed
   */
  public record Counters(
      LongAdder sent,
      LongAdder received,
      LongAdder lost,
      LongAdder oversized,
      LongAdder unreadable) {
    Counters() {
      this(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder());
    }
  }

  /**
   * Creates a transport without recipients.
   *
   * @param self this node's name and current session
   * @param messageBytesMax the size above which an envelope is split into fragments
   */
  public ClusterTransport(HostId self, int messageBytesMax) {
    this.self = self;
    this.messageBytesMax = messageBytesMax;
  }

  /**
   * Returns this node's cluster address as HOST:PORT, or null before the first actor system has
   * started.
   */
  public String selfAddress() {
    return selfAddress;
  }

  /** Sets the recipients of incoming messages. */
  public void deliverTo(Recipients newRecipients) {
    recipients = newRecipients;
  }

  public Counters counters() {
    return counters;
  }

  @Override
  public HostId self() {
    return self;
  }

  @Override
  public void send(NodeName recipient, WireMessage message) {
    if (recipient.equals(self.node())) {
      deliver(new Envelope(self, recipient, message));
      return;
    }
    if (message instanceof Report || message instanceof Orders) {
      unansweredSinceNanos.putIfAbsent(recipient, System.nanoTime());
    }
    sendThrough(relays.get(recipient), recipient, message);
  }

  /** Sends a message to a member through another member, or directly if the relay is null. */
  void sendThrough(NodeName relay, NodeName recipient, WireMessage message) {
    String address = addresses.ofMember(recipient);
    if (address == null) {
      address = addresses.ofRecentMember(recipient, BootClock.system().millis());
    } else if (relay != null) {
      address = addresses.ofMember(relay);
    }
    if (address == null) {
      counters.lost.increment();
    } else {
      sendTo(address, recipient, message);
    }
  }

  /**
   * Sends a message to the node at HOST:PORT.
   *
   * @param recipient the node's name, or null if unknown
   */
  void sendTo(String address, NodeName recipient, WireMessage message) {
    ActorSystem<?> actorSystem = system;
    if (actorSystem == null) {
      counters.lost.increment();
      return;
    }
    byte[] bytes = WireCodec.encode(new Envelope(self, recipient, message));
    String typeName = WireMessage.nameOf(message);
    ActorRef<SerializedEnvelope> endpoint = endpointAt(actorSystem, address);
    if (bytes.length <= messageBytesMax) {
      counters.sent.increment();
      endpoint.tell(new SerializedEnvelope(typeName, selfAddress, bytes));
    } else if (bytes.length <= EnvelopeAssembler.ENVELOPE_BYTES_MAX) {
      counters.sent.increment();
      for (Part part :
          EnvelopeAssembler.split(
              envelopeIds.incrementAndGet(), bytes, messageBytesMax - PART_OVERHEAD_BYTES)) {
        byte[] partBytes = WireCodec.encode(new Envelope(self, recipient, part));
        endpoint.tell(new SerializedEnvelope(WireMessage.nameOf(part), selfAddress, partBytes));
      }
    } else {
      counters.oversized.increment();
      LOG.error(
          "dropped message {} to {}: too large ({} bytes)", typeName, recipient, bytes.length);
    }
  }

  /** Replaces the mapping from member names to HOST:PORT. */
  synchronized void updateAddresses(Map<NodeName, String> memberAddresses) {
    addresses = addresses.update(memberAddresses, BootClock.system().millis());
  }

  private synchronized void keepAddress(NodeName sender, String address) {
    addresses = addresses.onMessage(sender, address, BootClock.system().millis());
  }

  /** Replaces the mapping from destinations to the members that relay their messages. */
  void updateRelays(Map<NodeName, NodeName> newRelays) {
    relays = Map.copyOf(newRelays);
  }

  /** Removes and returns the nodes that have sent nothing for this long after a lease message. */
  List<NodeName> takeUnanswered(Duration timeout) {
    long cutoffNanos = System.nanoTime() - timeout.toNanos();
    List<NodeName> nodes =
        unansweredSinceNanos.entrySet().stream()
            .filter(entry -> entry.getValue() < cutoffNanos)
            .map(Map.Entry::getKey)
            .toList();
    nodes.forEach(unansweredSinceNanos::remove);
    return nodes;
  }

  void onRouteProbe(BiConsumer<NodeName, RouteProbe> listener) {
    probeListener = listener;
  }

  /**
   * Sets the listener that receives each incoming hello and {@link RecordSync} with the sender's
   * HOST:PORT.
   */
  void onHello(BiConsumer<String, Envelope> listener) {
    helloListener = listener;
  }

  /**
   * Returns the endpoint's behavior, which the guardian must spawn under the name {@link
   * #ENDPOINT_NAME}. The transport then sends through that actor system.
   */
  Behavior<SerializedEnvelope> endpointBehavior(String address) {
    return Behaviors.setup(context -> {
      endpoints.clear();
      selfAddress = address;
      system = context.getSystem();
      return Behaviors.receive(SerializedEnvelope.class)
          .onMessage(
              SerializedEnvelope.class,
              serialized -> {
                onReceive(serialized);
                return Behaviors.same();
              })
          .onSignal(
              PostStop.class,
              signal -> {
                system = null;
                return Behaviors.same();
              })
          .build();
    });
  }

  /** Returns the endpoint's dispatcher, which is not shared with low-priority work. */
  static DispatcherSelector dispatcher() {
    return DispatcherSelector.fromConfig("mosd-urgent-dispatcher");
  }

  private void onReceive(SerializedEnvelope serialized) {
    try {
      Envelope envelope = WireCodec.decode(serialized.bytes());
      unansweredSinceNanos.remove(envelope.from().node());
      if (relay(envelope, serialized)) {
        return;
      }
      if (envelope.message() instanceof Part part) {
        byte[] assembledBytes = assembler.add(envelope.from(), part);
        if (assembledBytes == null) {
          return;
        }
        envelope = WireCodec.decode(assembledBytes);
      }
      if (envelope.message() instanceof Report || envelope.message() instanceof Orders) {
        keepAddress(envelope.from().node(), serialized.sender());
      }
      if (envelope.message() instanceof Hello) {
        helloListener.accept(serialized.sender(), envelope);
      } else if (!self.node().equals(envelope.to())) {
        counters.unreadable.increment();
      } else if (envelope.message() instanceof RecordSync) {
        helloListener.accept(serialized.sender(), envelope);
      } else if (envelope.message() instanceof RouteProbe probe) {
        probeListener.accept(envelope.from().node(), probe);
      } else {
        deliver(envelope);
      }
    } catch (IOException e) {
      counters.unreadable.increment();
      // Warn only once, because a newer node may resend an unknown message every second.
      boolean isFirstWarning =
          warnedKeys.size() < WARNINGS_MAX
              && warnedKeys.add(serialized.sender() + serialized.name());
      Level level = isFirstWarning ? Level.WARN : Level.DEBUG;
      LOG.atLevel(level)
          .log(
              "dropped message {} from {}: {}",
              serialized.name(),
              serialized.sender(),
              e.getMessage());
    }
  }

  /**
   * Forwards a message between two other members, unless it has been relayed before. Returns true
   * if it did.
   */
  private boolean relay(Envelope envelope, SerializedEnvelope serialized) {
    String address =
        envelope.to() == null || envelope.to().equals(self.node())
            ? null
            : addresses.ofMember(envelope.to());
    if (address == null
        || envelope.message() instanceof Hello
        || !serialized.sender().equals(addresses.ofMember(envelope.from().node()))) {
      return false;
    }
    endpointAt(system, address)
        .tell(new SerializedEnvelope(serialized.name(), selfAddress, serialized.bytes()));
    return true;
  }

  private ActorRef<SerializedEnvelope> endpointAt(ActorSystem<?> actorSystem, String address) {
    return endpoints.computeIfAbsent(address, _ -> resolveEndpoint(actorSystem, address));
  }

  private void deliver(Envelope envelope) {
    Recipients currentRecipients = recipients;
    if (currentRecipients == null) {
      counters.lost.increment();
      return;
    }
    counters.received.increment();
    currentRecipients.handlerFor(envelope.message()).accept(envelope);
  }

  private static ActorRef<SerializedEnvelope> resolveEndpoint(
      ActorSystem<?> actorSystem, String address) {
    return ActorRefResolver.get(actorSystem)
        .resolveActorRef(
            "pekko://" + actorSystem.name() + "@" + address + "/user/" + ENDPOINT_NAME);
  }
}
