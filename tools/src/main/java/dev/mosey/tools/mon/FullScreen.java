package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.JobControl;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Action;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.time.zone.ZoneRules;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jline.terminal.Attributes;
import org.jline.terminal.Attributes.ControlChar;
import org.jline.terminal.Attributes.InputFlag;
import org.jline.terminal.Attributes.LocalFlag;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import org.jline.utils.NonBlocking;
import org.jline.utils.NonBlockingReader;

/**
 * The event loop of the full-screen monitor. Background threads queue key presses, cluster updates
 * and resizes, and a single thread handles them and repaints. The terminal is restored however the
 * loop exits.
 */
final class FullScreen {
  private static final String ENTER = "\033[?1049h\033[?25l";
  private static final String LEAVE = "\033[0m\033[?25h\033[?1049l";
  private static final long REPAINT_MILLIS = 1_000;
  private static final long LOCK_MILLIS = 1_000;

  /** The minimum delay before a refresh that an event triggers, because events arrive in bursts. */
  private static final long CROWD_MILLIS = 500;

  private static final long CROWD_MOST_MILLIS = 5_000;

  /** The delay before reconnecting to the event stream. */
  private static final long AGAIN_MILLIS = 2_000;

  /** Short, so that the monitor quickly detects a hung node and fails over. */
  private static final String TIMEOUT_SECONDS = "8";

  private static final int COLUMNS = 80;
  private static final int ROWS = 24;

  private final CommandContext run;
  private final Terminal terminal;
  private final PrintStream out;
  private final Screen.Dress dress;
  private final long everyMillis;
  private final Attributes before;

  private final BlockingQueue<Runnable> events = new LinkedBlockingQueue<>();
  private final BlockingQueue<Boolean> askNow = new ArrayBlockingQueue<>(1);
  private final CountDownLatch over = new CountDownLatch(1);
  private final ReentrantLock output = new ReentrantLock();

  private volatile boolean ended;

  /** The address of the node that responded last; null before the first response. */
  private volatile String asked;

  private boolean left;
  private ClusterSnapshot cluster = ClusterSnapshot.UNKNOWN;
  private String problem;
  private ViewState view;
  private Size size;
  private Screen painted;

  private FullScreen(CommandContext run, Terminal terminal, ViewState first, double everySeconds) {
    this.run = run;
    this.terminal = terminal;
    this.out = run.out();
    this.dress = new Screen.Dress(run.caller().colours(), run.caller().utf8());
    this.everyMillis = (long) (everySeconds * 1000);
    this.before = terminal.getAttributes();
    this.view = first;
    this.size = terminal.getSize();
  }

  /**
   * Shows the cluster until the user quits, and returns 0.
   *
   * @throws Failure if the terminal does not support a full-screen view
   */
  static int show(CommandContext run, ViewState first, double everySeconds) {
    // The exec provider runs stty, so the JVM needs no native access. Native signals would use the
    // system's default handlers, with which SIGINT exits immediately and leaves the terminal in raw
    // mode.
    try (Terminal terminal =
        TerminalBuilder.builder()
            .system(true)
            .provider("exec")
            .dumb(false)
            .nativeSignals(false)
            .build()) {
      new FullScreen(run, terminal, first, everySeconds).loop();
      return 0;
    } catch (IOException | IllegalStateException unusable) {
      throw Failure.refused(
          "cannot use this terminal: " + unusable.getMessage(),
          "check that stty is installed, or run 'mon --once' to print a single snapshot");
    }
  }

  private void loop() {
    // Shutdown hooks run on SIGTERM, SIGINT and SIGHUP.
    Thread hook = new Thread(this::leave, "mon-leave");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      terminal.setAttributes(raw());
      write(ENTER);
      terminal.handle(Terminal.Signal.WINCH, signal -> events.add(this::resized));
      terminal.handle(Terminal.Signal.CONT, signal -> events.add(this::resume));
      terminal.handle(Terminal.Signal.TSTP, signal -> events.add(this::suspend));
      background("mon-keys", this::readKeys);
      background("mon-asks", this::ask);
      background("mon-hears", this::hear);
      while (!ended) {
        paint();
        Runnable event = events.poll(REPAINT_MILLIS, TimeUnit.MILLISECONDS);
        while (event != null) {
          event.run();
          event = events.poll();
        }
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    } finally {
      ended = true;
      over.countDown();
      leave();
      awaitTheEnd(hook);
    }
  }

  /**
   * Blocks if a signal is already shutting the JVM down. Returning would replace the signal's exit
   * status with 0.
   */
  private static void awaitTheEnd(Thread hook) {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException itEnds) {
      try {
        new CountDownLatch(1).await();
      } catch (InterruptedException interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /**
   * Returns the attributes for raw mode: no line buffering, no echo, and Ctrl-C and Ctrl-Z
   * delivered as keys.
   */
  private Attributes raw() {
    Attributes raw = new Attributes(before);
    for (LocalFlag flag :
        new LocalFlag[] {LocalFlag.ICANON, LocalFlag.ECHO, LocalFlag.IEXTEN, LocalFlag.ISIG}) {
      raw.setLocalFlag(flag, false);
    }
    for (InputFlag flag : new InputFlag[] {InputFlag.IXON, InputFlag.ICRNL, InputFlag.INLCR}) {
      raw.setInputFlag(flag, false);
    }
    raw.setControlChar(ControlChar.VMIN, 1);
    raw.setControlChar(ControlChar.VTIME, 0);
    return raw;
  }

  private static void background(String name, Runnable work) {
    Thread thread = new Thread(work, name);
    thread.setDaemon(true);
    thread.start();
  }

  private void resized() {
    size = terminal.getSize();
    painted = null;
  }

  /** Restores the terminal for the shell, and stops this process until it is continued. */
  private void suspend() {
    if (!JobControl.hasShell()) {
      view = view.saying("cannot suspend mon: no shell to return to");
      return;
    }
    output.lock();
    try {
      out.print(LEAVE);
      out.flush();
      terminal.setAttributes(before);
      run.caller().signals().stop();
    } finally {
      output.unlock();
    }
    resume();
  }

  private void resume() {
    terminal.setAttributes(raw());
    write(ENTER);
    resized();
  }

  private int columns() {
    return size.getColumns() > 0 ? size.getColumns() : COLUMNS;
  }

  private int rows() {
    return size.getRows() > 0 ? size.getRows() : ROWS;
  }

  private void paint() {
    Screen screen = ScreenRenderer.screen(cluster, view, problem, Instant.now(), columns(), rows());
    write(screen.paint(painted, dress));
    painted = screen;
  }

  private void write(String text) {
    output.lock();
    try {
      if (!left) {
        out.print(text);
        out.flush();
      }
    } finally {
      output.unlock();
    }
  }

  /** Restores the terminal. Later calls do nothing. */
  private void leave() {
    boolean locked = false;
    try {
      // A terminal whose output is blocked (Ctrl-S) must not prevent the program from exiting.
      locked = output.tryLock(LOCK_MILLIS, TimeUnit.MILLISECONDS);
      if (locked && !left) {
        left = true;
        out.print(LEAVE);
        out.flush();
        terminal.setAttributes(before);
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    } finally {
      if (locked) {
        output.unlock();
      }
    }
  }

  private void readKeys() {
    // JLine's own reader changes the terminal's settings, sometimes after they have been restored.
    InputStream in = run.caller().in();
    NonBlockingReader reader = NonBlocking.nonBlocking("mon-keys", in, terminal.encoding());
    // Input that is already available is read without a timeout, because the reader thread may not
    // be scheduled in time.
    KeyReader keys =
        new KeyReader(millis -> reader.read(millis > 0 && in.available() > 0 ? 0 : millis));
    try {
      String key = keys.next();
      while (key != null) {
        String pressed = key;
        events.add(() -> pressed(pressed));
        key = keys.next();
      }
    } catch (IOException gone) {
      // The terminal was closed, so the monitor exits.
    } finally {
      events.add(() -> ended = true);
    }
  }

  private void pressed(String key) {
    if (key.equals("ctrl-l")) {
      painted = null;
      return;
    }
    if (key.equals("ctrl-z")) {
      try {
        JobControl.tellGroup();
      } catch (IOException noSuchProgram) {
        suspend();
      }
      return;
    }
    MonitorKeys.Step step = MonitorKeys.press(view, key, cluster, rows());
    view = step.view();
    ended |= step.quits();
    if (step.action() != null) {
      background("mon-acts", () -> act(step.action()));
    }
  }

  private Client client() {
    return Client.of(run.caller(), run.in().text(Common.NODE), run.keys());
  }

  private void act(Action action) {
    String said;
    try (Client own = client()) {
      said = ActionRunner.carryOut(own, action);
    } catch (RuntimeException fault) {
      said = "internal error in mon: " + fault;
    }
    String line = said;
    events.add(() -> view = view.saying(line));
    askNow.offer(true);
  }

  /** Creates a client with a short timeout, to detect a hung node quickly. */
  private Client impatient(String nodes) {
    Map<String, String> environment = new HashMap<>(run.caller().environment());
    environment.putIfAbsent("MOSEY_TIMEOUT", TIMEOUT_SECONDS);
    Caller caller =
        new Caller(
            environment,
            run.caller().directory(),
            run.caller().in(),
            run.caller().out(),
            run.caller().err(),
            run.caller().terminal(),
            run.caller().signals());
    String named = nodes == null ? run.in().text(Common.NODE) : nodes;
    return Client.of(caller, named, run.keys());
  }

  private void ask() {
    ZoneRules zone = run.caller().zone();
    ResponseTimeTracker slowness = new ResponseTimeTracker();
    try (NodeFailover sources = new NodeFailover(this::impatient)) {
      while (!ended) {
        ClusterSnapshot news = null;
        String failure = null;
        long begun = System.nanoTime();
        try {
          news = sources.read().local(zone);
          asked = sources.current();
        } catch (Failure refused) {
          failure = refused.getMessage();
        } catch (RuntimeException fault) {
          failure = "internal error in mon: " + fault;
        }
        ClusterSnapshot seen = news;
        String wrong = failure;
        String change = sources.change();
        events.add(() -> told(seen, wrong, change));
        await(slowness.after(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun)));
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Waits until the next poll is due or an event requests a refresh. A slow cluster is polled less
   * often.
   */
  private void await(long tookMillis) throws InterruptedException {
    if (askNow.poll(Math.max(everyMillis, 3 * tookMillis), TimeUnit.MILLISECONDS) != null) {
      long rest = Math.clamp(4 * tookMillis, CROWD_MILLIS, CROWD_MOST_MILLIS);
      if (!over.await(rest, TimeUnit.MILLISECONDS)) {
        askNow.clear();
      }
    }
  }

  private void hear() {
    try {
      do {
        String whom = asked;
        if (whom != null) {
          try (Client own = Client.of(run.caller(), whom, run.keys())) {
            EventFeed.follow(own, event -> events.add(() -> happened(event)));
          }
        }
      } while (!over.await(
          asked == null ? AGAIN_MILLIS / 10 : AGAIN_MILLIS, TimeUnit.MILLISECONDS));
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private void happened(JsonValue event) {
    JsonValue move = EventFeed.move(event);
    if (move != null) {
      cluster = cluster.with(move, ClusterReader.MOVES_MOST);
    }
    askNow.offer(true);
  }

  private void told(ClusterSnapshot news, String failure, String change) {
    cluster = news == null ? cluster : news;
    problem = failure;
    if (change != null && view.prompt() == null) {
      view = view.saying(change);
    }
  }
}
