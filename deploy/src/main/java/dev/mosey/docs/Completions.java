package dev.mosey.docs;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import java.util.ArrayList;
import java.util.List;

/**
 * Generates completion scripts for bash, zsh and fish. The candidates depend on the preceding
 * operands. In a comma-separated list, the last item is completed.
 */
final class Completions {
  private static final String ASK_IDS = "mosq listall -a -o quiet --limit 200 2>/dev/null";
  private static final String ASK_NODES = "mosctl status -o quiet 2>/dev/null";

  private static final String BASH_FUNCTIONS =
      """
      _mosey_offer() {
        local list=
        [[ $word == *,* ]] && list=${word%,*},
        COMPREPLY=($(compgen -P "$list" -W "$*" -- "${word##*,}"))
      }
      _mosey_files() {
        mapfile -t COMPREPLY < <(compgen "$@" -- "$word")
        compopt -o filenames 2>/dev/null
      }
      # Counts the operands from word $1 to the cursor; the options in $2 take the next word.
      _mosey_count() {
        local i
        at=0
        for ((i = $1; i < COMP_CWORD; i++)); do
          case ${COMP_WORDS[i]} in
            --) ;;
            -[!0-9]*)
              # An = is a word of its own.
              if [[ ${COMP_WORDS[i + 1]} == = ]]; then
                ((i += 2))
              elif [[ " $2 " == *" ${COMP_WORDS[i]} "* ]]; then
                ((i++))
              fi
              ;;
            *) ((at++ == 0)) && first=$i ;;
          esac
        done
      }
      """;

  private static final String FISH_FUNCTIONS =
      """
      function __mosey_ids
          printf '%%s\\n' last all
          %s
      end
      function __mosey_nodes
          %s
      end
      # How many operands are before the cursor; the options that it is given take the next word.
      function __mosey_count
          set -l count 0
          set -l skip 0
          for word in (commandline -opc)[2..-1]
              if test $skip = 1
                  set skip 0
              else if contains -- $word $argv
                  set skip 1
              else if not string match -qr '^-[^0-9]' -- $word
                  set count (math $count + 1)
              end
          end
          echo $count
      end
      """
          .formatted(ASK_IDS, ASK_NODES);

  private final Command<?> tool;
  private final List<Option> common;

  Completions(Command<?> tool) {
    this.tool = tool;
    this.common = tool.common(tool);
  }

  private List<Option> options(Command<?> command) {
    List<Option> all = new ArrayList<>();
    all.addAll(command.options());
    all.addAll(common);
    return all;
  }

  /** Returns a shell case pattern that matches all names of the subcommand. */
  private static String pattern(Command<?> verb) {
    return String.join("|", acceptedNames(verb));
  }

  private static List<String> acceptedNames(Command<?> verb) {
    List<String> names = new ArrayList<>(verb.names());
    names.addAll(verb.hiddenAliases());
    return names;
  }

  private static String words(List<Option> options) {
    List<String> words = new ArrayList<>();
    options.forEach(option -> words.addAll(option.names()));
    return String.join(" ", words);
  }

  /** Returns the names of the options that take the next argument as their value. */
  private static String withValue(List<Option> options) {
    return words(options.stream().filter(Completions::takesNextWord).toList());
  }

  private static boolean takesNextWord(Option option) {
    return !option.isFlag() && !option.isValueOptional();
  }

  private String functionName() {
    return "_mosey_" + tool.name();
  }

  // ------------------------------------------------------------------ bash

  /** Returns the completion script for bash. */
  String bash() {
    StringBuilder s = new StringBuilder();
    String f = functionName();
    s.append("# Completions of ").append(tool.name()).append(" for bash.\n");
    s.append(BASH_FUNCTIONS).append(f).append("() {\n");
    s.append("  local word=${COMP_WORDS[COMP_CWORD]} option=${COMP_WORDS[COMP_CWORD - 1]}\n");
    s.append("  local at first=0 verb=\n  COMPREPLY=()\n");
    s.append("  [[ $word == = ]] && word=\n");
    s.append("  [[ $option == = ]] && option=${COMP_WORDS[COMP_CWORD - 2]}\n");
    if (!tool.verbs().isEmpty()) {
      s.append("  _mosey_count 1 '").append(withValue(options(tool))).append("'\n");
      s.append("  ((at)) && verb=${COMP_WORDS[first]}\n");
    }
    s.append("  case $verb in\n");
    for (Command<?> verb : tool.verbs()) {
      s.append("    ").append(pattern(verb)).append(")\n");
      bashCommand(s, verb);
      s.append("      ;;\n");
    }
    s.append("    '')\n");
    bashCommand(s, tool);
    s.append("      ;;\n  esac\n}\n");
    s.append("complete -F ").append(f).append(' ');
    s.append(String.join(" ", tool.names())).append('\n');
    return s.toString();
  }

  private void bashCommand(StringBuilder s, Command<?> command) {
    List<Option> options = options(command);
    s.append("      _mosey_count first+1 '").append(withValue(options)).append("'\n");
    if (command.stopsAtOperand()) {
      s.append("      ((at)) && { _mosey_files -f; return; }\n");
    }
    s.append("      case $option in\n");
    for (Option option : options) {
      if (takesNextWord(option)) {
        s.append("        ").append(String.join("|", option.names())).append(") ");
        s.append(bashValues(option.values())).append("; return ;;\n");
      }
    }
    s.append("      esac\n");
    s.append("      [[ $word == -* ]] && { _mosey_offer ").append(words(options));
    s.append("; return; }\n");
    if (!command.verbs().isEmpty()) {
      List<String> names = command.verbs().stream().map(Command::name).toList();
      s.append("      _mosey_offer ").append(String.join(" ", names)).append('\n');
      return;
    }
    s.append("      case $at in\n");
    int place = 0;
    for (Operand operand : command.operands()) {
      s.append("        ").append(operand.most() > 1 ? "*" : String.valueOf(place++)).append(") ");
      s.append(bashValues(operand.values())).append(" ;;\n");
    }
    s.append("      esac\n");
  }

  private static String bashValues(Values values) {
    return switch (values.kind()) {
      case ANY -> ":";
      case FILE -> "_mosey_files -f";
      case DIRECTORY -> "_mosey_files -d";
      case COMMAND -> "_mosey_files -c -f";
      case ID, NODE, WORDS -> "_mosey_offer " + candidates(values);
    };
  }

  /** Returns a bash or zsh expression that expands to the candidates. */
  private static String candidates(Values values) {
    String words = String.join(" ", values.words());
    return switch (values.kind()) {
      case ID -> words + " $(" + ASK_IDS + ")";
      case NODE -> (words + " $(" + ASK_NODES + ")").strip();
      case ANY, FILE, DIRECTORY, COMMAND, WORDS -> words;
    };
  }

  // ------------------------------------------------------------------- zsh

  /** Returns the completion script for zsh. */
  String zsh() {
    StringBuilder s = new StringBuilder();
    s.append("#compdef ").append(tool.name()).append('\n');
    s.append("# Completions of ").append(tool.name()).append(" for zsh.\n");
    s.append(functionName()).append("() {\n");
    if (tool.verbs().isEmpty()) {
      zshArguments(s, "  ", " -S", zshCommand(tool));
    } else {
      s.append("  local context state line verbs\n  typeset -A opt_args\n");
      List<String> specs = zshOptions(tool);
      specs.add("(-)1: :->verb"); // the remaining arguments belong to the subcommand
      specs.add("*:: :->rest");
      zshArguments(s, "  ", " -C", specs);
      s.append("  case $state in\n    verb)\n      verbs=(\n");
      for (Command<?> verb : tool.verbs()) {
        s.append("        '").append(zshText(verb.name())).append(':');
        s.append(zshText(verb.summary())).append("'\n");
      }
      s.append(
          "      )\n      _describe verb verbs\n      ;;\n    rest)\n      case $line[1] in\n");
      for (Command<?> verb : tool.verbs()) {
        s.append("        ").append(pattern(verb)).append(")\n");
        zshArguments(s, "          ", " -S", zshCommand(verb));
        s.append("          ;;\n");
      }
      s.append("      esac\n      ;;\n  esac\n");
    }
    s.append("}\n").append(functionName()).append(" \"$@\"\n");
    return s.toString();
  }

  /** Returns the zsh completion script for an alias of the tool. */
  String zshAlias(String alias) {
    return "#compdef "
        + alias
        + "\nautoload -Uz _"
        + tool.name()
        + "\n_"
        + tool.name()
        + " \"$@\"\n";
  }

  private static void zshArguments(StringBuilder s, String indent, String how, List<String> specs) {
    s.append(indent).append("_arguments").append(how);
    specs.forEach(spec -> s.append(" \\\n").append(indent).append("  '").append(spec).append('\''));
    s.append('\n');
  }

  private List<String> zshCommand(Command<?> command) {
    List<String> specs = zshOptions(command);
    if (command.stopsAtOperand()) {
      // Complete the program's arguments as a command line of their own.
      specs.add("(-)1:command:_command_names -e");
      specs.add("*::argument:_normal");
      return specs;
    }
    int place = 1;
    for (Operand operand : command.operands()) {
      boolean rest = operand.most() > 1;
      specs.add(
          (rest ? "*:" : place++ + (operand.least() == 0 ? "::" : ":"))
              + zshText(operand.label())
              + ":"
              + zshValues(operand.values(), false));
    }
    return specs;
  }

  private List<String> zshOptions(Command<?> command) {
    List<String> specs = new ArrayList<>();
    for (Option option : options(command)) {
      for (String name : option.names()) {
        String spec = (option.repeats() ? "*" : "") + name;
        String help = "[" + zshText(option.help()) + "]";
        if (option.isFlag()) {
          specs.add(spec + help);
          continue;
        }
        // A value may be attached to its option, and an optional value must be.
        boolean apart = takesNextWord(option);
        spec += name.startsWith("--") ? "=" : apart ? "+" : "";
        String values = zshValues(option.values(), option.isList());
        specs.add(
            spec
                + (apart ? help + ":" : "-" + help + "::")
                + zshText(option.label())
                + ":"
                + values);
      }
    }
    return specs;
  }

  private static String zshValues(Values values, boolean list) {
    return switch (values.kind()) {
      case ANY -> " ";
      case FILE -> "_files";
      case DIRECTORY -> "_files -/";
      case COMMAND -> "_command_names -e";
      case ID, NODE, WORDS -> (list ? "_sequence compadd - " : "compadd - ") + candidates(values);
    };
  }

  private static String zshText(String text) {
    return text.replace("\\", "\\\\")
        .replace("'", "'\\''")
        .replace(":", "\\:")
        .replace("[", "\\[")
        .replace("]", "\\]");
  }

  // ------------------------------------------------------------------ fish

  /** Returns the completion script for fish. */
  String fish() {
    StringBuilder s = new StringBuilder();
    s.append("# Completions of ").append(tool.name()).append(" for fish.\n");
    s.append(FISH_FUNCTIONS);
    s.append("complete -c ").append(tool.name()).append(" -f\n");
    for (Command<?> verb : tool.verbs()) {
      s.append("complete -c ").append(tool.name()).append(" -n __fish_use_subcommand -a ");
      s.append(verb.name()).append(" -d ").append(fishText(verb.summary())).append('\n');
      String when = "__fish_seen_subcommand_from " + String.join(" ", acceptedNames(verb));
      verb.options().forEach(option -> fishOption(s, option, " -n '" + when + "'"));
      fishOperands(s, verb, when, 1);
    }
    String when = tool.verbs().isEmpty() ? "" : " -n __fish_use_subcommand";
    tool.options().forEach(o -> fishOption(s, o, when));
    common.forEach(option -> fishOption(s, option, ""));
    if (tool.verbs().isEmpty()) {
      fishOperands(s, tool, "", 0);
    }
    return s.toString();
  }

  /** Returns the fish completion script for an alias. Fish needs one file per command name. */
  String fishAlias(String alias) {
    return "complete -c " + alias + " -f -w " + tool.name() + "\n";
  }

  /**
   * Appends the completions for each operand position.
   *
   * @param when the fish condition under which they apply, or empty
   * @param before the number of subcommand words before the operands
   */
  private void fishOperands(StringBuilder s, Command<?> command, String when, int before) {
    String options = withValue(options(command));
    String begin = "complete -c " + tool.name();
    if (command.stopsAtOperand()) {
      // The fish helper stops parsing its own options at the first short option.
      s.append(begin).append(when.isEmpty() ? "" : " -n '" + when + "'");
      s.append(" -a '(__fish_complete_subcommand --fcs-skip=").append(before + 1);
      s.append(" -o ").append(options).append(")'\n");
      return;
    }
    int place = before;
    for (Operand operand : command.operands()) {
      String values = fishValues(operand.values(), false);
      if (!values.isEmpty()) {
        s.append(begin).append(" -n '").append(when).append(when.isEmpty() ? "" : "; and ");
        s.append("test (__mosey_count ").append(options).append(") ");
        s.append(operand.most() > 1 ? "-ge " : "-eq ").append(place);
        s.append('\'').append(values).append('\n');
      }
      place++;
    }
  }

  private void fishOption(StringBuilder s, Option option, String when) {
    s.append("complete -c ").append(tool.name()).append(when);
    for (String name : option.names()) {
      String kind = name.startsWith("--") ? " -l " : name.length() > 2 ? " -o " : " -s ";
      s.append(kind).append(name.substring(name.startsWith("--") ? 2 : 1));
    }
    if (takesNextWord(option)) {
      s.append(" -r").append(fishValues(option.values(), option.isList()));
    }
    s.append(" -d ").append(fishText(option.help())).append('\n');
  }

  private static String fishValues(Values values, boolean list) {
    String words = String.join(" ", values.words());
    return switch (values.kind()) {
      case ANY -> "";
      case FILE, DIRECTORY -> " -F";
      case COMMAND -> " -F -a '(__fish_complete_command)'";
      case ID -> " -a '(" + (list ? "__fish_complete_list , " : "") + "__mosey_ids)'";
      case NODE ->
          " -a '"
              + (words + " (" + (list ? "__fish_complete_list , " : "") + "__mosey_nodes)").strip()
              + "'";
      case WORDS -> " -a '" + words + "'";
    };
  }

  private static String fishText(String text) {
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'";
  }
}
