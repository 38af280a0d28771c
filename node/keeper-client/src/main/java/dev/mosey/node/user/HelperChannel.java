package dev.mosey.node.user;

import dev.mosey.node.user.HelperMessage.Opcode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A file that a {@link FileHelper} holds open. Mapping, locking and bulk transfers need a local
 * descriptor. Not thread-safe.
 */
final class HelperChannel extends FileChannel {
  /** Handles are never reused, so a restarted helper cannot mistake one file for another. */
  private static final AtomicLong LAST_HANDLE = new AtomicLong();

  private final long handle = LAST_HANDLE.incrementAndGet();
  private final FileHelper helper;
  private final Opcode writeType;
  private long currentPosition;

  HelperChannel(FileHelper helper, Path path, String permissions, Set<? extends OpenOption> options)
      throws IOException {
    this.helper = helper;
    this.writeType = options.contains(StandardOpenOption.APPEND) ? Opcode.APPEND : Opcode.WRITE;
    helper.call(HelperMessage.of(Opcode.OPEN, handle, path, permissions, options));
  }

  @Override
  public int read(ByteBuffer buffer) throws IOException {
    int count = read(buffer, currentPosition);
    currentPosition += Math.max(0, count);
    return count;
  }

  @Override
  public int read(ByteBuffer buffer, long position) throws IOException {
    int length = Math.min(buffer.remaining(), HelperMessage.DATA_BYTES_MAX);
    HelperMessage reply = helper.call(HelperMessage.of(Opcode.READ, handle, position, length));
    buffer.put(reply.data());
    return (int) reply.number(0);
  }

  @Override
  public long read(ByteBuffer[] buffers, int offset, int length) {
    throw new UnsupportedOperationException();
  }

  @Override
  public int write(ByteBuffer buffer) throws IOException {
    int count = write(buffer, currentPosition);
    currentPosition += count;
    return count;
  }

  @Override
  public int write(ByteBuffer buffer, long position) throws IOException {
    byte[] bytes = new byte[Math.min(buffer.remaining(), HelperMessage.DATA_BYTES_MAX)];
    buffer.get(buffer.position(), bytes);
    int count =
        (int) helper.call(HelperMessage.of(writeType, handle, position).withData(bytes)).number(0);
    buffer.position(buffer.position() + count);
    return count;
  }

  @Override
  public long write(ByteBuffer[] buffers, int offset, int length) {
    throw new UnsupportedOperationException();
  }

  @Override
  public long position() {
    return currentPosition;
  }

  @Override
  public FileChannel position(long newPosition) {
    currentPosition = newPosition;
    return this;
  }

  @Override
  public long size() throws IOException {
    return helper.call(HelperMessage.of(Opcode.SIZE, handle)).number(0);
  }

  @Override
  public FileChannel truncate(long size) throws IOException {
    helper.call(HelperMessage.of(Opcode.TRUNCATE, handle, size));
    return position(Math.min(currentPosition, size));
  }

  @Override
  public void force(boolean metaData) throws IOException {
    helper.call(HelperMessage.of(Opcode.SYNC, handle));
  }

  @Override
  protected void implCloseChannel() throws IOException {
    helper.call(HelperMessage.of(Opcode.CLOSE, handle));
  }

  @Override
  public long transferTo(long position, long count, WritableByteChannel target) {
    throw new UnsupportedOperationException();
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long position, long count) {
    throw new UnsupportedOperationException();
  }

  @Override
  public MappedByteBuffer map(MapMode mode, long position, long size) {
    throw new UnsupportedOperationException();
  }

  @Override
  public FileLock lock(long position, long size, boolean shared) {
    throw new UnsupportedOperationException();
  }

  @Override
  public FileLock tryLock(long position, long size, boolean shared) {
    throw new UnsupportedOperationException();
  }
}
