package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.KeeperSettings;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/**
 * Pins the encoding of the frames that a daemon sends to its keeper, which may have been inherited
 * from an older version. After changing a frame, increase {@link Frames#PROTOCOL_VERSION} and run
 * this test once with {@code -Dmosey.golden.write=true}.
 */
class FramesTest {
  private static Map<String, Consumer<Frames>> frameWriters() {
    byte[] bytes = "two\n".getBytes(StandardCharsets.UTF_8);
    WorkloadSpec spec =
        WorkloadSpec.of("sh", "-c", "exit 3")
            .directory(Path.of("/tmp"))
            .environment(Map.of("A", "b"))
            .nice(5)
            .limit(ResourceLimit.OPEN_FILES, 64)
            .leaseBootMillis(9_000)
            .build();
    KeeperSettings settings =
        new KeeperSettings(
            Optional.empty(),
            Duration.ofSeconds(5),
            128,
            4,
            1 << 20,
            16 << 20,
            Duration.ofSeconds(1));
    Map<String, Consumer<Frames>> writers = new LinkedHashMap<>();
    writers.put("hello", frames -> frames.hello(settings));
    writers.put("heartbeat", frames -> frames.emptyFrame(Frames.HEARTBEAT, 0));
    writers.put("spawn", frames -> frames.spawn(7, Frames.spawnPayload(spec, "fence")));
    writers.put("lease", frames -> frames.setLease(7, 9_001));
    writers.put("credit", frames -> frames.credit(7, WorkloadStream.STDOUT, 65_536));
    writers.put("input", frames -> frames.input(7, WorkloadStream.STDIN, bytes));
    writers.put("stream end", frames -> frames.streamEnd(7, WorkloadStream.STDIN));
    writers.put("resize", frames -> frames.resize(7, 24, 80));
    writers.put("signal", frames -> frames.signal(7, 15, KeeperWorkload.Scope.TREE));
    writers.put("freeze", frames -> frames.emptyFrame(Frames.FREEZE, 7));
    writers.put("thaw", frames -> frames.emptyFrame(Frames.THAW, 7));
    writers.put("kill", frames -> frames.emptyFrame(Frames.KILL, 7));
    writers.put("stats", frames -> frames.emptyFrame(Frames.STATS, 7));
    writers.put("hand over", frames -> frames.detach(30_000));
    return writers;
  }

  @Test
  void encodingMatchesGoldenFile() throws IOException {
    StringBuilder actual = new StringBuilder();
    frameWriters()
        .forEach((name, writer) -> {
          Frames frames = new Frames();
          writer.accept(frames);
          String hex = HexFormat.of().formatHex(frames.array(), 0, frames.size());
          actual.append(name).append(": ").append(hex).append('\n');
        });
    String resource = "/golden/keeper-frames-" + Frames.PROTOCOL_VERSION + ".txt";
    try (InputStream in = FramesTest.class.getResourceAsStream(resource)) {
      if (in == null) {
        assertThat(Boolean.getBoolean("mosey.golden.write")).as(resource).isTrue();
        Files.writeString(Path.of("src/test/resources" + resource), actual);
      } else {
        assertThat(actual).hasToString(new String(in.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
  }
}
