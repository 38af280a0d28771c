package dev.mosey.tools.caller;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.Year;
import java.time.ZoneOffset;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;
import java.time.zone.ZoneRulesProvider;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Interprets {@code TZ} as {@code date} and other native programs do: as a zoneinfo file, then as
 * POSIX rules, and otherwise as UTC.
 */
final class TimeZones {
  private static final String LOCALTIME_FILE = "/etc/localtime";
  private static final String ZONEINFO_DIRECTORY = "/usr/share/zoneinfo";
  private static final int FIRST_YEAR = 1970;
  private static final int LAST_YEAR = 2200;

  private static final byte[] TZIF_MAGIC = {'T', 'Z', 'i', 'f'};
  private static final int RESERVED_BYTES = 15;
  private static final int V1_TIME_BYTES = 4;
  private static final int TYPE_BYTES = 6;

  private TimeZones() {}

  /** Returns the time zone rules that the environment selects. */
  static ZoneRules of(Map<String, String> environment) {
    String tzValue = environment.getOrDefault("TZ", LOCALTIME_FILE);
    String name = tzValue.startsWith(":") ? tzValue.substring(1) : tzValue;
    try {
      Path directory = Path.of(environment.getOrDefault("TZDIR", ZONEINFO_DIRECTORY));
      return name.isEmpty() ? ZoneOffset.UTC.getRules() : ofFile(directory.resolve(name));
    } catch (IOException | RuntimeException e) {
      return ofName(name);
    }
  }

  /**
   * Tries the JDK's zone database, for machines without zoneinfo files, and then the POSIX format.
   */
  private static ZoneRules ofName(String name) {
    if (ZoneRulesProvider.getAvailableZoneIds().contains(name)) {
      return ZoneRulesProvider.getRules(name, false);
    }
    PosixZone zone = PosixZone.parse(name);
    return buildRules(zone.standard(), offsetChanges(zone));
  }

  private static NavigableMap<Long, ZoneOffset> offsetChanges(PosixZone zone) {
    NavigableMap<Long, ZoneOffset> changes = new TreeMap<>();
    for (int year = FIRST_YEAR; year <= LAST_YEAR; year++) {
      changes.putAll(zone.transitions(Year.of(year)));
    }
    return changes;
  }

  /**
   * Builds zone rules from an explicit list of transitions.
   *
   * @param initialOffset the offset before the first transition
   * @param changes maps the epoch second of each transition to the new offset
   */
  private static ZoneRules buildRules(
      ZoneOffset initialOffset, NavigableMap<Long, ZoneOffset> changes) {
    List<ZoneOffsetTransition> transitions = new ArrayList<>();
    ZoneOffset oldOffset = initialOffset;
    for (Map.Entry<Long, ZoneOffset> change : changes.entrySet()) {
      ZoneOffset newOffset = change.getValue();
      if (!newOffset.equals(oldOffset)) {
        LocalDateTime localTime = LocalDateTime.ofEpochSecond(change.getKey(), 0, oldOffset);
        transitions.add(ZoneOffsetTransition.of(localTime, oldOffset, newOffset));
      }
      oldOffset = newOffset;
    }
    return ZoneRules.of(initialOffset, initialOffset, List.of(), transitions, List.of());
  }

  /** Reads a TZif file (RFC 9636). The 64-bit data block, if present, replaces the 32-bit block. */
  private static ZoneRules ofFile(Path file) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(file));
    NavigableMap<Long, ZoneOffset> changes = new TreeMap<>();
    boolean has64BitBlock = in.get(TZIF_MAGIC.length) != 0;
    ZoneOffset initialOffset = readDataBlock(in, V1_TIME_BYTES, changes);
    if (has64BitBlock) {
      changes.clear();
      initialOffset = readDataBlock(in, Long.BYTES, changes);
      String footer = StandardCharsets.US_ASCII.decode(in).toString().strip();
      if (!footer.isEmpty()) {
        long lastTransition = changes.isEmpty() ? Long.MIN_VALUE : changes.lastKey();
        changes.putAll(offsetChanges(PosixZone.parse(footer)).tailMap(lastTransition, false));
      }
    }
    return buildRules(initialOffset, changes);
  }

  private static ZoneOffset readDataBlock(
      ByteBuffer in, int timeBytes, Map<Long, ZoneOffset> changes) throws IOException {
    byte[] magic = new byte[TZIF_MAGIC.length];
    in.get(magic).position(in.position() + 1 + RESERVED_BYTES);
    if (!Arrays.equals(magic, TZIF_MAGIC)) {
      throw new IOException("not a time zone file");
    }
    int indicatorCount = in.getInt() + in.getInt();
    int leapCount = in.getInt();
    long[] times = new long[in.getInt()];
    int[] offsets = new int[in.getInt()];
    int charCount = in.getInt();
    for (int i = 0; i < times.length; i++) {
      times[i] = timeBytes == V1_TIME_BYTES ? in.getInt() : in.getLong();
    }
    byte[] types = new byte[times.length];
    in.get(types);
    for (int i = 0; i < offsets.length; i++) {
      offsets[i] = in.getInt();
      in.position(in.position() + TYPE_BYTES - Integer.BYTES);
    }
    in.position(
        in.position() + charCount + leapCount * (timeBytes + Integer.BYTES) + indicatorCount);
    for (int i = 0; i < times.length; i++) {
      changes.put(times[i], ZoneOffset.ofTotalSeconds(offsets[types[i]]));
    }
    return ZoneOffset.ofTotalSeconds(offsets[0]);
  }
}
