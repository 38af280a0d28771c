package dev.mosey.sim.trace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.protocol.option.Failure;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TracesTest {
  private static final String HEADER = "JobID|Submit|Elapsed|NCPUS";
  private static final String SWF_JOB = "1 10 5 100 4 -1 1024 8 300 2048 1 7 1 -1 -1 -1 -1 -1\n";

  private final List<String> badLines = new ArrayList<>();
  @TempDir Path directory;

  private JobLog read(byte[] bytes) throws IOException {
    return (JobLog) Traces.read(Files.write(directory.resolve("log"), bytes), 2, badLines::add);
  }

  private JobLog read(String text) throws IOException {
    return read(text.getBytes(StandardCharsets.UTF_8));
  }

  @ParameterizedTest
  @CsvSource({"1 x 5 100 4 -1 1024 8 300 2048 1 7 1 -1 -1 -1 -1 -1", "-1 -1", "Jobs of May"})
  void reportsBadLinesBeforeTheFirstRecognizedOne(String line) throws IOException {
    for (String log : List.of(SWF_JOB, HEADER + "\n1|1000000000|01:00|1\n")) {
      badLines.clear();
      JobLog result = read(line + "\n\n" + line + "\n" + log);
      assertThat(result.jobs()).hasSize(1);
      assertThat(result.skipped()).containsEntry(SkipReason.BAD_LINE, 2);
      assertThat(badLines)
          .satisfiesExactly(
              first -> assertThat(first).contains("line 1: "),
              second -> assertThat(second).contains("line 3: "));
    }
  }

  @Test
  void reportsGzipCorruptionInsteadOfTheInvalidLineThatItCauses() throws IOException {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(compressed)) {
      out.write(("garbled\n" + SWF_JOB.repeat(10_000)).getBytes(StandardCharsets.UTF_8));
    }
    byte[] bytes = compressed.toByteArray();
    Path file = Files.write(directory.resolve("log.gz"), bytes);
    Consumer<String> stop =
        message -> {
          throw Failure.usage(message, /* hint= */ null);
        };
    assertThatThrownBy(() -> Traces.read(file, 2, stop)).hasMessageContaining("line 1");
    bytes[bytes.length - 8] ^= 1; // The trailer starts with the checksum.
    Files.write(file, bytes);
    assertThatThrownBy(() -> Traces.read(file, 2, stop)).hasMessageContaining("corrupt");
  }

  @Test
  void rejectsInvalidSwfJobNumber() throws IOException {
    assertThat(read(SWF_JOB + "x" + SWF_JOB).jobs()).hasSize(1);
    assertThat(badLines).singleElement().asString().contains("line 2: job number");
  }

  @Test
  void hintForSwfWithoutJobsDoesNotMentionSacct() {
    assertThatThrownBy(() -> read("; MaxProcs: 64\n"))
        .isInstanceOfSatisfying(
            Failure.class, failure -> assertThat(failure.hint()).doesNotContain("sacct"));
  }

  @Test
  void rejectsLongUnknownFileWithOneMessage() {
    assertThatThrownBy(() -> read("hello\n".repeat(1_000) + SWF_JOB))
        .hasMessageContaining("line 1: unknown trace format");
    assertThat(badLines).isEmpty();
  }

  @Test
  void readsSwf() throws IOException {
    JobLog log =
        read(
            "; MaxProcs: 64\n\n"
                + SWF_JOB
                + """
                2 3 -1 0 -1 -1 512 2 -1 -1 -1 8 1 -1 -1 -1 -1 -1
                3 20 9 0 4 -1 -1 4 60 -1 5 7 1 -1 -1 -1 -1 -1
                4 20 9 -1 4 -1 -1 4 60 -1 0 7 1 -1 -1 -1 -1 -1
                1 10 5 50 4 -1 -1 4 60 -1 2 7 1 -1 -1 -1 -1 -1
                5 20 9
                6 20 9 NaN 4 -1 -1 4 60 -1 1 7 1 -1 -1 -1 -1 -1
                """);
    assertThat(log.cores()).isEqualTo(64);
    assertThat(log.jobs())
        .containsExactly(
            new LoggedJob(3, 0, 1, 2, 1, 0, "8"), new LoggedJob(10, 5, 100, 4, 8, 300, "7"));
    assertThat(log.skipped())
        .isEqualTo(
            Map.of(
                SkipReason.NEVER_STARTED,
                1,
                SkipReason.INCOMPLETE,
                1,
                SkipReason.STEP,
                1,
                SkipReason.BAD_LINE,
                2));
    assertThat(badLines.getFirst()).contains("line 8: expected the 18 fields");
    assertThat(badLines.getLast()).contains("line 9: run time 'NaN'");
  }

  @Test
  void skipsRepeatedSwfJob() throws IOException {
    assertThat(read(SWF_JOB + SWF_JOB).jobs()).hasSize(1);
  }

  @Test
  void readsGzipAndRejectsTruncatedGzip() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream gzip = new GZIPOutputStream(bytes)) {
      gzip.write(SWF_JOB.getBytes(StandardCharsets.UTF_8));
    }
    assertThat(read(bytes.toByteArray())).isEqualTo(read(SWF_JOB));
    assertThatThrownBy(() -> read(Arrays.copyOf(bytes.toByteArray(), bytes.size() - 9)))
        .hasMessageContaining("truncated");
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void readsWindowsText(String charset) throws IOException {
    assertThat(read(("\uFEFF" + SWF_JOB.replace("\n", "\r\n")).getBytes(Charset.forName(charset))))
        .isEqualTo(read(SWF_JOB));
  }

  @Test
  void readsSacctAndCountsRecordsThatAreNotFinishedJobs() throws IOException {
    JobLog log =
        read(
            """
            User|JobID|JobName|State|Submit|Start|End|AllocCPUS|NNodes|ReqMem|Timelimit|
            ann|1|a|"b|COMPLETED|@00:00|@00:10|@01:10|8|2|1Gn|1-00:00:00|
            |1.batch|batch|COMPLETED|@00:10|@00:10|@01:10|4|1|||
            bob|2_1|x|TIMEOUT|@00:01|@00:20|@00:50|2|1|500Mc|UNLIMITED|
            bob|2_1|x|TIMEOUT|@00:01|@00:20|@00:50|2|1|500Mc|UNLIMITED|
            bob|2_[2-9%1]|x|PENDING|@00:01|Unknown|Unknown|2|1|0?|Partition_Limit|
            bob|3|x|CANCELLED by 5|@00:01|None|@00:09|0|1|0n|10:00|
            bob|4|x|CANCELLED by 5|@00:01|@00:09|@00:09|1|1|0n|10:00|
            bob|5|x|RUNNING|@00:01|@00:09|Unknown|1|1|1G|10:00|
            cy|6+0|x|CANCELLED by 5|@00:02|@02:00|@02:05|1|1|1.50G|Partition_Limit|
            """
                .replace("@", "1970-01-01T00:"));
    assertThat(log.jobs())
        .containsExactly(
            new LoggedJob(0, 10, 60, 8, 2_048, 86_400, "ann"),
            new LoggedJob(1, 19, 30, 2, 1_000, 0, "bob"),
            new LoggedJob(2, 118, 5, 1, 1_536, 0, "cy"));
    assertThat(log.cores()).isEqualTo(10);
    assertThat(log.skipped())
        .isEqualTo(
            Map.of(
                SkipReason.STEP,
                1,
                SkipReason.DUPLICATE,
                1,
                SkipReason.NEVER_STARTED,
                3,
                SkipReason.UNFINISHED,
                1));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "\"JobID\"|Submit|Elapsed|NCPUS|Timelimit\n\"1\"|1000000000|01:30|\"2048\"|02:00",
        "JobIDRaw|Submit|ElapsedRaw|AllocTRES|TimelimitRaw\n1|1000000000|90|billing=9,cpu=2048|2",
        "ncpus,elapsed,timelimit,submit,jobid\n2K,01:30,00:02:00,\"2001-09-09 03:46:40+02:00\",1",
        "sacct: warning\n"
            + HEADER
            + "|Eligible|Timelimit\n1|999999999|01:30|2048|1000000000|02:00",
        HEADER + "\nTimelimit|" + HEADER + "\n02:00|1|1000000000|01:30|2048",
      })
  void readsEquivalentSacctColumns(String text) throws IOException {
    assertThat(read(text).jobs()).containsExactly(new LoggedJob(1e9, 0, 90, 2_048, 0, 120, ""));
  }

  @ParameterizedTest
  @CsvSource({
    "2|01/02/26|01:00|1, Submit '01/02/26'",
    "2|46000|01:00|1, Submit '46000'",
    "2|9999-01-01T00:00:00|01:00|1, the submit time is over",
    "2|1000000000|90|1, Elapsed '90'",
    "2|1000000000|01:00|1.5, NCPUS '1.5'",
    "2|1000000000|01:00|1|1, expected 4 fields",
    "Total|1000000000|01:00|1, JobID 'Total'",
  })
  void reportsBadSacctLine(String line, String message) throws IOException {
    assertThat(read(HEADER + "\n1|1000000000|01:00|1\n\n" + line).jobs()).hasSize(1);
    assertThat(badLines).singleElement().asString().contains("line 4: " + message);
  }

  @ParameterizedTest
  @CsvSource({"1000000060|COMPL, State 'COMPL'", "999990000|COMPLETED, End '999990000'"})
  void reportsImplausibleFinishedJob(String endAndState, String message) throws IOException {
    String jobDuringClockChange = "1|1000000000|01:00|1|999996460|OUT_OF_ME+\n";
    JobLog log =
        read(
            HEADER + "|End|State\n" + jobDuringClockChange + "2|1000000000|01:00|1|" + endAndState);
    assertThat(log.jobs()).hasSize(1);
    assertThat(badLines).singleElement().asString().contains("line 3: " + message);
  }

  @ParameterizedTest
  @CsvSource({
    "JobID|JobName|AllocCPUS|State, 'missing sacct columns: Submit, Elapsed'",
    "JobID   Submit   Elapsed, run sacct with -P",
    "1|1000000000|01:00|1, the header is missing",
    "JobID|Submit|Elapsed|NCPUS, no finished jobs",
    "hello, unknown trace format",
    "'', the file is empty",
  })
  void explainsUnusableFile(String text, String message) {
    assertThatThrownBy(() -> read(text)).isInstanceOf(Failure.class).hasMessageContaining(message);
  }
}
