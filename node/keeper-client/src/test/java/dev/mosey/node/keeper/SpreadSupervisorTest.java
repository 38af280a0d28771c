package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares programs whose processes are forced to leave with a direct run. No daemon is involved.
 */
@Isolated("keeps every core busy, which makes other tests time out")
class SpreadSupervisorTest {
  private static final String KILL_AFTER_A_SECOND = "exec timeout -s KILL 1 \"$@\"";

  @TempDir static Path directory;
  private static SpreadProcess spread;
  private static String cases;
  private static String randomProgram;

  @BeforeAll
  static void compile() throws IOException {
    spread = new SpreadProcess(directory);
    cases = spread.compile("cases");
    randomProgram = spread.compile("random-program");
  }

  static Stream<String> cases() throws IOException {
    return spread.runDirectly(cases).out().lines();
  }

  private static void assertSameResult(SpreadProcess.Result actual, SpreadProcess.Result direct) {
    assertThat(direct.out()).isNotEmpty();
    assertThat(actual.out()).as(actual.err()).isEqualTo(direct.out());
    assertThat(actual.status()).as(actual.err()).isEqualTo(direct.status());
    assertThat(actual.visits()).isNotEmpty();
  }

  @Test
  void randomProgramGivesTheResultOfADirectRun() throws IOException {
    assertSameResult(
        spread.runSpread(randomProgram, "1", "40"), spread.runDirectly(randomProgram, "1", "40"));
  }

  @Tag("extended")
  @ParameterizedTest
  @ValueSource(strings = {"2", "3", "4"})
  void lostSlotsRepeatNoEffect(String seed) throws IOException {
    SpreadProcess.Result result =
        spread.runWithSlots(KILL_AFTER_A_SECOND, randomProgram, seed, "200");

    assertSameResult(result, spread.runDirectly(randomProgram, seed, "200"));
    assertThat(result.visits()).anyMatch(visit -> visit.contains("replayed=1"));
  }

  @Tag("extended")
  @ParameterizedTest
  @MethodSource("cases")
  void caseGivesTheResultOfADirectRun(String name) throws IOException {
    assertSameResult(spread.runSpread(cases, name), spread.runDirectly(cases, name));
  }

  @Tag("extended")
  @ParameterizedTest
  @ValueSource(
      strings = {
        "pool_with_globals_and_files",
        "executor_with_each_start_method",
        "shared_values_and_barrier",
        "manager_and_shared_block",
        "numpy_workers",
        "recursive_make",
        "xargs_workers",
        "gnu_parallel",
        "inherited_descriptors"
      })
  void parallelProgramGivesTheResultOfADirectRun(String name) throws IOException {
    String script = SpreadProcess.SOURCES + "/programs.sh";
    SpreadProcess.Result direct = spread.runDirectly(script, name);
    assumeFalse(direct.err().matches("(?s).*(command not found|No module named).*"), direct.err());

    assertThat(direct.status()).as(direct.err()).isZero();
    assertSameResult(spread.runSpread(script, name), direct);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"grid_search", "joblib_with_mapped_output", "r_forks_and_sockets"})
  void programWithLargeDependenciesGivesTheResultOfADirectRun(String name) throws IOException {
    parallelProgramGivesTheResultOfADirectRun(name);
  }

  @Tag("extended")
  @Test
  void replayThatDiffersFailsTheCommand() throws IOException {
    assumeTrue(Files.readString(Path.of("/proc/cpuinfo")).contains(" rdrand "), "needs RDRAND");
    String script = spread.compile("unrepeatable") + " >/dev/null; sleep 100";

    SpreadProcess.Result result = spread.runWithSlots(KILL_AFTER_A_SECOND, "sh", "-c", script);

    assertThat(result.status()).isEqualTo(125);
    assertThat(result.err()).contains("killed unrepeatable", "gave another result");
  }

  @Test
  void slotWithAnotherKeyGetsNoProcess() throws IOException {
    String slot = "MOSEY_SPREAD_KEY=%s \"$@\" && touch refused".formatted("0".repeat(64));

    SpreadProcess.Result result =
        spread.runWithSlots(slot, "sh", "-c", "until [ -e refused ]; do :; done");

    assertThat(result.status()).isZero();
    assertThat(result.visits()).isEmpty();
  }

  @Tag("extended")
  @Test
  void damagedFramesAreRejected() throws IOException {
    Path sources = Path.of("../keeper/spread").toAbsolutePath();
    List<String> options =
        new ArrayList<>(
            List.of("-fsanitize=address,undefined", "-fno-sanitize-recover=all", "-I" + sources));
    Stream.of(
            "calls",
            "frames",
            "instructions",
            "link",
            "space",
            "tls",
            "util",
            "../sanitizer-options")
        .forEach(name -> options.add(sources + "/" + name + ".c"));
    options.add("-ldl");

    SpreadProcess.Result result =
        spread.runDirectly(spread.compile("fuzz", options.toArray(String[]::new)), "1", "100000");

    assertThat(result.status()).as(result.err()).isZero();
  }
}
