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
  private static final String LIST_IDS_COMMAND = "mosq listall -a -o quiet --limit 200 2>/dev/null";
  private static final String LIST_NODES_COMMAND = "mosctl status -o quiet 2>/dev/null";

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
          .formatted(LIST_IDS_COMMAND, LIST_NODES_COMMAND);

  private final Command<?> tool;
  private final List<Option> commonOptions;

  Completions(Command<?> tool) {
    this.tool = tool;
    this.commonOptions = tool.common(tool);
  }

  private List<Option> options(Command<?> command) {
    List<Option> options = new ArrayList<>();
    options.addAll(command.options());
    options.addAll(commonOptions);
    return options;
  }

  /** Returns a shell case pattern that matches all names of the subcommand. */
  private static String casePattern(Command<?> subcommand) {
    return String.join("|", acceptedNames(subcommand));
  }

  private static List<String> acceptedNames(Command<?> subcommand) {
    List<String> names = new ArrayList<>(subcommand.names());
    names.addAll(subcommand.hiddenAliases());
    return names;
  }

  private static String optionNames(List<Option> options) {
    List<String> names = new ArrayList<>();
    options.forEach(option -> names.addAll(option.names()));
    return String.join(" ", names);
  }

  /** Returns the names of the options that take the next argument as their value. */
  private static String valueOptionNames(List<Option> options) {
    return optionNames(options.stream().filter(Completions::takesNextWord).toList());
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
    StringBuilder script = new StringBuilder();
    String function = functionName();
    script.append("# Completions of ").append(tool.name()).append(" for bash.\n");
    script.append(BASH_FUNCTIONS).append(function).append("() {\n");
    script.append("  local word=${COMP_WORDS[COMP_CWORD]} option=${COMP_WORDS[COMP_CWORD - 1]}\n");
    script.append("  local at first=0 verb=\n  COMPREPLY=()\n");
    script.append("  [[ $word == = ]] && word=\n");
    script.append("  [[ $option == = ]] && option=${COMP_WORDS[COMP_CWORD - 2]}\n");
    if (!tool.verbs().isEmpty()) {
      script.append("  _mosey_count 1 '").append(valueOptionNames(options(tool))).append("'\n");
      script.append("  ((at)) && verb=${COMP_WORDS[first]}\n");
    }
    script.append("  case $verb in\n");
    for (Command<?> subcommand : tool.verbs()) {
      script.append("    ").append(casePattern(subcommand)).append(")\n");
      appendBashCommand(script, subcommand);
      script.append("      ;;\n");
    }
    script.append("    '')\n");
    appendBashCommand(script, tool);
    script.append("      ;;\n  esac\n}\n");
    script.append("complete -F ").append(function).append(' ');
    script.append(String.join(" ", tool.names())).append('\n');
    return script.toString();
  }

  private void appendBashCommand(StringBuilder script, Command<?> command) {
    List<Option> options = options(command);
    script.append("      _mosey_count first+1 '").append(valueOptionNames(options)).append("'\n");
    if (command.stopsAtOperand()) {
      script.append("      ((at)) && { _mosey_files -f; return; }\n");
    }
    script.append("      case $option in\n");
    for (Option option : options) {
      if (takesNextWord(option)) {
        script.append("        ").append(String.join("|", option.names())).append(") ");
        script.append(bashValues(option.values())).append("; return ;;\n");
      }
    }
    script.append("      esac\n");
    script.append("      [[ $word == -* ]] && { _mosey_offer ").append(optionNames(options));
    script.append("; return; }\n");
    if (!command.verbs().isEmpty()) {
      List<String> names = command.verbs().stream().map(Command::name).toList();
      script.append("      _mosey_offer ").append(String.join(" ", names)).append('\n');
      return;
    }
    script.append("      case $at in\n");
    int position = 0;
    for (Operand operand : command.operands()) {
      script
          .append("        ")
          .append(operand.most() > 1 ? "*" : String.valueOf(position++))
          .append(") ");
      script.append(bashValues(operand.values())).append(" ;;\n");
    }
    script.append("      esac\n");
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
      case ID -> words + " $(" + LIST_IDS_COMMAND + ")";
      case NODE -> (words + " $(" + LIST_NODES_COMMAND + ")").strip();
      case ANY, FILE, DIRECTORY, COMMAND, WORDS -> words;
    };
  }

  // ------------------------------------------------------------------- zsh

  /** Returns the completion script for zsh. */
  String zsh() {
    StringBuilder script = new StringBuilder();
    script.append("#compdef ").append(tool.name()).append('\n');
    script.append("# Completions of ").append(tool.name()).append(" for zsh.\n");
    script.append(functionName()).append("() {\n");
    if (tool.verbs().isEmpty()) {
      appendZshArguments(script, "  ", " -S", zshCommand(tool));
    } else {
      script.append("  local context state line verbs\n  typeset -A opt_args\n");
      List<String> specs = zshOptions(tool);
      specs.add("(-)1: :->verb"); // the remaining arguments belong to the subcommand
      specs.add("*:: :->rest");
      appendZshArguments(script, "  ", " -C", specs);
      script.append("  case $state in\n    verb)\n      verbs=(\n");
      for (Command<?> subcommand : tool.verbs()) {
        script.append("        '").append(escapeZsh(subcommand.name())).append(':');
        script.append(escapeZsh(subcommand.summary())).append("'\n");
      }
      script.append(
          "      )\n      _describe verb verbs\n      ;;\n    rest)\n      case $line[1] in\n");
      for (Command<?> subcommand : tool.verbs()) {
        script.append("        ").append(casePattern(subcommand)).append(")\n");
        appendZshArguments(script, "          ", " -S", zshCommand(subcommand));
        script.append("          ;;\n");
      }
      script.append("      esac\n      ;;\n  esac\n");
    }
    script.append("}\n").append(functionName()).append(" \"$@\"\n");
    return script.toString();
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

  private static void appendZshArguments(
      StringBuilder script, String indent, String flags, List<String> specs) {
    script.append(indent).append("_arguments").append(flags);
    specs.forEach(
        spec -> script.append(" \\\n").append(indent).append("  '").append(spec).append('\''));
    script.append('\n');
  }

  private List<String> zshCommand(Command<?> command) {
    List<String> specs = zshOptions(command);
    if (command.stopsAtOperand()) {
      // Complete the program's arguments as a command line of their own.
      specs.add("(-)1:command:_command_names -e");
      specs.add("*::argument:_normal");
      return specs;
    }
    int position = 1;
    for (Operand operand : command.operands()) {
      boolean isVariadic = operand.most() > 1;
      specs.add(
          (isVariadic ? "*:" : position++ + (operand.least() == 0 ? "::" : ":"))
              + escapeZsh(operand.label())
              + ":"
              + zshValues(operand.values(), /* isList= */ false));
    }
    return specs;
  }

  private List<String> zshOptions(Command<?> command) {
    List<String> specs = new ArrayList<>();
    for (Option option : options(command)) {
      for (String name : option.names()) {
        String spec = (option.repeats() ? "*" : "") + name;
        String help = "[" + escapeZsh(option.help()) + "]";
        if (option.isFlag()) {
          specs.add(spec + help);
          continue;
        }
        // A value may be attached to its option, and an optional value must be.
        boolean takesSeparateValue = takesNextWord(option);
        spec += name.startsWith("--") ? "=" : takesSeparateValue ? "+" : "";
        String values = zshValues(option.values(), option.isList());
        specs.add(
            spec
                + (takesSeparateValue ? help + ":" : "-" + help + "::")
                + escapeZsh(option.label())
                + ":"
                + values);
      }
    }
    return specs;
  }

  private static String zshValues(Values values, boolean isList) {
    return switch (values.kind()) {
      case ANY -> " ";
      case FILE -> "_files";
      case DIRECTORY -> "_files -/";
      case COMMAND -> "_command_names -e";
      case ID, NODE, WORDS -> (isList ? "_sequence compadd - " : "compadd - ") + candidates(values);
    };
  }

  private static String escapeZsh(String text) {
    return text.replace("\\", "\\\\")
        .replace("'", "'\\''")
        .replace(":", "\\:")
        .replace("[", "\\[")
        .replace("]", "\\]");
  }

  // ------------------------------------------------------------------ fish

  /** Returns the completion script for fish. */
  String fish() {
    StringBuilder script = new StringBuilder();
    script.append("# Completions of ").append(tool.name()).append(" for fish.\n");
    script.append(FISH_FUNCTIONS);
    script.append("complete -c ").append(tool.name()).append(" -f\n");
    for (Command<?> subcommand : tool.verbs()) {
      script.append("complete -c ").append(tool.name()).append(" -n __fish_use_subcommand -a ");
      script
          .append(subcommand.name())
          .append(" -d ")
          .append(quoteFish(subcommand.summary()))
          .append('\n');
      String condition =
          "__fish_seen_subcommand_from " + String.join(" ", acceptedNames(subcommand));
      subcommand
          .options()
          .forEach(option -> appendFishOption(script, option, " -n '" + condition + "'"));
      appendFishOperands(script, subcommand, condition, 1);
    }
    String condition = tool.verbs().isEmpty() ? "" : " -n __fish_use_subcommand";
    tool.options().forEach(option -> appendFishOption(script, option, condition));
    commonOptions.forEach(option -> appendFishOption(script, option, ""));
    if (tool.verbs().isEmpty()) {
      appendFishOperands(script, tool, "", 0);
    }
    return script.toString();
  }

  /** Returns the fish completion script for an alias. Fish needs one file per command name. */
  String fishAlias(String alias) {
    return "complete -c " + alias + " -f -w " + tool.name() + "\n";
  }

  /**
   * Appends the completions for each operand position.
   *
   * @param condition the fish condition under which they apply, or empty
   * @param subcommandDepth the number of subcommand words before the operands
   */
  private void appendFishOperands(
      StringBuilder script, Command<?> command, String condition, int subcommandDepth) {
    String options = valueOptionNames(options(command));
    String prefix = "complete -c " + tool.name();
    if (command.stopsAtOperand()) {
      // The fish helper stops parsing its own options at the first short option.
      script.append(prefix).append(condition.isEmpty() ? "" : " -n '" + condition + "'");
      script.append(" -a '(__fish_complete_subcommand --fcs-skip=").append(subcommandDepth + 1);
      script.append(" -o ").append(options).append(")'\n");
      return;
    }
    int position = subcommandDepth;
    for (Operand operand : command.operands()) {
      String values = fishValues(operand.values(), /* isList= */ false);
      if (!values.isEmpty()) {
        script
            .append(prefix)
            .append(" -n '")
            .append(condition)
            .append(condition.isEmpty() ? "" : "; and ");
        script.append("test (__mosey_count ").append(options).append(") ");
        script.append(operand.most() > 1 ? "-ge " : "-eq ").append(position);
        script.append('\'').append(values).append('\n');
      }
      position++;
    }
  }

  private void appendFishOption(StringBuilder script, Option option, String condition) {
    script.append("complete -c ").append(tool.name()).append(condition);
    for (String name : option.names()) {
      String kind = name.startsWith("--") ? " -l " : name.length() > 2 ? " -o " : " -s ";
      script.append(kind).append(name.substring(name.startsWith("--") ? 2 : 1));
    }
    if (takesNextWord(option)) {
      script.append(" -r").append(fishValues(option.values(), option.isList()));
    }
    script.append(" -d ").append(quoteFish(option.help())).append('\n');
  }

  private static String fishValues(Values values, boolean isList) {
    String words = String.join(" ", values.words());
    return switch (values.kind()) {
      case ANY -> "";
      case FILE, DIRECTORY -> " -F";
      case COMMAND -> " -F -a '(__fish_complete_command)'";
      case ID -> " -a '(" + (isList ? "__fish_complete_list , " : "") + "__mosey_ids)'";
      case NODE ->
          " -a '"
              + (words + " (" + (isList ? "__fish_complete_list , " : "") + "__mosey_nodes)")
                  .strip()
              + "'";
      case WORDS -> " -a '" + words + "'";
    };
  }

  private static String quoteFish(String text) {
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'";
  }
}
