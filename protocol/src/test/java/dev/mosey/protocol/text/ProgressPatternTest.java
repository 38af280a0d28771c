package dev.mosey.protocol.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProgressPatternTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      nullValues = "-",
      value = {
        "rsync; '  1,234,567  42%    1.18GB/s    0:00:07 (xfr#1, to-chk=5/9)\r'; 42%",
        "rsync; '         32,768   0%    0.00kB/s    0:00:00  \r'; 0%",
        "blender; 'Fra:1 Mem:9.90M | Time:00:00.62 | Scene, ViewLayer | Sample 0/16\n'; 0%",
        "blender; 'Fra:12 Mem:99M | Time:00:01 | Scene, ViewLayer | Sample 64/128\n'; 50%",
        "blender; 'Fra:1 | Sample 96/128\nFra:1 | Sample 128/12'; 75%",
        "ffmpeg; '  Duration: 00:01:40.00, start: 0\nframe=9 time=00:00:25.50 bitrate=1\r'; 25%",
        "ffmpeg; 'Duration: 00:00:20.00, x\n  Duration: 00:00:05.00, y\ntime=00:00:05.00 b'; 25%",
        "ffmpeg; 'Duration: 00:00:20.00, x\nframe=1 time=N/A bitrate=N/A speed=N/A\r'; -",
        "ffmpeg; 'frame=9 time=00:00:25.50 bitrate=1\r'; -",
        "'step (\\d+) of (\\d+)'; 'step 3 of 4.'; 75%",
        "'(\\d+)%'; '170% '; 100%",
        "'(\\d+)/(\\d+)'; '1/0 '; -",
        "'(\\w+) done'; 'all done.'; -"
      })
  void reportsLastCompleteMatch(String pattern, String output, String progress) {
    assertThat(ProgressPattern.of(pattern).read(output)).isEqualTo(progress);
  }

  @Test
  void remembersTotalAcrossReads() {
    ProgressPattern ffmpeg = ProgressPattern.of("ffmpeg");
    assertThat(ffmpeg.read("Duration: 00:00:10.0, ")).isNull();
    assertThat(ffmpeg.read("time=00:00:05.0 ")).isEqualTo("50%");
    assertThat(ffmpeg.read("nothing")).isEqualTo("50%");
  }

  @Test
  void abortsCatastrophicBacktracking() {
    assertThatThrownBy(() -> ProgressPattern.of("(a+)+b").read("a".repeat(4000)))
        .isInstanceOf(IllegalStateException.class);
  }

  @ParameterizedTest
  @CsvSource({"(", "a", "(a)(b)(c)"})
  void requiresValidPatternWithOneOrTwoGroups(String pattern) {
    assertThatThrownBy(() -> ProgressPattern.of(pattern))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
