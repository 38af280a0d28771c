package dev.mosey.node.stream;

/**
 * A no-op stand-in for a program that exited before a handover, and whose client still needs its
 * last output and exit status.
 */
record ExitedProgram(boolean hasTerminal, boolean readsItself) implements Attachment.Program {
  ExitedProgram(StreamHandoverState left) {
    this(left.terminal(), left.readsItself());
  }

  @Override
  public void signal(int number) {}

  @Override
  public void resize(int rows, int columns) {}

  @Override
  public void grant(int bytes) {}

  @Override
  public int room() {
    return 0;
  }

  @Override
  public void write(byte[] bytes) {}

  @Override
  public void end() {}

  @Override
  public void unread(int stream) {}

  @Override
  public void hangUp() {}

  @Override
  public void kill() {}
}
