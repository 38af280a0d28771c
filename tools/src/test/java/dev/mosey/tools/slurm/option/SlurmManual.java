package dev.mosey.tools.slurm.option;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;

/**
 * Compares an option table with the manual page of an installed Slurm. The tables cover Slurm
 * 22.05, so the options and variables that a newer version adds are not required.
 */
public final class SlurmManual {
  private static final Pattern NAME = Pattern.compile("(?:^|, )(--?[A-Za-z][\\w-]*)");

  private SlurmManual() {}

  /**
   * Asserts that the table has every option of the page, and that each letter has Slurm's meaning.
   */
  public static void assertCovers(OptionTable table) {
    List<String> items =
        items(table, "OPTIONS").stream().filter(item -> item.startsWith("-")).toList();
    assertThat(items).isNotEmpty();
    boolean isNewer = isNewerSlurm();
    assertThat(
            items.stream()
                .filter(
                    item -> !declares(table, item) && !(isNewer && hasUnknownName(table, item))))
        .as("options that %s lacks", table.command())
        .isEmpty();
  }

  /** Returns the variables in a section of the page that the table does not declare. */
  public static List<String> undeclaredVariables(OptionTable table, String section) {
    if (isNewerSlurm()) {
      return List.of();
    }
    List<String> items = items(table, section);
    assertThat(items).isNotEmpty();
    return Pattern.compile("[A-Z]+_\\w+")
        .matcher(String.join(" ", items))
        .results()
        .map(match -> match.group())
        .filter(
            name -> table.options().stream().noneMatch(option -> option.variables().contains(name)))
        .toList();
  }

  /** The pages carry a date, but no version. */
  private static boolean isNewerSlurm() {
    return !Pattern.compile("(?m)^\\.TH .* 20(1\\d|2[012]) ").matcher(read("sbatch")).find();
  }

  private static boolean hasUnknownName(OptionTable table, String item) {
    return NAME.matcher(item).results().anyMatch(name -> !declares(table, name.group(1)));
  }

  private static boolean declares(OptionTable table, String item) {
    List<String> names = NAME.matcher(item).results().map(match -> match.group(1)).toList();
    return table.options().stream().anyMatch(option -> option.syntax().names().containsAll(names));
  }

  /** Returns the first line of each tagged paragraph in a section. */
  private static List<String> items(OptionTable table, String section) {
    String body =
        read(table.command()).split("\n\\.SH " + section + "\n", 2)[1].split("\n\\.SH ", 2)[0];
    return Pattern.compile("(?m)^\\.TP.*\n(.*)")
        .matcher(body)
        .results()
        .map(match -> match.group(1))
        .toList();
  }

  private static String read(String command) {
    Path page = Path.of("/usr/share/man/man1", command + ".1.gz");
    assumeTrue(Files.exists(page), "needs the manual pages of the package slurm-client");
    try (InputStream in = new GZIPInputStream(Files.newInputStream(page))) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .replaceAll("\\\\f[BIRP]|[\\\\\"]", "");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
