package dev.mosey.protocol.json;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.exc.InputCoercionException;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.fasterxml.jackson.core.exc.StreamReadException;
import com.fasterxml.jackson.core.io.JsonEOFException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.type.LogicalType;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import java.util.Collection;

/**
 * Defines Mosey's Jackson mapping: snake_case names and ISO-8601 times. Unknown fields are ignored
 * and unknown enum values map to their default, so that older versions can read what newer ones
 * write.
 */
public final class Json {
  /** The shared JSON mapper. Thread-safe, and must not be reconfigured. */
  public static final ObjectMapper MAPPER = configure(new JsonMapper());

  private static final ObjectMapper STRICT_MAPPER =
      configure(
              JsonMapper.builder()
                  .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                  .disable(MapperFeature.ALLOW_COERCION_OF_SCALARS)
                  .build())
          .enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
          .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT);

  private Json() {}

  /** Creates a mapper with the same rules for another format, such as CBOR. */
  public static ObjectMapper mapper(JsonFactory factory) {
    return configure(new ObjectMapper(factory));
  }

  private static ObjectMapper configure(ObjectMapper mapper) {
    mapper.registerModule(new JavaTimeModule());
    mapper.setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE);
    mapper.setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL);
    mapper.configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false);
    mapper.configure(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_USING_DEFAULT_VALUE, true);
    mapper.configure(DeserializationFeature.FAIL_ON_TRAILING_TOKENS, true);
    mapper.configure(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS, false);
    mapper.configure(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS, false);
    mapper.configure(SerializationFeature.FAIL_ON_EMPTY_BEANS, false);
    mapper.setConfig(
        mapper.getSerializationConfig().with(MapperFeature.SORT_PROPERTIES_ALPHABETICALLY));
    mapper
        .coercionConfigFor(LogicalType.Collection)
        .setCoercion(CoercionInputShape.EmptyString, CoercionAction.Fail);
    return mapper;
  }

  /** Serializes a value to JSON. */
  public static byte[] bytes(Object value) {
    try {
      return MAPPER.writeValueAsBytes(value);
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException("cannot serialize to JSON: " + value.getClass(), e);
    }
  }

  /**
   * Parses JSON, ignoring unknown fields.
   *
   * @throws IllegalArgumentException with a one-line message that locates the error
   */
  public static <T> T parse(byte[] json, Class<T> type) {
    return parse(MAPPER, json, type);
  }

  /**
   * Parses user-supplied JSON. Rejects unknown and duplicate fields, and numbers that would need
   * rounding or conversion from a string.
   *
   * @throws IllegalArgumentException with a one-line message that locates the error
   */
  public static <T> T parseStrictly(byte[] json, Class<T> type) {
    return parse(STRICT_MAPPER, json, type);
  }

  private static <T> T parse(ObjectMapper mapper, byte[] json, Class<T> type) {
    try {
      T value = mapper.readValue(json, type);
      if (value == null) {
        throw new IllegalArgumentException("expected a JSON object, found null");
      }
      return value;
    } catch (UnrecognizedPropertyException e) {
      throw new IllegalArgumentException("unknown field " + fieldPath(e) + locationSuffix(e), e);
    } catch (JsonMappingException e) {
      String field = fieldPath(e).isEmpty() ? "the JSON value" : fieldPath(e);
      String validationError = validationMessage(e);
      throw new IllegalArgumentException(
          validationError != null
              ? field + ": " + validationError
              : e.getCause() instanceof StreamReadException syntaxError
                  ? describeSyntaxError(syntaxError)
                  : field + " " + describeMismatch(e) + locationSuffix(e),
          e);
    } catch (JsonProcessingException e) {
      throw new IllegalArgumentException(describeSyntaxError(e), e);
    } catch (java.io.IOException e) {
      throw new IllegalArgumentException("cannot read JSON: " + e.getMessage(), e);
    }
  }

  private static String fieldPath(JsonMappingException e) {
    StringBuilder path = new StringBuilder();
    for (JsonMappingException.Reference reference : e.getPath()) {
      if (reference.getFieldName() != null) {
        path.append(path.isEmpty() ? "" : ".").append(reference.getFieldName());
      } else {
        path.append('[').append(reference.getIndex()).append(']');
      }
    }
    return path.isEmpty() ? "" : "'" + path + "'";
  }

  private static String locationSuffix(JsonProcessingException e) {
    JsonLocation location = e.getLocation();
    return location == null || location.getLineNr() < 1
        ? ""
        : " (line " + location.getLineNr() + ", column " + location.getColumnNr() + ")";
  }

  /** Returns the user-facing message from a record's own validation, or null. */
  private static String validationMessage(JsonMappingException e) {
    return e.getCause() instanceof IllegalArgumentException cause && cause.getMessage() != null
        ? cause.getMessage().lines().findFirst().orElse(null)
        : null;
  }

  private static String describeMismatch(JsonMappingException e) {
    String message = e.getOriginalMessage() == null ? "" : e.getOriginalMessage();
    if (message.startsWith("Trailing token")) {
      return "is followed by extra data";
    }
    if (message.startsWith("Cannot map `null`")) {
      return "must not be absent or null";
    }
    Class<?> type =
        e instanceof MismatchedInputException mismatch ? mismatch.getTargetType() : null;
    if (type == null) {
      return "has the wrong type";
    }
    if (type == String.class) {
      return "must be a string";
    }
    if (type == Boolean.class || type == boolean.class) {
      return "must be true or false";
    }
    if (type == Double.class || type == double.class) {
      return "must be a number";
    }
    if (type.isPrimitive() || Number.class.isAssignableFrom(type)) {
      return "must be an integer";
    }
    return Collection.class.isAssignableFrom(type) ? "must be a list" : "must be an object";
  }

  /** Describes a syntax error, an exceeded parser limit or a number that is out of range. */
  private static String describeSyntaxError(JsonProcessingException e) {
    String message = e.getOriginalMessage() == null ? "" : e.getOriginalMessage();
    if (e instanceof InputCoercionException) {
      return "a number is out of range" + locationSuffix(e);
    }
    String detail =
        switch (e) {
          case JsonEOFException eof -> ": unexpected end of input";
          case StreamConstraintsException limitError ->
              message.contains("nesting") ? ": nested too deeply" : ": a name or value is too long";
          case JsonProcessingException other ->
              message.startsWith("Duplicate field ")
                  ? ": duplicate field " + message.substring("Duplicate field ".length())
                  : "";
        };
    return "invalid JSON" + detail + locationSuffix(e);
  }
}
