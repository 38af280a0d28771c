package dev.mosey.node.host.code;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.CpuFeatures;
import dev.mosey.policy.eligibility.ScannedFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@EnabledOnOs(architectures = "amd64")
class CodeScannerTest {
  private final CodeScanner scanner = new CodeScanner(Users.SINGLE_USER);

  @TempDir Path directory;

  private Path assemble(String code) throws IOException {
    Path source = Files.writeString(directory.resolve("code.s"), code + "\n");
    Path library = directory.resolve("library");
    Process compiler =
        new ProcessBuilder(
                "gcc",
                "-shared",
                "-nostdlib",
                "-Wl,-soname,libtest.so.1",
                "-o",
                library.toString(),
                source.toString())
            .inheritIO()
            .start();
    assertThat(compiler.onExit().join().exitValue()).isZero();
    return library;
  }

  private CodeScanner.Version versionOf(Path file) throws IOException {
    return scanner.identify(null, file, (long) Files.getAttribute(file, "unix:ino")).orElseThrow();
  }

  private Optional<ScannedFile> scan(Path file) throws IOException {
    return scanner.scan(versionOf(file), file);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          vfmadd231pd %ymm1, %ymm2, %ymm3 | ''
          vpaddd %ymm17, %ymm2, %ymm3     | avx512
          kmovw %k1, %eax                 | avx512
          sha256msg1 %xmm1, %xmm2         | sha_ni
          vaesenc %xmm1, %xmm2, %xmm3     | aes
          vaesenc %ymm1, %ymm2, %ymm3     | vaes
          gf2p8mulb %xmm1, %xmm2          | gfni
          extrq $1, $2, %xmm1             | sse4a
          xtest                           | rtm
          xend                            | rtm
          clwb (%rax)                     | clwb
          .byte 0xc4,0xe2,0xed,0xb4,0xd9  | the newest instruction sets
          .byte 0xd5,0x58,0x89,0xc0       | the newest instruction sets
          """)
  void findsSetOfInstruction(String instruction, String sets) throws IOException {
    ScannedFile result = scan(assemble(instruction + "\nret")).orElseThrow();

    assertThat(CpuFeatures.describe(result.features())).isEqualTo(sets);
    assertThat(result.soname()).isEqualTo("libtest.so.1");
  }

  @ParameterizedTest
  @CsvSource({
    "call pkey_set@PLT, [PROTECTION_KEYS]",
    "call own_pkey_set@PLT; call pkey_set@PLT, [PROTECTION_KEYS]",
    "call PKCS8_pkey_set0@PLT; call PKCS8_pkey_get0@PLT, []",
    "call dlopen@PLT, [DLOPEN]",
    "call dlopen_error@PLT, []"
  })
  void findsSymbolsButNotNamesThatContinue(String code, String symbols) throws IOException {
    assertThat(scan(assemble(code)).orElseThrow().symbols()).hasToString(symbols);
  }

  @Test
  void ignoresBytesInOperandsAndData() throws IOException {
    Path file = assemble("mov $0xd1cc380f, %eax\n.section .rodata\nsha256msg1 %xmm1, %xmm2");
    assertThat(scan(file).orElseThrow().features()).isZero();
  }

  @Test
  void findsInstructionThatSpansTwoChunks() throws IOException {
    Path file = assemble(".fill 1048574, 1, 0x90\nsha256msg1 %xmm1, %xmm2\n.fill 99, 1, 0x90");
    assertThat(scan(file).orElseThrow().features()).isEqualTo(CpuFeatures.of("sha_ni"));
  }

  @Test
  void scansChangedFileAgain() throws IOException {
    Path file = assemble("sha256msg1 %xmm1, %xmm2");
    Path copy = Files.copy(file, directory.resolve("copy"));
    assertThat(scanner.cached(versionOf(copy))).isEmpty();
    assertThat(scan(copy).orElseThrow()).isEqualTo(scan(file).orElseThrow());

    Files.write(copy, Files.readAllBytes(assemble("clwb (%rax)")));
    Files.setLastModifiedTime(copy, FileTime.fromMillis(0));
    assertThat(scanner.cached(versionOf(copy))).isEmpty();
    assertThat(scan(copy).orElseThrow().features()).isEqualTo(CpuFeatures.of("clwb"));
  }

  @Test
  void rejectsOtherInodeAndDistrustsOtherFormats() throws IOException {
    Path file = assemble("ret");
    byte[] valid = Files.readAllBytes(file);
    assertThat(scanner.identify(null, file, 0)).isEmpty();
    assertThat(scan(Files.writeString(directory.resolve("text"), "MZ".repeat(99))))
        .map(ScannedFile::features)
        .contains(~0L);
    assertThat(scan(Files.write(directory.resolve("cut"), Arrays.copyOf(valid, 999))))
        .map(ScannedFile::features)
        .contains(~0L);
  }

  @Test
  void survivesDamagedHeaders() throws IOException {
    byte[] valid = Files.readAllBytes(assemble("ret"));
    Random random = new Random(1);
    int rejected = 0;
    for (int i = 0; i < 200; i++) {
      byte[] damaged = valid.clone();
      for (int change = 0; change < 8; change++) {
        int offset = random.nextInt(512);
        damaged[random.nextBoolean() ? offset : valid.length - 1 - offset] =
            (byte) random.nextInt();
      }
      rejected +=
          scan(Files.write(directory.resolve("damaged" + i), damaged)).orElseThrow().features()
                  == ~0L
              ? 1
              : 0;
    }
    assertThat(rejected).isBetween(1, 199);
  }
}
