package dev.mosey.node.files.mount;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.server.TestSession;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.LockKind;
import dev.mosey.node.files.wire.MountLayout;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * One task on a real mount and a real server session, without FUSE. This class plays the kernel,
 * and runs all three on the test's thread. A failed system call throws {@link Errno}.
 */
final class SimulatedHost implements AutoCloseable {

  private static final int SYS_SOCKETPAIR = Flags.IS_ARM ? 199 : 53;
  private static final int AF_UNIX = 1;
  private static final int SOCK_SEQPACKET = 5;
  private static final int ENTRY_BYTES = 128;
  private static final long ROOT = 1;

  final long export;
  private final BlockingQueue<Runnable> work = new LinkedBlockingQueue<>();
  final LazyKernelCache kernel = new LazyKernelCache(work::add);
  private final NativeBuffer buffer = new NativeBuffer(8192);
  private final Map<Long, ByteBuffer> replies = new HashMap<>();
  private final HomeLink home = new HomeLink("test");
  private final TestSession session;
  private final FuseDevice device;
  private final RequestDispatcher dispatcher;
  private final int kernelSocket;
  private Runnable beforeLockChange = () -> {};
  private long lastUnique;
  private int homeRequests;
  private int askingCalls;

  SimulatedHost(Path directory) {
    Libc.SYSCALL.call(
        SYS_SOCKETPAIR, AF_UNIX, SOCK_SEQPACKET | Flags.O_NONBLOCK, 0, buffer.address());
    kernelSocket = buffer.bytes().getInt(0);
    device = new FuseDevice(buffer.bytes().getInt(4), 0, 0);
    session = new TestSession(directory, frame -> work.add(() -> fromHome(frame)), work::add);
    MountLayout layout = new MountLayout(List.of(directory.toString()), List.of(), "");
    dispatcher = new RequestDispatcher(device, kernel, home, new Attempts(), layout, work::add);
    fromHome(new Frame().put(1).put(0).put("boot").put(0).put(List.of()));
    export = lookUp(ROOT, "0");
    command("enter " + TestSession.TASK + "/1");
  }

  private void fromHome(Frame frame) {
    home.onFrame(this::toHome, TestSession.received(frame), 0);
  }

  private void toHome(Frame frame, long unused) {
    if (frame.size() > 0) {
      homeRequests++;
      work.add(() -> executeOnHome(TestSession.received(frame)));
    }
  }

  private void executeOnHome(Frame request) {
    Op op = request.reread().readEnum(Op.ALL);
    if (op == Op.LOCK || op == Op.RELEASE) {
      beforeLockChange.run();
    }
    session.handle(request);
  }

  /** Returns the observer's result at the moment when the home next changes a lock. */
  Future<Long> atNextLockChange(Callable<Long> observer) {
    FutureTask<Long> result = new FutureTask<>(observer);
    beforeLockChange = result;
    return result;
  }

  /** Returns how many of an action's FUSE requests have contacted the home. */
  int waitsOf(Runnable action) {
    int before = askingCalls;
    action.run();
    return askingCalls - before;
  }

  /** Lets the notices, timers and invalidations of the next minute happen. */
  void idle() {
    dispatcher.tick(Mount.now());
    work.add(session::sendNotices);
    drain();
    dispatcher.tick(Mount.now() + 60_000);
    kernel.afterFilesAndNames(() -> {});
    drain();
  }

  void evictPages() {
    kernel.words.clear();
  }

  private void drain() {
    while (!work.isEmpty()) {
      work.remove().run();
    }
    for (long size; (size = Libc.READ.tryCall(kernelSocket, buffer.address(), 8192)) > 0; ) {
      ByteBuffer reply = ByteBuffer.wrap(buffer.copy(0, (int) size)).order(ByteOrder.nativeOrder());
      replies.put(reply.getLong(8), reply);
    }
  }

  private long send(int opcode, long node, Consumer<ByteBuffer> arguments) {
    ByteBuffer out = buffer.bytes().clear().putInt(0).putInt(opcode).putLong(++lastUnique);
    arguments.accept(out.putLong(node).putLong(0).putLong(ProcessHandle.current().pid()));
    Libc.WRITE.call(kernelSocket, buffer.address(), out.position());
    dispatcher.dispatch(device.next());
    return lastUnique;
  }

  ByteBuffer call(int opcode, long node, Consumer<ByteBuffer> arguments) {
    int before = homeRequests;
    long unique = send(opcode, node, arguments);
    long deadlineMillis = Mount.now() + 10_000;
    for (drain(); !replies.containsKey(unique); drain()) {
      assertThat(Mount.now()).as("the mount answers request " + opcode).isLessThan(deadlineMillis);
      LockSupport.parkNanos(100_000); // sleeps because syncs and probes have their own threads
      dispatcher.tick(Mount.now());
    }
    askingCalls += homeRequests > before ? 1 : 0;
    ByteBuffer reply = replies.remove(unique);
    if (reply.getInt(4) != 0) {
      throw new Errno(-reply.getInt(4));
    }
    return reply.position(16).slice().order(ByteOrder.nativeOrder());
  }

  private static byte[] text(String text) {
    return (text + "\0").getBytes(StandardCharsets.UTF_8);
  }

  void command(String line) {
    call(
        FuseRequest.IOCTL,
        export,
        out -> out.put(new byte[12]).putInt(0xd0004d01).put(new byte[16]).put(text(line)));
  }

  /** Returns 0 for a missing name. */
  long lookUp(long directory, String name) {
    long node = call(FuseRequest.LOOKUP, directory, out -> out.put(text(name))).getLong(0);
    kernel.names.compute(directory + "/" + name, (_, _) -> node == 0 ? null : node);
    return node;
  }

  boolean exists(String path) {
    return resolve(Path.of(path), /* revalidates= */ false) != 0;
  }

  private long resolve(Path path, boolean revalidates) {
    if (path == null) {
      return export;
    }
    long parent = resolve(path.getParent(), revalidates);
    String name = path.getFileName().toString();
    Long cached = revalidates ? null : kernel.names.get(parent + "/" + name);
    return parent == 0 ? 0 : cached != null ? cached : lookUp(parent, name);
  }

  void makeDirectory(String name) {
    call(FuseRequest.MKDIR, export, out -> out.putInt(0700).putInt(0).put(text(name)));
  }

  void removeDirectory(String name) {
    call(FuseRequest.RMDIR, export, out -> out.put(text(name)));
  }

  void rename(String name, String newName) {
    call(FuseRequest.RENAME, export, out -> out.putLong(export).put(text(name)).put(text(newName)));
  }

  long read(String path) {
    try (OpenFile file = open(path, Flags.O_RDONLY)) {
      return file.read();
    }
  }

  OpenFile open(String path, int flags) {
    try {
      return open(Path.of(path), flags, /* revalidates= */ false);
    } catch (Errno e) {
      if (e.number() != Errno.ESTALE) {
        throw e;
      }
      return open(Path.of(path), flags, /* revalidates= */ true);
    }
  }

  private OpenFile open(Path path, int flags, boolean revalidates) {
    long node = resolve(path, revalidates);
    if (node == 0 && (flags & Flags.O_CREAT) != 0) {
      ByteBuffer reply =
          call(
              FuseRequest.CREATE,
              resolve(path.getParent(), /* revalidates= */ false),
              out ->
                  out.putInt(flags)
                      .putInt(0600)
                      .putLong(0)
                      .put(text(path.getFileName().toString())));
      return new OpenFile(reply.getLong(0), reply.getLong(ENTRY_BYTES));
    }
    if (node == 0) {
      throw new Errno(Errno.ENOENT);
    }
    ByteBuffer reply = call(FuseRequest.OPEN, node, out -> out.putLong(flags));
    if ((reply.getInt(8) & Handles.FOPEN_KEEP_CACHE) == 0) {
      kernel.drop(node);
    }
    return new OpenFile(node, reply.getLong(0));
  }

  /** A file whose content is one word. */
  final class OpenFile implements AutoCloseable {
    private final long node;
    private final long handle;

    private OpenFile(long node, long handle) {
      this.node = node;
      this.handle = handle;
    }

    long read() {
      if (!kernel.words.containsKey(node)) {
        kernel.words.put(
            node,
            call(FuseRequest.READ, node, out -> out.putLong(handle).putLong(0).putLong(4096))
                .getLong(0));
      }
      return kernel.words.get(node);
    }

    void write(long word) {
      kernel.words.put(node, word);
      sendWrite(word, /* isWriteback= */ false);
    }

    /** Writes through a mapping. */
    void store(long word) {
      read();
      kernel.words.put(node, word);
      kernel.writebacks.put(node, () -> sendWrite(word, /* isWriteback= */ true));
    }

    private void sendWrite(long word, boolean isWriteback) {
      send(
          FuseRequest.WRITE,
          node,
          out ->
              out.putLong(handle)
                  .putLong(0)
                  .putInt(Long.BYTES)
                  .putInt(isWriteback ? 1 : 0)
                  .put(new byte[16])
                  .putLong(word));
    }

    /** Changes a lock without waiting. The last byte is inclusive. */
    void lock(LockKind kind, int type, long first, long last) {
      call(
          FuseRequest.SETLK,
          node,
          out ->
              out.putLong(handle)
                  .putLong(1)
                  .putLong(first)
                  .putLong(last)
                  .putLong(type)
                  .putLong(kind == LockKind.RANGE ? 0 : 1));
    }

    @Override
    public void close() {
      kernel.writeBack(node);
      call(FuseRequest.FLUSH, node, out -> out.putLong(handle).putLong(0).putLong(1));
      call(FuseRequest.RELEASE, node, out -> out.putLong(handle));
    }
  }

  @Override
  public void close() {
    session.close();
    Libc.CLOSE.tryCall(kernelSocket);
    Libc.CLOSE.tryCall(device.descriptor());
  }
}
