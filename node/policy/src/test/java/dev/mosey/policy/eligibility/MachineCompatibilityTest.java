package dev.mosey.policy.eligibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MachineCompatibilityTest {
  private static final MachineCompatibility NEW_CPU =
      MachineCompatibility.of(
          Set.of("avx2", "avx512f", "avx512bw", "fpu"), "debian-glibc-2.36", "abc");
  private static final MachineCompatibility OLD_CPU =
      MachineCompatibility.of(Set.of("avx2"), "debian-glibc-2.36", "abc");

  @Test
  void requiresCpuFeaturesAndSameLibc() {
    assertThat(OLD_CPU.findIncompatibility("beta", NEW_CPU)).isNull();
    assertThat(NEW_CPU.findIncompatibility("beta", OLD_CPU)).isEqualTo("beta's CPU lacks avx512");
    assertThat(
            OLD_CPU.findIncompatibility(
                "beta", new MachineCompatibility(~0, "debian-glibc-2.41", "abc", 0)))
        .isEqualTo("beta has a different C library (debian-glibc-2.41)");
  }

  @Test
  void ignoresUnrelatedLibraries() {
    assertThat(
            OLD_CPU.findIncompatibility(
                "beta", new MachineCompatibility(~0, "debian-glibc-2.36", "abd", 0)))
        .isNull();
  }

  private static MachineCompatibility cpu(int xsaveBytes, String... flags) {
    return MachineCompatibility.of(Set.of(flags), "debian-glibc-2.36", "abc")
        .withXsaveBytes(xsaveBytes);
  }

  @Test
  void onlyCurrentNodesTakeJobsFromCpusWithOtherRegisters() {
    MachineCompatibility haswell = cpu(832, "xsave", "avx2");
    MachineCompatibility zen2 = cpu(832, "xsave", "xsavec", "avx2");
    MachineCompatibility zen3 = cpu(2440, "xsave", "xsavec", "avx2");
    MachineCompatibility cometLake = cpu(2696, "xsave", "xsavec", "avx2");
    MachineCompatibility iceLake = cpu(2696, "xsave", "xsavec", "avx2", "avx512f");

    for (List<MachineCompatibility> pair :
        List.of(
            List.of(haswell, zen2),
            List.of(haswell.withXsaveBytes(0), iceLake),
            List.of(zen2, zen3),
            List.of(cometLake, zen3),
            List.of(cometLake, iceLake))) {
      MachineCompatibility source = pair.getFirst();
      MachineCompatibility oldTarget = pair.getLast();
      assertThat(source.findIncompatibility("beta", oldTarget)).contains("older Mosey", "XSAVE");
      assertThat(oldTarget.findIncompatibility("beta", oldTarget)).isNull();
      MachineCompatibility target = oldTarget.withImageVersion(MachineCompatibility.IMAGE_VERSION);
      assertThat(source.findIncompatibility("beta", target)).isNull();
    }
  }

  @Test
  void rejectsNewImagesOnPreviousRelease() {
    MachineCompatibility compatibility = cpu(832, "avx2");

    assertThat(compatibility.findIncompatibility("beta", OLD_CPU)).contains("older Mosey");
    assertThat(OLD_CPU.findIncompatibility("beta", compatibility)).isNull();
    assertThat(MachineCompatibility.ofImage(Image.building(compatibility.format(), 1)))
        .isEqualTo(compatibility);
    assertThat(MachineCompatibility.fromResources(Resources.of(compatibility.toResources())))
        .isEqualTo(compatibility);
  }

  @Test
  void rejectsTargetWithOlderCriu() {
    assertThat(OLD_CPU.withCriu("4.2.1").findIncompatibility("beta", OLD_CPU.withCriu("4.1.1")))
        .isEqualTo("beta has an older CRIU (4.1)");
    assertThat(OLD_CPU.withCriu("4.1.1").findIncompatibility("beta", OLD_CPU.withCriu("4.2")))
        .isNull();
    assertThat(OLD_CPU.withCriu("4.2").findIncompatibility("beta", OLD_CPU))
        .as("the target reports no CRIU version")
        .isNull();
    MachineCompatibility compatibility = OLD_CPU.withCriu("4.2.1");
    assertThat(MachineCompatibility.ofImage(compatibility.format())).isEqualTo(compatibility);
    assertThat(MachineCompatibility.fromResources(Resources.of(compatibility.toResources())))
        .isEqualTo(compatibility);
  }

  @Test
  void roundTripsThroughPublishedResources() {
    Resources resources =
        Resources.of(NEW_CPU.toResources()).withLabels(Set.of("live"), Resources.PLENTY);
    assertThat(MachineCompatibility.fromResources(resources)).isEqualTo(NEW_CPU);
    assertThat(resources.withoutLabels().amounts()).isEmpty();
    assertThat(MachineCompatibility.fromResources(Resources.of(4, 100)))
        .as("a node of the first release")
        .isNull();
  }

  @Test
  void parsesRequirementsFromImageFormat() {
    assertThat(MachineCompatibility.ofImage(NEW_CPU.format())).isEqualTo(NEW_CPU);
    assertThat(MachineCompatibility.ofImage(Image.building(NEW_CPU.format(), 1)))
        .isEqualTo(NEW_CPU);
    assertThat(MachineCompatibility.ofImage("directory/1")).isNull();
    assertThat(MachineCompatibility.ofImage(null)).isNull();
    MachineCompatibility legacyImage = MachineCompatibility.ofImage("live/1 3 abc");
    assertThat(legacyImage.findIncompatibility("beta", OLD_CPU))
        .startsWith("beta's CPU lacks sse4_2");
    assertThat(
            legacyImage.findIncompatibility(
                "beta", new MachineCompatibility(~0, "any-2.36", "abc", 0)))
        .isNull();
    assertThat(
            legacyImage.findIncompatibility(
                "beta", new MachineCompatibility(~0, "any-2.36", "abd", 0)))
        .isNotNull();
  }

  @Test
  void everyCpuFeatureHasDistinctBit() {
    assertThat(CpuFeatures.NAMES)
        .doesNotHaveDuplicates()
        .hasSizeLessThan(64)
        .first()
        .isEqualTo("pni");
    assertThat(CpuFeatures.NAMES).element(56).isEqualTo("clzero");
  }

  @ParameterizedTest
  @ValueSource(strings = {"rdtscp", "pku", "ospke", "xsaveopt", "xgetbv1", "avx512_vp2intersect"})
  void requiresFeatureThatOlderNodesDoNotReport(String flag) {
    MachineCompatibility image = MachineCompatibility.ofImage(cpu(832, flag).format());

    assertThat(image.findIncompatibility("beta", cpu(832, flag))).isNull();
    assertThat(image.findIncompatibility("beta", cpu(832))).isEqualTo("beta's CPU lacks " + flag);
    assertThat(image.findIncompatibility("beta", cpu(0))).contains("older Mosey");
  }
}
