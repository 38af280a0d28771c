package dev.mosey.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FileCorruptorTest {
  @TempDir private Path data;

  /** A RocksDB log block is 32,768 bytes, and a record header is 7 bytes. */
  @ParameterizedTest
  @CsvSource({
    "1000, 1000, 1150",
    "32477, 32477, 32627",
    "32758, 32758, 32767",
    "32761, 32761, 32767",
    "32762, 32768, 32918"
  })
  void tornRecordIsPaddedOnlyWhereWriterWouldPad(int size, int recordStart, int recordEnd)
      throws IOException {
    Path log = Files.createDirectory(data.resolve("books")).resolve("000001.log");
    Files.write(log, new byte[size]);
    new FileCorruptor(data).appendTornRecord();
    byte[] tornLog = Files.readAllBytes(log);
    assertThat(tornLog).hasSize(recordEnd);
    assertThat(tornLog[recordStart]).isEqualTo((byte) 0xed);
  }
}
