package dev.mosey.node.boot;

import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.protocol.text.NotText;
import dev.mosey.protocol.text.SavedText;
import java.io.IOException;
import java.io.StreamTokenizer;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Expands {@code @FILE} arguments on a command line. In the file, whitespace separates arguments,
 * quotes preserve spaces, and {@code #} starts a comment. {@code @@word} escapes a literal {@code
 * @word}.
 */
final class ArgumentFiles {
  private ArgumentFiles() {}

  /**
   * Replaces each file reference with the arguments in that file. A reference to a missing file is
   * left as is.
   */
  static List<String> expanded(String... words) {
    List<String> all = new ArrayList<>();
    for (String word : words) {
      boolean named = word.length() > 1 && word.charAt(0) == '@';
      if (named && word.charAt(1) == '@') {
        all.add(word.substring(1));
      } else if (named && Files.isRegularFile(Path.of(word.substring(1)))) {
        all.addAll(read(Path.of(word.substring(1))));
      } else {
        all.add(word);
      }
    }
    return all;
  }

  private static List<String> read(Path file) {
    try {
      String text = SavedText.text(Files.readAllBytes(file));
      StreamTokenizer tokens = new StreamTokenizer(new StringReader(text));
      tokens.resetSyntax();
      tokens.wordChars(' ', 255);
      tokens.whitespaceChars(0, ' ');
      tokens.quoteChar('"');
      tokens.quoteChar('\'');
      tokens.commentChar('#');
      List<String> words = new ArrayList<>();
      while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
        words.add(tokens.sval);
      }
      return words;
    } catch (NotText unclear) {
      throw new DaemonException(
          DaemonException.USAGE,
          unclear.what(file.toString()),
          unclear.hint(file.toString(), null));
    } catch (IOException unreadable) {
      throw new DaemonException(
          DaemonException.USAGE, "cannot read " + file + ": " + FileTrouble.why(unreadable), null);
    }
  }
}
