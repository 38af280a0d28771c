package dev.mosey.tools.server;

import dev.mosey.tools.Caller;
import dev.mosey.tools.CallerEnvironment;
import dev.mosey.tools.Main;
import dev.mosey.tools.RawArguments;
import dev.mosey.tools.Signals;
import dev.mosey.tools.Tty;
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
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;

/**
 * Serves one connection from the native front end: reads the command, runs it and sends back its
 * output. The command is interrupted if the front end disconnects. The wire format is described in
 * {@code front.c}.
 */
final class FrontConnection {
  private static final int REQUEST_MOST = 1 << 20;
  private static final int PART = 1 << 16;
  private static final int HEAD = 5;
  private static final int BY_SIGNAL = 128;
  private static final int SIZE_MOST = 0xfff;
  private static final int SIGNAL_MOST = 0x7f;

  /** Bounds the memory used for stream buffers. Further attached commands start their own JVM. */
  private static final int ATTACHED_MOST = 64;

  private static final AtomicInteger ATTACHED = new AtomicInteger();

  private final String place;
  private final DataInputStream in;
  private final DataOutputStream out;
  private final LinkedBlockingQueue<byte[]> input = new LinkedBlockingQueue<>();
  private final Heard signals = new Heard();
  private final Lent tty = new Lent();
  private final Thread worker = Thread.currentThread();
  private volatile boolean over;

  /**
   * Wraps an accepted connection.
   *
   * @param place the namespaces and root directory of this process; a front end with different ones
   *     must fall back to the launcher
   */
  FrontConnection(SocketChannel channel, String place) {
    this.place = place;
    this.in = new DataInputStream(Channels.newInputStream(channel));
    this.out =
        new DataOutputStream(
            new BufferedOutputStream(Channels.newOutputStream(channel), HEAD + PART));
  }

  /** Reads the request and runs the command to completion. */
  void run() throws IOException {
    int length = in.readInt();
    if (length < 0 || length > REQUEST_MOST) {
      throw new EOFException("invalid request from the command-line client");
    }
    Strings words = new Strings(in.readNBytes(length));
    boolean ours = words.next().equals("MOSEY2");
    String tool = words.next();
    if (!ours || !words.next().equals(place)) {
      send('f', new byte[0], 0, 0);
      return;
    }
    Path physical = Path.of(words.next());
    String[] facts = words.next().split(" ");
    Caller.Terminal terminal = terminal(facts);
    tty.size = new Tty.Size(Integer.parseInt(facts[2]), Integer.parseInt(facts[1]));
    tty.isInForeground = facts[3].equals("1");
    signals.pid = Long.parseLong(facts[4]);
    List<String> arguments = words.list();
    Map<String, String> environment = CallerEnvironment.of(words.bytes());
    if (RawArguments.areDoubtful(arguments)) {
      // The launcher's JVM can read the raw arguments and reject invalid UTF-8.
      send('f', new byte[0], 0, 0);
      return;
    }
    boolean attached = Mosrun.NAMES.contains(tool);
    if (attached && ATTACHED.incrementAndGet() > ATTACHED_MOST) {
      ATTACHED.decrementAndGet();
      send('f', new byte[0], 0, 0);
      return;
    }
    try {
      send('a', new byte[0], 0, 0);
      Thread.ofVirtual().start(this::listen);
      Path directory = CallerEnvironment.directory(signals.pid, physical, environment);
      obey(tool, arguments, environment, directory, terminal);
    } finally {
      if (attached) {
        ATTACHED.decrementAndGet();
      }
    }
  }

  private void obey(
      String tool,
      List<String> arguments,
      Map<String, String> environment,
      Path directory,
      Caller.Terminal terminal)
      throws IOException {
    Caller caller =
        new Caller(
            environment, directory, new Input(), stream('o'), stream('e'), terminal, signals);
    int status = Main.run(tool, arguments, caller);
    end(status);
    input.add(new byte[0]); // unblocks a thread that is still reading stdin
  }

  private void end(int status) throws IOException {
    over = true;
    send('x', new byte[] {(byte) status}, 0, 1);
  }

  private static Caller.Terminal terminal(String[] facts) {
    return new Caller.Terminal(
        facts[0].charAt(0) == '1',
        facts[0].charAt(1) == '1',
        facts[0].charAt(2) == '1',
        Integer.parseInt(facts[1]));
  }

  /** Receives stdin data and signals until the front end disconnects. */
  private void listen() {
    try {
      while (true) {
        int length = in.readInt();
        if (length < 0) {
          tty.size = new Tty.Size(length >> 19 & SIZE_MOST, length >> 7 & SIZE_MOST);
          signals.heard(length & SIGNAL_MOST);
          continue;
        }
        if (length > REQUEST_MOST) {
          throw new EOFException("invalid request from the command-line client");
        }
        byte[] part = new byte[length];
        in.readFully(part);
        input.add(part);
      }
    } catch (IOException gone) {
      input.add(new byte[0]);
      if (!over) {
        worker.interrupt();
      }
    }
  }

  private synchronized void send(char type, byte[] bytes, int from, int count) throws IOException {
    out.writeByte(type);
    out.writeInt(count);
    out.write(bytes, from, count);
    out.flush();
  }

  private PrintStream stream(char type) {
    OutputStream frames =
        new OutputStream() {
          @Override
          public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
          }

          @Override
          public void write(byte[] bytes, int from, int count) throws IOException {
            for (int at = 0; at < count; at += PART) {
              send(type, bytes, from + at, Math.min(PART, count - at));
            }
          }
        };
    boolean atOnce = type == 'e';
    return new PrintStream(new BufferedOutputStream(frames, PART), atOnce, StandardCharsets.UTF_8);
  }

  /** The front end's standard input, requested only when the tool reads from it. */
  private final class Input extends InputStream {
    private byte[] part = new byte[0];
    private int at;
    private boolean ended;

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int from, int count) throws IOException {
      if (at == part.length && !ended) {
        send('r', new byte[0], 0, 0);
        try {
          part = input.take();
        } catch (InterruptedException gone) {
          Thread.currentThread().interrupt();
          throw new IOException("the client disconnected", gone);
        }
        at = 0;
        ended = part.length == 0;
      }
      if (ended) {
        return -1;
      }
      int taken = Math.min(count, part.length - at);
      System.arraycopy(part, at, bytes, from, taken);
      at += taken;
      return taken;
    }
  }

  /** Sends a frame without payload, ignoring a disconnected front end. */
  private void ask(char type) {
    try {
      send(type, new byte[0], 0, 0);
    } catch (IOException gone) {
      // The receiving thread handles the disconnect.
    }
  }

  /** The front end's terminal. The front end itself checks whether it may change the settings. */
  private final class Lent implements Tty {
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
    public void lend() {
      ask('l');
    }

    @Override
    public void giveBack() {
      ask('g');
    }

    @Override
    public void suspend() {
      ask('z');
    }
  }

  /** The signals that the front end forwards. */
  private final class Heard implements Signals {
    private volatile IntConsumer listener;
    private volatile long pid;

    @Override
    public void listen(IntConsumer to) {
      listener = to;
    }

    void heard(int number) {
      if (listener != null) {
        listener.accept(number);
      } else if (Signals.ends(number)) {
        end(BY_SIGNAL + number);
      } else if (number == TSTP) {
        stop();
      }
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
      ask('s');
    }

    @Override
    public void end(int status) {
      try {
        FrontConnection.this.end(status);
      } catch (IOException gone) {
        // The front end has already exited.
      }
      worker.interrupt();
    }
  }

  /** Reads the length-prefixed strings of a request. */
  private static final class Strings {
    private final DataInputStream from;

    Strings(byte[] request) {
      from = new DataInputStream(new java.io.ByteArrayInputStream(request));
    }

    String next() throws IOException {
      return new String(string(), StandardCharsets.UTF_8);
    }

    private byte[] string() throws IOException {
      int length = from.readInt();
      byte[] bytes = from.readNBytes(Math.max(0, length));
      if (bytes.length != length) {
        throw new EOFException("the request was truncated");
      }
      return bytes;
    }

    List<byte[]> bytes() throws IOException {
      int count = from.readInt();
      List<byte[]> all = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        all.add(string());
      }
      return all;
    }

    List<String> list() throws IOException {
      return bytes().stream().map(string -> new String(string, StandardCharsets.UTF_8)).toList();
    }
  }
}
