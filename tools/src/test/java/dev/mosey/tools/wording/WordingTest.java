package dev.mosey.tools.wording;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Command;
import dev.mosey.tools.Tools;
import dev.mosey.tools.command.CommandContext;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares each tool's help, errors and output with the transcript in {@code wording/TOOL.txt}.
 *
 * <p>Unlike the golden files of wire formats, transcripts are meant to be regenerated: run this
 * test with {@code -Dmosey.wording.write=true} and review the diff. {@code wording/README.md}
 * describes the format and how to add a case.
 */
class WordingTest {
  private static final Path MODULE = Path.of(System.getProperty("mosey.root"), "tools");
  private static final Path WORDING = MODULE.resolve("src/test/resources/wording");
  private static final String WRITE = "mosey.wording.write";
  private static final String HOW_TO_UPDATE =
      "Transcripts are meant to be regenerated: run WordingTest with -D"
          + WRITE
          + "=true and review the diff.";

  private static final String GENERATED_HEADING = "## Generated from the command model";
  private static final String CASES_HEADING = "## Cases (see README.md to add one)";

  /** {@link Tools#names} omits these tools. */
  private static final List<String> SLURM_TOOLS =
      List.of(
          "sbatch",
          "squeue",
          "scancel",
          "sacct",
          "scontrol",
          "sinfo",
          "sshare",
          "sacctmgr",
          "seff",
          "srun",
          "salloc");

  @TempDir Path home;

  static List<String> tools() {
    return Stream.concat(Tools.names().stream(), SLURM_TOOLS.stream()).toList();
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("tools")
  void toolMatchesTranscript(String tool) throws IOException {
    Path file = WORDING.resolve(tool + ".txt");
    if (Boolean.getBoolean(WRITE)) {
      List<String> cases = Files.exists(file) ? readCases(file) : List.of();
      Files.writeString(file, transcript(tool, cases));
      return;
    }
    assertThat(file).as("%s has no transcript. %s", tool, HOW_TO_UPDATE).exists();
    // Unlike strings, streams are reported as a diff of the lines that changed.
    assertThat(stream(transcript(tool, readCases(file))))
        .as("The wording of %s differs from %s. %s", tool, file, HOW_TO_UPDATE)
        .hasSameContentAs(stream(Files.readString(file)));
  }

  private static InputStream stream(String text) {
    return new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8));
  }

  @Test
  void everyTranscriptBelongsToATool() throws IOException {
    try (Stream<Path> files = Files.list(WORDING)) {
      assertThat(
              files
                  .map(file -> file.getFileName().toString())
                  .filter(name -> name.endsWith(".txt")))
          .as("Delete the transcript of a tool that was removed.")
          .isSubsetOf(tools().stream().map(tool -> tool + ".txt").toList());
    }
  }

  /** Reads the source because the switch in {@link Tools#find} is the only complete list. */
  @Test
  void coversEveryRunnableTool() throws IOException {
    String source = Files.readString(MODULE.resolve("src/main/java/dev/mosey/tools/Tools.java"));
    List<String> runnable =
        Pattern.compile("\"([\\w-]+)\"")
            .matcher(source)
            .results()
            .map(literal -> Tools.find(literal.group(1)))
            .filter(Objects::nonNull)
            .map(Command::name)
            .toList();
    assertThat(runnable).as("Update WordingTest.SLURM_TOOLS.").hasSameElementsAs(tools());
  }

  /** Returns the command lines and comments that follow {@link #CASES_HEADING}. */
  private static List<String> readCases(Path file) throws IOException {
    List<String> lines = Files.readAllLines(file);
    int heading = lines.indexOf(CASES_HEADING);
    assertThat(heading).as("%s lacks the line '%s'", file, CASES_HEADING).isNotNegative();
    return lines.subList(heading + 1, lines.size()).stream()
        .filter(line -> line.startsWith(Invocation.PROMPT) || line.startsWith("#"))
        .toList();
  }

  private static List<String> generatedCases(String tool) {
    Command<CommandContext> model = Tools.find(tool);
    Stream<String> subcommandHelp =
        model.verbs().stream().map(subcommand -> subcommand.name() + " --help");
    return Stream.of(Stream.of("--help"), subcommandHelp, Stream.of("--no-such-option"))
        .flatMap(arguments -> arguments)
        .map(arguments -> Invocation.PROMPT + tool + " " + arguments)
        .toList();
  }

  private String transcript(String tool, List<String> cases) throws IOException {
    StringBuilder text = new StringBuilder(GENERATED_HEADING + "\n");
    try (CommandRecorder recorder = new CommandRecorder(WORDING, home)) {
      for (String line : generatedCases(tool)) {
        text.append('\n').append(recorder.record(line));
      }
      text.append('\n').append(CASES_HEADING).append('\n');
      boolean followsComment = false;
      for (String line : cases) {
        text.append(followsComment ? "" : "\n");
        followsComment = line.startsWith("#");
        text.append(followsComment ? line + "\n" : recorder.record(line));
      }
    }
    return text.toString();
  }
}
