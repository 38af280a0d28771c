package dev.mosey.node.files.copy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.node.files.wire.FileNames;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** Encodes the values that the helpers exchange and store. */
public final class Wire {
  static final int BUFFER_BYTES = 128 << 10;

  private static final int TEXT_BYTES_MAX = 0xffff;

  interface Writer<T> {
    void write(T value, DataOutputStream out) throws IOException;
  }

  interface Reader<T> {
    T read(DataInputStream in) throws IOException;
  }

  private Wire() {}

  static DataInputStream buffered(InputStream in) {
    return new DataInputStream(new BufferedInputStream(in, BUFFER_BYTES));
  }

  static DataOutputStream buffered(OutputStream out) {
    return new DataOutputStream(new BufferedOutputStream(out, BUFFER_BYTES));
  }

  static void writeText(DataOutputStream out, String raw) throws IOException {
    int length = Math.min(raw.length(), TEXT_BYTES_MAX);
    out.writeShort(length);
    out.write(raw.getBytes(ISO_8859_1), 0, length);
  }

  static String readText(DataInputStream in) throws IOException {
    byte[] bytes = new byte[in.readUnsignedShort()];
    in.readFully(bytes);
    return new String(bytes, ISO_8859_1);
  }

  static <T> void writeList(DataOutputStream out, Collection<T> values, Writer<T> writer)
      throws IOException {
    out.writeInt(values.size());
    for (T value : values) {
      writer.write(value, out);
    }
  }

  static <T> List<T> readList(DataInputStream in, Reader<T> reader) throws IOException {
    List<T> values = new ArrayList<>();
    for (int remaining = in.readInt(); remaining > 0; remaining--) {
      values.add(reader.read(in));
    }
    return values;
  }

  static void writeTexts(DataOutputStream out, Collection<String> texts) throws IOException {
    writeList(out, texts, (text, stream) -> writeText(stream, text));
  }

  static List<String> readTexts(DataInputStream in) throws IOException {
    return readList(in, Wire::readText);
  }

  /** Tells the peer that the last step has succeeded. */
  static void writeSuccess(DataOutputStream out) throws IOException {
    out.writeBoolean(true);
  }

  /** Takes the place of {@link #writeSuccess}, which starts each of the home's messages. */
  public static void writeFailure(DataOutputStream out, CopyException failure) throws IOException {
    out.writeBoolean(false);
    writeText(out, FileNames.of(failure.reason()));
    writeText(out, FileNames.of(failure.hint()));
    out.flush();
  }

  static void requireSuccess(DataInputStream in) throws IOException {
    if (!in.readBoolean()) {
      throw new CopyException(FileNames.text(readText(in)), FileNames.text(readText(in)));
    }
  }
}
