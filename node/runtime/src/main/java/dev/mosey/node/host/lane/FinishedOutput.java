package dev.mosey.node.host.lane;

import dev.mosey.node.cluster.Transport;
import dev.mosey.node.host.output.Outbox;
import dev.mosey.node.host.output.Outboxes;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Sends the output of tasks that have exited in lanes, until their homes have acknowledged it. */
final class FinishedOutput {
  private record Key(ProcessId id, int incarnation) {}

  private final Transport transport;
  private final HostSettings settings;
  private final Outboxes outboxes;
  private final Map<Key, Outbox> unacknowledged = new LinkedHashMap<>();
  private final List<Output> unsent = new ArrayList<>();

  FinishedOutput(Transport transport, HostSettings settings, Outboxes outboxes) {
    this.transport = transport;
    this.settings = settings;
    this.outboxes = outboxes;
  }

  /** Queues all output of one attempt for the next {@link #flush}, and returns its size. */
  OutputEnds add(List<Output> chunks, long nowMillis) {
    if (chunks.isEmpty()) {
      return OutputEnds.NONE;
    }
    Key key = new Key(chunks.getFirst().id(), chunks.getFirst().incarnation());
    Outbox outbox =
        new Outbox(
            key.id(),
            key.incarnation(),
            OutputEnds.NONE,
            settings.outputWindowBytes(),
            settings.outputResend().toMillis());
    chunks.forEach(chunk -> outbox.add(chunk.stream(), chunk.bytes()));
    outboxes.add(key.id(), key.incarnation(), outbox);
    unacknowledged.put(key, outbox);
    unsent.addAll(outbox.pollMessages(nowMillis));
    return outbox.endOffsets();
  }

  void flush() {
    unsent.forEach(chunk -> transport.send(chunk.id().home(), chunk));
    unsent.clear();
  }

  /** Returns true if this was the attempt's last acknowledgement. */
  boolean onAck(OutputTaken ack, long nowMillis) {
    Key key = new Key(ack.id(), ack.incarnation());
    Outbox outbox = unacknowledged.get(key);
    if (outbox == null) {
      return false;
    }
    outbox.acknowledge(ack.stream(), ack.upTo(), ack.refused() != null, nowMillis);
    unsent.addAll(outbox.pollMessages(nowMillis));
    flush();
    return outbox.isEmpty() && unacknowledged.remove(key) != null;
  }

  void resend(long nowMillis) {
    unacknowledged.values().forEach(outbox -> unsent.addAll(outbox.pollMessages(nowMillis)));
    flush();
  }

  void forget(ProcessId id, int incarnation) {
    unacknowledged.remove(new Key(id, incarnation));
  }
}
