package dev.mosey.tools.json;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A JSON value. Accessors are lenient: a missing value or one of another type yields null, an empty
 * list or the default, so that tools work with older and newer nodes.
 */
public sealed interface JsonValue {

  /** A JSON object that preserves the order of its members. */
  record Members(Map<String, JsonValue> entries) implements JsonValue {
    /** Creates an empty, mutable object. */
    public Members() {
      this(new LinkedHashMap<>());
    }

    /** Sets a member unless the value is null. Accepts the same types as {@link JsonValue#of}. */
    public Members put(String name, Object value) {
      if (value != null) {
        entries.put(name, JsonValue.of(value));
      }
      return this;
    }

    @Override
    public String toString() {
      return JsonText.write(this);
    }
  }

  /** A JSON array. */
  record Items(List<JsonValue> values) implements JsonValue {
    @Override
    public String toString() {
      return JsonText.write(this);
    }
  }

  /** A JSON string. */
  record Text(String value) implements JsonValue {
    @Override
    public String toString() {
      return JsonText.write(this);
    }
  }

  /** A number, boolean or null, stored as its source text. */
  record Literal(String token) implements JsonValue {
    public static final Literal NULL = new Literal("null");

    @Override
    public String toString() {
      return token;
    }
  }

  /** Converts a string, number, boolean, map, list or null to a JSON value. */
  static JsonValue of(Object value) {
    // This file avoids pattern switches: the first one adds 15 ms to a tool's startup.
    if (value == null) {
      return Literal.NULL;
    }
    if (value instanceof JsonValue json) {
      return json;
    }
    if (value instanceof Boolean bool) {
      return new Literal(bool.toString());
    }
    if (value instanceof Number number) {
      return new Literal(JsonText.formatNumber(number));
    }
    if (value instanceof List<?> list) {
      List<JsonValue> items = new ArrayList<>();
      list.forEach(item -> items.add(of(item)));
      return new Items(items);
    }
    if (value instanceof Map<?, ?> map) {
      Members members = new Members();
      map.forEach((name, member) -> members.put(name.toString(), member));
      return members;
    }
    return new Text(value.toString());
  }

  /** Returns a member, or JSON null if it is missing. */
  default JsonValue get(String name) {
    return this instanceof Members members
        ? members.entries.getOrDefault(name, Literal.NULL)
        : Literal.NULL;
  }

  default JsonValue get(JsonKey<?> key) {
    return get(key.name());
  }

  /** Returns the array's items, or an empty list if this is not an array. */
  default List<JsonValue> items() {
    return this instanceof Items items ? items.values : List.of();
  }

  /** Returns the object's members, or an empty map if this is not an object. */
  default Map<String, JsonValue> members() {
    return this instanceof Members members ? members.entries : Map.of();
  }

  /** Returns a string, number or boolean member as text, or null if it is missing. */
  default String text(String name) {
    return get(name).asText();
  }

  /** Returns a member as text, or the default if it is missing. */
  default String text(String name, String defaultValue) {
    String text = text(name);
    return text == null ? defaultValue : text;
  }

  default String text(JsonKey<?> key) {
    return text(key.name());
  }

  default String text(JsonKey<?> key, String defaultValue) {
    return text(key.name(), defaultValue);
  }

  /** Returns a numeric member, or NaN if it is missing. */
  default double number(String name) {
    return get(name).asNumber();
  }

  default double number(JsonKey<? extends Number> key) {
    return number(key.name());
  }

  /** Returns the items of an array member as text. */
  default List<String> texts(String name) {
    List<String> texts = new ArrayList<>();
    get(name).items().forEach(item -> texts.add(item.asText()));
    return texts;
  }

  default List<String> texts(JsonKey<List<String>> key) {
    return texts(key.name());
  }

  /** True if the member is the JSON literal {@code true}. */
  default boolean isTrue(String name) {
    return get(name) instanceof Literal literal && literal.token.equals("true");
  }

  default boolean isTrue(JsonKey<Boolean> key) {
    return isTrue(key.name());
  }

  /** True if the member is present and not null. */
  default boolean has(String name) {
    return !get(name).isNull();
  }

  default boolean has(JsonKey<?> key) {
    return has(key.name());
  }

  /** Returns this value as text, or null for JSON null, an array or an object. */
  default String asText() {
    if (this instanceof Text text) {
      return text.value;
    }
    return this instanceof Literal literal && !isNull() ? literal.token : null;
  }

  default boolean isNull() {
    return this instanceof Literal literal && literal.token.equals("null");
  }

  /** Returns this value as a number, or NaN if it is not one. */
  default double asNumber() {
    try {
      return this instanceof Literal literal ? Double.parseDouble(literal.token) : Double.NaN;
    } catch (NumberFormatException e) {
      return Double.NaN;
    }
  }
}
