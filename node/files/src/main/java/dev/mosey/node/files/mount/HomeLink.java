package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.FrameSocket;
import dev.mosey.node.files.wire.Notice;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.ReliableStream;
import dev.mosey.node.files.wire.Target;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Sends requests to the file server and passes on its notices. While the home is unreachable,
 * requests wait; none fails for that reason.
 */
final class HomeLink {
  private static final long RECONNECT_MILLIS_MIN = 50;
  private static final long RECONNECT_MILLIS_MAX = 1_000;
  private static final long HEARTBEAT_MILLIS = 5_000;

  /** Receives the home's reply. The frame has no further fields unless {@code errno} is 0. */
  interface Reply {
    void accept(int errno, Frame fields);
  }

  /** How the server's previous session ended. */
  enum SessionEnd {
    /** All executed changes are on disk and have been answered. */
    SAVED,
    SERVER_CRASHED,
    MACHINE_CRASHED
  }

  /** Receives the link's events on behalf of the mount. */
  interface Listener {
    void onNotice(Notice kind, Frame fields);

    /** A request is about to be sent, which must not overtake a buffered write or open. */
    void beforeRequest();

    /**
     * The server does not know this mount any more. Requests sent here precede the repeated ones.
     */
    void onSessionLost(Collection<Call> unanswered, SessionEnd end);
  }

  /** A request that succeeds in a new session only if an unanswered change was not executed. */
  record Check(Op op, Supplier<String> path, Consumer<Frame> fields) {}

  /** A request. The caller appends its fields to the frame before sending it. */
  static final class Call {
    final Op op;
    final Attempt attempt;
    final Frame frame;

    /** Whether executing the request twice does no harm. */
    boolean isRepeatable;

    /** Whether the request may have reached the server. */
    boolean wasTransmitted;

    /** Null if the request is repeatable, or if its execution cannot be ruled out. */
    Check check;

    /** True for a write under a lock that the task has released since. */
    boolean needsReleasedLock;

    /** The position in the order of sending, in which the server executes requests. */
    long sequence;

    private final long number;
    private final List<Runnable> callbacks = new ArrayList<>(0);
    private Reply reply;

    private Call(Op op, long number, Attempt attempt, int capacity) {
      this.op = op;
      this.number = number;
      this.attempt = attempt;
      this.frame =
          new Frame(capacity).put(op).put(number).put(attempt == null ? 0 : attempt.number);
      this.isRepeatable =
          switch (op) {
            case FSYNC, COMMIT, LOCK, MARK, SETATTR, FALLOCATE, TMPFILE -> true;
            default -> !op.isChange();
          };
    }

    /** Returns whether repeating the request in a new session could double its effect. */
    boolean isInDoubt() {
      return wasTransmitted && !isRepeatable;
    }

    /** Runs after the reply has been handled. */
    void then(Runnable callback) {
      callbacks.add(callback);
    }
  }

  private final String mountId;
  private final Map<Long, Call> unanswered = new LinkedHashMap<>();
  private final List<Frame> deferredFrames = new ArrayList<>();
  private final OmittedPaths omitted = new OmittedPaths();
  private Listener listener;
  private ReliableStream stream = new ReliableStream();
  private FrameSocket socket;
  private boolean isWelcomed;
  private boolean fetchesFiles;
  private long nonce;
  private String bootId;
  private long bootNanos;
  private List<String> hiddenPaths = List.of();
  private long removals = Op.UNKNOWN_REMOVALS;
  private long lastCall;
  private long lastSequence;
  private long reconnectMillis = RECONNECT_MILLIS_MIN;
  private long connectDueMillis;
  private long heartbeatDueMillis;
  private long lastContactMillis;

  HomeLink(String mountId) {
    this.mountId = mountId;
  }

  void listen(Listener newListener) {
    listener = newListener;
  }

  FrameSocket socket() {
    return socket;
  }

  /** Returns the sequence number of the latest request, including a buffered write. */
  long lastSequence() {
    listener.beforeRequest();
    return lastSequence;
  }

  /** Returns the time at which the home's machine started, by the home's clock. */
  long bootNanos() {
    return bootNanos;
  }

  /** Returns how many removals the home has reported. An older server never sends the count. */
  long removals() {
    return removals;
  }

  /** Reads the count at the end of a reply. */
  void readRemovals(Frame reply) {
    if (reply.hasMore()) {
      removals = reply.readLong();
    }
  }

  boolean isUnreachable() {
    return !isWelcomed || Mount.now() - lastContactMillis > 3 * HEARTBEAT_MILLIS;
  }

  List<Call> unansweredCalls(Attempt attempt) {
    listener.beforeRequest();
    return unanswered.values().stream().filter(call -> call.attempt == attempt).toList();
  }

  /** True if the mount shows a copy that gets missing files on demand. */
  boolean fetchesFiles() {
    return fetchesFiles;
  }

  OmittedPaths omitted() {
    return omitted;
  }

  List<String> hiddenPaths() {
    return hiddenPaths;
  }

  /** Starts a request that changes no file, and so needs no attempt. */
  Call begin(Op op) {
    return begin(op, /* attempt= */ null);
  }

  /** Starts a request. The attempt is null for a request that only reads. */
  Call begin(Op op, Attempt attempt) {
    return begin(op, attempt, 256);
  }

  Call begin(Op op, Attempt attempt, int capacity) {
    return new Call(op, ++lastCall, attempt, capacity);
  }

  void send(Call call, Reply reply) {
    listener.beforeRequest();
    sendDeferred();
    call.reply = reply;
    call.sequence = ++lastSequence;
    if (call.attempt != null && call.op != Op.ATTACH && call.op != Op.BARRIER) {
      call.attempt.hasChanges = true;
    }
    transmit(call);
  }

  private void transmit(Call call) {
    call.wasTransmitted = isWelcomed;
    unanswered.put(call.number, call);
    stream.send(call.frame);
  }

  /**
   * Sends a request about a file. A concurrent rename can make its path stale; the home reports the
   * rename before it answers, and the request is then sent again.
   */
  void send(Op op, Attempt attempt, Inode inode, Consumer<Call> prepare, Reply reply) {
    Call call = begin(op, attempt);
    Target target = inode.target();
    target.write(call.frame);
    prepare.accept(call);
    send(
        call,
        (errno, response) -> {
          String path = errno == Errno.ESTALE ? inode.path() : "";
          if (path.isEmpty() || path.equals(target.path())) {
            if (errno == Errno.ESTALE && response.hasMore() && response.readBoolean()) {
              inode.onRemoved();
            }
            reply.accept(errno, response);
          } else {
            send(op, attempt, inode, prepare, reply);
          }
        });
  }

  /** Sends a read-only request about a file. */
  void send(Op op, Inode inode, Consumer<Frame> fields, Reply reply) {
    send(op, /* attempt= */ null, inode, call -> fields.accept(call.frame), reply);
  }

  /** Queues a request that has no reply. It is sent with the next request or on the next tick. */
  void defer(Call call) {
    deferredFrames.add(call.frame);
  }

  boolean hasDeferred() {
    return !deferredFrames.isEmpty();
  }

  void sendDeferred() {
    if (hasDeferred()) {
      listener.beforeRequest();
      deferredFrames.forEach(stream::send);
      deferredFrames.clear();
    }
  }

  /**
   * Connects if that is due. The home admits a connection only for an attempt that it has placed.
   */
  void maintain(Collection<Attempt> attempts) {
    long now = Mount.now();
    if (FrameSocket.isOpen(socket)) {
      if (now >= heartbeatDueMillis) {
        heartbeatDueMillis = now + HEARTBEAT_MILLIS;
        stream.acknowledge();
      }
      socket.flush();
      return;
    }
    isWelcomed = false;
    stream.disconnect();
    if (now < connectDueMillis || attempts.isEmpty()) {
      return;
    }
    connectDueMillis = now + reconnectMillis;
    reconnectMillis = Math.min(RECONNECT_MILLIS_MAX, 2 * reconnectMillis);
    List<Attempt> candidates = List.copyOf(attempts);
    Attempt attempt = candidates.get(ThreadLocalRandom.current().nextInt(candidates.size()));
    socket =
        FrameSocket.connect(Frame.of(Control.MOUNT_DATA).put(mountId).put(attempt.key.toString()));
    if (socket != null) {
      // The flag announces support for NEED.
      socket.send(
          new Frame().put(Op.PROTOCOL_VERSION).put(nonce).put(stream.receivedCount()).put(true));
    }
  }

  void receive() {
    socket.receive((frame, acknowledged) -> onFrame(socket::queue, frame, acknowledged));
  }

  /** Handles a frame that has arrived on a connection. The first one is the welcome. */
  void onFrame(ReliableStream.Connection connection, Frame frame, long acknowledged) {
    if (!isWelcomed) {
      onWelcome(connection, frame);
    } else if (stream.accept(frame, acknowledged)) {
      Notice kind = frame.readEnum(Notice.ALL);
      if (kind == Notice.REPLY) {
        complete(unanswered.remove(frame.readLong()), frame.readInt(), frame);
      } else {
        listener.onNotice(kind, frame);
      }
    }
    lastContactMillis = Mount.now();
  }

  private static void complete(Call call, int errno, Frame fields) {
    if (call.attempt != null && errno == Op.FENCED && call.op != Op.DETACH) {
      call.attempt.markLost("the home node no longer assigns this attempt to this host");
    }
    if (errno == 0 && call.op.changesMetadata()) {
      call.attempt.uncommitted.addUnrecoverable(call.sequence);
    }
    call.reply.accept(errno, fields);
    call.callbacks.forEach(Runnable::run);
  }

  private void onWelcome(ReliableStream.Connection connection, Frame welcome) {
    long session = welcome.readLong();
    long received = welcome.readLong();
    String boot = welcome.readString();
    bootNanos = welcome.readLong();
    List<String> paths = welcome.readStrings();
    hiddenPaths = paths.stream().filter(path -> !path.startsWith(Op.OMITTED_MARK)).toList();
    fetchesFiles = paths.contains(Op.FETCHES_MARK);
    omitted.set(
        paths.stream()
            .filter(path -> !fetchesFiles)
            .filter(path -> path.startsWith(Op.OMITTED_MARK))
            .map(path -> path.substring(Op.OMITTED_MARK.length()))
            .toList());
    if (nonce != 0 && session != nonce) {
      if (welcome.hasMore() && welcome.readBoolean()) {
        applySavedReplies(welcome);
        resetSession(SessionEnd.SAVED);
      } else {
        resetSession(boot.equals(bootId) ? SessionEnd.SERVER_CRASHED : SessionEnd.MACHINE_CRASHED);
      }
    }
    nonce = session;
    bootId = boot;
    isWelcomed = true;
    reconnectMillis = RECONNECT_MILLIS_MIN;
    unanswered.values().forEach(call -> call.wasTransmitted = true);
    stream.resume(connection, received);
  }

  private void applySavedReplies(Frame replies) {
    while (replies.hasMore()) {
      Frame reply = replies.readFrame();
      reply.readEnum(Notice.ALL);
      Call call = unanswered.remove(reply.readLong());
      if (call != null) {
        complete(call, reply.readInt(), reply);
      }
    }
    unanswered.values().forEach(call -> call.wasTransmitted = false);
  }

  private void resetSession(SessionEnd end) {
    listener.beforeRequest();
    List<Call> pendingCalls = List.copyOf(unanswered.values());
    unanswered.clear();
    deferredFrames.clear();
    removals = Op.UNKNOWN_REMOVALS;
    stream = new ReliableStream();
    listener.onSessionLost(pendingCalls, end);
    for (Call call : pendingCalls) {
      if (call.attempt == null || !call.attempt.isLost()) {
        transmit(call);
      }
    }
    for (Call call : pendingCalls) {
      if (!unanswered.containsKey(call.number)) {
        complete(call, Errno.EIO, new Frame(0));
      }
    }
  }
}
