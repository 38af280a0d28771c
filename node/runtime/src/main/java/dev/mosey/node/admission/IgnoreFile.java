package dev.mosey.node.admission;

import dev.mosey.node.route.ApiException;
import dev.mosey.node.user.UserPath;
import dev.mosey.policy.text.Sizes;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;

/** Reads the patterns that a project keeps out of its copy. Runs as the job's user; blocks. */
final class IgnoreFile {
  private static final String NAME = ".moseyignore";
  private static final int BYTES_MAX = 64 << 10;
  private static final String BYTE_ORDER_MARK = "\uFEFF";

  private IgnoreFile() {}

  /** Refuses a file that it cannot obey, because the job would copy what should stay. */
  static List<String> linesIn(String directory) {
    Path name = Path.of(directory, NAME);
    Path file = UserPath.of(name);
    if (!Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return List.of();
    }
    try {
      if (!Files.isRegularFile(file) || Files.size(file) > BYTES_MAX) {
        throw ApiException.refused(
            name + " is not a file of at most " + Sizes.describe(BYTES_MAX),
            "remove it, or use patterns to shorten it");
      }
      String text = Files.readString(file);
      if (text.contains("\0")) {
        throw new CharacterCodingException();
      }
      return text.replaceFirst("^" + BYTE_ORDER_MARK, "").lines().toList();
    } catch (CharacterCodingException e) {
      throw ApiException.refused(name + " is not UTF-8 text", "save it with that encoding");
    } catch (IOException e) {
      throw ApiException.refused("cannot read " + name, "check its permissions");
    }
  }
}
