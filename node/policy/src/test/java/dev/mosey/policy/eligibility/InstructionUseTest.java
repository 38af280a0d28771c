package dev.mosey.policy.eligibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.eligibility.ScannedFile.Symbol;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Resources;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class InstructionUseTest {
  private static final MachineCompatibility ZEN = cpu("avx2 sha_ni sse4a avx512f pku ospke");
  private static final MachineCompatibility SKYLAKE = cpu("avx2 rtm");

  private final Map<String, ScannedFile> files = new HashMap<>();

  InstructionUseTest() {
    map("/usr/lib/libc.so.6", "avx512f rtm pku ospke", Symbol.GLIBC_2_33, Symbol.DLOPEN);
  }

  private static MachineCompatibility cpu(String flags) {
    return MachineCompatibility.of(Set.of(flags.split(" ")), "glibc", "a")
        .withXsaveBytes(832)
        .withImageVersion(MachineCompatibility.IMAGE_VERSION);
  }

  private void map(String path, String sets, Symbol... symbols) {
    String name = path.substring(path.lastIndexOf('/') + 1);
    files.put(
        path,
        new ScannedFile(name.contains(".so") ? name : "", CpuFeatures.of(sets), Set.of(symbols)));
  }

  private InstructionUse use() {
    return new ProcessCode(files, /* hasGeneratedCode= */ false, /* isMasked= */ true).use();
  }

  private static String obstacle(InstructionUse use) {
    return ZEN.withCode(use).findIncompatibility("beta", SKYLAKE);
  }

  @Test
  void jobNeedsOnlySetsThatItsCpuHasAndItsCodeContains() {
    map("/usr/lib/libother.so.1", "gfni");
    assertThat(obstacle(use())).isNull();
    assertThat(SKYLAKE.withCode(use()).findIncompatibility("beta", ZEN)).isNull();

    map("/usr/lib/libcrypto.so.3", "sha_ni gfni");
    assertThat(obstacle(use())).isEqualTo("beta's CPU lacks sha_ni, which libcrypto.so.3 may use");
  }

  @Test
  void everyJobNeedsTheSetsOfGlibc() {
    assertThat(ZEN.withCode(use()).findIncompatibility("beta", cpu("avx")))
        .isEqualTo("beta's CPU lacks avx2");
  }

  @Test
  void glibcCountsUnlessItObeysTheMask() {
    assertThat(obstacle(new ProcessCode(files, false, /* isMasked= */ false).use()))
        .contains("avx512, which libc.so.6");

    map("/usr/lib/libc.so.6", "avx512f");
    assertThat(obstacle(use())).contains("avx512, which libc.so.6");
  }

  @Test
  void startingProcessWithOnlyItsLoaderObeysTheMask() {
    files.clear();
    map("/usr/lib/ld-linux-x86-64.so.2", "avx512f", Symbol.GLIBC_2_33);
    assertThat(obstacle(use())).isNull();
  }

  @Test
  void callerOfGlibcNeedsProtectionKeys() {
    map("/usr/bin/node", "aes", Symbol.PROTECTION_KEYS);
    assertThat(obstacle(use())).isEqualTo("beta's CPU lacks pku, which node may use");
  }

  @Test
  void generatedCodeNeedsAllButRareSets() {
    InstructionUse use = new ProcessCode(files, /* hasGeneratedCode= */ true, true).use();

    assertThat(obstacle(use)).contains("sha_ni, avx512, which the job's generated code");
    assertThat(ZEN.withCode(use).findIncompatibility("beta", cpu("avx2 sha_ni avx512f"))).isNull();
  }

  @Test
  void llvmNeedsSse4aAndCountsBeforeItHasGeneratedCode() {
    map("/usr/lib/libLLVM.so.19", "aes", Symbol.LLVM);
    assertThat(obstacle(use())).contains("sha_ni, avx512, sse4a, which libLLVM.so.19");
  }

  @Test
  void fortranRuntimeCountsOnlyIfMatmulCanBeCalled() {
    map("/usr/lib/libgfortran.so.5", "avx512f", Symbol.FORTRAN_MATMUL);
    assertThat(obstacle(use())).isNull();

    for (Symbol symbol : Set.of(Symbol.FORTRAN_MATMUL, Symbol.DLOPEN)) {
      map("/home/ann/model", "aes", symbol);
      assertThat(obstacle(use())).contains("libgfortran.so.5");
    }
  }

  @Test
  void imageRecordsUseAndRemembersUsersOwnPrograms() {
    map("/usr/lib/libcrypto.so.3", "sha_ni");
    map("/home/ann/model", "sse4a");
    String format = Image.building(ZEN.withCode(use()).format(), 7);
    MachineCompatibility image = MachineCompatibility.ofImage(format);

    assertThat(image.findIncompatibility("beta", cpu("avx2 sha_ni sse4a"))).isNull();
    assertThat(image.findIncompatibility("beta", cpu("avx2 sse4a"))).contains("sha_ni");
    assertThat(image.code().lasting().features()).isEqualTo(CpuFeatures.of("sse4a"));
    assertThat(format).as("the part that older nodes read").startsWith(ZEN.format() + " ");
  }

  @Test
  void olderTargetNeedsWholeCpu() {
    MachineCompatibility sandbox = ZEN.withCode(use()).withImageVersion(3);
    assertThat(sandbox.findIncompatibility("beta", SKYLAKE.withImageVersion(3)))
        .contains("CPU lacks sha_ni");
  }

  @Test
  void comparesSetsThatLinuxDoesNotName() {
    MachineCompatibility arrowLake =
        MachineCompatibility.fromResources(Resources.of(ZEN.withNewerSets(3).toResources()));
    assertThat(arrowLake.withCode(use()).findIncompatibility("beta", ZEN)).isNull();

    files.put("/usr/lib/new.so", new ScannedFile("", CpuFeatures.NEWER, Set.of()));
    MachineCompatibility image = MachineCompatibility.ofImage(arrowLake.withCode(use()).format());
    assertThat(image.findIncompatibility("beta", ZEN.withNewerSets(1))).contains("newest");
    assertThat(image.findIncompatibility("beta", ZEN.withNewerSets(7))).isNull();
  }

  @Test
  void tripIsOneWayOnlyToDesktopWithSetThatCodeContains() {
    Resources server = Resources.of(ZEN.toResources());
    NodeProfile desktop =
        new NodeProfile.Member(NodeName.of("beta"), server.with(Resources.HAS_OWNER, 1));
    assertThat(SKYLAKE.withCode(use()).isOneWayTrip(desktop)).isFalse();

    map("/usr/lib/libcrypto.so.3", "sha_ni");
    assertThat(SKYLAKE.withCode(use()).isOneWayTrip(desktop)).isTrue();
    assertThat(SKYLAKE.withCode(use()).isOneWayTrip(new NodeProfile.Member(desktop.name(), server)))
        .isFalse();
  }
}
