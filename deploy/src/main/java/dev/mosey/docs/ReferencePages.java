package dev.mosey.docs;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigValue;
import dev.mosey.policy.tune.Tune;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Help;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Renders the pages of {@code docs/reference} from the declared commands, settings and tunes. */
final class ReferencePages {
  private static final int HELP_WIDTH = 100;
  private static final String NOTICE = "<!-- Generated; do not edit. See CONTRIBUTING.md. -->\n";

  private ReferencePages() {}

  /**
   * Returns the Markdown of every page, by relative path.
   *
   * @param referenceConf the text of the node's {@code reference.conf}
   */
  static Map<String, String> render(String referenceConf) {
    Map<String, String> pages = new TreeMap<>();
    List<Command<?>> programs = GenerateDocs.programs();
    List<Command<?>> slurmPrograms = GenerateDocs.slurmPrograms();
    programs.forEach(tool -> pages.put("commands/" + tool.name() + ".md", commandPage(tool)));
    slurmPrograms.forEach(tool -> pages.put("commands/" + tool.name() + ".md", commandPage(tool)));
    pages.put(
        "commands/README.md",
        "# Commands\n\nSee also the [node settings](../settings.md) and [tunes](../tunes.md).\n"
            + commandTable("Mosey commands", programs)
            + commandTable("Slurm commands", slurmPrograms));
    pages.put("settings.md", settingsPage(referenceConf));
    pages.put("tunes.md", tunesPage());
    pages.replaceAll((name, text) -> NOTICE + text);
    return pages;
  }

  private static String commandTable(String title, List<Command<?>> tools) {
    return "\n## %s\n\n| command | purpose |\n|---|---|\n".formatted(title)
        + tools.stream()
            .sorted(Comparator.comparing(Command::name))
            .map(tool ->
                "| [`%1$s`](%1$s.md) | %2$s |\n".formatted(tool.name(), escape(tool.summary())))
            .collect(Collectors.joining());
  }

  private static String commandPage(Command<?> tool) {
    String toolHelp = Help.of(tool, tool, HELP_WIDTH).strip();
    List<String> toolSections = List.of(toolHelp.split("\n\n", -1));
    StringBuilder page = new StringBuilder("# " + tool.name() + "\n" + codeBlock(toolHelp));
    for (Command<?> subcommand : tool.verbs()) {
      String help = Help.of(tool, subcommand, HELP_WIDTH).strip();
      // Leaves out sections that repeat the top of the page, such as the global options.
      String ownSections =
          Stream.of(help.split("\n\n", -1))
              .filter(section -> !toolSections.contains(section))
              .collect(Collectors.joining("\n\n"));
      page.append("\n## " + tool.name() + " " + subcommand.name() + "\n" + codeBlock(ownSections));
    }
    return page.toString();
  }

  private static String codeBlock(String text) {
    return "\n```text\n" + text + "\n```\n";
  }

  private static String settingsPage(String referenceConf) {
    // The included file has the internal settings, which the manual leaves out.
    String publicSettings = referenceConf.replaceAll("(?m)^include .*", "");
    StringBuilder page =
        new StringBuilder(
            """
            # Node settings

            See [how to change a setting](../administrators/configuration.md).
            """);
    appendGroup(page, "mosd", ConfigFactory.parseString(publicSettings).getObject("mosd"));
    return page.toString();
  }

  /** Appends a group's own settings and then its subgroups, each in the order of the file. */
  private static void appendGroup(StringBuilder page, String path, ConfigObject group) {
    page.append("\n## " + path + "\n");
    if (!description(group).isEmpty()) {
      page.append("\n" + description(group) + "\n");
    }
    Comparator<String> order =
        Comparator.comparing((String key) -> isGroup(group.get(key)))
            .thenComparingInt(key -> group.get(key).origin().lineNumber());
    for (String key : group.keySet().stream().sorted(order).toList()) {
      ConfigValue value = group.get(key);
      if (isGroup(value)) {
        appendGroup(page, path + "." + key, (ConfigObject) value);
      } else {
        String defaultValue =
            value.render(ConfigRenderOptions.concise()).replace("\",\"", "\", \"");
        page.append(
            "\n- `%s.%s = %s`\n\n  %s\n".formatted(path, key, defaultValue, description(value)));
      }
    }
  }

  /** An empty object is a setting whose keys the administrator chooses, not a group. */
  private static boolean isGroup(ConfigValue value) {
    return value instanceof ConfigObject object && !object.isEmpty();
  }

  private static String description(ConfigValue value) {
    return escape(
        value.origin().comments().stream().map(String::strip).collect(Collectors.joining(" ")));
  }

  private static String tunesPage() {
    StringBuilder page =
        new StringBuilder(
            """
            # Tunes

            These cluster-wide parameters control
            [load balancing](../administrators/balancing.md#tuning).

            | tune | unit | range | default | meaning |
            |---|---|---|---|---|
            """);
    for (Tune tune : Tune.values()) {
      page.append(
          "| `%s` | %s | %s | %s | %s |\n"
              .formatted(
                  tune.wireName(),
                  tune.unit(),
                  tune.range(),
                  tune.defaultValue(),
                  escape(tune.description())));
    }
    return page.toString();
  }

  /** Escapes Markdown syntax. An underscore inside a word has no effect and stays searchable. */
  private static String escape(String text) {
    return text.replaceAll("[\\\\`*<|~$\\[]|\\b_|_\\b", "\\\\$0");
  }
}
