package dev.mosey.tools.caller;

import java.util.function.IntConsumer;

/**
 * Gives access to the signals of the calling process, which is either this JVM or the native front
 * end that forwards them.
 */
public interface Signals {
  /** The terminal hung up. */
  int HUP = 1;

  /** Ctrl-C. */
  int INT = 2;

  /** Ctrl-Backslash. */
  int QUIT = 3;

  /** The native front end has died. The listener has a few seconds to clean up. */
  int KILL = 9;

  /** The reader of standard output closed the pipe. */
  int PIPE = 13;

  /** A pseudo signal: the reader of standard error closed the pipe. */
  int STDERR_CLOSED = 113;

  /** A request to terminate. */
  int TERM = 15;

  /** The process was resumed. */
  int CONT = 18;

  /** Ctrl-Z. */
  int TSTP = 20;

  /** The terminal was resized. */
  int WINCH = 28;

  /** An implementation for callers without a process, which never delivers a signal. */
  Signals NONE =
      new Signals() {
        @Override
        public void listen(IntConsumer listener) {
          // No signals are delivered.
        }

        @Override
        public void stop() {
          // There is no process to stop.
        }

        @Override
        public void exit(int status) {
          // There is no process to terminate.
        }

        @Override
        public Tty terminal() {
          return Tty.NONE;
        }
      };

  /** True for termination signals; false for job control, resize and closed-pipe signals. */
  static boolean isTerminating(int signal) {
    return switch (signal) {
      case CONT, WINCH, TSTP, PIPE, STDERR_CLOSED -> false;
      default -> true;
    };
  }

  /** Returns the signals of this JVM. */
  static Signals ofThisProcess() {
    return new JvmSignals();
  }

  /**
   * Starts delivering signals to the listener, which must return quickly. Signals that cannot be
   * intercepted keep their previous action.
   */
  void listen(IntConsumer listener);

  /** Stops the process, as SIGTSTP would have. */
  void stop();

  /** Makes the calling process exit immediately. Returns only if that process is not this JVM. */
  void exit(int status);

  /** Makes the calling process die by the signal if it later exits with that signal's status. */
  default void setFatalSignal(FatalSignal signal) {}

  /** Like {@link #exit}, but the calling process dies by a signal. */
  default void dieBy(int signal) {
    FatalSignal fatalSignal = FatalSignal.of(signal);
    setFatalSignal(fatalSignal);
    exit(fatalSignal.status());
  }

  /** Waits until a native front end has written the flushed output. True if it has lost any. */
  default boolean hasFrontLostOutput() {
    return false;
  }

  /** Returns the terminal of the calling process. */
  Tty terminal();

  /** Returns the caller's PID, or 0 if the caller's streams are not those of a process. */
  default long pid() {
    return 0;
  }

  /** True if the calling process is this JVM, which cannot send anything while it is stopped. */
  default boolean isCurrentProcess() {
    return false;
  }
}
