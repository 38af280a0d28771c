package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.JobControl;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Action;
import dev.mosey.tools.mon.ViewState.Page;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.time.zone.ZoneRules;
import java.util.HashMap;
import java.util.List;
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
import org.jline.utils.Signals;

/**
 * The event loop of the full-screen monitor. Background threads queue key presses, cluster updates
 * and resizes, and a single thread handles them and repaints. The terminal is restored however the
 * loop exits.
 */
final class FullScreen {
  private static final String ENTER_FULL_SCREEN = "\033[?1049h\033[?25l";
  private static final String LEAVE_FULL_SCREEN = "\033[0m\033[?25h\033[?1049l";
  private static final long REPAINT_MILLIS = 1_000;
  private static final long LOCK_TIMEOUT_MILLIS = 1_000;

  /** The minimum delay before a refresh that an event triggers, because events arrive in bursts. */
  private static final long DEBOUNCE_MIN_MILLIS = 500;

  private static final long DEBOUNCE_MAX_MILLIS = 5_000;

  /** The delay before reconnecting to the event stream. */
  private static final long RECONNECT_MILLIS = 2_000;

  /** Short, so that the monitor quickly detects a hung node and fails over. */
  private static final String TIMEOUT_SECONDS = "8";

  private static final int DEFAULT_COLUMNS = 80;
  private static final int DEFAULT_ROWS = 24;

  private final CommandContext context;
  private final Terminal terminal;
  private final PrintStream out;
  private final Screen.Capabilities capabilities;
  private final long intervalMillis;
  private final Attributes originalAttributes;

  private final BlockingQueue<Runnable> events = new LinkedBlockingQueue<>();
  private final BlockingQueue<Boolean> refreshRequests = new ArrayBlockingQueue<>(1);
  private final CountDownLatch stopLatch = new CountDownLatch(1);
  private final ReentrantLock outputLock = new ReentrantLock();

  private volatile boolean isStopped;

  /** The address of the node that responded last; null before the first response. */
  private volatile String currentEndpoint;

  private boolean isTerminalRestored;
  private ClusterSnapshot cluster = ClusterSnapshot.UNKNOWN;
  private String pollError;
  private ViewState view;
  private Size size;
  private Screen lastScreen;
  private boolean isFetchingLog;

  private FullScreen(
      CommandContext context, Terminal terminal, ViewState initialView, double intervalSeconds) {
    this.context = context;
    this.terminal = terminal;
    this.out = context.out();
    this.capabilities =
        new Screen.Capabilities(context.caller().usesColour(), context.caller().supportsUtf8());
    this.intervalMillis = (long) (intervalSeconds * 1000);
    this.originalAttributes = terminal.getAttributes();
    this.view = initialView;
    this.size = terminal.getSize();
  }

  /**
   * Shows the cluster until the user quits, and returns 0.
   *
   * @throws Failure if the terminal does not support a full-screen view
   */
  static int show(CommandContext context, ViewState initialView, double intervalSeconds) {
    // The exec provider runs stty, so the JVM needs no native access. Native signals would use the
    // system's default handlers, with which SIGINT exits immediately and leaves the terminal in raw
    // mode. The probe for grapheme clusters would leave a second reader that consumes key presses.
    try (Terminal terminal =
        TerminalBuilder.builder()
            .system(true)
            .provider("exec")
            .dumb(false)
            .nativeSignals(false)
            .graphemeCluster(false)
            .build()) {
      new FullScreen(context, terminal, initialView, intervalSeconds).loop();
      return 0;
    } catch (IOException | IllegalStateException e) {
      throw Failure.refused(
          "cannot use this terminal: " + e.getMessage(),
          "check that stty is installed, or run 'mon --once' to print a single snapshot");
    }
  }

  private void loop() {
    // Shutdown hooks run on SIGTERM, SIGINT and SIGHUP.
    Thread hook = new Thread(this::restoreTerminal, "mon-leave");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      terminal.setAttributes(rawAttributes());
      write(ENTER_FULL_SCREEN);
      // Terminal.handle does nothing on a terminal without native signals.
      Signals.register("WINCH", () -> events.add(this::onResize));
      Signals.register("CONT", () -> events.add(this::resume));
      Signals.register("TSTP", () -> events.add(this::suspend));
      startDaemonThread("mon-keys", this::readKeys);
      startDaemonThread("mon-asks", this::pollCluster);
      startDaemonThread("mon-hears", this::followEvents);
      while (!isStopped) {
        paint();
        Runnable event = events.poll(REPAINT_MILLIS, TimeUnit.MILLISECONDS);
        while (event != null) {
          event.run();
          event = events.poll();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      isStopped = true;
      stopLatch.countDown();
      restoreTerminal();
      removeHookOrAwaitShutdown(hook);
    }
  }

  /**
   * Blocks if a signal is already shutting the JVM down. Returning would replace the signal's exit
   * status with 0.
   */
  private static void removeHookOrAwaitShutdown(Thread hook) {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException shutdownInProgress) {
      try {
        new CountDownLatch(1).await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /**
   * Returns the attributes for raw mode: no line buffering, no echo, and Ctrl-C and Ctrl-Z
   * delivered as keys.
   */
  private Attributes rawAttributes() {
    Attributes attributes = new Attributes(originalAttributes);
    for (LocalFlag flag :
        new LocalFlag[] {LocalFlag.ICANON, LocalFlag.ECHO, LocalFlag.IEXTEN, LocalFlag.ISIG}) {
      attributes.setLocalFlag(flag, false);
    }
    for (InputFlag flag : new InputFlag[] {InputFlag.IXON, InputFlag.ICRNL, InputFlag.INLCR}) {
      attributes.setInputFlag(flag, false);
    }
    attributes.setControlChar(ControlChar.VMIN, 1);
    attributes.setControlChar(ControlChar.VTIME, 0);
    return attributes;
  }

  private static void startDaemonThread(String name, Runnable work) {
    Thread thread = new Thread(work, name);
    thread.setDaemon(true);
    thread.start();
  }

  private void onResize() {
    size = terminal.getSize();
    lastScreen = null;
  }

  /** Restores the terminal for the shell, and stops this process until it is continued. */
  private void suspend() {
    if (!JobControl.hasShell()) {
      view = view.withMessage("cannot suspend mon: no shell to return to");
      return;
    }
    outputLock.lock();
    try {
      out.print(LEAVE_FULL_SCREEN);
      out.flush();
      terminal.setAttributes(originalAttributes);
      context.caller().signals().stop();
    } finally {
      outputLock.unlock();
    }
    resume();
  }

  private void resume() {
    terminal.setAttributes(rawAttributes());
    write(ENTER_FULL_SCREEN);
    onResize();
  }

  private int columns() {
    return size.getColumns() > 0 ? size.getColumns() : DEFAULT_COLUMNS;
  }

  private int rows() {
    return size.getRows() > 0 ? size.getRows() : DEFAULT_ROWS;
  }

  private void paint() {
    Screen screen =
        ScreenRenderer.render(cluster, view, pollError, Instant.now(), columns(), rows());
    write(screen.paint(lastScreen, capabilities));
    lastScreen = screen;
  }

  private void write(String text) {
    outputLock.lock();
    try {
      if (!isTerminalRestored) {
        out.print(text);
        out.flush();
      }
    } finally {
      outputLock.unlock();
    }
  }

  /** Restores the terminal. Later calls do nothing. */
  private void restoreTerminal() {
    boolean isLocked = false;
    try {
      // A terminal whose output is blocked (Ctrl-S) must not prevent the program from exiting.
      isLocked = outputLock.tryLock(LOCK_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
      if (isLocked && !isTerminalRestored) {
        isTerminalRestored = true;
        out.print(LEAVE_FULL_SCREEN);
        out.flush();
        terminal.setAttributes(originalAttributes);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (isLocked) {
        outputLock.unlock();
      }
    }
  }

  private void readKeys() {
    // JLine's own reader changes the terminal's settings, sometimes after they have been restored.
    InputStream in = context.caller().in();
    NonBlockingReader reader = NonBlocking.nonBlocking("mon-keys", in, terminal.encoding());
    // Input that is already available is read without a timeout, because the reader thread may not
    // be scheduled in time.
    KeyReader keys =
        new KeyReader(millis -> reader.read(millis > 0 && in.available() > 0 ? 0 : millis));
    try {
      String key = keys.next();
      while (key != null) {
        String pressedKey = key;
        events.add(() -> onKey(pressedKey));
        key = keys.next();
      }
    } catch (IOException e) {
      // The terminal was closed, so the monitor exits.
    } finally {
      events.add(() -> isStopped = true);
    }
  }

  private void onKey(String key) {
    if (key.equals("ctrl-l")) {
      lastScreen = null;
      return;
    }
    if (key.equals("ctrl-z")) {
      try {
        JobControl.suspendGroup();
      } catch (IOException noSuchProgram) {
        suspend();
      }
      return;
    }
    MonitorKeys.KeyResult result = MonitorKeys.press(view, key, cluster, rows());
    Page previousPage = view.currentFrame().page();
    view = result.view();
    if (view.currentFrame().page() != previousPage) {
      refreshLog();
    }
    isStopped |= result.shouldQuit();
    if (result.action() != null) {
      startDaemonThread("mon-acts", () -> executeAction(result.action()));
    }
  }

  /** Fetches the output for an open log page in the background, one request at a time. */
  private void refreshLog() {
    ViewState.Frame frame = view.currentFrame();
    // Text that the user has scrolled back to must not move.
    if (!frame.page().isLog() || frame.index() != ViewState.Frame.FOLLOW || isFetchingLog) {
      return;
    }
    isFetchingLog = true;
    int width = columns();
    String stream = frame.page() == Page.STDOUT ? "stdout" : "stderr";
    startDaemonThread(
        "mon-log",
        () -> {
          try (Client client = newPollingClient(currentEndpoint)) {
            List<String> lines = LogTail.fetch(client, frame.subject(), stream, width);
            events.add(() -> view = view.withLog(frame, lines));
          } finally {
            events.add(() -> isFetchingLog = false);
          }
        });
  }

  private Client newClient() {
    return Client.of(context.caller(), context.arguments().text(Common.NODE), context.keys());
  }

  private void executeAction(Action action) {
    String result;
    try (Client client = newClient()) {
      result = ActionRunner.execute(client, action);
    } catch (RuntimeException e) {
      result = "internal error in mon: " + e;
    }
    String line = result;
    events.add(() -> view = view.withMessage(line));
    refreshRequests.offer(true);
  }

  /** Creates a client with a short timeout, to detect a hung node quickly. */
  private Client newPollingClient(String nodes) {
    Map<String, String> environment = new HashMap<>(context.caller().environment());
    environment.putIfAbsent("MOSEY_TIMEOUT", TIMEOUT_SECONDS);
    Caller caller =
        new Caller(
            environment,
            context.caller().directory(),
            context.caller().in(),
            context.caller().out(),
            context.caller().err(),
            context.caller().terminal(),
            context.caller().signals());
    String endpoints = nodes == null ? context.arguments().text(Common.NODE) : nodes;
    return Client.of(caller, endpoints, context.keys());
  }

  private void pollCluster() {
    ZoneRules zone = context.caller().zone();
    ResponseTimeTracker responseTimes = new ResponseTimeTracker();
    try (NodeFailover failover = new NodeFailover(this::newPollingClient)) {
      while (!isStopped) {
        ClusterSnapshot snapshot = null;
        String failure = null;
        long startNanos = System.nanoTime();
        try {
          snapshot = failover.read().withLocalTimes(zone);
          currentEndpoint = failover.currentEndpoint();
        } catch (Failure e) {
          failure = e.getMessage();
        } catch (RuntimeException e) {
          failure = "internal error in mon: " + e;
        }
        ClusterSnapshot newSnapshot = snapshot;
        String errorMessage = failure;
        String failoverMessage = failover.takeFailoverMessage();
        events.add(() -> onPollResult(newSnapshot, errorMessage, failoverMessage));
        awaitNextPoll(
            responseTimes.recordSample(
                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos)));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Waits until the next poll is due or an event requests a refresh. A slow cluster is polled less
   * often.
   */
  private void awaitNextPoll(long responseMillis) throws InterruptedException {
    if (refreshRequests.poll(Math.max(intervalMillis, 3 * responseMillis), TimeUnit.MILLISECONDS)
        != null) {
      long debounceMillis =
          Math.clamp(4 * responseMillis, DEBOUNCE_MIN_MILLIS, DEBOUNCE_MAX_MILLIS);
      if (!stopLatch.await(debounceMillis, TimeUnit.MILLISECONDS)) {
        refreshRequests.clear();
      }
    }
  }

  private void followEvents() {
    try {
      do {
        String endpoint = currentEndpoint;
        if (endpoint != null) {
          try (Client client = Client.of(context.caller(), endpoint, context.keys())) {
            EventFeed.follow(client, event -> events.add(() -> onClusterEvent(event)));
          }
        }
      } while (!stopLatch.await(
          currentEndpoint == null ? RECONNECT_MILLIS / 10 : RECONNECT_MILLIS,
          TimeUnit.MILLISECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void onClusterEvent(JsonValue event) {
    JsonValue migration = EventFeed.toMigration(event);
    if (migration != null) {
      cluster = cluster.withMigration(migration, ClusterReader.MIGRATIONS_MAX);
    }
    refreshRequests.offer(true);
  }

  private void onPollResult(ClusterSnapshot snapshot, String failure, String failoverMessage) {
    cluster = snapshot == null ? cluster : snapshot;
    pollError = failure;
    refreshLog();
    if (failoverMessage != null && view.prompt() == null) {
      view = view.withMessage(failoverMessage);
    }
  }
}
