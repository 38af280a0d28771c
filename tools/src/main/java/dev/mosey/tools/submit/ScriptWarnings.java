package dev.mosey.tools.submit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds mistakes in the header of a submitted script. */
final class ScriptWarnings {
  private static final int HEADER_BYTES_MAX = 16 << 10;
  private static final Pattern DIRECTIVE = Pattern.compile("(#SBATCH|#MOSEY)\\s+-.*");
  private static final Pattern INTERPRETER = Pattern.compile("#![ \\t]*(/[!-~]+)(?=\\s|$)");

  private final String name;
  private final String header;
  private final BiConsumer<String, String> warner;

  /** The warner receives a message and its hint. */
  ScriptWarnings(String name, Path file, BiConsumer<String, String> warner) {
    this(name, readHeader(file), warner);
  }

  ScriptWarnings(String name, String header, BiConsumer<String, String> warner) {
    this.name = name;
    this.header = header;
    this.warner = warner;
  }

  private static String readHeader(Path file) {
    if (file == null || !Files.isRegularFile(file)) {
      return "";
    }
    try (InputStream in = Files.newInputStream(file)) {
      return new String(in.readNBytes(HEADER_BYTES_MAX), UTF_8);
    } catch (IOException e) {
      return ""; // The job reports the error.
    }
  }

  /** The kernel reports a missing interpreter as if the script itself were missing. */
  void checkInterpreter() {
    Matcher interpreter = INTERPRETER.matcher(header);
    if (header.startsWith("\uFEFF#!")) {
      warner.accept(
          "'" + name + "' starts with a byte order mark, which hides its #! line",
          "save it as UTF-8 without BOM");
    } else if (header.startsWith("#!") && header.split("\n", 2)[0].contains("\r")) {
      warner.accept(
          "'" + name + "' has Windows line endings, which break its #! line",
          "convert it with dos2unix, or use 'mosq submit --script'");
    } else if (interpreter.lookingAt() && !Files.exists(Path.of(interpreter.group(1)))) {
      warner.accept(
          "the interpreter of '" + name + "' is not on this machine: " + interpreter.group(1),
          "correct the #! line, unless the job's node has that program");
    }
  }

  void checkDirectives() {
    header
        .replace("\uFEFF", "")
        .lines()
        .takeWhile(line -> line.isBlank() || line.strip().startsWith("#"))
        .map(DIRECTIVE::matcher)
        .filter(Matcher::matches)
        .findFirst()
        .ifPresent(line ->
            warner.accept(
                "ignoring the " + line.group(1) + " lines of '" + name + "'",
                "to apply them: mosq submit --script " + name));
  }
}
