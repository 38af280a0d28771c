package dev.mosey.protocol.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class EnvironmentFileTest {
  @Test
  void readsQuotesEscapesAndContinuationsAsSystemdDoes() {
    String text =
        """
        #A=0
         A = 1 \r
        B="x \\"y\\" \\z"
        C='$x
        A=2'
        D=a,\\
        b # c
        E=1
        E=
        export F=1
        G=a"b"
        """;
    assertThat(EnvironmentFile.parse(text))
        .isEqualTo(
            Map.of(
                "A",
                "1",
                "B",
                "x \"y\" \\z",
                "C",
                "$x\nA=2",
                "D",
                "a,b # c",
                "E",
                "",
                "G",
                "a\"b\""));
    assertThat(EnvironmentFile.ignoredLines(text)).containsExactly("export F=1");
  }

  @Test
  void removesEveryAssignmentOfOneVariable() {
    assertThat(EnvironmentFile.without("#A=0\nA=1,\\\n2\nAB=$1\n A=3", "A"))
        .isEqualTo("#A=0\nAB=$1\n");
  }

  @Test
  void findsInlineCommentsOutsideQuotes() {
    assertThat(EnvironmentFile.namesWithInlineComment("A=1 # x\nB='1 # x'\nC=1#x\nD='1' # x\n"))
        .containsExactly("A", "D");
  }
}
