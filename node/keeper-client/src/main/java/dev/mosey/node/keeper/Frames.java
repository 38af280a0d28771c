package dev.mosey.node.keeper;

import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.user.Account;
import dev.mosey.protocol.job.ByteText;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Defines the frames between daemon and keeper, which {@code node/keeper/src/mosd-keeper.c}
 * documents. A frame consists of a u32 payload size, a u8 type, a u64 workload ID and the payload.
 * Integers are big-endian.
 *
 * <p>An instance buffers outgoing frames. Not thread-safe.
 */
final class Frames {
  static final int PROTOCOL_VERSION = 4;
  static final int HEADER_BYTES = 13;
  static final int CHUNK_BYTES = 64 << 10;

  /** The bit in WELCOME with which a keeper announces {@link #SUSPEND_AT}. */
  static final int FEATURE_SUSPEND = 1;

  /** Pseudo-limits that carry the uid and gid to run as. */
  static final byte LIMIT_USER = (byte) 128;

  static final byte LIMIT_GROUP = (byte) 129;

  /** Carries the supplementary groups. */
  private static final String GROUPS_VARIABLE = "MOSEY_GROUPS";

  /** Carries the user name and the program that opens the PAM session. */
  private static final String SESSION_VARIABLE = "MOSEY_SESSION";

  static final byte HELLO = 1;
  static final byte HEARTBEAT = 2;
  static final byte SPAWN = 3;
  static final byte SET_LEASE = 4;
  static final byte CREDIT = 5;
  static final byte INPUT = 6;
  static final byte STREAM_END = 7;
  static final byte RESIZE = 14;
  static final byte SIGNAL = 8;
  static final byte FREEZE = 9;
  static final byte THAW = 10;
  static final byte KILL = 11;
  static final byte STATS = 12;
  static final byte HAND_OVER = 13;
  static final byte SUSPEND_AT = 15;

  static final byte WELCOME = 64;
  static final byte STARTED = 65;
  static final byte OUTPUT = 66;
  static final byte EXITED = 67;
  static final byte REFUSED = 68;
  static final byte LEASE_EXPIRED = 69;
  static final byte LOST = 70;
  static final byte INPUT_ACK = 71;
  static final byte USAGE = 72;
  static final byte ALIVE = 73;
  static final byte FROZEN = 74;
  static final byte HAND_OVER_ACK = 75;
  static final byte INHERITED = 76;
  static final byte STOPPED = 77;

  /** Variables that only the daemon may set. They are removed from a job's environment. */
  private static final Set<String> RESERVED_VARIABLES =
      Set.of(OrphanSweep.FENCE_VARIABLE, GROUPS_VARIABLE, SESSION_VARIABLE);

  private static final int STRINGS_CAPACITY = 4 << 10;
  private static final int RETAINED_BYTES_MAX = 1 << 20;

  private ByteBuffer buffer = ByteBuffer.allocate(16 << 10);

  /** Returns the number of buffered bytes. */
  int size() {
    return buffer.position();
  }

  /** Returns the backing array, which is valid up to {@link #size}. */
  byte[] array() {
    return buffer.array();
  }

  void clear() {
    if (buffer.capacity() > RETAINED_BYTES_MAX) {
      buffer = ByteBuffer.allocate(16 << 10);
    }
    buffer.clear();
  }

  private ByteBuffer beginFrame(byte type, long workloadId, int size) {
    return ensureCapacity(HEADER_BYTES + size).putInt(size).put(type).putLong(workloadId);
  }

  private ByteBuffer ensureCapacity(int bytes) {
    int requiredBytes = buffer.position() + bytes;
    if (requiredBytes > buffer.capacity()) {
      ByteBuffer newBuffer =
          ByteBuffer.wrap(Arrays.copyOf(buffer.array(), Math.max(requiredBytes, 2 * size())));
      buffer = newBuffer.position(buffer.position());
    }
    return buffer;
  }

  /** Appends complete frames encoded by another instance. */
  void add(byte[] frames) {
    if (frames.length == 0) {
      return;
    }
    ensureCapacity(frames.length).put(frames);
  }

  void hello(KeeperSettings settings) {
    beginFrame(HELLO, 0, 24)
        .putInt(PROTOCOL_VERSION)
        .putInt((int) settings.heartbeatTimeout().toMillis())
        .putInt(settings.workloadsMax())
        .putInt(settings.idleWardensMax())
        .putInt(settings.frameBytesMax())
        .putInt((int) settings.killTimeout().toMillis());
  }

  void detach(long timeoutMillis) {
    beginFrame(HAND_OVER, 0, 4).putInt((int) timeoutMillis);
  }

  void emptyFrame(byte type, long workloadId) {
    beginFrame(type, workloadId, 0);
  }

  void setLease(long workloadId, long bootMillis) {
    beginFrame(SET_LEASE, workloadId, 8).putLong(nanos(bootMillis));
  }

  void suspendAt(long workloadId, long bootMillis) {
    beginFrame(SUSPEND_AT, workloadId, 8).putLong(nanos(bootMillis));
  }

  void credit(long workloadId, WorkloadStream stream, int bytes) {
    beginFrame(CREDIT, workloadId, 5).put((byte) stream.code()).putInt(bytes);
  }

  void signal(long workloadId, int number, KeeperWorkload.Scope scope) {
    beginFrame(SIGNAL, workloadId, 2)
        .put((byte) number)
        .put((byte) (scope == KeeperWorkload.Scope.TREE ? 1 : 0));
  }

  /** Splits the input into frames of at most 64 KiB. */
  void input(long workloadId, WorkloadStream stream, byte[] bytes) {
    for (int offset = 0; offset < bytes.length; offset += CHUNK_BYTES) {
      int size = Math.min(CHUNK_BYTES, bytes.length - offset);
      beginFrame(INPUT, workloadId, 1 + size).put((byte) stream.code()).put(bytes, offset, size);
    }
  }

  void streamEnd(long workloadId, WorkloadStream stream) {
    beginFrame(STREAM_END, workloadId, 1).put((byte) stream.code());
  }

  void resize(long workloadId, int rows, int columns) {
    beginFrame(RESIZE, workloadId, 4).putShort((short) rows).putShort((short) columns);
  }

  void spawn(long workloadId, byte[] payload) {
    beginFrame(SPAWN, workloadId, payload.length).put(payload);
  }

  /** Encodes the payload of a SPAWN frame. The caller must check its size. */
  static byte[] spawnPayload(WorkloadSpec spec, String fence) {
    StringBuilder strings = new StringBuilder(STRINGS_CAPACITY);
    strings.append(spec.directory() == null ? "" : spec.directory()).append('\0');
    strings
        .append(spec.stdin() instanceof WorkloadSpec.Input.FromFile file ? file.path() : "")
        .append('\0');
    spec.command().forEach(argument -> strings.append(argument).append('\0'));
    int variableCount = appendVariables(strings, spec, fence);
    byte[] stringBytes = ByteText.bytes(strings.toString());
    Account account = spec.account();
    int limitCount = spec.limits().size() + (account == null ? 0 : 2);
    ByteBuffer payload = ByteBuffer.allocate(34 + 9 * limitCount + stringBytes.length);
    int flags = spec.control() ? 2 : 0;
    int rows = 0;
    int columns = 0;
    switch (spec.stdin()) {
      case WorkloadSpec.Input.FromPipe _ -> flags |= 1;
      case WorkloadSpec.Input.FromTerminal terminal -> {
        flags |= terminal.separateStderr() ? 12 : 4;
        rows = terminal.rows();
        columns = terminal.columns();
      }
      case WorkloadSpec.Input.FromFile _, WorkloadSpec.Input.Nothing _ -> {}
    }
    payload
        .putLong(nanos(spec.leaseBootMillis()))
        .putInt(spec.outputCreditBytes())
        .putInt(spec.controlCreditBytes())
        .put((byte) flags)
        .put((byte) spec.nice())
        .putShort((short) rows)
        .putShort((short) columns)
        .putInt(limitCount)
        .putInt(spec.command().size())
        .putInt(variableCount);
    if (account != null) {
      payload.put(LIMIT_USER).putLong(Integer.toUnsignedLong(account.uid()));
      payload.put(LIMIT_GROUP).putLong(Integer.toUnsignedLong(account.gid()));
    }
    spec.limits().forEach((limit, value) -> payload.put((byte) limit.number()).putLong(value));
    return payload.put(stringBytes).array();
  }

  /** Appends the NUL-terminated environment variables, and returns their number. */
  private static int appendVariables(StringBuilder strings, WorkloadSpec spec, String fence) {
    int count = 0;
    for (Map.Entry<String, String> variable : spec.environment().entrySet()) {
      if (!RESERVED_VARIABLES.contains(variable.getKey())) {
        strings.append(variable.getKey()).append('=').append(variable.getValue()).append('\0');
        count++;
      }
    }
    List<String> reserved = reservedVariables(spec.account(), fence);
    reserved.forEach(variable -> strings.append(variable).append('\0'));
    return count + reserved.size();
  }

  private static List<String> reservedVariables(Account account, String fence) {
    List<String> variables = new ArrayList<>();
    if (account != null) {
      variables.add(GROUPS_VARIABLE + "=" + account.formatGroupIds());
      Keepers.sessionHelper()
          .ifPresent(
              helper -> variables.add(SESSION_VARIABLE + "=" + account.name() + "\n" + helper));
    }
    variables.add(OrphanSweep.FENCE_VARIABLE + "=" + fence);
    return variables;
  }

  private static long nanos(long millis) {
    return Math.multiplyExact(millis, 1_000_000L);
  }
}
