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

/** A configuration file as somebody saved it, and what it includes, which is read likewise. */
final class ConfigFile {
  private static final int DEPTH_MOST = 20;

  private ConfigFile() {}

  /**
   * Reads it; nothing is resolved yet.
   *
   * @throws ConfigException when it is not well formed; its cause is a {@link NotText} when the
   *     file is no text, and its message the file's name then
   * @throws IOException when it can't be read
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

  /** What is not found is the library's to judge: it may be left out, or be no file. */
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

    /** A name may be without its end; null when there is no such file. */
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
