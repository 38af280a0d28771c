package dev.mosey.tools.output;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.Signals;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TableTest {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  private boolean print(Table table) {
    PrintStream stream = new PrintStream(out, true, StandardCharsets.UTF_8);
    Caller caller =
        new Caller(
            Map.of("COLUMNS", "30"),
            Path.of("/"),
            InputStream.nullInputStream(),
            stream,
            stream,
            new Caller.Terminal(false, true, false, 0),
            Signals.NONE);
    return table
        .column("NODE")
        .column("WHY")
        .row(List.of("alpha", "its directory /data/run7 is not there"))
        .row(List.of("beta", "/a/name/without/any/blank/at/all"))
        .row(List.of("gamma", "has room"))
        .print(caller);
  }

  private String output() {
    return out.toString(StandardCharsets.UTF_8);
  }

  @Test
  void truncatesLastColumnAndReportsTruncation() {
    assertThat(print(new Table())).isTrue();
    assertThat(output())
        .isEqualTo(
            """
            NODE  WHY
            alpha its directory /data/run~
            beta  /a/name/without/any/bla~
            gamma has room
            """);
  }

  @Test
  void wrapsLastColumnWhenTruncationIsDisabled() {
    assertThat(print(new Table().wrapLastColumn())).isFalse();
    assertThat(output())
        .isEqualTo(
            """
            NODE  WHY
            alpha its directory /data/run7
                  is not there
            beta  /a/name/without/any/blan
                  k/at/all
            gamma has room
            """);
  }
}
