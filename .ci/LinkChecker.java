import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Checks that the links in the Markdown documents point to existing files and headings. */
final class LinkChecker {
  private static final Pattern LINK = Pattern.compile("]\\((?![a-z]+:)([^)#]*)#?([^)]*)\\)");

  private LinkChecker() {}

  /** Checks the repository in the working directory, and exits with 1 if a link is broken. */
  public static void main(String[] args) throws IOException {
    List<String> findings = new ArrayList<>();
    checkDirectory(Path.of(""), findings);
    findings.forEach(System.err::println);
    System.exit(findings.isEmpty() ? 0 : 1);
  }

  private static void checkDirectory(Path directory, List<String> findings) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      for (Path entry : entries.sorted().toList()) {
        String name = entry.getFileName().toString();
        if (name.endsWith(".md")) {
          check(entry, findings);
        } else if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)
            && !name.equals("target")
            && !name.startsWith(".")) {
          checkDirectory(entry, findings);
        }
      }
    }
  }

  /** Adds a finding for each broken link. External links are not checked. */
  private static void check(Path file, List<String> findings) throws IOException {
    int lineNumber = 0;
    for (String line : readProseLines(file)) {
      lineNumber++;
      Matcher link = LINK.matcher(line.replaceAll("`[^`]*`", ""));
      while (link.find()) {
        Path target = file;
        if (!link.group(1).isEmpty()) {
          target = target.resolveSibling(link.group(1));
        }
        if (!Files.exists(target)
            || !link.group(2).isEmpty() && !hasHeading(target, link.group(2))) {
          findings.add(file + ":" + lineNumber + ": broken link: " + link.group());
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
