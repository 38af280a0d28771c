package dev.mosey.protocol.job;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * Converts an option's value from and to the string that JSON carries.
 *
 * @param parser throws {@link IllegalArgumentException} with the expected form
 */
@NullMarked
record OptionType<T>(Function<String, T> parser, Function<T, String> printer) {
  static final OptionType<String> TEXT = new OptionType<>(text -> text, text -> text);
  static final OptionType<Long> LONG = new OptionType<>(Long::valueOf, String::valueOf);
  static final OptionType<NodeName> NODE = new OptionType<>(NodeName::of, NodeName::value);
  static final OptionType<Integer> TASK_COUNT =
      matching("\\d{1,9}", "a number of tasks", Integer::valueOf);
  static final OptionType<Integer> RANK_COUNT =
      matching("[1-9]\\d{0,6}", "a number from 1 to 9999999", Integer::valueOf);
  static final OptionType<NodeCountRange> NODE_RANGE =
      matching(
          "[1-9]\\d{0,8}(-[1-9]\\d{0,8})?", "a positive number or MIN-MAX", NodeCountRange::parse);
  static final OptionType<String> RESOURCE =
      TEXT.restricted(Resources::isName, "names of resources");
  static final OptionType<NodeLayout> LAYOUT =
      new OptionType<>(NodeLayout::parse, NodeLayout::toString);
  static final OptionType<JobOptions> OPTIONS =
      new OptionType<>(
          text -> Json.parse(text.getBytes(StandardCharsets.UTF_8), JobOptions.class),
          options -> new String(Json.bytes(options), StandardCharsets.UTF_8));

  /** An option that is either absent or this text. */
  static OptionType<Boolean> flag(String text) {
    return new OptionType<>(text::equals, _ -> text);
  }

  /** The constants of an enum, in lower case. */
  static <E extends Enum<E>> OptionType<E> choice(Class<E> type) {
    Function<E, String> printer = constant -> constant.name().toLowerCase(Locale.ROOT);
    List<E> constants = List.of(type.getEnumConstants());
    List<String> names = constants.stream().map(printer).toList();
    return new OptionType<>(
        TEXT.restricted(names::contains, String.join(" or ", names))
            .parser
            .andThen(name -> constants.get(names.indexOf(name))),
        printer);
  }

  private static <T> OptionType<T> matching(
      String regex, String expected, Function<String, T> parser) {
    return new OptionType<>(
        TEXT.restricted(Pattern.compile(regex).asMatchPredicate(), expected).parser.andThen(parser),
        Object::toString);
  }

  OptionType<T> restricted(Predicate<T> isValid, String expected) {
    return new OptionType<>(
        text -> {
          T value = parser.apply(text);
          if (!isValid.test(value)) {
            throw new IllegalArgumentException("expected " + expected);
          }
          return value;
        },
        printer);
  }

  OptionType<List<T>> separatedBy(String separator) {
    return new OptionType<>(
        text -> Stream.of(text.split(separator, -1)).map(parser).toList(),
        values -> values.stream().map(printer).collect(Collectors.joining(separator)));
  }
}
