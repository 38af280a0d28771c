package dev.mosey.node.host.code;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/**
 * The parts of an x86-64 ELF file that {@link CodeScanner} needs.
 *
 * @param code the executable sections, or the executable segments of a file without sections
 * @param strings the names of the dynamic symbols, libraries and versions
 * @param soname the library's own name, or "" if it has none
 */
record ElfFile(List<Range> code, Range strings, String soname) {
  private static final int MAGIC = 0x464c457f;
  private static final int CLASS_64 = 2;
  private static final int MACHINE_X86_64 = 62;
  private static final int HEADER_BYTES = 64;
  private static final int SEGMENT_BYTES = 56;
  private static final int SECTION_BYTES = 64;
  private static final int DYNAMIC_ENTRY_BYTES = 16;
  private static final int PT_LOAD = 1;
  private static final int PT_DYNAMIC = 2;
  private static final int PF_X = 1;
  private static final int SHT_NOBITS = 8;
  private static final int SHF_EXECINSTR = 4;
  private static final int DT_STRTAB = 5;
  private static final int DT_STRSZ = 10;
  private static final int DT_SONAME = 14;
  private static final int TABLE_BYTES_MAX = 1 << 20;
  private static final long CODE_BYTES_MAX = 2L << 30;
  private static final int SONAME_LENGTH_MAX = 255;

  /** Reads a file at any position, like {@code FileChannel.read}. */
  interface Reader {
    int read(ByteBuffer buffer, long position) throws IOException;

    /** Returns exactly these bytes. */
    default ByteBuffer readFully(long position, long size) throws IOException {
      if (position < 0 || size < 0 || size > TABLE_BYTES_MAX) {
        throw new InvalidException();
      }
      ByteBuffer buffer = ByteBuffer.allocate((int) size).order(ByteOrder.LITTLE_ENDIAN);
      while (buffer.hasRemaining()) {
        if (read(buffer, position + buffer.position()) < 0) {
          throw new InvalidException();
        }
      }
      return buffer;
    }
  }

  /** The file is damaged, too large, or in another format. */
  static final class InvalidException extends IOException {
    private static final long serialVersionUID = 1;
  }

  record Range(long offset, long size) {}

  private record Segment(int type, boolean isExecutable, long address, Range range) {}

  static ElfFile read(Reader file, long fileBytes) throws IOException {
    ByteBuffer header = file.readFully(0, HEADER_BYTES);
    if (header.getInt(0) != MAGIC
        || header.get(4) != CLASS_64
        || header.getShort(18) != MACHINE_X86_64) {
      throw new InvalidException();
    }
    List<Segment> segments = readSegments(file, header);
    List<Range> code = readCodeSections(file, header);
    if (code.isEmpty()) {
      code =
          segments.stream()
              .filter(segment -> segment.type() == PT_LOAD && segment.isExecutable())
              .map(Segment::range)
              .toList();
    }
    // Overlapping sections could make the scan take much longer than the file's size suggests.
    if (code.stream().anyMatch(range -> range.size() < 0 || range.size() > fileBytes)
        || code.stream().mapToLong(Range::size).sum() > Math.min(fileBytes, CODE_BYTES_MAX)) {
      throw new InvalidException();
    }
    for (Segment segment : segments) {
      if (segment.type() == PT_DYNAMIC) {
        return withDynamicStrings(file, code, segment.range(), segments);
      }
    }
    return new ElfFile(code, new Range(0, 0), "");
  }

  private static List<Segment> readSegments(Reader file, ByteBuffer header) throws IOException {
    ByteBuffer table =
        file.readFully(header.getLong(32), (long) header.getChar(56) * SEGMENT_BYTES);
    List<Segment> segments = new ArrayList<>();
    for (int at = 0; at < table.capacity(); at += SEGMENT_BYTES) {
      segments.add(
          new Segment(
              table.getInt(at),
              (table.getInt(at + 4) & PF_X) != 0,
              table.getLong(at + 16),
              new Range(table.getLong(at + 8), table.getLong(at + 32))));
    }
    return segments;
  }

  /** Sections are preferred, because an executable segment may also contain constants. */
  private static List<Range> readCodeSections(Reader file, ByteBuffer header) throws IOException {
    ByteBuffer table =
        file.readFully(header.getLong(40), (long) header.getChar(60) * SECTION_BYTES);
    List<Range> code = new ArrayList<>();
    for (int at = 0; at < table.capacity(); at += SECTION_BYTES) {
      if (table.getInt(at + 4) != SHT_NOBITS && (table.getLong(at + 8) & SHF_EXECINSTR) != 0) {
        code.add(new Range(table.getLong(at + 24), table.getLong(at + 32)));
      }
    }
    return code;
  }

  private static ElfFile withDynamicStrings(
      Reader file, List<Range> code, Range dynamic, List<Segment> segments) throws IOException {
    ByteBuffer entries = file.readFully(dynamic.offset(), dynamic.size());
    long address = findEntry(entries, DT_STRTAB);
    for (Segment segment : segments) {
      long distance = address - segment.address();
      if (segment.type() == PT_LOAD && distance >= 0 && distance < segment.range().size()) {
        Range strings =
            new Range(segment.range().offset() + distance, findEntry(entries, DT_STRSZ));
        if (strings.size() < 0 || strings.size() > CODE_BYTES_MAX) {
          throw new InvalidException();
        }
        return new ElfFile(code, strings, nameAt(file, strings, findEntry(entries, DT_SONAME)));
      }
    }
    throw new InvalidException();
  }

  /** Returns -1 if the tag is absent. */
  private static long findEntry(ByteBuffer entries, int tag) {
    for (int at = 0; at + DYNAMIC_ENTRY_BYTES <= entries.capacity(); at += DYNAMIC_ENTRY_BYTES) {
      if (entries.getLong(at) == tag) {
        return entries.getLong(at + 8);
      }
    }
    return -1;
  }

  private static String nameAt(Reader file, Range strings, long offset) throws IOException {
    if (offset < 0 || offset >= strings.size()) {
      return "";
    }
    long size = Math.min(SONAME_LENGTH_MAX, strings.size() - offset);
    String text = new String(file.readFully(strings.offset() + offset, size).array(), ISO_8859_1);
    String name = text.substring(0, Math.max(0, text.indexOf(0)));
    return name.matches("\\p{Graph}*") ? name : "";
  }
}
