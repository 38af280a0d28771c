package dev.mosey.tools;

import java.util.function.IntConsumer;

/**
 * The signals to the process in which a command was typed: this one, or the native front that
 * passes them on.
 */
public interface Signals {
  /** The terminal is gone. */
  int HUP = 1;

  /** Ctrl-C. */
  int INT = 2;

  /** Nobody reads its standard output any more. */
  int PIPE = 13;

  /** No signal, but passed on like one: nobody reads its standard error any more. */
  int ERROR_PIPE = 113;

  /** It is asked to end. */
  int TERM = 15;

  /** It goes on. */
  int CONT = 18;

  /** Ctrl-Z. */
  int TSTP = 20;

  /** The terminal has another size. */
  int WINCH = 28;

  /** Nobody sends any. */
  Signals NONE =
      new Signals() {
        @Override
        public void listen(IntConsumer listener) {
          // There is nothing to hear.
        }

        @Override
        public void stop() {
          // There is nothing to stop.
        }

        @Override
        public void end(int status) {
          // There is nothing to end.
        }

        @Override
        public Tty terminal() {
          return Tty.NONE;
        }
      };

  /** Whether a signal ends what does not know it; the others stop it, let it go on or inform it. */
  static boolean ends(int number) {
    return switch (number) {
      case CONT, WINCH, TSTP, PIPE, ERROR_PIPE -> false;
      default -> true;
    };
  }

  /** Those of this very process. */
  static Signals ofThisProcess() {
    return new JvmSignals();
  }

  /**
   * From now on they go to the listener, on a thread that must not be kept for long; where they
   * can't be taken, they do what they did.
   */
  void listen(IntConsumer listener);

  /** Stops the process, as SIGTSTP would have. */
  void stop();

  /** Ends the process at once, with this exit status; returns if it is another than this. */
  void end(int status);

  /** The terminal of the process. */
  Tty terminal();

  /** The number of the process; 0 = there is none whose standard streams are the caller's. */
  default long pid() {
    return 0;
  }

  /** Whether it is this very process, which says nothing to anybody while it is stopped. */
  default boolean isOwn() {
    return false;
  }
}
