package dev.mosey.node.store.journal;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * A serializer that streams values instead of buffering them. The serialized records of hundreds of
 * thousands of jobs can exceed a node's free memory.
 */
public interface StreamedSerializer {
  /** Writes the same bytes as {@code toBinary}. Does not close the stream. */
  void write(Object value, OutputStream out) throws IOException;

  /** Reads a value that was written with this manifest. */
  Object read(InputStream in, String manifest) throws IOException;
}
