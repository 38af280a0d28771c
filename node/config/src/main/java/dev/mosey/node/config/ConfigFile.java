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
  private static final int DEPTH_MAX = 20;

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
    if (depth > DEPTH_MAX) {
      throw new ConfigException.Generic(file + ": includes are nested too deeply or form a cycle");
    }
    String text;
    try {
      text = SavedText.read(file);
    } catch (NotText e) {
      throw new ConfigException.Generic(file.toString(), e);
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
  private record Includer(Path directory, int depth, ConfigIncluder delegate)
      implements ConfigIncluder, ConfigIncluderFile {
    @Override
    public ConfigIncluder withFallback(ConfigIncluder fallback) {
      ConfigIncluder chain = delegate == null ? fallback : delegate.withFallback(fallback);
      return new Includer(directory, depth, chain);
    }

    @Override
    public ConfigObject include(ConfigIncludeContext context, String name) {
      ConfigObject config = readIfExists(directory.resolve(name));
      return config != null ? config : delegate.include(context, name);
    }

    @Override
    public ConfigObject includeFile(ConfigIncludeContext context, File file) {
      ConfigObject config = readIfExists(file.toPath());
      return config != null || !(delegate instanceof ConfigIncluderFile fileIncluder)
          ? config
          : fileIncluder.includeFile(context, file);
    }

    /**
     * Reads the path with and without each known extension and merges the results. Returns null if
     * no such file exists.
     */
    private ConfigObject readIfExists(Path basePath) {
      Config config = null;
      for (String extension : List.of("", ".conf", ".json", ".properties")) {
        Path file = Path.of(basePath + extension);
        try {
          if (Files.isRegularFile(file)) {
            Config fileConfig = read(file, depth);
            config = config == null ? fileConfig : config.withFallback(fileConfig);
          }
        } catch (IOException e) {
          throw new UncheckedIOException(file.toString(), e);
        }
      }
      return config == null ? null : config.root();
    }
  }
}
