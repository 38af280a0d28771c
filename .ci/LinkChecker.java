import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks that the links in a Markdown document point to existing files and headings. */
final class LinkChecker {
  private static final Pattern LINK = Pattern.compile("]\\((?![a-z]+:)([^)#]*)#?([^)]*)\\)");

  private LinkChecker() {}

  /** Adds a finding for each broken link. External links are not checked. */
  static void check(Path root, String file, List<Tidy.Finding> findings) throws IOException {
    int lineNumber = 0;
    for (String line : readProseLines(root.resolve(file))) {
      lineNumber++;
      Matcher link = LINK.matcher(line.replaceAll("`[^`]*`", ""));
      while (link.find()) {
        Path target = root.resolve(file);
        if (!link.group(1).isEmpty()) {
          target = target.resolveSibling(link.group(1));
        }
        if (!Files.exists(target)
            || !link.group(2).isEmpty() && !hasHeading(target, link.group(2))) {
          findings.add(new Tidy.Finding(file, lineNumber, "broken link: " + link.group()));
        }
      }
    }
  }

  /** Returns the lines of the file, with the lines of fenced code blocks blanked. */
  private static List<String> readProseLines(Path file) throws IOException {
    List<String> lines = new ArrayList<>();
    boolean inCodeBlock = false;
    for (String line : Files.readAllLines(file)) {
      boolean isFence = line.startsWith("```");
      lines.add(inCodeBlock || isFence ? "" : line);
      inCodeBlock ^= isFence;
    }
    return lines;
  }

  /** True if the file has a heading with the given GitHub-style anchor. */
  private static boolean hasHeading(Path file, String anchor) throws IOException {
    return readProseLines(file).stream()
        .filter(line -> line.startsWith("#"))
        .map(line -> line.replaceFirst("#+ +", "").toLowerCase(Locale.ROOT))
        .map(heading -> heading.replaceAll("[^\\p{L}\\p{N} _-]", "").replace(' ', '-'))
        .anyMatch(anchor::equals);
  }
}
