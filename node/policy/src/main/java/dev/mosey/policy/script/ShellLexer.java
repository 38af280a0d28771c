package dev.mosey.policy.script;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Splits shell code into words and operators, and skips comments and here-documents. */
final class ShellLexer {
  enum Kind {
    WORD,
    QUOTED_WORD,
    REDIRECTION,
    OPERATOR,
    END
  }

  /** The text of a redirection is its target. */
  record Token(Kind kind, String text) {
    /** True for this operator or unquoted word. */
    boolean is(String expected) {
      return (kind == Kind.OPERATOR || kind == Kind.WORD) && text.equals(expected);
    }
  }

  private record HereDocument(String delimiter, boolean stripsTabs) {}

  private static final int DEPTH_MAX = 50;
  private static final String DELIMITERS = " \t\n;&|<>()";
  private static final Pattern OPERATOR = Pattern.compile(";;&?|;&|&&|\\|[|&]|[\\n;&|()]");
  private static final Pattern REDIRECTION =
      Pattern.compile(
          "(?:\\d{1,4}|\\{\\w{1,64}})?(<<<|<<-?|&>>?|>[>&|]|<[>&]|[<>](?!\\())[ \\t]*+");

  private final String code;
  private final Consumer<String> substitutionParser;
  private final List<HereDocument> pendingDocuments = new ArrayList<>();
  private final List<String> documentLines = new ArrayList<>();
  private int position;
  private int depth;
  private boolean isInBackquotes;
  private boolean hasError;

  /** The parser reads the tokens of a command substitution, up to the operator that it is given. */
  ShellLexer(String code, Consumer<String> substitutionParser) {
    this.code = code;
    this.substitutionParser = substitutionParser;
  }

  List<String> documentLines() {
    return documentLines;
  }

  boolean hasError() {
    return hasError;
  }

  void reportError() {
    hasError = true;
  }

  Token next() {
    while (skip(" ") || skip("\t") || skip("\\\n")) {
      // Blanks only separate tokens.
    }
    if (skip("#")) {
      while (!isAtEnd() && !isAt("\n") && !(isInBackquotes && isAt("`"))) {
        position++;
      }
    }
    if (isAtEnd()) {
      return new Token(Kind.END, "");
    }
    if (isInBackquotes && skip("`")) {
      return new Token(Kind.OPERATOR, "`");
    }
    if (isAt("((")) {
      position++;
      readGroup(new StringBuilder());
      return new Token(Kind.OPERATOR, "(())");
    }
    Matcher match = REDIRECTION.matcher(code).region(position, code.length());
    if (match.lookingAt()) {
      position = match.end();
      String target = readWord().text();
      if (match.group(1).matches("<<-?")) {
        pendingDocuments.add(new HereDocument(target, match.group(1).endsWith("-")));
      }
      return new Token(Kind.REDIRECTION, target);
    }
    if (!match.usePattern(OPERATOR).lookingAt()) {
      return readWord();
    }
    position = match.end();
    if (match.group().equals("\n")) {
      pendingDocuments.forEach(this::skipDocument);
      pendingDocuments.clear();
    }
    return new Token(Kind.OPERATOR, match.group());
  }

  private void skipDocument(HereDocument document) {
    while (!isAtEnd()) {
      while (document.stripsTabs() && isAt("\t")) {
        position++;
      }
      int end = code.indexOf('\n', position);
      String line = code.substring(position, end < 0 ? code.length() : end);
      position += line.length() + 1;
      if (line.equals(document.delimiter())) {
        return;
      }
      documentLines.add(line);
    }
  }

  private Token readWord() {
    StringBuilder text = new StringBuilder();
    int start = position;
    while (!isAtEnd() && !(isInBackquotes && isAt("`"))) {
      if (skip("<(") || skip(">(")) {
        readSubstitution(text, ")");
      } else if (isAt("(")
          && !text.isEmpty()
          && "?*+@!".indexOf(text.charAt(text.length() - 1)) >= 0) {
        position++;
        readGroup(text.append("*(")); // An extended glob.
      } else if (DELIMITERS.indexOf(code.charAt(position)) >= 0) {
        break;
      } else {
        readPart(text, /* isQuoted= */ false);
      }
    }
    return new Token(
        position - start == text.length() ? Kind.WORD : Kind.QUOTED_WORD, text.toString());
  }

  /** Reads one character, quoted string or expansion. */
  private void readPart(StringBuilder text, boolean isQuoted) {
    if (skip("\\")) {
      if (!isAtEnd() && !skip("\n")) {
        text.append(code.charAt(position++));
      }
    } else if (!isQuoted && (isAt("'") || isAt("$'"))) {
      boolean hasEscapes = skip("$");
      position++;
      while (isBefore("'")) {
        if (!(hasEscapes && skip("\\") && isAtEnd())) {
          text.append(code.charAt(position++));
        }
      }
    } else if (skip("\"")) {
      while (isBefore("\"")) {
        readPart(text, /* isQuoted= */ true);
      }
    } else if (isAt("$((")) {
      position += 2;
      readGroup(new StringBuilder());
      text.append('$');
    } else if (skip("$(")) {
      readSubstitution(text, ")");
    } else if (skip("`")) {
      readSubstitution(text, "`");
    } else if (skip("${")) {
      text.append("${");
      nested(() -> {
        while (isBefore("}")) {
          readPart(text, /* isQuoted= */ false);
        }
      });
      text.append('}');
    } else {
      text.append(code.charAt(position++));
    }
  }

  /** Reads up to the parenthesis that closes the one just read. */
  private void readGroup(StringBuilder text) {
    nested(() -> {
      while (isBefore(")")) {
        if (skip("(")) {
          readGroup(text);
        } else {
          readPart(text, /* isQuoted= */ false);
        }
      }
    });
  }

  private void readSubstitution(StringBuilder text, String close) {
    boolean wasInBackquotes = isInBackquotes;
    isInBackquotes = close.equals("`");
    nested(() -> substitutionParser.accept(close));
    isInBackquotes = wasInBackquotes;
    text.append('$');
  }

  /** Bounds the recursion of lexer and parser. Deeper code ends the input. */
  void nested(Runnable reader) {
    if (++depth > DEPTH_MAX) {
      hasError = true;
      position = code.length();
    } else {
      reader.run();
    }
    depth--;
  }

  /** Returns false at the terminator, which it consumes, and at the end of the code. */
  private boolean isBefore(String terminator) {
    hasError |= isAtEnd();
    return !isAtEnd() && !skip(terminator);
  }

  private boolean isAtEnd() {
    return position >= code.length();
  }

  private boolean isAt(String text) {
    return code.startsWith(text, position);
  }

  private boolean skip(String text) {
    boolean isFound = isAt(text);
    position += isFound ? text.length() : 0;
    return isFound;
  }
}
