package dev.mosey.program.worker;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.std.BeanSerializerBase;
import java.io.IOException;

/**
 * Rejects JDK objects that are not plain data. Threads, streams and class loaders have getters too,
 * and following them would serialize much of the JVM.
 */
final class StateModule extends SimpleModule {
  private static final long serialVersionUID = 1L;

  StateModule() {
    super("state");
    setSerializerModifier(new JdkBeanGuard());
  }

  private static final class JdkBeanGuard extends BeanSerializerModifier {
    private static final long serialVersionUID = 1L;

    @Override
    public JsonSerializer<?> modifySerializer(
        SerializationConfig config, BeanDescription description, JsonSerializer<?> serializer) {
      Class<?> type = description.getBeanClass();
      boolean isJdkClass = type.getClassLoader() == null || type.getModule().isNamed();
      return serializer instanceof BeanSerializerBase && isJdkClass
          ? new FailingSerializer()
          : serializer;
    }
  }

  private static final class FailingSerializer extends JsonSerializer<Object> {
    @Override
    public void serialize(Object value, JsonGenerator generator, SerializerProvider provider)
        throws IOException {
      String type = value.getClass().getName();
      provider.reportBadDefinition(
          value.getClass(), type + " is not plain data and cannot be checkpointed");
    }
  }
}
