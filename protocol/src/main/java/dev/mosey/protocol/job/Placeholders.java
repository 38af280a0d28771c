package dev.mosey.protocol.job;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.Map;

/**
 * Describes how the home replaces the placeholders of an array's tasks in the command, the output
 * file names, the result patterns and the per-task variables.
 *
 * @param source the origin of each task's values
 * @param indexWidth the number of digits to which an index is padded with zeros
 * @param literalCommand true if the command has its own use for braces, and is left unchanged
 * @param variables the per-task environment variables; a host receives them already expanded
 */
@JsonInclude(JsonInclude.Include.NON_EMPTY)
public record Placeholders(
    Source source, int indexWidth, boolean literalCommand, Map<String, String> variables) {
  /** Separates the values within one entry. No value can contain it. */
  public static final String VALUE_SEPARATOR = "\0";

  /** The origin of a task's values. */
  public enum Source {
    /** The array index replaces <code>{}</code>. */
    @JsonProperty("index")
    INDEX,
    /** The task's entry replaces <code>{}</code>. */
    @JsonEnumDefaultValue
    @JsonProperty("entry")
    ENTRY,
    /** The task's entry lists the values for GNU parallel's placeholders. */
    @JsonProperty("values")
    VALUES
  }

  /** An absent map becomes an empty one. */
  public Placeholders {
    variables = variables == null ? Map.of() : Map.copyOf(variables);
  }
}
