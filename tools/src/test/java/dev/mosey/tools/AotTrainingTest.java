package dev.mosey.tools;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class AotTrainingTest {
  @Test
  void finishesWithoutOutput() throws Exception {
    PrintStream originalOut = System.out;
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    System.setOut(new PrintStream(output, true, StandardCharsets.UTF_8));
    try {
      AotTraining.main(new String[0]);
    } finally {
      System.setOut(originalOut);
    }
    assertThat(output.size()).isZero();
  }
}
