package dev.mosey.examples;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.program.Context;
import dev.mosey.program.Program;
import dev.mosey.program.worker.Stepper;
import dev.mosey.protocol.job.Resources;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalInt;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that each example prints the correct result, with and without intermediate checkpoints and
 * restores.
 */
class ExamplesTest {
  private final Path classes =
      Path.of(Queens.class.getProtectionDomain().getCodeSource().getLocation().getPath());

  @Test
  void queensFindsKnownSolutionCount() throws Exception {
    assertThat(runWithoutMigration(Queens.class, "12")).isEqualTo("12 queens: 14200 ways\n");
    assertThat(runWithMigration(Queens.class, 1, "12")).isEqualTo("12 queens: 14200 ways\n");
  }

  @Test
  void optionPriceIsAccurateAndUnchangedByMigration() throws Exception {
    String baseline = runWithoutMigration(OptionPrice.class, "40000", "7");
    assertThat(runWithMigration(OptionPrice.class, 2, "40000", "7")).isEqualTo(baseline);
    String[] europeanRow = baseline.lines().toList().get(2).split("\\s+");
    double price = Double.parseDouble(europeanRow[1]);
    double error = Double.parseDouble(europeanRow[3]);
    // The Black-Scholes value for spot price 100, strike 100, rate 3 %, volatility 20 % and one
    // year.
    assertThat(price).isBetween(9.4134 - 4 * error, 9.4134 + 4 * error);
    assertThat(error).isBetween(0.01, 0.1);
  }

  @Test
  void wordCountCountsEachWordOnceAcrossChunks(@TempDir Path tree) throws Exception {
    Random random = new Random(3);
    StringBuilder text = new StringBuilder();
    for (int word = 0; word < 60_000; word++) {
      text.append("w\u00f6rd").append(random.nextInt(50)).append(word % 9 == 0 ? '\n' : ' ');
    }
    Files.createDirectories(tree.resolve("a/b"));
    Files.writeString(tree.resolve("a/b/large.txt"), text);
    Files.writeString(tree.resolve("a/small.txt"), "Apple apple, APPLE; pear.");
    String baseline = runWithoutMigration(WordCount.class, tree.toString(), "2");
    assertThat(baseline).startsWith("60004 words, 52 different, in 2 files of ");
    assertThat(runWithMigration(WordCount.class, 1, tree.toString(), "2")).isEqualTo(baseline);
  }

  private String runWithoutMigration(Class<? extends Program<?>> program, String... arguments)
      throws Exception {
    return run(program, Integer.MAX_VALUE, arguments);
  }

  private String runWithMigration(
      Class<? extends Program<?>> program, int stepsPerMigration, String... arguments)
      throws Exception {
    return run(program, stepsPerMigration, arguments);
  }

  private String run(
      Class<? extends Program<?>> program, int stepsPerMigration, String... arguments)
      throws Exception {
    RecordingContext context = new RecordingContext();
    Stepper<?> stepper = Stepper.load(classes, program.getName(), context);
    stepper.start(List.of(arguments));
    int steps = 0;
    while (true) {
      OptionalInt status = stepper.step();
      if (status.isPresent()) {
        assertThat(status).hasValue(0);
        stepper.close();
        assertThat(steps).as("steps after which the program could migrate").isPositive();
        return context.output.toString();
      }
      if (++steps % stepsPerMigration == 0) {
        ByteArrayOutputStream image = new ByteArrayOutputStream();
        stepper.pack(image);
        stepper.close();
        stepper = Stepper.load(classes, program.getName(), context);
        stepper.resume(new ByteArrayInputStream(image.toByteArray()));
      }
    }
  }

  private static final class RecordingContext implements Context {
    final StringBuilder output = new StringBuilder();

    @Override
    public void print(String text) {
      output.append(text);
    }

    @Override
    public void printError(String text) {
      throw new AssertionError(text);
    }

    @Override
    public void progress(String line) {
      assertThat(line).isNotBlank();
    }

    @Override
    public String id() {
      return "alpha.1";
    }

    @Override
    public OptionalInt task() {
      return OptionalInt.empty();
    }

    @Override
    public String entry() {
      return null;
    }

    @Override
    public String host() {
      return "alpha";
    }

    @Override
    public int incarnation() {
      return 1;
    }

    @Override
    public Resources resources() {
      return Resources.NONE;
    }
  }
}
