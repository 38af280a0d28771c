package dev.mosey.policy.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.books.BooksLimits;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.Map;

/** Creates {@link BooksLimits} with selected defaults overridden. */
public final class BooksLimitsFixtures {
  private BooksLimitsFixtures() {}

  /** Returns the default limits with the given overrides, keyed by record component name. */
  public static BooksLimits with(Map<String, ?> overrides) {
    RecordComponent[] components = BooksLimits.class.getRecordComponents();
    assertThat(components).extracting(RecordComponent::getName).containsAll(overrides.keySet());
    try {
      Object[] values = new Object[components.length];
      for (int i = 0; i < values.length; i++) {
        Object defaultValue = components[i].getAccessor().invoke(BooksLimits.DEFAULTS);
        Object override = overrides.get(components[i].getName());
        values[i] = override == null ? defaultValue : override;
      }
      Class<?>[] types =
          Arrays.stream(components).map(RecordComponent::getType).toArray(Class<?>[]::new);
      return BooksLimits.class.getDeclaredConstructor(types).newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("cannot construct BooksLimits", e);
    }
  }
}
