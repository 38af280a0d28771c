import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.NodeView;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Collectors;

/** Writes a {@code JsonKey} constant for each field of the API's records. Maven runs this. */
final class GenerateKeys {
  private static final String TEMPLATE =
      """
      package dev.mosey.tools.json;

      /** The fields of {@code %1$s}. */
      @javax.annotation.processing.Generated("GenerateKeys")
      public final class %2$s {
      %3$s
        private %2$s() {}
      }
      """;

  private GenerateKeys() {}

  /** Takes the root directory of the generated sources. */
  public static void main(String[] arguments) throws IOException {
    Path directory = Files.createDirectories(Path.of(arguments[0], "dev/mosey/tools/json"));
    write(directory, "JobKey", JobView.class);
    write(directory, "NodeKey", NodeView.class);
    write(directory, "ExitKey", Exit.class);
    write(directory, "SlurmKey", SlurmSpec.class);
  }

  private static void write(Path directory, String name, Class<?> record) throws IOException {
    JavaType type = Json.MAPPER.constructType(record);
    String constants =
        Json.MAPPER.getSerializationConfig().introspect(type).findProperties().stream()
            .map(GenerateKeys::declare)
            .collect(Collectors.joining());
    String source = TEMPLATE.formatted(record.getSimpleName(), name, constants);
    Path file = directory.resolve(name + ".java");
    // A new modification time would make Maven recompile the module.
    if (!Files.exists(file) || !Files.readString(file).equals(source)) {
      Files.writeString(file, source);
    }
  }

  private static String declare(BeanPropertyDefinition field) {
    JavaType type = field.getPrimaryType();
    String typeName =
        type.isPrimitive()
            ? type.hasRawClass(boolean.class) ? "Boolean" : "Number"
            : type.toCanonical().replace('$', '.');
    return "  public static final JsonKey<%s> %s = new JsonKey<>(\"%s\");\n"
        .formatted(typeName, field.getName().toUpperCase(Locale.ROOT), field.getName());
  }
}
