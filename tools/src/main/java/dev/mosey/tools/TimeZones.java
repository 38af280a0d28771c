package dev.mosey.tools;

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
  private static final String LOCAL = "/etc/localtime";
  private static final String FOLDER = "/usr/share/zoneinfo";
  private static final int FIRST_YEAR = 1970;
  private static final int LAST_YEAR = 2200;

  private static final byte[] MARK = {'T', 'Z', 'i', 'f'};
  private static final int RESERVED = 15;
  private static final int OLD_BYTES = 4;
  private static final int TYPE_BYTES = 6;

  private TimeZones() {}

  /** Returns the time zone rules that the environment selects. */
  static ZoneRules of(Map<String, String> environment) {
    String set = environment.getOrDefault("TZ", LOCAL);
    String name = set.startsWith(":") ? set.substring(1) : set;
    try {
      Path folder = Path.of(environment.getOrDefault("TZDIR", FOLDER));
      return name.isEmpty() ? ZoneOffset.UTC.getRules() : ofFile(folder.resolve(name));
    } catch (IOException | RuntimeException noSuchFile) {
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
    return rules(zone.standard(), changes(zone));
  }

  private static NavigableMap<Long, ZoneOffset> changes(PosixZone zone) {
    NavigableMap<Long, ZoneOffset> changes = new TreeMap<>();
    for (int year = FIRST_YEAR; year <= LAST_YEAR; year++) {
      changes.putAll(zone.changes(Year.of(year)));
    }
    return changes;
  }

  /**
   * Builds zone rules from an explicit list of transitions.
   *
   * @param first the offset before the first transition
   * @param changes maps the epoch second of each transition to the new offset
   */
  private static ZoneRules rules(ZoneOffset first, NavigableMap<Long, ZoneOffset> changes) {
    List<ZoneOffsetTransition> transitions = new ArrayList<>();
    ZoneOffset before = first;
    for (Map.Entry<Long, ZoneOffset> change : changes.entrySet()) {
      ZoneOffset after = change.getValue();
      if (!after.equals(before)) {
        LocalDateTime at = LocalDateTime.ofEpochSecond(change.getKey(), 0, before);
        transitions.add(ZoneOffsetTransition.of(at, before, after));
      }
      before = after;
    }
    return ZoneRules.of(first, first, List.of(), transitions, List.of());
  }

  /** Reads a TZif file (RFC 9636). The 64-bit data block, if present, replaces the 32-bit block. */
  private static ZoneRules ofFile(Path file) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(file));
    NavigableMap<Long, ZoneOffset> changes = new TreeMap<>();
    boolean hasSecond = in.get(MARK.length) != 0;
    ZoneOffset first = part(in, OLD_BYTES, changes);
    if (hasSecond) {
      changes.clear();
      first = part(in, Long.BYTES, changes);
      String last = StandardCharsets.US_ASCII.decode(in).toString().strip();
      if (!last.isEmpty()) {
        long known = changes.isEmpty() ? Long.MIN_VALUE : changes.lastKey();
        changes.putAll(changes(PosixZone.parse(last)).tailMap(known, false));
      }
    }
    return rules(first, changes);
  }

  private static ZoneOffset part(ByteBuffer in, int timeBytes, Map<Long, ZoneOffset> changes)
      throws IOException {
    byte[] mark = new byte[MARK.length];
    in.get(mark).position(in.position() + 1 + RESERVED);
    if (!Arrays.equals(mark, MARK)) {
      throw new IOException("not a time zone file");
    }
    int flags = in.getInt() + in.getInt();
    int leaps = in.getInt();
    long[] times = new long[in.getInt()];
    int[] offsets = new int[in.getInt()];
    int letters = in.getInt();
    for (int i = 0; i < times.length; i++) {
      times[i] = timeBytes == OLD_BYTES ? in.getInt() : in.getLong();
    }
    byte[] types = new byte[times.length];
    in.get(types);
    for (int i = 0; i < offsets.length; i++) {
      offsets[i] = in.getInt();
      in.position(in.position() + TYPE_BYTES - Integer.BYTES);
    }
    in.position(in.position() + letters + leaps * (timeBytes + Integer.BYTES) + flags);
    for (int i = 0; i < times.length; i++) {
      changes.put(times[i], ZoneOffset.ofTotalSeconds(offsets[types[i]]));
    }
    return ZoneOffset.ofTotalSeconds(offsets[0]);
  }
}
