package dev.mosey.tools.slurm.option;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Consumer;

/** Translates {@code --mail-type} and {@code --mail-user} to a job's notification command. */
final class MailCommand {
  private MailCommand() {}

  /**
   * Returns the command, or null for no mail. It does nothing if the home has no mail program.
   *
   * @param notices receives a line about the events for which no mail is sent
   */
  static String of(OptionValues values, Consumer<String> notices) {
    Set<String> types = new LinkedHashSet<>();
    values.list("mail-type").forEach(type -> types.add(type.toUpperCase(Locale.ROOT)));
    boolean mailsOnAnyExit = types.removeAll(List.of("END", "ALL"));
    boolean mailsOnFailure = types.removeAll(List.of("FAIL", "FAILED")) || mailsOnAnyExit;
    types.remove("NONE");
    if (mailsOnFailure) {
      types.removeAll(List.of("TIME_LIMIT", "INVALID_DEPEND"));
    }
    if (!types.isEmpty()) {
      notices.accept(
          "ignoring --mail-type="
              + String.join(",", types)
              + ": Mosey sends mail only for END and FAIL");
    }
    if (!mailsOnFailure) {
      return null;
    }
    return "command -v mail >/dev/null || exit 0; "
        + (mailsOnAnyExit ? "" : "[ \"$MOSEY_STATE\" = done ] || ")
        + "mail -s \"$MOSEY_ID $MOSEY_STATE\" "
        + recipient(values)
        + " </dev/null";
  }

  private static String recipient(OptionValues values) {
    String address = values.text("mail-user");
    if (address == null) {
      return "\"$(id -un)\"";
    }
    // The mail program would take these for an option, a command or a file.
    if (address.matches("(?s)[-|/].*")) {
      throw values.invalid("mail-user", "expected an email address");
    }
    return address.matches("[\\w.@+%,-]+") ? address : "'" + address.replace("'", "'\\''") + "'";
  }
}
