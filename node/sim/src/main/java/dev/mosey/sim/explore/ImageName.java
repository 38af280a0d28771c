package dev.mosey.sim.explore;

import dev.mosey.protocol.id.ProcessId;

/** Encodes the job, attempt and migration number of a model image in its blob name. */
final class ImageName {
  private ImageName() {}

  static String of(ProcessId id, int incarnation, int migrationNumber) {
    return "%016x%016x%032x".formatted(id.job(), incarnation, migrationNumber);
  }

  static int job(String blob) {
    return parseField(blob, 16);
  }

  static int incarnation(String blob) {
    return parseField(blob, 32);
  }

  static int migrationNumber(String blob) {
    return parseField(blob, 64);
  }

  /** Parses the eight hex digits before the given position, which suffice for an int. */
  private static int parseField(String blob, int end) {
    int number = 0;
    for (int i = end - 8; i < end; i++) {
      number = (number << 4) | Character.digit(blob.charAt(i), 16);
    }
    return number;
  }
}
