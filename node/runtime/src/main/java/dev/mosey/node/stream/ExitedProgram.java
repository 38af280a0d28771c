package dev.mosey.node.stream;

/**
 * A no-op stand-in for a program that exited before a handover, and whose client still needs its
 * last output and exit status.
 */
record ExitedProgram(boolean hasTerminal, boolean hasDirectStdin) implements Attachment.Program {
  ExitedProgram(StreamHandoverState state) {
    this(state.terminal(), state.readsItself());
  }

  @Override
  public void signal(int number) {}

  @Override
  public void resize(int rows, int columns) {}

  @Override
  public void grantOutput(int bytes) {}

  @Override
  public int inputCapacity() {
    return 0;
  }

  @Override
  public void write(byte[] bytes) {}

  @Override
  public void closeInput() {}

  @Override
  public void closeOutput(int stream) {}

  @Override
  public void hangUp() {}

  @Override
  public void kill() {}
}
