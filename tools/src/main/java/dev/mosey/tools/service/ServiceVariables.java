package dev.mosey.tools.service;

import dev.mosey.protocol.key.SystemService;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.EnvironmentFile;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.command.CommandContext;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Keeps {@code /etc/default/mosd} consistent with changes to the service's configuration file. */
final class ServiceVariables {
  private static final Path FILE = SystemService.VARIABLES_FILE;
  private static final String SHARED_KEY = "mosd.users.shared";

  private ServiceVariables() {}

  static Map<String, String> environment(CommandContext context) {
    try {
      return SystemService.environment(context.caller().environment());
    } catch (IOException e) {
      throw Failure.refused(
          "cannot read " + FILE + ": " + FileTrouble.why(e), "run the command with sudo");
    }
  }

  /**
   * Removes the variables that would override the updated settings. Multi-user mode is written as a
   * variable instead, because the systemd generator reads it there.
   */
  static void reconcile(CommandContext context, Configuration configuration, Set<String> keys) {
    try {
      // Latin-1 preserves every byte of the administrator's comments.
      String oldText =
          Files.exists(FILE) ? Files.readString(FILE, StandardCharsets.ISO_8859_1) : "";
      String text = oldText;
      for (String key : keys) {
        String variable = configuration.overridingVariable(key);
        if (key.equals(SHARED_KEY)) {
          boolean isOn =
              Set.of("on", "true", "yes")
                  .contains(configuration.text(key).toLowerCase(Locale.ROOT));
          text =
              EnvironmentFile.without(text, SystemService.SHARED_VARIABLE).stripTrailing()
                  + "\n"
                  + SystemService.SHARED_VARIABLE
                  + (isOn ? "=on\n" : "=off\n");
        } else if (variable != null) {
          text = EnvironmentFile.without(text, variable);
          context.printNote(
              "removing " + variable + " from " + FILE + ", where it would override " + key);
        }
      }
      if (!text.equals(oldText)) {
        replace(text);
      }
    } catch (IOException e) {
      throw Failure.refused(
          "cannot write " + FILE + ": " + FileTrouble.why(e), "run the command with sudo");
    }
    if (keys.contains(SHARED_KEY) && Files.isDirectory(Path.of("/run/systemd/system"))) {
      new SystemdService(context).systemctl("daemon-reload");
    }
  }

  private static void replace(String text) throws IOException {
    Path file = Files.exists(FILE) ? FILE.toRealPath() : Files.createFile(FILE);
    Path copy = file.resolveSibling(file.getFileName() + ".new");
    Files.copy(file, copy, StandardCopyOption.COPY_ATTRIBUTES, StandardCopyOption.REPLACE_EXISTING);
    Files.writeString(copy, text, StandardCharsets.ISO_8859_1);
    Files.move(copy, file, StandardCopyOption.ATOMIC_MOVE);
  }
}
