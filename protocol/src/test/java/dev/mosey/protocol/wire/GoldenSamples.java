package dev.mosey.protocol.wire;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.protocol.job.Blob;
import java.lang.reflect.Constructor;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Builds deterministic samples of serialized records for the golden files. Every component is set,
 * and a list of a sealed type has one element per subtype.
 */
public final class GoldenSamples {
  private GoldenSamples() {}

  /** Returns a sample of the type, or of the first subtype if the type is sealed. */
  public static <T> T of(Class<T> type) {
    return type.cast(sampleValue(type));
  }

  /** Returns one sample per subtype of a sealed interface. */
  public static <T> List<T> all(Class<T> sealedType) {
    List<T> samples = new ArrayList<>();
    for (Class<?> subtype : sealedType.getPermittedSubclasses()) {
      if (subtype.isSealed()) {
        all(subtype).forEach(value -> samples.add(sealedType.cast(value)));
      } else {
        samples.add(sealedType.cast(sampleValue(subtype)));
      }
    }
    return samples;
  }

  private static Object sampleValue(Type type) {
    if (type instanceof ParameterizedType generic) {
      Type elementType =
          generic.getActualTypeArguments()[generic.getActualTypeArguments().length - 1];
      Class<?> rawType = (Class<?>) generic.getRawType();
      if (rawType == List.class) {
        return elementType instanceof Class<?> elementClass && elementClass.isSealed()
            ? all(elementClass)
            : List.of(sampleValue(elementType));
      }
      if (rawType == Set.class) {
        return Set.of(sampleValue(elementType));
      }
      if (rawType == Map.class) {
        return Map.of(sampleValue(generic.getActualTypeArguments()[0]), sampleValue(elementType));
      }
      if (rawType == SortedMap.class) {
        return new TreeMap<>(
            Map.of(sampleValue(generic.getActualTypeArguments()[0]), sampleValue(elementType)));
      }
      return sampleRecord(rawType);
    }
    Class<?> valueClass = (Class<?>) type;
    if (valueClass == String.class) {
      return "text ü";
    }
    if (valueClass == int.class || valueClass == Integer.class) {
      return 7;
    }
    if (valueClass == long.class || valueClass == Long.class) {
      return 1_234_567_890_123L;
    }
    if (valueClass == double.class || valueClass == Double.class) {
      return 1.5;
    }
    if (valueClass == boolean.class || valueClass == Boolean.class) {
      return true;
    }
    if (valueClass == byte[].class) {
      return new byte[] {0, 1, -1};
    }
    if (valueClass == Instant.class) {
      return Instant.parse("2026-01-02T03:04:05.678Z");
    }
    if (valueClass == Duration.class) {
      return Duration.ofMillis(1_500);
    }
    if (valueClass == NodeName.class) {
      return NodeName.of("alpha");
    }
    if (valueClass == Blob.class) {
      return new Blob("0123456789abcdef".repeat(4), 42);
    }
    if (valueClass == ArraySpec.class) {
      return ArraySpec.parse("1-9:2%3");
    }
    if (valueClass.isEnum()) {
      return valueClass.getEnumConstants()[0];
    }
    if (valueClass.isSealed()) {
      return sampleValue(valueClass.getPermittedSubclasses()[0]);
    }
    return sampleRecord(valueClass);
  }

  private static Object sampleRecord(Class<?> type) {
    try {
      RecordComponent[] components = type.getRecordComponents();
      if (components == null) {
        throw new AssertionError("missing sample definition for " + type + ".");
      }
      Class<?>[] types =
          Arrays.stream(components).map(RecordComponent::getType).toArray(Class<?>[]::new);
      Constructor<?> constructor = type.getDeclaredConstructor(types);
      constructor.setAccessible(true);
      return constructor.newInstance(
          Arrays.stream(components)
              .map(component -> sampleValue(component.getGenericType()))
              .toArray());
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("no sample of " + type, e);
    }
  }
}
