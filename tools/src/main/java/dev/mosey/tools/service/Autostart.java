package dev.mosey.tools.service;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.NullMarked;

/** Makes the user's nodes start when their machine boots, with systemd or cron. */
@NullMarked
public final class Autostart {
  private Autostart() {}

  /** Returns the shell functions, which {@code moskey add} also runs on other machines. */
  public static String script() throws IOException {
    try (InputStream in =
        Objects.requireNonNull(Autostart.class.getResourceAsStream("autostart.sh"))) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** Warns if this machine offers no way to do so. */
  static void enable(CommandContext context, Path commands, Path stateDirectory) {
    Path keys = context.keys().directory().path();
    String obstacle = call(context, "enable_autostart", commands, keys, stateDirectory);
    if (!obstacle.isEmpty()) {
      context.printNote("your nodes will not start at boot: " + obstacle);
    }
  }

  static void disable(CommandContext context) {
    call(context, "disable_autostart");
  }

  private static String call(CommandContext context, String function, Path... directories) {
    try {
      List<String> command =
          new ArrayList<>(List.of("/bin/sh", "-c", script() + function + " \"$@\"", "sh"));
      for (Path directory : directories) {
        command.add(directory.toString());
      }
      ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
      builder.environment().clear();
      builder.environment().putAll(context.caller().environment());
      builder.environment().put("HOME", context.caller().home().toString());
      Process process = builder.start();
      process.getOutputStream().close();
      try (InputStream output = process.getInputStream()) {
        return new String(output.readAllBytes(), StandardCharsets.UTF_8).strip();
      }
    } catch (IOException e) {
      throw Failure.refused("cannot change the start at boot: " + e.getMessage(), /* hint= */ null);
    }
  }
}
