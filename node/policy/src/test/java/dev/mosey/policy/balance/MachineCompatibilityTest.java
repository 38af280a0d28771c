package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Resources;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MachineCompatibilityTest {
  private static final MachineCompatibility NEW =
      MachineCompatibility.of(
          Set.of("avx2", "avx512f", "avx512bw", "fpu"), "debian-glibc-2.36", "abc");
  private static final MachineCompatibility OLD =
      MachineCompatibility.of(Set.of("avx2"), "debian-glibc-2.36", "abc");

  @Test
  void aProgramGoesWhereTheProcessorCanDoAsMuchAndTheLibraryIsTheSame() {
    assertThat(OLD.obstacle("beta", NEW)).isNull();
    assertThat(NEW.obstacle("beta", OLD)).isEqualTo("beta's CPU lacks avx512");
    assertThat(OLD.obstacle("beta", new MachineCompatibility(~0, "debian-glibc-2.41", "abc", 0)))
        .isEqualTo("beta has a different C library (debian-glibc-2.41)");
  }

  @Test
  void anUnrelatedLibraryDoesNotInvalidateAnImage() {
    assertThat(OLD.obstacle("beta", new MachineCompatibility(~0, "debian-glibc-2.36", "abd", 0)))
        .isNull();
  }

  private static MachineCompatibility cpu(int xsaveBytes, String... flags) {
    return MachineCompatibility.of(Set.of(flags), "debian-glibc-2.36", "abc")
        .withXsaveBytes(xsaveBytes);
  }

  @Test
  void aProgramFromACpuWithoutXsavecAvoidsLargerSaveAreas() {
    MachineCompatibility haswell = cpu(832, "xsave", "avx2");
    MachineCompatibility zen = cpu(832, "xsave", "xsavec", "avx2");
    MachineCompatibility skylake = cpu(2696, "xsave", "xsavec", "avx2", "avx512f");

    assertThat(haswell.obstacle("beta", haswell)).isNull();
    assertThat(haswell.obstacle("beta", skylake)).contains("XSAVE");
    assertThat(haswell.obstacle("beta", cpu(960, "xsave", "avx2"))).contains("XSAVE");
    assertThat(haswell.obstacle("beta", zen))
        .as("the task could later migrate to skylake")
        .contains("XSAVE");
    assertThat(haswell.withXsaveBytes(0).obstacle("beta", skylake)).contains("XSAVE");
    assertThat(zen.obstacle("beta", skylake)).isNull();
  }

  @Test
  void aNodeOfTheLastReleaseGetsNoNewImages() {
    MachineCompatibility kind = cpu(832, "avx2");

    assertThat(kind.obstacle("beta", OLD)).contains("older Mosey");
    assertThat(OLD.obstacle("beta", kind)).isNull();
    assertThat(MachineCompatibility.ofImage(Image.building(kind.format(), 1))).isEqualTo(kind);
    assertThat(MachineCompatibility.in(Resources.of(kind.published()))).isEqualTo(kind);
  }

  @Test
  void whatANewerCriuHasPackedAnOlderOneCannotRead() {
    assertThat(OLD.withCriu("4.2.1").obstacle("beta", OLD.withCriu("4.1.1")))
        .isEqualTo("beta has an older CRIU (4.1)");
    assertThat(OLD.withCriu("4.1.1").obstacle("beta", OLD.withCriu("4.2"))).isNull();
    assertThat(OLD.withCriu("4.2").obstacle("beta", OLD))
        .as("the target reports no CRIU version")
        .isNull();
    MachineCompatibility kind = OLD.withCriu("4.2.1");
    assertThat(MachineCompatibility.ofImage(kind.format())).isEqualTo(kind);
    assertThat(MachineCompatibility.in(Resources.of(kind.published()))).isEqualTo(kind);
  }

  @Test
  void whatANodeSaysIsWhatOthersRead() {
    Resources has = Resources.of(NEW.published()).withLabels(Set.of("live"), Resources.PLENTY);
    assertThat(MachineCompatibility.in(has)).isEqualTo(NEW);
    assertThat(has.withoutLabels().amounts()).isEmpty();
    assertThat(MachineCompatibility.in(Resources.of(4, 100)))
        .as("a node of the first release")
        .isNull();
  }

  @Test
  void animageSaysWhatItNeeds() {
    assertThat(MachineCompatibility.ofImage(NEW.format())).isEqualTo(NEW);
    assertThat(MachineCompatibility.ofImage(Image.building(NEW.format(), 1))).isEqualTo(NEW);
    assertThat(MachineCompatibility.ofImage("directory/1")).isNull();
    assertThat(MachineCompatibility.ofImage(null)).isNull();
    MachineCompatibility first = MachineCompatibility.ofImage("live/1 3 abc");
    assertThat(first.obstacle("beta", OLD)).startsWith("beta's CPU lacks sse4_2");
    assertThat(first.obstacle("beta", new MachineCompatibility(~0, "any-2.36", "abc", 0))).isNull();
    assertThat(first.obstacle("beta", new MachineCompatibility(~0, "any-2.36", "abd", 0)))
        .isNotNull();
  }

  @Test
  void everyInstructionHasItsBit() {
    assertThat(MachineCompatibility.FEATURES)
        .doesNotHaveDuplicates()
        .hasSizeLessThan(64)
        .first()
        .isEqualTo("pni");
    assertThat(MachineCompatibility.FEATURES).last().isEqualTo("clzero");
  }
}
