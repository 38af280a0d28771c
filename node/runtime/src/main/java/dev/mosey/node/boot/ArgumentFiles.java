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
  static List<String> expand(String... arguments) {
    List<String> result = new ArrayList<>();
    for (String argument : arguments) {
      boolean hasPrefix = argument.length() > 1 && argument.charAt(0) == '@';
      if (hasPrefix && argument.charAt(1) == '@') {
        result.add(argument.substring(1));
      } else if (hasPrefix && Files.isRegularFile(Path.of(argument.substring(1)))) {
        result.addAll(read(Path.of(argument.substring(1))));
      } else {
        result.add(argument);
      }
    }
    return result;
  }

  private static List<String> read(Path file) {
    try {
      String text = SavedText.read(file);
      StreamTokenizer tokens = new StreamTokenizer(new StringReader(text));
      tokens.resetSyntax();
      tokens.wordChars(' ', 255);
      tokens.whitespaceChars(0, ' ');
      tokens.quoteChar('"');
      tokens.quoteChar('\'');
      tokens.commentChar('#');
      List<String> arguments = new ArrayList<>();
      while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
        arguments.add(tokens.sval);
      }
      return arguments;
    } catch (NotText e) {
      throw new DaemonException(
          DaemonException.USAGE, e.what(file.toString()), e.hint(file.toString(), null));
    } catch (IOException e) {
      throw new DaemonException(
          DaemonException.USAGE, "cannot read " + file + ": " + FileTrouble.why(e));
    }
  }
}
