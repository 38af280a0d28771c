package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.LockKind;
import dev.mosey.policy.files.ByteRanges;

/** A task's request to take, test or release a lock. The last byte is inclusive. */
record LockRequest(
    FuseRequest request,
    Handle handle,
    LockKind kind,
    long owner,
    int type,
    long first,
    long last) {
  long length() {
    return lengthOf(first, last);
  }

  /** Returns whether this is a {@code fcntl} request of the type for exactly that range. */
  boolean is(int expectedType, ByteRanges.Range range) {
    return request.opcode != FuseRequest.GETLK
        && kind == LockKind.RANGE
        && type == expectedType
        && first == range.first()
        && last == range.last();
  }

  /** Returns a range's length as {@code fcntl} takes it: 0 reaches to the end of the file. */
  static long lengthOf(long first, long last) {
    return last == Long.MAX_VALUE ? 0 : last - first + 1;
  }
}
