package dev.mosey.node.files.copy;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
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
    /** A sentence about files that tasks are still writing, then views as for a note. */
    HELD,
    /** The {@linkplain #raw encoded} paths of hidden files that the origin is about to send. */
    ACCEPTED,
    /** The encoded needs that the origin has met. */
    SUPPLIED,
    /** A path, its size, and its batch in the trash or its number of files. */
    ITEM,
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

  /** Returns an event whose fields have one character for each byte. */
  static CopyEvent ofRaw(Kind kind, Collection<String> fields) {
    return new CopyEvent(
        kind,
        fields.stream()
            .map(field -> URLEncoder.encode(field, StandardCharsets.ISO_8859_1))
            .toList());
  }

  /** Returns the fields of an event that has one character for each byte. */
  public List<String> raw() {
    return fields.stream()
        .map(field -> URLDecoder.decode(field, StandardCharsets.ISO_8859_1))
        .toList();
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
