package dev.mosey.node.files.copy;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A line from a {@link CopyHelper} to its daemon. */
public record CopyEvent(Kind kind, List<String> fields) {
  /** The kinds of events, with their fields. */
  public enum Kind {
    /** The bytes that have been transferred, and their total. */
    PROGRESS,
    /** A sentence for the job's owner, then the views that it concerns, unless it concerns all. */
    NOTE,
    /** A sentence about results that could not return, then views as for a note. */
    PROBLEM,
    /** The file of the {@link CopyView}, whether the home was idle, and the copy's summary. */
    STORED,
    /** The number of files that have been written or deleted. */
    CHANGED,
    /** The transfer is durable on both sides. */
    DONE,
    /** A reason and a hint. */
    FAILED
  }

  static CopyEvent of(Kind kind, Object... fields) {
    return new CopyEvent(
        kind,
        Stream.of(fields).map(field -> field.toString().replaceAll("\\p{Cntrl}", "?")).toList());
  }

  /** Returns empty for a message of the JVM. */
  public static Optional<CopyEvent> parse(String line) {
    List<String> fields = List.of(line.split("\t", -1));
    return Stream.of(Kind.values())
        .filter(kind -> kind.name().equals(fields.getFirst()))
        .findAny()
        .map(kind -> new CopyEvent(kind, fields.subList(1, fields.size())));
  }

  public String text(int index) {
    return fields.get(index);
  }

  /** Returns the views that a note or problem concerns. */
  public Set<String> views() {
    return Set.copyOf(fields.subList(1, fields.size()));
  }

  public long number(int index) {
    return Long.parseLong(fields.get(index));
  }

  String line() {
    return Stream.concat(Stream.of(kind.name()), fields.stream()).collect(Collectors.joining("\t"));
  }
}
