package dev.mosey.node.config;

import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Selects and configures the store for a home's job records ({@code mosd.store}).
 *
 * @param shared true if the job records are in a database, which the other components describe
 * @param password the password, or empty for none
 * @param writerLease the setting {@code right}
 */
public record SharedSettings(
    boolean shared,
    String url,
    String user,
    String password,
    String schema,
    int connections,
    Duration connectTimeout,
    Duration statementTimeout,
    Duration openTimeout,
    Duration writerLease,
    Duration takeoverAfter) {
  /** The settings for a node that stores everything on its local disk. */
  public static final SharedSettings NONE =
      new SharedSettings(
          /* shared= */ false,
          /* url= */ "",
          /* user= */ "",
          /* password= */ "",
          /* schema= */ "",
          /* connections= */ 0,
          /* connectTimeout= */ Duration.ZERO,
          /* statementTimeout= */ Duration.ZERO,
          /* openTimeout= */ Duration.ZERO,
          /* writerLease= */ Duration.ZERO,
          /* takeoverAfter= */ Duration.ZERO);

  /** The store kind for job records in the data directory. */
  public static final String EMBEDDED = "embedded";

  /** The store kind for job records in a database. */
  public static final String POSTGRESQL = "postgresql";

  static SharedSettings read(ConfigSection store) {
    String kind = store.text("kind");
    if (!kind.equals(EMBEDDED) && !kind.equals(POSTGRESQL)) {
      store.addError(
          "kind",
          "mosd.store.kind = " + kind + " is not a valid store kind",
          "use embedded or postgresql");
    }
    boolean shared = isShared(store);
    ConfigSection section = store.subsection(POSTGRESQL);
    // Store conversion uses the database even when it is not the configured store.
    boolean usesDatabase = shared || !section.text("url").isEmpty();
    SharedSettings settings =
        new SharedSettings(
            shared,
            section.text("url"),
            section.text("user"),
            usesDatabase ? readPassword(section) : "",
            section.text("schema"),
            section.integer("connections"),
            section.duration("connect-timeout"),
            section.duration("statement-timeout"),
            section.duration("open-timeout"),
            section.duration("right"),
            section.duration("takeover-after"));
    if (usesDatabase) {
      settings.validate(section);
    }
    return settings;
  }

  /** True if {@code mosd.store} selects the database. */
  static boolean isShared(ConfigSection store) {
    return store.text("kind").equals(POSTGRESQL);
  }

  private void validate(ConfigSection section) {
    if (!url.startsWith("jdbc:postgresql:")) {
      section.addError(
          "url",
          "mosd.store.postgresql.url = '" + url + "' is not a PostgreSQL JDBC URL",
          "use the form jdbc:postgresql://HOST:PORT/DATABASE");
    }
    if (url.contains("password=")) {
      section.addError(
          "url",
          "mosd.store.postgresql.url must not contain a password",
          "put the password in a file with mode 600 and set password-file to its path");
    }
    if (section.isSet("right") && openTimeout.compareTo(writerLease) < 0) {
      section.addError(
          "right",
          "mosd.store.postgresql.right is longer than open-timeout",
          "raise open-timeout or lower right: a starting node must wait until the previous lease on"
              + " its job records expires");
    }
    if (user.isEmpty()) {
      section.addError(
          "user",
          "mosd.store.postgresql.user is not set",
          "set it to the name of the database user");
    }
    if (!schema.matches("[a-z_][a-z0-9_]{0,62}")) {
      section.addError(
          "schema",
          "mosd.store.postgresql.schema = '" + schema + "' is not a valid schema name",
          "use up to 63 characters from a-z, 0-9 and _, not starting with a digit");
    }
  }

  private static String readPassword(ConfigSection section) {
    String file = section.text("password-file");
    if (file.isEmpty()) {
      return "";
    }
    try {
      return SavedText.read(Path.of(file)).strip();
    } catch (IOException | NotText e) {
      section.addError(
          "password-file",
          "cannot read mosd.store.postgresql.password-file " + file,
          "check that the file contains only the password and is owned by the user that runs mosd");
      return "";
    }
  }
}
