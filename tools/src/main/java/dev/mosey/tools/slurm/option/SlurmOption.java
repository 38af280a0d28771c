package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Option;
import java.util.ArrayList;
import java.util.List;

/**
 * One row of an {@link OptionTable}: a Slurm option and how Mosey treats it.
 *
 * @param syntax the names and value label, with the help text or the reason for a rejection
 * @param variables the environment variables that set the option; the last one that is set wins
 * @param accumulates true if repeated values are joined by commas, false if the last one wins
 * @param overridden the keys of the options that this one clears
 * @param rivals the keys of the options that this one clears only if a weaker source set them
 */
public record SlurmOption(
    Option syntax,
    Support support,
    List<String> variables,
    boolean accumulates,
    List<String> overridden,
    List<String> rivals) {

  /** How Mosey treats an option. */
  public enum Support {
    IMPLEMENTED,
    /** Mosey always behaves as the option requests. */
    SATISFIED,
    /** The option cannot change a result, and is ignored with a notice. */
    IGNORED,
    REJECTED
  }

  /** Declares an implemented flag, from names such as {@code "-H, --hold"}. */
  public static SlurmOption flag(String names, String help) {
    return of(Option.flag(names, help), Support.IMPLEMENTED);
  }

  /** Declares an implemented option that requires a value. */
  public static SlurmOption value(String names, String label, String help) {
    return of(Option.value(names, label, help), Support.IMPLEMENTED);
  }

  /** Declares an implemented option whose value is optional and must be attached. */
  public static SlurmOption optional(String names, String label, String help) {
    return of(Option.maybe(names, "=" + label, help), Support.IMPLEMENTED);
  }

  /** Declares an option that always holds. The names end as for {@link #ignored}. */
  public static SlurmOption satisfied(String names) {
    return of(parseSyntax(names, ""), Support.SATISFIED);
  }

  /**
   * Declares an option that is ignored with a notice. The names end in {@code =} if a value is
   * required, and in {@code [=]} if it is optional.
   */
  public static SlurmOption ignored(String names) {
    return of(parseSyntax(names, ""), Support.IGNORED);
  }

  /** Declares an option that is an error. The names end as for {@link #ignored}. */
  public static SlurmOption rejected(String names, String reason) {
    return of(parseSyntax(names, reason), Support.REJECTED);
  }

  private static SlurmOption of(Option syntax, Support support) {
    return new SlurmOption(
        syntax, support, List.of(), /* accumulates= */ false, List.of(), List.of());
  }

  private static Option parseSyntax(String names, String text) {
    if (names.endsWith("[=]")) {
      return Option.maybe(names.replace("[=]", ""), "=VALUE", text);
    }
    return names.endsWith("=")
        ? Option.value(names.replace("=", ""), "VALUE", text)
        : Option.flag(names, text);
  }

  /** Returns a copy that these environment variables also set. */
  public SlurmOption env(String... names) {
    List<String> allNames = new ArrayList<>(variables);
    allNames.addAll(List.of(names));
    return new SlurmOption(syntax, support, List.copyOf(allNames), accumulates, overridden, rivals);
  }

  /** Returns a copy whose repeated values are joined by commas. */
  public SlurmOption accumulating() {
    return new SlurmOption(syntax, support, variables, /* accumulates= */ true, overridden, rivals);
  }

  /** Returns a copy that clears earlier values of the options with these keys. */
  public SlurmOption overriding(String... keys) {
    return new SlurmOption(syntax, support, variables, accumulates, List.of(keys), rivals);
  }

  /**
   * Like {@link #overriding}, but keeps options from the same argument list, so that the conflict
   * can be reported.
   */
  SlurmOption conflictingWith(String... keys) {
    return new SlurmOption(syntax, support, variables, accumulates, overridden, List.of(keys));
  }

  /** Returns the name used in messages: the first long name, or else the letter. */
  public String name() {
    for (String name : syntax.names()) {
      if (name.startsWith("--")) {
        return name;
      }
    }
    return syntax.name();
  }

  /** Returns {@link #name} without its dashes, which identifies the option in a table. */
  public String key() {
    String name = name();
    return name.substring(name.startsWith("--") ? 2 : 1);
  }

  boolean requiresValue() {
    return !syntax.isFlag() && !syntax.isValueOptional();
  }
}
