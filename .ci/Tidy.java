import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Lints the sources: formatting, size limits, Javadoc, module layering, calls that are forbidden in
 * pure code, and links in documents. Tidy only parses, so it can run before the compiler.
 * CONTRIBUTING.md lists the checks.
 *
 * <p>{@code java -cp google-java-format-all-deps.jar .ci/Tidy.java [--apply] [ROOT]} prints every
 * finding as {@code file:line: message}. The exit code is 1 if there are findings and 2 for a usage
 * error. {@code --apply} formats the sources first.
 */
public final class Tidy {
  private static final int TEXT_BYTES_MAX = 2_000_000;
  private static final Pattern SOURCE_SUFFIX =
      Pattern.compile(".*\\.(java|c|h|sh|py|xml|conf|ya?ml|service|properties)|.*/[^.]+");

  // The literals are split so that this file does not match its own patterns.
  private static final Pattern UNFINISHED_MARKER =
      Pattern.compile("\\b(TO" + "DO|FIX" + "ME|X" + "XX)\\b");
  private static final Pattern MACHINE_PATH =
      Pattern.compile(
          "(?<![\\w.*})\\]$/-])/(?:(?:work|workspace|builds|root|Users)/|usr/lib/jvm/\\w"
              + "|home/(?!(?:ann|alice|bob|me|you|user|mosey)\\b)\\w+/)");
  private static final Pattern REGISTRY_HOST =
      Pattern.compile(
          "\\b(?:repo\\d?|registry|proxy|artifactory|nexus|mirrors?|pypi|packages|files|static|deb)"
              + "\\.(?!example)(?:[a-z0-9-]+\\.)*(?:com|org|net|io|internal|lan)(?![\\w.(])"
              + "|\\b(?:pypi\\.org|crates\\.io|ghcr\\.io|quay\\.io|docker\\.io)\\b");

  private final Path root;
  private final boolean apply;
  private final Collection<Finding> findings = new ConcurrentLinkedQueue<>();
  private final Set<String> passedKeys = ConcurrentHashMap.newKeySet();

  private Tidy(Path root, boolean apply) {
    this.root = root;
    this.apply = apply;
  }

  record Finding(String file, long line, String message) implements Comparable<Finding> {
    @Override
    public int compareTo(Finding other) {
      int byFile = file.compareTo(other.file);
      if (byFile != 0) {
        return byFile;
      }
      return line != other.line ? Long.compare(line, other.line) : message.compareTo(other.message);
    }

    @Override
    public String toString() {
      return file + ":" + line + ": " + message;
    }
  }

  /**
   * Checks the sources below ROOT (default: the working directory), after formatting them if {@code
   * --apply} is given.
   *
   * @param arguments {@code [--apply] [ROOT]}
   */
  public static void main(String[] arguments) throws IOException {
    boolean apply = false;
    Path root = null;
    for (String argument : arguments) {
      if (argument.equals("--apply")) {
        apply = true;
      } else if (!argument.startsWith("-") && root == null) {
        root = Path.of(argument);
      } else {
        throw exitWithUsage("cannot use the argument '" + argument + "'");
      }
    }
    root = (root == null ? Path.of("") : root).toAbsolutePath().normalize();
    if (!Files.isDirectory(root)) {
      throw exitWithUsage("no directory: " + root);
    }
    System.exit(new Tidy(root, apply).run());
  }

  private static RuntimeException exitWithUsage(String problem) {
    System.err.println("Tidy: " + problem + "; usage: Tidy [--apply] [ROOT]");
    System.exit(2);
    throw new IllegalStateException("unreachable");
  }

  private int run() throws IOException {
    long startNanos = System.nanoTime();
    List<String> files = listFiles();
    Path cache = root.resolve("target/tidy/passed");
    Set<String> cachedKeys =
        Files.exists(cache) ? Set.copyOf(Files.readAllLines(cache)) : Set.<String>of();
    StringBuilder ruleSources = new StringBuilder();
    for (String name : List.of(".ci/BraceInserter.java", ".ci/Tidy.java", ".ci/JavaRules.java")) {
      if (Files.exists(root.resolve(name))) {
        ruleSources.append(read(root.resolve(name)));
      }
    }
    String rulesHash = hash(ruleSources.toString());
    files.parallelStream().forEach(file -> check(file, rulesHash, cachedKeys));
    // Link checks are not cached, because a change to another file can break a link.
    List<Finding> brokenLinks = new ArrayList<>();
    for (String file : files) {
      if (file.endsWith(".md")) {
        LinkChecker.check(root, file, brokenLinks);
      }
    }
    findings.addAll(brokenLinks);
    if (Files.isDirectory(cache.getParent())) {
      Files.write(cache, new TreeSet<>(passedKeys));
    }
    TreeSet<Finding> sortedFindings = new TreeSet<>(findings);
    sortedFindings.forEach(System.out::println);
    System.out.printf(
        Locale.ROOT,
        "Tidy: %d files, %d findings, %.1f s%n",
        files.size(),
        sortedFindings.size(),
        (System.nanoTime() - startNanos) / 1e9);
    return sortedFindings.isEmpty() ? 0 : 1;
  }

  /**
   * Lists the files that git tracks or would track. Outside a git work tree, lists all files except
   * build output.
   */
  private List<String> listFiles() throws IOException {
    ProcessBuilder git =
        new ProcessBuilder(
                "git",
                "-c",
                "safe.directory=*",
                "ls-files",
                "-z",
                "--cached",
                "--others",
                "--exclude-standard")
            .directory(root.toFile())
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    try {
      Process process = git.start();
      String names = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (process.waitFor() == 0) {
        return Stream.of(names.split("\0")).filter(this::isFile).distinct().toList();
      }
    } catch (IOException e) {
      // Git is not installed; walk the directory tree instead.
    } catch (InterruptedException e) {
      throw new IOException("interrupted while git listed the files", e);
    }
    try (Stream<Path> paths = Files.walk(root)) {
      return paths
          .map(path -> root.relativize(path).toString())
          .filter(name -> !name.matches("(.*/)?(target|\\.git|\\.idea)(/.*)?"))
          .filter(this::isFile)
          .toList();
    }
  }

  private boolean isFile(String name) {
    return !name.isEmpty() && Files.isRegularFile(root.resolve(name), LinkOption.NOFOLLOW_LINKS);
  }

  /** Checks one file, unless the same content passed the same checks before. */
  private void check(String file, String rulesHash, Set<String> cachedKeys) {
    try {
      if (Files.size(root.resolve(file)) > TEXT_BYTES_MAX) {
        return;
      }
      String text = read(root.resolve(file));
      if (text.indexOf('\0') >= 0) {
        return;
      }
      String key = hash(rulesHash, file, text);
      if (!cachedKeys.contains(key)) {
        List<Finding> fileFindings = new ArrayList<>();
        checkText(file, text, fileFindings);
        if (file.endsWith(".java")) {
          text = new JavaRules(root, file, fileFindings).check(text, apply);
        }
        findings.addAll(fileFindings);
        if (!fileFindings.isEmpty()) {
          return;
        }
        key = hash(rulesHash, file, text);
      }
      passedKeys.add(key);
    } catch (IOException e) {
      throw new UncheckedIOException(file, e);
    }
  }

  private static String read(Path file) throws IOException {
    return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
  }

  private static String hash(String... parts) {
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      for (String part : parts) {
        digest.update(part.getBytes(StandardCharsets.UTF_8));
        digest.update((byte) 0);
      }
      return HexFormat.of().formatHex(digest.digest());
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  private void checkText(String file, String text, List<Finding> fileFindings) {
    boolean isSource = SOURCE_SUFFIX.matcher("/" + file).matches();
    // Flag references to the checkout directory, unless its path is as generic as / or /tmp/x.
    String checkoutPath = root.getNameCount() >= 2 && !root.startsWith("/tmp") ? root + "/" : null;
    int lineNumber = 0;
    for (String line : (Iterable<String>) text.lines()::iterator) {
      lineNumber++;
      if (isSource && UNFINISHED_MARKER.matcher(line).find()) {
        fileFindings.add(
            new Finding(
                file,
                lineNumber,
                "unfinished work marked in the source: do it or describe the limit"));
      }
      if (MACHINE_PATH.matcher(line).find()
          || checkoutPath != null && line.contains(checkoutPath)) {
        fileFindings.add(new Finding(file, lineNumber, "contains a machine-specific path"));
      }
      if (REGISTRY_HOST.matcher(line).find()) {
        fileFindings.add(
            new Finding(
                file,
                lineNumber,
                "names the host of a package registry; leave it to the user's settings"));
      }
    }
  }
}
