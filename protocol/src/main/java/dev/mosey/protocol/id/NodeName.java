package dev.mosey.protocol.id;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The permanent name of a node: 1 to 63 characters from {@code a-z 0-9 _ -}, starting with a letter
 * or digit. It survives restarts and address changes. Together with the id of the job records, it
 * identifies a home.
 *
 * @param value the name, in lower case
 */
public record NodeName(@JsonValue String value) implements Comparable<NodeName> {
  private static final Pattern NAME_PATTERN = Pattern.compile("[a-z0-9][a-z0-9_-]{0,62}");

  /**
   * Keywords that the tools accept in place of a node name, and that are therefore not valid names.
   */
  public static final Set<String> RESERVED =
      Set.of(
          "all",
          "last",
          "home",
          "out",
          "freeze",
          "continue",
          "checkpoint",
          "chkstop",
          "chkexit",
          "local");

  /**
   * Validates the name.
   *
   * @throws IllegalArgumentException with a user-facing message if the name is malformed or
   *     reserved
   */
  public NodeName {
    if (value == null || !NAME_PATTERN.matcher(value).matches()) {
      throw new IllegalArgumentException(
          "invalid node name '"
              + value
              + "': use 1 to 63 characters from a-z, 0-9, - and _ (no dots)");
    }
    if (RESERVED.contains(value)) {
      throw new IllegalArgumentException(
          "invalid node name '" + value + "': this word is reserved");
    }
  }

  /** Parses a name from user input or a message, with the same validation as the constructor. */
  @JsonCreator
  public static NodeName of(String value) {
    return new NodeName(value);
  }

  // The generated methods use method handles, which are slow with the daemon's C1 compiler.
  @Override
  public boolean equals(Object other) {
    return other instanceof NodeName name && value.equals(name.value);
  }

  @Override
  public int hashCode() {
    return value.hashCode();
  }

  @Override
  public int compareTo(NodeName other) {
    return value.compareTo(other.value);
  }

  @Override
  public String toString() {
    return value;
  }
}
