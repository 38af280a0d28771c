package dev.mosey.tools.slurm.format;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.Nearest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** The output fields of squeue or sinfo, by name and by format letter. */
public final class FieldTable {
  private final String command;
  private final Map<String, Field> fieldsByName = new LinkedHashMap<>();
  private final Map<Character, Field> fieldsByLetter = new TreeMap<>();

  /**
   * An output field.
   *
   * @param name the canonical name
   * @param constant the value in every row, or null if the value is computed
   */
  public record Field(String name, String heading, String constant) {}

  /**
   * Reads entries of the form {@code NAME[,ALIAS...] HEADING [CONSTANT]}, separated by semicolons
   * or line breaks. An alias of one character is a format letter, and the heading {@code -} is
   * empty.
   */
  public FieldTable(String command, String entries) {
    this.command = command;
    for (String entry : entries.split("[;\n]")) {
      String[] words = entry.strip().split(" ");
      String[] names = words[0].split(",");
      Field field =
          new Field(
              names[0], words[1].equals("-") ? "" : words[1], words.length > 2 ? words[2] : null);
      for (String name : names) {
        if (name.length() == 1) {
          fieldsByLetter.put(name.charAt(0), field);
        } else {
          fieldsByName.put(name.toLowerCase(Locale.ROOT), field);
        }
      }
    }
  }

  /** Returns the field with a format letter or a name in any case, or fails with a usage error. */
  public Field find(String name) {
    String lowerCase = name.toLowerCase(Locale.ROOT);
    Field field =
        name.length() == 1 ? fieldsByLetter.get(name.charAt(0)) : fieldsByName.get(lowerCase);
    if (field == null) {
      String nearest = name.length() < 2 ? null : Nearest.to(lowerCase, fieldsByName.keySet());
      throw Failure.usage(
          "unknown field '" + name + "'",
          nearest == null
              ? "run '" + command + " --help' to see the fields"
              : "did you mean " + fieldsByName.get(nearest).name() + "?");
    }
    return field;
  }

  /**
   * Returns the format that {@code %all} stands for: the lower-case letters, then the upper-case.
   */
  String allLetters(String upperCaseSuffix) {
    List<String> specifiers = new ArrayList<>();
    fieldsByLetter.keySet().stream()
        .filter(Character::isLowerCase)
        .forEach(letter -> specifiers.add("%" + letter));
    fieldsByLetter.keySet().stream()
        .filter(Character::isUpperCase)
        .forEach(letter -> specifiers.add("%" + letter + upperCaseSuffix));
    return String.join("|", specifiers);
  }

  /** Returns the canonical names. */
  public List<String> names() {
    return fieldsByName.values().stream().map(Field::name).distinct().toList();
  }

  /** Returns a help paragraph that lists the computed fields. */
  public String describe() {
    Map<String, String> labels = new LinkedHashMap<>();
    for (Field field : fieldsByName.values()) {
      if (field.constant() == null && !field.heading().isEmpty()) {
        labels.put(field.name(), field.name());
      }
    }
    fieldsByLetter.forEach(
        (letter, field) -> labels.replace(field.name(), field.name() + " (%" + letter + ")"));
    return "Fields for --Format, --format and --sort: "
        + String.join(", ", labels.values())
        + ". Slurm's other fields have a fixed value, and the format %all selects every letter.";
  }
}
