import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Whether the links of a document lead to files, and headings in them, that are there. */
final class LinkChecker {
  private static final Pattern LINK = Pattern.compile("]\\((?![a-z]+:)([^)#]*)#?([^)]*)\\)");

  private LinkChecker() {}

  /** Adds what leads to nothing; links to other sites are left out. */
  static void check(Path root, String file, List<Tidy.Finding> found) throws IOException {
    int number = 0;
    for (String line : prose(root.resolve(file))) {
      number++;
      Matcher link = LINK.matcher(line.replaceAll("`[^`]*`", ""));
      while (link.find()) {
        Path target = root.resolve(file);
        if (!link.group(1).isEmpty()) {
          target = target.resolveSibling(link.group(1));
        }
        if (!Files.exists(target)
            || !link.group(2).isEmpty() && !hasHeading(target, link.group(2))) {
          found.add(new Tidy.Finding(file, number, "leads to nothing: " + link.group()));
        }
      }
    }
  }

  /** Its lines; those of code are empty. */
  private static List<String> prose(Path file) throws IOException {
    List<String> lines = new ArrayList<>();
    boolean code = false;
    for (String line : Files.readAllLines(file)) {
      boolean fence = line.startsWith("```");
      lines.add(code || fence ? "" : line);
      code ^= fence;
    }
    return lines;
  }

  /** By the names that GitHub gives to headings. */
  private static boolean hasHeading(Path file, String name) throws IOException {
    return prose(file).stream()
        .filter(line -> line.startsWith("#"))
        .map(line -> line.replaceFirst("#+ +", "").toLowerCase(Locale.ROOT))
        .map(heading -> heading.replaceAll("[^\\p{L}\\p{N} _-]", "").replace(' ', '-'))
        .anyMatch(name::equals);
  }
}
