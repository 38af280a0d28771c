package dev.mosey.node.files.daemon;

import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Notice;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** Observes and drops the frames between mounts and their home, and simulates the home's reboot. */
final class FaultyLink {
  /** The frames that are lost. The connection stays open, as after a power cut. */
  enum Fault {
    NONE,
    REQUESTS,
    REPLIES,
    /** Commits are acknowledged, but neither executed nor answered. */
    COMMITS
  }

  private final Set<Connection> connections = new HashSet<>();
  private final Map<Op, Integer> requestCounts = new HashMap<>();
  private Fault fault = Fault.NONE;
  private long bootNanos;
  private int lostChanges;

  synchronized void inject(Fault newFault) {
    fault = newFault;
  }

  synchronized boolean hasFault() {
    return fault != Fault.NONE;
  }

  synchronized void onReboot() {
    fault = Fault.NONE;
    connections.clear();
    lostChanges = 0;
    bootNanos = System.currentTimeMillis() * 1_000_000;
  }

  synchronized int requestCount(Op op) {
    return requestCounts.getOrDefault(op, 0);
  }

  /** Returns how many changes have lost their request or reply. */
  synchronized int lostChanges() {
    return lostChanges;
  }

  /** Returns whether a commit has been answered after each change of metadata. */
  synchronized boolean isMetadataCommitted() {
    return connections.stream().allMatch(connection -> connection.awaitedCommits.isEmpty());
  }

  /** No commit follows the rejected changes of a lost attempt. */
  synchronized void forgetAttempts() {
    connections.forEach(connection -> connection.awaitedCommits.clear());
  }

  synchronized Duplex wrap(Duplex duplex) {
    Connection connection = new Connection();
    connections.add(connection);
    return new Duplex(
        duplex.socket(), connection.replies(duplex.in()), connection.requests(duplex.out()));
  }

  private static Frame bodyOf(byte[] packet) {
    return new Frame(Arrays.copyOfRange(packet, Frame.HEADER_BYTES, packet.length));
  }

  private static byte[] withBody(byte[] packet, Frame body) {
    return ByteBuffer.allocate(Frame.HEADER_BYTES + body.size())
        .put(packet, 0, Frame.HEADER_BYTES)
        .putInt(0, body.size())
        .put(body.writtenBytes())
        .array();
  }

  private final class Connection {
    /** By attempt, the call number of the commit, or 0 until it is sent. */
    final Map<Long, Long> awaitedCommits = new HashMap<>();

    private final Set<Long> changeCalls = new HashSet<>();

    /** These are never lost, so that each task gets past its lookups and sends its change. */
    private final Set<Long> barrierCalls = new HashSet<>();

    private boolean isWelcomed;

    private byte[] filterRequest(byte[] packet) {
      Frame request = bodyOf(packet);
      if (isWelcomed && request.hasMore()) {
        Op op = request.readEnum(Op.ALL);
        long call = request.readLong();
        long attempt = request.readLong();
        requestCounts.merge(op, 1, Integer::sum);
        if (op == Op.BARRIER) {
          barrierCalls.add(call);
          return packet;
        }
        if (op.changesMetadata()) {
          awaitedCommits.put(attempt, 0L);
        }
        if (op.changesMetadata() || op == Op.WRITE || op == Op.MERGE) {
          changeCalls.add(call);
          lostChanges += fault == Fault.REQUESTS ? 1 : 0;
        } else if (op == Op.COMMIT) {
          awaitedCommits.replace(attempt, 0L, call);
          if (fault != Fault.NONE) {
            // Releasing handle 0 has no effect and no reply.
            packet = withBody(packet, Frame.of(Op.RELEASE).put(call).put(0).put(0));
          }
        }
      }
      return fault == Fault.REQUESTS ? new byte[0] : packet;
    }

    private byte[] filterReply(byte[] packet) {
      Frame reply = bodyOf(packet);
      if (!isWelcomed) {
        isWelcomed = true;
        Frame welcome = new Frame().put(reply.readLong()).put(reply.readLong());
        welcome.put(reply.readString() + bootNanos).put(Math.max(reply.readLong(), bootNanos));
        return withBody(
            packet, welcome.putRest(reply.remainingBytes(), 0, reply.remainingBytes().limit()));
      }
      if (reply.hasMore() && reply.readEnum(Notice.ALL) == Notice.REPLY) {
        long call = reply.readLong();
        if (barrierCalls.remove(call)) {
          return packet;
        }
        awaitedCommits.values().remove(call);
        lostChanges += changeCalls.remove(call) && fault == Fault.REPLIES ? 1 : 0;
      }
      return fault == Fault.REPLIES ? new byte[0] : packet;
    }

    OutputStream requests(OutputStream out) {
      return new ByteArrayOutputStream() {
        @Override
        public void flush() throws IOException {
          ByteBuffer bytes = ByteBuffer.wrap(buf, 0, count);
          while (bytes.remaining() >= Frame.HEADER_BYTES
              && bytes.remaining() >= Frame.HEADER_BYTES + bytes.getInt(bytes.position())) {
            byte[] packet = new byte[Frame.HEADER_BYTES + bytes.getInt(bytes.position())];
            bytes.get(packet);
            synchronized (FaultyLink.this) {
              packet = filterRequest(packet);
            }
            out.write(packet);
          }
          count = bytes.compact().position();
        }
      };
    }

    InputStream replies(InputStream in) {
      DataInputStream frames = new DataInputStream(in);
      return new InputStream() {
        private InputStream current = InputStream.nullInputStream();

        @Override
        public int read() throws IOException {
          return next().read();
        }

        @Override
        public int read(byte[] buffer, int offset, int length) throws IOException {
          return next().read(buffer, offset, length);
        }

        private InputStream next() throws IOException {
          while (current.available() == 0) {
            int length = frames.readInt();
            byte[] packet = ByteBuffer.allocate(Frame.HEADER_BYTES + length).putInt(length).array();
            frames.readFully(packet, Integer.BYTES, packet.length - Integer.BYTES);
            synchronized (FaultyLink.this) {
              current = new ByteArrayInputStream(filterReply(packet));
            }
          }
          return current;
        }
      };
    }
  }
}
