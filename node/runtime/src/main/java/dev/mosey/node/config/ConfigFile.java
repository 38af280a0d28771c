package dev.mosey.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigIncludeContext;
import com.typesafe.config.ConfigIncluder;
import com.typesafe.config.ConfigIncluderFile;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Reads a configuration file and its includes, decoding each file with {@link SavedText}. */
final class ConfigFile {
  private static final int DEPTH_MOST = 20;

  private ConfigFile() {}

  /**
   * Parses the file without resolving substitutions.
   *
   * @throws ConfigException if the file is malformed; if it is not text, the cause is a {@link
   *     NotText} and the message is the file name
   * @throws IOException if the file cannot be read
   */
  static Config read(Path file) throws IOException {
    return read(file, 0);
  }

  private static Config read(Path file, int depth) throws IOException {
    if (depth > DEPTH_MOST) {
      throw new ConfigException.Generic(file + ": includes are nested too deeply or form a cycle");
    }
    String text;
    try {
      text = SavedText.text(Files.readAllBytes(file));
    } catch (NotText unclear) {
      throw new ConfigException.Generic(file.toString(), unclear);
    }
    return ConfigFactory.parseString(
        text,
        ConfigParseOptions.defaults()
            .setSyntax(syntax(file.toString()))
            .setOriginDescription(file.toString())
            .prependIncluder(new Includer(file.toAbsolutePath().getParent(), depth + 1, null)));
  }

  private static ConfigSyntax syntax(String name) {
    if (name.endsWith(".json")) {
      return ConfigSyntax.JSON;
    }
    return name.endsWith(".properties") ? ConfigSyntax.PROPERTIES : ConfigSyntax.CONF;
  }

  /**
   * Reads included files. An include that is not found is passed to the library's includer, because
   * it may be optional or may not refer to a file.
   */
  private record Includer(Path directory, int depth, ConfigIncluder others)
      implements ConfigIncluder, ConfigIncluderFile {
    @Override
    public ConfigIncluder withFallback(ConfigIncluder fallback) {
      ConfigIncluder both = others == null ? fallback : others.withFallback(fallback);
      return new Includer(directory, depth, both);
    }

    @Override
    public ConfigObject include(ConfigIncludeContext context, String named) {
      ConfigObject found = found(directory.resolve(named));
      return found != null ? found : others.include(context, named);
    }

    @Override
    public ConfigObject includeFile(ConfigIncludeContext context, File named) {
      ConfigObject found = found(named.toPath());
      return found != null || !(others instanceof ConfigIncluderFile files)
          ? found
          : files.includeFile(context, named);
    }

    /**
     * Reads the path with and without each known extension and merges the results. Returns null if
     * no such file exists.
     */
    private ConfigObject found(Path named) {
      Config found = null;
      for (String end : List.of("", ".conf", ".json", ".properties")) {
        Path file = Path.of(named + end);
        try {
          if (Files.isRegularFile(file)) {
            Config one = read(file, depth);
            found = found == null ? one : found.withFallback(one);
          }
        } catch (IOException unreadable) {
          throw new UncheckedIOException(file.toString(), unreadable);
        }
      }
      return found == null ? null : found.root();
    }
  }
}
