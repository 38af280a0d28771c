package dev.mosey.node.files.copy;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Tells the home which results are on the origin's disk.
 *
 * @param stamps the origin's stamp for each such path
 * @param problems why the others are not
 */
record Acknowledgement(Map<String, Long> stamps, List<Remark> conflicts, List<Remark> problems) {
  void write(DataOutputStream out) throws IOException {
    Wire.writeList(
        out,
        stamps.entrySet(),
        (stamp, stream) -> {
          Wire.writeText(stream, stamp.getKey());
          stream.writeLong(stamp.getValue());
        });
    Wire.writeList(out, conflicts, Remark::write);
    Wire.writeList(out, problems, Remark::write);
  }

  static Acknowledgement read(DataInputStream in) throws IOException {
    Map<String, Long> stamps = new HashMap<>();
    for (int remaining = in.readInt(); remaining > 0; remaining--) {
      stamps.put(Wire.readText(in), in.readLong());
    }
    return new Acknowledgement(
        stamps, Wire.readList(in, Remark::read), Wire.readList(in, Remark::read));
  }
}
