package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.option.Failure;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses a {@code --constraint} expression for a single node. As in Slurm, {@code &} and {@code |}
 * have equal precedence and apply from left to right.
 */
public final class Constraints {
  private static final int CLAUSES_MAX = 64;
  private static final Pattern LABEL = Pattern.compile("[\\w.+=:-]+");
  private static final Pattern NODE_COUNT = Pattern.compile("\\*\\d+");

  private final String text;
  private int position;

  private Constraints(String text) {
    this.text = text;
  }

  /** Returns lists of labels. A node qualifies if it has at least one label of every list. */
  public static List<List<String>> alternatives(String text) {
    if (text.isBlank()) {
      return List.of();
    }
    Constraints parser = new Constraints(text.strip().replaceAll(" *([&|,]) *", "$1"));
    if (text.length() > SlurmSpec.TEXT_LENGTH_MAX) {
      throw tooComplex();
    }
    List<List<String>> clauses = parser.expression();
    if (parser.position < parser.text.length()) {
      throw parser.malformed();
    }
    return clauses;
  }

  private List<List<String>> expression() {
    List<List<String>> clauses = operand();
    while (true) {
      if (accept("&") || accept(",")) {
        clauses = Stream.concat(clauses.stream(), operand().stream()).distinct().toList();
      } else if (accept("|")) {
        clauses = either(clauses, operand());
      } else {
        return clauses;
      }
    }
  }

  private List<List<String>> operand() {
    String closingBracket = accept("(") ? ")" : accept("[") ? "]" : null;
    List<List<String>> clauses =
        closingBracket == null ? List.of(List.of(read(LABEL))) : expression();
    if (closingBracket != null && !accept(closingBracket)) {
      throw malformed();
    }
    if (text.startsWith("*", position) && !read(NODE_COUNT).equals("*1")) {
      throw Failure.usage(
          "--constraint="
              + text
              + " is not supported: all of a job's nodes have the same constraints",
          "remove the node count after '*'");
    }
    return clauses;
  }

  /** Distributes OR over AND. */
  private static List<List<String>> either(List<List<String>> left, List<List<String>> right) {
    if (left.size() * right.size() > CLAUSES_MAX) {
      throw tooComplex();
    }
    List<List<String>> clauses = new ArrayList<>();
    for (List<String> first : left) {
      for (List<String> second : right) {
        clauses.add(Stream.concat(first.stream(), second.stream()).distinct().toList());
      }
    }
    return clauses;
  }

  private boolean accept(String symbol) {
    boolean isNext = text.startsWith(symbol, position);
    position += isNext ? 1 : 0;
    return isNext;
  }

  private String read(Pattern token) {
    Matcher matcher = token.matcher(text).region(position, text.length());
    if (!matcher.lookingAt()) {
      throw malformed();
    }
    position = matcher.end();
    return matcher.group();
  }

  private Failure malformed() {
    return SlurmValues.invalid(
        "--constraint", text, "expected labels joined by & or |, e.g. 'ssd&(intel|amd)'");
  }

  private static Failure tooComplex() {
    return Failure.usage("--constraint is too complex", "give the suitable nodes a common label");
  }
}
