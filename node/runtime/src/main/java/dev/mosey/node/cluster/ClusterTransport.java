package dev.mosey.node.cluster;

import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Envelope;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.Part;
import dev.mosey.protocol.wire.WireMessage;
import java.io.IOException;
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
  static final String ENDPOINT = "post";

  private static final Logger LOG = LoggerFactory.getLogger(ClusterTransport.class);
  private static final int COMPLAINTS_MOST = 1_000;

  /** An upper bound on the envelope overhead of one fragment. */
  private static final int PART_FRAME_BYTES = 512;

  private final HostId self;
  private final int bytesMost;
  private final Counters counters = new Counters();
  private final AtomicLong wholes = new AtomicLong();
  private final EnvelopeAssembler parts = new EnvelopeAssembler();
  private final Map<String, ActorRef<SerializedEnvelope>> endpoints = new ConcurrentHashMap<>();

  /**
   * The combinations of sender and message type for which a decoding failure has been logged as a
   * warning.
   */
  private final Set<String> complained = ConcurrentHashMap.newKeySet();

  private volatile Map<NodeName, String> addresses = Map.of();
  private volatile Recipients recipients;
  private volatile BiConsumer<String, Envelope> knocks = (address, hello) -> {};
  private volatile ActorSystem<?> system;
  private volatile String ownAddress;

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
   * @param bytesMost the size above which an envelope is split into fragments
   */
  public ClusterTransport(HostId self, int bytesMost) {
    this.self = self;
    this.bytesMost = bytesMost;
  }

  /**
   * Returns this node's cluster address as HOST:PORT, or null before the first actor system has
   * started.
   */
  public String ownAddress() {
    return ownAddress;
  }

  /** Sets the recipients of incoming messages. */
  public void deliverTo(Recipients those) {
    recipients = those;
  }

  public Counters counters() {
    return counters;
  }

  @Override
  public HostId self() {
    return self;
  }

  @Override
  public void send(NodeName to, WireMessage message) {
    if (to.equals(self.node())) {
      deliver(new Envelope(self, to, message));
      return;
    }
    String address = addresses.get(to);
    if (address == null) {
      counters.lost.increment();
    } else {
      sendTo(address, to, message);
    }
  }

  /**
   * Sends a message to the node at HOST:PORT.
   *
   * @param to the node's name, or null if unknown
   */
  void sendTo(String address, NodeName to, WireMessage message) {
    ActorSystem<?> through = system;
    if (through == null) {
      counters.lost.increment();
      return;
    }
    byte[] bytes = WireCodec.encode(new Envelope(self, to, message));
    String name = WireMessage.nameOf(message);
    ActorRef<SerializedEnvelope> endpoint =
        endpoints.computeIfAbsent(address, at -> endpoint(through, at));
    if (bytes.length <= bytesMost) {
      counters.sent.increment();
      endpoint.tell(new SerializedEnvelope(name, ownAddress, bytes));
    } else if (bytes.length <= EnvelopeAssembler.WHOLE_BYTES_MOST) {
      counters.sent.increment();
      for (Part part :
          EnvelopeAssembler.of(wholes.incrementAndGet(), bytes, bytesMost - PART_FRAME_BYTES)) {
        byte[] framed = WireCodec.encode(new Envelope(self, to, part));
        endpoint.tell(new SerializedEnvelope(WireMessage.nameOf(part), ownAddress, framed));
      }
    } else {
      counters.oversized.increment();
      LOG.error("dropped message {} to {}: too large ({} bytes)", name, to, bytes.length);
    }
  }

  /** Replaces the mapping from member names to HOST:PORT. */
  void addresses(Map<NodeName, String> known) {
    addresses = Map.copyOf(known);
  }

  /** Sets the listener that receives each incoming hello with the sender's HOST:PORT. */
  void onHello(BiConsumer<String, Envelope> listener) {
    knocks = listener;
  }

  /**
   * Returns the endpoint's behavior, which the guardian must spawn under the name {@link
   * #ENDPOINT}. The transport then sends through that actor system.
   */
  Behavior<SerializedEnvelope> endpoint(String address) {
    return Behaviors.setup(
        context -> {
          endpoints.clear();
          ownAddress = address;
          system = context.getSystem();
          return Behaviors.receive(SerializedEnvelope.class)
              .onMessage(
                  SerializedEnvelope.class,
                  letter -> {
                    arrived(letter);
                    return Behaviors.same();
                  })
              .onSignal(
                  PostStop.class,
                  stopped -> {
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

  private void arrived(SerializedEnvelope letter) {
    try {
      Envelope envelope = WireCodec.decode(letter.bytes());
      if (envelope.message() instanceof Part part) {
        byte[] whole = parts.take(envelope.from(), part);
        if (whole == null) {
          return;
        }
        envelope = WireCodec.decode(whole);
      }
      if (envelope.message() instanceof Hello) {
        knocks.accept(letter.sender(), envelope);
      } else if (self.node().equals(envelope.to())) {
        deliver(envelope);
      } else {
        counters.unreadable.increment();
      }
    } catch (IOException unreadable) {
      counters.unreadable.increment();
      // Warn only once, because a newer node may resend an unknown message every second.
      boolean first =
          complained.size() < COMPLAINTS_MOST && complained.add(letter.sender() + letter.name());
      Level level = first ? Level.WARN : Level.DEBUG;
      LOG.atLevel(level)
          .log(
              "dropped message {} from {}: {}",
              letter.name(),
              letter.sender(),
              unreadable.getMessage());
    }
  }

  private void deliver(Envelope envelope) {
    Recipients those = recipients;
    if (those == null) {
      counters.lost.increment();
      return;
    }
    counters.received.increment();
    those.of(envelope.message()).accept(envelope);
  }

  private static ActorRef<SerializedEnvelope> endpoint(ActorSystem<?> through, String address) {
    return ActorRefResolver.get(through)
        .resolveActorRef("pekko://" + through.name() + "@" + address + "/user/" + ENDPOINT);
  }
}
