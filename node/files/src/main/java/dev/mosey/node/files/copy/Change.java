package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;

/**
 * A path that the sender has changed, or may have.
 *
 * @param base the agreed version, with the receiver's stamp
 * @param incoming the sender's version, with the sender's stamp
 */
record Change(Entry base, Entry incoming) {
  String path() {
    return incoming.path();
  }

  void write(DataOutputStream out) throws IOException {
    base.write(out);
    incoming.write(out);
  }

  static Change read(DataInputStream in) throws IOException {
    return new Change(Entry.read(in), Entry.read(in));
  }
}
