package dev.mosey.node.files.copy;

import dev.mosey.node.files.wire.FileNames;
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
record Acknowledgement(Map<String, Long> stamps, List<String> conflicts, List<String> problems) {
  void write(DataOutputStream out) throws IOException {
    Wire.writeList(
        out,
        stamps.entrySet(),
        (stamp, stream) -> {
          Wire.writeText(stream, stamp.getKey());
          stream.writeLong(stamp.getValue());
        });
    Wire.writeTexts(out, conflicts.stream().map(FileNames::of).toList());
    Wire.writeTexts(out, problems.stream().map(FileNames::of).toList());
  }

  static Acknowledgement read(DataInputStream in) throws IOException {
    Map<String, Long> stamps = new HashMap<>();
    for (int remaining = in.readInt(); remaining > 0; remaining--) {
      stamps.put(Wire.readText(in), in.readLong());
    }
    return new Acknowledgement(
        stamps,
        Wire.readTexts(in).stream().map(FileNames::text).toList(),
        Wire.readTexts(in).stream().map(FileNames::text).toList());
  }
}
