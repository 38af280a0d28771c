package dev.mosey.node.files.tree;

import dev.mosey.linux.Libc;

/** An open file descriptor of the server. */
public record Descriptor(int number) implements AutoCloseable {
  @Override
  public void close() {
    Libc.CLOSE.tryCall(number);
  }
}
