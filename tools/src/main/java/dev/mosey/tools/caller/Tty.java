package dev.mosey.tools.caller;

/**
 * The terminal of the calling process. In raw mode, every key, including Ctrl-C, is forwarded to
 * the remote program, whose own terminal interprets it.
 */
public interface Tty {
  /** An implementation for callers without a terminal. */
  Tty NONE =
      new Tty() {
        @Override
        public Size size() {
          return new Size(0, 0);
        }

        @Override
        public boolean isInForeground() {
          return false;
        }

        @Override
        public void enterRawMode() {
          // There is no terminal to configure.
        }

        @Override
        public void restore() {
          // There are no settings to restore.
        }

        @Override
        public void suspend() {
          // There is no shell that could resume the job.
        }
      };

  /** The terminal dimensions, which are 0 if unknown. */
  record Size(int rows, int columns) {
    /** Encodes the size for a stream frame, with the columns in the low 16 bits. */
    public long encode() {
      return (long) rows << 16 | columns;
    }
  }

  /** Returns the current size. */
  Size size();

  /** True if the process may use the terminal. A background process would be stopped if it did. */
  boolean isInForeground();

  /** Switches to raw mode until {@link #restore} is called. Does nothing in the background. */
  void enterRawMode();

  /** Restores the settings that were in effect before raw mode. */
  void restore();

  /**
   * Restores the terminal and suspends the caller's shell job, as Ctrl-Z does. Without a
   * job-control shell, resumes immediately. The signal listener receives {@link Signals#CONT} on
   * resumption.
   */
  void suspend();
}
