package dev.mosey.policy.home;

import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.Map;

/** Creates {@link BooksLimits} with selected defaults overridden. */
final class LimitsForTests {
  private LimitsForTests() {}

  /** Returns the default limits with the given overrides, keyed by record component name. */
  static BooksLimits with(Map<String, ?> others) {
    RecordComponent[] components = BooksLimits.class.getRecordComponents();
    try {
      Object[] values = new Object[components.length];
      for (int i = 0; i < values.length; i++) {
        Object usual = components[i].getAccessor().invoke(BooksLimits.USUAL);
        Object other = others.get(components[i].getName());
        values[i] = other == null ? usual : other;
      }
      Class<?>[] types =
          Arrays.stream(components).map(RecordComponent::getType).toArray(Class<?>[]::new);
      return BooksLimits.class.getDeclaredConstructor(types).newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("cannot construct BooksLimits", e);
    }
  }
}
