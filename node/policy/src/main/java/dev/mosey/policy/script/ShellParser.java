package dev.mosey.policy.script;

import dev.mosey.policy.script.ShellLexer.Kind;
import dev.mosey.policy.script.ShellLexer.Token;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the words that the shell's grammar makes commands. It builds no syntax tree. */
final class ShellParser {
  private static final Set<String> KEYWORDS =
      Set.of("if", "then", "elif", "else", "fi", "while", "until", "do", "done", "!", "{", "}");
  private static final Pattern ASSIGNMENT = Pattern.compile("[A-Za-z_]\\w*+(\\[|\\+?=)");

  private final ShellLexer lexer;
  private final List<ShellCommand> commands = new ArrayList<>();
  private final List<String> words = new ArrayList<>();
  private final Set<String> functions = new HashSet<>();
  private Token token = new Token(Kind.END, "");
  private int certainCount;

  ShellParser(String code) {
    lexer = new ShellLexer(code, this::parseUntil);
  }

  ShellScript parse() {
    advance();
    while (token.kind() != Kind.END) {
      if (token.is("\n") && !lexer.hasError()) {
        certainCount = commands.size();
      }
      parseCommand();
    }
    return new ShellScript(
        commands,
        words,
        functions,
        lexer.documentLines(),
        lexer.hasError() ? certainCount : commands.size());
  }

  private void advance() {
    token = lexer.next();
    if (isWord()) {
      words.add(token.text());
    }
  }

  private boolean isWord() {
    return token.kind() != Kind.OPERATOR && token.kind() != Kind.END;
  }

  private boolean isBefore(String... terminators) {
    if (token.kind() == Kind.END) {
      lexer.reportError();
      return false;
    }
    return Stream.of(terminators).noneMatch(token::is);
  }

  /** Parses the commands after the current token, and stops on the terminator. */
  private void parseUntil(String... terminators) {
    advance();
    while (isBefore(terminators)) {
      parseCommand();
    }
  }

  private void skipPast(String... terminators) {
    while (isBefore(terminators)) {
      advance();
    }
    advance();
  }

  private void parseCommand() {
    if (token.is("(")) {
      lexer.nested(() -> parseUntil(")"));
    } else if (token.is("case")) {
      lexer.nested(this::parseCase);
    } else if (token.is("for") || token.is("select")) {
      skipPast("do", "{");
      return;
    } else if (token.is("[[")) {
      skipPast("]]");
      return;
    } else if (token.is("function")) {
      advance();
      functions.add(token.text());
    } else if (token.is(")") || token.is(";;")) {
      lexer.reportError();
    } else if (isWord() && !isKeyword()) {
      parseSimpleCommand();
      return;
    }
    advance();
  }

  private boolean isKeyword() {
    return token.kind() == Kind.WORD && KEYWORDS.contains(token.text());
  }

  private void parseCase() {
    skipPast("in");
    while (isBefore("esac")) {
      if (token.is(")")) {
        parseUntil(";;", ";&", ";;&", "esac");
      } else {
        advance();
      }
    }
  }

  private void parseSimpleCommand() {
    List<String> assignments = new ArrayList<>();
    List<String> arguments = new ArrayList<>();
    while (isWord()) {
      String word = token.text();
      if (token.kind() != Kind.REDIRECTION) {
        (arguments.isEmpty() && ASSIGNMENT.matcher(word).lookingAt() ? assignments : arguments)
            .add(word);
      }
      advance();
      if (arguments.equals(List.of("time"))
          && (isKeyword() || Stream.of("(", "for", "case", "[[").anyMatch(token::is))) {
        return;
      }
      if (token.is("(") && word.endsWith("=")) {
        skipPast(")"); // An array.
      } else if (token.is("(")) {
        advance();
        if (token.is(")")) {
          functions.add(word);
        } else {
          lexer.reportError();
        }
        skipPast(")");
        return;
      }
    }
    commands.add(new ShellCommand(assignments, arguments));
  }
}
