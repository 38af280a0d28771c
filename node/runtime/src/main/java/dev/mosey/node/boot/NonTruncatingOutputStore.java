package dev.mosey.node.boot;

import dev.mosey.node.store.output.OutputStore;
import dev.mosey.protocol.id.ProcessId;
import java.util.Collection;
import java.util.Set;

/**
 * A deliberately broken output store that keeps an attempt's output when the next attempt resumes
 * from an earlier offset. Fault-injection tests use it to verify that the resulting corruption is
 * detected.
 *
 * @param delegate the underlying store
 */
record NonTruncatingOutputStore(OutputStore delegate) implements OutputStore {
  @Override
  public WriteResult cut(ProcessId processId, int stream, long offset, int incarnation) {
    return delegate.cut(processId, stream, delegate.state(processId, stream).size(), incarnation);
  }

  @Override
  public WriteResult append(
      ProcessId processId, int incarnation, int stream, long offset, byte[] bytes) {
    return delegate.append(processId, incarnation, stream, offset, bytes);
  }

  @Override
  public void keepFullOutput(ProcessId processId) {
    delegate.keepFullOutput(processId);
  }

  @Override
  public void sync() {
    delegate.sync();
  }

  @Override
  public Chunk follow(
      ProcessId processId, int attempt, int stream, long from, int lastIncarnation, int maxBytes) {
    return delegate.follow(processId, attempt, stream, from, lastIncarnation, maxBytes);
  }

  @Override
  public StreamState state(ProcessId processId, int stream) {
    return delegate.state(processId, stream);
  }

  @Override
  public void delete(Collection<ProcessId> processIds) {
    delegate.delete(processIds);
  }

  @Override
  public Set<ProcessId> processes() {
    return delegate.processes();
  }

  @Override
  public long compact() {
    return delegate.compact();
  }

  @Override
  public long bytes() {
    return delegate.bytes();
  }

  @Override
  public long bytesMax() {
    return delegate.bytesMax();
  }

  @Override
  public void close() {
    delegate.close();
  }
}
