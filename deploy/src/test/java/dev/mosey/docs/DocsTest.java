package dev.mosey.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DocsTest {
  /**
   * Shell stubs that answer only the exact queries with which the completion scripts fetch
   * candidates.
   */
  private static final String CLUSTER_STUBS =
      """
      mosq() { [[ "$*" == "listall -a -o quiet --limit 200" ]] && printf '%s\\n' alpha.17 beta.3; }
      mosctl() { [[ "$*" == "status -o quiet" ]] && printf '%s\\n' alpha beta gamma; }
      """;

  /** Typed input and the expected result of tab completion, which is the same in every shell. */
  private static final String COMPLETION_CASES =
      """
      mosq wh -> mosq why
      mosq why alp -> mosq why alpha.17
      mosq why alpha.17 be -> mosq why alpha.17 beta
      mosq --node x why --json alpha.17 ga -> mosq --node x why --json alpha.17 gamma
      migrate la -> migrate last
      migrate --no-wait alpha.17 be -> migrate --no-wait alpha.17 beta
      migrate alpha.17 chks -> migrate alpha.17 chkstop
      mosq signal TE -> mosq signal TERM
      mosq signal TERM be -> mosq signal TERM beta.3
      mosq signal -9 alpha.17 be -> mosq signal -9 alpha.17 beta.3
      mosq priority 10 alp -> mosq priority 10 alpha.17
      mosq cngpri 10 alp -> mosq cngpri 10 alpha.17
      mosctl setspeed 1.5 ga -> mosctl setspeed 1.5 gamma
      mosctl drain alpha ga -> mosctl drain alpha gamma
      mosq submit --on ga -> mosq submit --on gamma
      mosq submit --on alpha,be -> mosq submit --on alpha,beta
      mosq submit --on=alpha,be -> mosq submit --on=alpha,beta
      mosq submit --after beta.3,alp -> mosq submit --after beta.3,alpha.17
      mosq submit --on=alpha -m 2G -- gzi -> mosq submit --on=alpha -m 2G -- gzip
      mosrun -q gzi -> mosrun -q gzip
      mosrun -j alpha,ga -> mosrun -j alpha,gamma
      mosrun gzip /usr/bin/gzi -> mosrun gzip /usr/bin/gzip
      """;

  @TempDir static Path directory;

  @BeforeAll
  static void generate() throws IOException {
    GenerateDocs.write(directory);
  }

  private static Stream<Option> options(Command<?> tool) {
    return Stream.concat(Stream.of(tool), tool.verbs().stream())
        .flatMap(command -> command.options().stream());
  }

  @Test
  void everyToolHasManPageListingAllOptions() throws IOException {
    for (Command<?> tool : GenerateDocs.programs()) {
      String page = Files.readString(directory.resolve("man/man1/" + tool.name() + ".1"));
      assertThat(page).startsWith(".TH ").contains(".SH NAME\n", ".SH SYNOPSIS\n", ".SH EXAMPLES");
      assertThat(page.lines())
          .as(tool.name())
          .allSatisfy(
              line -> assertThat(line).doesNotStartWith("'").matches("(\\.[A-Za-z]{1,2}|[^.]).*|"));
      options(tool).forEach(option -> assertThat(page).contains(ManualPage.escape(option.name())));
      for (String alias : tool.aliases()) {
        assertThat(directory.resolve("man/man1/" + alias + ".1"))
            .hasContent(".so man1/" + tool.name() + ".1");
      }
    }
  }

  @Test
  void seeAlsoListsAllOtherTools() throws IOException {
    String page = Files.readString(directory.resolve("man/man1/mosq.1"));
    String seeAlso = page.substring(page.indexOf(".SH SEE ALSO"));
    for (Command<?> tool : GenerateDocs.programs()) {
      assertThat(
              seeAlso.contains(" " + tool.name() + "(1)")
                  || seeAlso.contains("\n" + tool.name() + "(1)"))
          .as(tool.name())
          .isEqualTo(!tool.name().equals("mosq"));
    }
  }

  @Test
  void manPagesRenderWithoutWarnings() throws Exception {
    assumeTrue(isInstalled("man") && isInstalled("groff"), "man is not installed");
    for (Command<?> tool : GenerateDocs.programs()) {
      Path page = directory.resolve("man/man1/" + tool.name() + ".1");
      String command = "man --warnings -E UTF-8 -l -Tutf8 -Z " + page + " 2>&1 >/dev/null";
      assertThat(run("bash", "-c", command)).as(tool.name()).isEmpty();
    }
  }

  @Test
  void manFindsSlurmPagesWhenSlurmCommandsAreOnPath() throws Exception {
    assumeTrue(isInstalled("man") && isInstalled("groff"), "man is not installed");
    Path bin = Files.createDirectories(directory.resolve("slurm/bin"));
    String man = "unset MANPATH; PATH=" + bin + ":$PATH man ";
    for (Command<?> tool : GenerateDocs.slurmPrograms()) {
      String page = "man1/" + tool.name() + ".1";
      assertThat(directory.resolve("man/" + page)).doesNotExist();
      assertThat(run("bash", "-c", man + "-w " + tool.name()).strip())
          .isEqualTo(directory.resolve("slurm/man/" + page).toString());
      String warnings = man + "--warnings -E UTF-8 -Tutf8 -Z " + tool.name() + " 2>&1 >/dev/null";
      assertThat(run("bash", "-c", warnings)).as(tool.name()).isEmpty();
    }
  }

  @Test
  void bashCompletionsHaveValidSyntax() throws Exception {
    for (Command<?> tool : GenerateDocs.programs()) {
      Path script = directory.resolve("completions/bash/" + tool.name());
      assertThat(run("bash", "-n", script.toString())).as(tool.name()).isEmpty();
    }
  }

  @Test
  void bashCompletesSubcommandsOptionsAndValues() throws Exception {
    assertThat(bashCompletions("mosq", "mosq", "can")).containsExactly("cancel");
    assertThat(bashCompletions("mosq", "mosq", "submit", "--node-l"))
        .containsExactly("--node-loss");
    assertThat(bashCompletions("mosq", "mosq", "submit", "--move", "res"))
        .containsExactly("restart");
    assertThat(bashCompletions("mosq", "mosq", "--node", "x", "wait", "--time"))
        .containsExactly("--timeout");
    assertThat(bashCompletions("mosctl", "mosctl", "no"))
        .containsExactly("nostay", "nolstay", "noblock");
    assertThat(bashCompletions("mosd", "mosd", "--rol")).containsExactly("--role");
  }

  private static List<String> bashCompletions(String tool, String... words) throws Exception {
    StringBuilder script = new StringBuilder(CLUSTER_STUBS).append("source ");
    script.append(directory.resolve("completions/bash/" + tool)).append("\nCOMP_WORDS=(");
    for (String word : words) {
      script.append('\'').append(word).append("' ");
    }
    script.append(")\nCOMP_CWORD=").append(words.length - 1).append("\n_mosey_").append(tool);
    script.append("\nprintf '%s\\n' \"${COMPREPLY[@]}\"\n");
    return run("bash", "-c", script.toString()).lines().distinct().toList();
  }

  private static Map<String, String> completionCases() {
    Map<String, String> cases = new LinkedHashMap<>();
    COMPLETION_CASES
        .lines()
        .map(line -> line.split(" -> "))
        .forEach(parts -> cases.put(parts[0], parts[1]));
    return cases;
  }

  @Test
  void bashCompletesJobIdsAndNodeNames() throws Exception {
    for (String line : completionCases().keySet()) {
      // Bash splits --option=value into three words.
      String[] words = line.split(" |(?<==)|(?==)");
      List<String> candidates = bashCompletions(words[0], words);
      assertThat(candidates).as(line).hasSize(1);
      int prefixLength = line.length() - words[words.length - 1].length();
      assertThat(line.substring(0, prefixLength) + candidates.getFirst())
          .isEqualTo(completionCases().get(line));
    }
  }

  @Test
  void zshCompletesJobIdsAndNodeNames() throws Exception {
    assumeTrue(isInstalled("zsh"), "zsh is not installed");
    Path home = Files.createDirectory(directory.resolve("zsh"));
    Files.write(home.resolve("lines"), completionCases().keySet());
    // Each prompt takes the next line, completes it, and records the result.
    Files.writeString(
        home.resolve(".zshrc"),
        CLUSTER_STUBS
            + """
            fpath=($ZDOTDIR/../completions/zsh $fpath)
            autoload -Uz compinit && compinit -u -D
            lines=("${(@f)$(<$ZDOTDIR/lines)}")
            zle-line-init() {
              (( $#lines )) || exit
              BUFFER=$lines[1] CURSOR=$#lines[1]
              shift lines
              zle complete-word
              print -r -- "$BUFFER" >>$ZDOTDIR/completed
              BUFFER=
              zle accept-line
            }
            zle -N zle-line-init
            """);
    String terminal =
        "zmodload zsh/zpty; zpty it zsh -o noglobalrcs -i; while zpty -r it seen; do :; done";
    run("env", "ZDOTDIR=" + home, "TERM=xterm", "timeout", "100", "zsh", "-fc", terminal);
    assertThat(Files.readAllLines(home.resolve("completed")))
        .map(line -> line.replaceFirst("[ ,]$", "")) // zsh appends a separator
        .containsExactlyElementsOf(completionCases().values());
  }

  @Test
  void fishCompletesJobIdsAndNodeNames() throws Exception {
    assumeTrue(isInstalled("fish"), "fish is not installed");
    List<String> lines = List.copyOf(completionCases().keySet());
    Files.write(directory.resolve("lines"), lines);
    String script =
        """
        function mosq
          test "$argv" = 'listall -a -o quiet --limit 200'; and printf '%s\\n' alpha.17 beta.3
        end
        function mosctl
          test "$argv" = 'status -o quiet'; and printf '%s\\n' alpha beta gamma
        end
        # It completes only what there is.
        function migrate; end
        function mosrun; end
        set -p fish_complete_path $HOME/completions/fish
        while read -l line
          echo (complete -C $line | string replace -r '\\t.*' '')
        end <$HOME/lines
        """;
    String home = "HOME=" + directory;
    List<String> candidates =
        run("env", home, "fish", "--no-config", "-c", script).lines().toList();
    assertThat(candidates).hasSameSizeAs(lines);
    for (int i = 0; i < lines.size(); i++) {
      String prefix = lines.get(i).substring(0, lines.get(i).lastIndexOf(' ') + 1);
      assertThat(prefix + candidates.get(i)).isEqualTo(completionCases().get(lines.get(i)));
    }
  }

  @Test
  void zshAndFishCompletionsIncludeEveryOption() throws IOException {
    for (Command<?> tool : GenerateDocs.programs()) {
      String zsh = Files.readString(directory.resolve("completions/zsh/_" + tool.name()));
      String fish =
          Files.readString(directory.resolve("completions/fish/" + tool.name() + ".fish"));
      assertThat(zsh).startsWith("#compdef " + tool.name());
      for (String alias : tool.aliases()) {
        assertThat(directory.resolve("completions/zsh/_" + alias))
            .content()
            .startsWith("#compdef " + alias + "\n")
            .contains("\n_" + tool.name() + " ");
        assertThat(directory.resolve("completions/fish/" + alias + ".fish"))
            .hasContent("complete -c " + alias + " -f -w " + tool.name());
      }
      assertThat(count(zsh.replace("'\\''", ""), '\'') % 2)
          .as("quotes of %s", tool.name())
          .isZero();
      options(tool)
          .flatMap(option -> option.names().stream())
          .forEach(name -> {
            assertThat(zsh).containsPattern("'\\*?" + name + "[=+]?-?\\[");
            assertThat(fish)
                .contains(
                    name.startsWith("--")
                        ? "-l " + name.substring(2)
                        : (name.length() > 2 ? "-o " : "-s ") + name.substring(1));
          });
    }
  }

  @Test
  void zshCompletionsHaveValidSyntax() throws Exception {
    assumeTrue(isInstalled("zsh"), "zsh is not installed");
    for (Command<?> tool : GenerateDocs.programs()) {
      assertThat(run("zsh", "-n", directory.resolve("completions/zsh/_" + tool.name()).toString()))
          .isEmpty();
    }
  }

  private static long count(String text, char c) {
    return text.chars().filter(character -> character == c).count();
  }

  private static boolean isInstalled(String program) {
    return Stream.of(System.getenv("PATH").split(":"))
        .anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
  }

  private static String run(String... command) throws IOException, InterruptedException {
    Path out = Files.createTempFile(directory, "out", "");
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectInput(new File("/dev/null"))
            .redirectOutput(out.toFile())
            .start();
    process.waitFor();
    return new String(Files.readAllBytes(out), StandardCharsets.ISO_8859_1);
  }
}
