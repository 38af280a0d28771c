package dev.mosey.tools.server;

import dev.mosey.protocol.job.Pipes;
import dev.mosey.tools.Main;
import dev.mosey.tools.RawArguments;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.CallerEnvironment;
import dev.mosey.tools.caller.FatalSignal;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.caller.Tty;
import dev.mosey.tools.run.Mosrun;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;

/**
 * Serves one connection from the native front end: reads the command, runs it and sends back its
 * output. If the front end dies, the command gets {@link Signals#KILL} or is interrupted. The wire
 * format is described in {@code front.c}.
 */
final class FrontConnection {
  private static final int REQUEST_BYTES_MAX = 1 << 20;
  private static final int PAYLOAD_BYTES_MAX = 1 << 16;
  private static final int FRAME_HEADER_BYTES = 5;
  private static final int DIMENSION_MAX = 0xfff;
  private static final int SIGNAL_MASK = 0x7f;

  // The types of the frames that the front end receives.
  private static final char FRAME_ACCEPTED = 'a';
  private static final char FRAME_FALL_BACK = 'f';
  private static final char FRAME_STDOUT = 'o';
  private static final char FRAME_STDERR = 'e';
  private static final char FRAME_READ_STDIN = 'r';
  private static final char FRAME_EXIT = 'x';
  private static final char FRAME_RAW_MODE = 'l';
  private static final char FRAME_RESTORE_TERMINAL = 'g';
  private static final char FRAME_SUSPEND = 'z';
  private static final char FRAME_STOP = 's';
  private static final char FRAME_QUERY_OUTPUT = 'q';

  // The pseudo signals that answer FRAME_QUERY_OUTPUT.
  private static final int OUTPUT_WRITTEN = 114;
  private static final int OUTPUT_LOST = 115;

  // The second byte of an exit frame.
  private static final byte EXIT_NORMALLY = 0;
  private static final byte EXIT_BY_SIGNAL = 1;
  private static final byte EXIT_BY_GROUP_SIGNAL = 2;

  /** Long enough for a command to cancel a job whose host does not answer. */
  private static final long CLEANUP_SECONDS = 20;

  /** Bounds the memory used for stream buffers. Further attached commands start their own JVM. */
  private static final int ATTACHED_MAX = 64;

  private static final AtomicInteger ATTACHED_COUNT = new AtomicInteger();

  private final String namespaceId;
  private final boolean isShared;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final LinkedBlockingQueue<byte[]> stdinChunks = new LinkedBlockingQueue<>();
  private final FrontSignals signals = new FrontSignals();
  private final FrontTerminal tty = new FrontTerminal();
  private final FrontPipes pipes = new FrontPipes();
  private volatile Thread worker;

  /** Set before the exit status is sent, so that the disconnect that follows interrupts nothing. */
  private volatile boolean isFinished;

  /**
   * Wraps an accepted connection.
   *
   * @param namespaceId the namespaces and root directory of this process; a front end with
   *     different ones must fall back to the launcher
   * @param isShared false if the front end has started this JVM for itself
   */
  FrontConnection(SocketChannel channel, String namespaceId, boolean isShared) {
    this.isShared = isShared;
    this.namespaceId = namespaceId;
    this.in = new DataInputStream(Channels.newInputStream(channel));
    this.out =
        new DataOutputStream(
            new BufferedOutputStream(
                Channels.newOutputStream(channel), FRAME_HEADER_BYTES + PAYLOAD_BYTES_MAX));
  }

  /** Reads the request and runs the command to completion. */
  void run() throws IOException {
    int length = in.readInt();
    if (length < 0 || length > REQUEST_BYTES_MAX) {
      throw new EOFException("invalid request from the command-line client");
    }
    RequestReader request = new RequestReader(in.readNBytes(length));
    boolean hasValidMagic = request.readString().equals("MOSEY2");
    String tool = request.readString();
    if (!hasValidMagic || !request.readString().equals(namespaceId)) {
      send(FRAME_FALL_BACK);
      return;
    }
    Path physicalDirectory = Path.of(request.readString());
    String[] terminalFields = request.readString().split(" ");
    Caller.Terminal terminal = parseTerminal(terminalFields);
    tty.size =
        new Tty.Size(Integer.parseInt(terminalFields[2]), Integer.parseInt(terminalFields[1]));
    tty.isInForeground = terminalFields[3].equals("1");
    signals.pid = Long.parseLong(terminalFields[4]);
    List<String> arguments = request.readStrings();
    Map<String, String> environment = CallerEnvironment.of(request.readByteStrings());
    if (!canRun(tool, arguments)) {
      send(FRAME_FALL_BACK);
      return;
    }
    boolean isAttached = terminalFields[5].equals("1");
    if (isAttached && ATTACHED_COUNT.incrementAndGet() > ATTACHED_MAX) {
      ATTACHED_COUNT.decrementAndGet();
      send(FRAME_FALL_BACK);
      return;
    }
    try {
      send(FRAME_ACCEPTED);
      Path directory =
          CallerEnvironment.logicalDirectory(signals.pid, physicalDirectory, environment);
      Optional<Pipes> direct = Optional.ofNullable(isAttached ? Pipes.of(signals.pid) : null);
      OutputStream stdout = direct.flatMap(pipes::openStdout).orElse(frameStream(FRAME_STDOUT));
      Caller caller =
          new Caller(
              environment,
              directory,
              direct.flatMap(pipes::openStdin).orElse(new FrontStdin()),
              printStream(stdout, /* autoFlush= */ false),
              printStream(frameStream(FRAME_STDERR), /* autoFlush= */ true),
              terminal,
              signals);
      runTool(() -> exit(Main.run(tool, arguments, caller)), isAttached);
    } finally {
      pipes.close();
      stdinChunks.add(new byte[0]); // unblocks a thread that is still reading stdin
      if (isAttached) {
        ATTACHED_COUNT.decrementAndGet();
      }
    }
  }

  private boolean canRun(String tool, List<String> arguments) {
    // The launcher's JVM can read the raw arguments and reject invalid UTF-8.
    if (RawArguments.mayBeGarbled(arguments)) {
      return false;
    }
    // mosrun -S creates a file with the caller's umask, and may name the caller's descriptors.
    String files = Mosrun.commandFileArgument(tool, arguments);
    return files == null || !(isShared || files.contains("/dev/") || files.contains("/proc/"));
  }

  /** An attached tool gets a platform thread, on which it can use {@link FrontPipes}. */
  private void runTool(Runnable tool, boolean isAttached) {
    worker = isAttached ? Thread.ofPlatform().daemon().start(tool) : Thread.currentThread();
    Thread.ofVirtual().start(this::receiveLoop);
    if (!isAttached) {
      tool.run();
      return;
    }
    try {
      worker.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void exit(int status) {
    isFinished = true;
    pipes.close();
    try {
      send(FRAME_EXIT, new byte[] {(byte) status, signals.exitMode(status)}, 0, 2);
    } catch (IOException e) {
      // The front end has already exited.
    }
  }

  private static Caller.Terminal parseTerminal(String[] terminalFields) {
    return new Caller.Terminal(
        terminalFields[0].charAt(0) == '1',
        terminalFields[0].charAt(1) == '1',
        terminalFields[0].charAt(2) == '1',
        Integer.parseInt(terminalFields[1]));
  }

  /** Receives stdin data and signals until the front end disconnects. */
  private void receiveLoop() {
    try {
      while (true) {
        int length = in.readInt();
        if (length < 0) {
          tty.size = new Tty.Size(length >> 19 & DIMENSION_MAX, length >> 7 & DIMENSION_MAX);
          signals.onSignal(length & SIGNAL_MASK);
          continue;
        }
        if (length > REQUEST_BYTES_MAX) {
          throw new EOFException("invalid request from the command-line client");
        }
        byte[] chunk = new byte[length];
        in.readFully(chunk);
        stdinChunks.add(chunk);
      }
    } catch (IOException e) {
      // The command must learn of the death before it sees the end of its input.
      if (!isFinished) {
        signals.onFrontDied();
      }
      pipes.close();
      stdinChunks.add(new byte[0]);
    }
  }

  private void send(char type) throws IOException {
    send(type, new byte[0], 0, 0);
  }

  private synchronized void send(char type, byte[] bytes, int offset, int count)
      throws IOException {
    out.writeByte(type);
    out.writeInt(count);
    out.write(bytes, offset, count);
    out.flush();
  }

  private OutputStream frameStream(char type) {
    return new OutputStream() {
      @Override
      public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
      }

      @Override
      public void write(byte[] bytes, int offset, int count) throws IOException {
        for (int position = 0; position < count; position += PAYLOAD_BYTES_MAX) {
          send(type, bytes, offset + position, Math.min(PAYLOAD_BYTES_MAX, count - position));
        }
      }
    };
  }

  private static PrintStream printStream(OutputStream stream, boolean autoFlush) {
    return new PrintStream(
        new BufferedOutputStream(stream, PAYLOAD_BYTES_MAX), autoFlush, StandardCharsets.UTF_8);
  }

  /** The front end's standard input, requested only when the tool reads from it. */
  private final class FrontStdin extends InputStream {
    private byte[] chunk = new byte[0];
    private int position;
    private boolean isAtEof;

    @Override
    public int read() throws IOException {
      byte[] singleByte = new byte[1];
      return read(singleByte, 0, 1) < 0 ? -1 : singleByte[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int count) throws IOException {
      if (position == chunk.length && !isAtEof) {
        sendControl(FRAME_READ_STDIN);
        try {
          chunk = stdinChunks.take();
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          throw new IOException("the client disconnected", e);
        }
        position = 0;
        isAtEof = chunk.length == 0;
      }
      if (isAtEof) {
        return -1;
      }
      int bytesRead = Math.min(count, chunk.length - position);
      System.arraycopy(chunk, position, bytes, offset, bytesRead);
      position += bytesRead;
      return bytesRead;
    }
  }

  /** Sends a frame without payload, ignoring a disconnected front end. */
  private void sendControl(char type) {
    try {
      send(type);
    } catch (IOException e) {
      // The receiving thread handles the disconnect.
    }
  }

  /** The front end's terminal. The front end itself checks whether it may change the settings. */
  private final class FrontTerminal implements Tty {
    private volatile Size size = new Size(0, 0);
    private volatile boolean isInForeground;

    @Override
    public Size size() {
      return size;
    }

    @Override
    public boolean isInForeground() {
      return isInForeground;
    }

    @Override
    public void enterRawMode() {
      sendControl(FRAME_RAW_MODE);
    }

    @Override
    public void restore() {
      sendControl(FRAME_RESTORE_TERMINAL);
    }

    @Override
    public void suspend() {
      sendControl(FRAME_SUSPEND);
    }
  }

  /** The signals that the front end forwards. */
  private final class FrontSignals implements Signals {
    private final LinkedBlockingQueue<Integer> outputReplies = new LinkedBlockingQueue<>();
    private volatile IntConsumer listener;
    private volatile long pid;
    private volatile FatalSignal fatalSignal;

    @Override
    public void listen(IntConsumer newListener) {
      listener = newListener;
    }

    void onSignal(int signal) {
      if (signal == OUTPUT_WRITTEN || signal == OUTPUT_LOST) {
        outputReplies.add(signal);
      } else if (listener != null) {
        listener.accept(signal);
      } else if (Signals.isTerminating(signal)) {
        dieBy(signal);
      } else if (signal == TSTP) {
        stop();
      }
    }

    @Override
    public synchronized boolean hasFrontLostOutput() {
      try {
        send(FRAME_QUERY_OUTPUT);
        return outputReplies.take() == OUTPUT_LOST;
      } catch (IOException e) {
        return true;
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return true;
      }
    }

    void onFrontDied() {
      outputReplies.add(OUTPUT_LOST);
      CompletableFuture.delayedExecutor(CLEANUP_SECONDS, TimeUnit.SECONDS)
          .execute(worker::interrupt);
      onSignal(KILL);
    }

    @Override
    public void setFatalSignal(FatalSignal signal) {
      fatalSignal = signal;
    }

    byte exitMode(int status) {
      FatalSignal signal = fatalSignal;
      if (signal == null || signal.status() != status) {
        return EXIT_NORMALLY;
      }
      return signal.isForGroup() ? EXIT_BY_GROUP_SIGNAL : EXIT_BY_SIGNAL;
    }

    @Override
    public Tty terminal() {
      return tty;
    }

    @Override
    public long pid() {
      return pid;
    }

    @Override
    public void stop() {
      sendControl(FRAME_STOP);
    }

    @Override
    public void exit(int status) {
      FrontConnection.this.exit(status);
      worker.interrupt();
    }
  }

  /** Reads the length-prefixed strings of a request. */
  private static final class RequestReader {
    private final DataInputStream data;

    RequestReader(byte[] request) {
      data = new DataInputStream(new java.io.ByteArrayInputStream(request));
    }

    String readString() throws IOException {
      return new String(readBytes(), StandardCharsets.UTF_8);
    }

    private byte[] readBytes() throws IOException {
      int length = data.readInt();
      byte[] bytes = data.readNBytes(Math.max(0, length));
      if (bytes.length != length) {
        throw new EOFException("the request was truncated");
      }
      return bytes;
    }

    List<byte[]> readByteStrings() throws IOException {
      int count = data.readInt();
      List<byte[]> strings = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        strings.add(readBytes());
      }
      return strings;
    }

    List<String> readStrings() throws IOException {
      return readByteStrings().stream()
          .map(string -> new String(string, StandardCharsets.UTF_8))
          .toList();
    }
  }
}
