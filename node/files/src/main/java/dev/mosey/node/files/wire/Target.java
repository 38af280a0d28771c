package dev.mosey.node.files.wire;

/**
 * Names the file of a request.
 *
 * @param handle a handle that has the file open on the home, or 0. It takes precedence.
 * @param path the absolute path on the home; empty if the file has no name any more
 * @param id the file that is expected there; another one gives {@code ESTALE}
 */
public record Target(long handle, String path, FileId id) {
  /** Appends this target to a frame and returns the frame. */
  public Frame write(Frame frame) {
    return id.write(frame.put(handle).put(path));
  }

  /** Reads a target. */
  public static Target read(Frame frame) {
    return new Target(frame.readLong(), frame.readString(), FileId.read(frame));
  }
}
