package dev.mosey.policy.files;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.DirectoryOrigin;
import dev.mosey.protocol.job.Exports;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ExportRulesTest {
  private static final Exports.Platform DEBIAN_12 = new Exports.Platform("amd64", "2.36");

  private static Exports exports(String... explicitPaths) {
    return new Exports(
        "/home/ann",
        null,
        "/home/ann/p",
        List.of(explicitPaths),
        null,
        null,
        1000,
        1000,
        "m",
        DEBIAN_12,
        false);
  }

  private static String obstacle(String architecture, String glibc) {
    ExportRules.MountCapability host =
        new ExportRules.MountCapability(1, new Exports.Platform(architecture, glibc), null);
    return ExportRules.obstacle(exports(), host, 1, false);
  }

  @Test
  void requiresSameArchitectureAndSameOrNewerLibc() {
    assertThat(obstacle("amd64", "2.36")).isNull();
    assertThat(obstacle("amd64", "2.100")).isNull();
    assertThat(obstacle("amd64", "2.9")).contains("older than glibc 2.36");
    assertThat(obstacle("amd64", null)).contains("older than glibc 2.36");
    assertThat(obstacle("aarch64", "2.41")).contains("aarch64");
  }

  @Test
  void excludesPartnersOtherVersionsAndHostsWithoutFuse() {
    ExportRules.MountCapability capableHost = new ExportRules.MountCapability(1, DEBIAN_12, null);
    assertThat(ExportRules.obstacle(exports(), capableHost, 1, true))
        .contains("export-to-partners");
    assertThat(ExportRules.obstacle(exports(), capableHost, 2, false))
        .contains("a different version");
    assertThat(ExportRules.obstacle(exports(), null, 1, false)).contains("a different version");

    NodeName alpha = NodeName.of("alpha");
    NodeName beta = NodeName.of("beta");
    NodeName gamma = NodeName.of("gamma");
    Map<NodeName, DirectoryOrigin.Verdict> verdicts =
        Map.of(beta, DirectoryOrigin.Verdict.MISSING, gamma, DirectoryOrigin.Verdict.SAME);
    DirectoryOrigin origin =
        DirectoryRules.origin(alpha, "/home/ann/p", "id", verdicts, exports(), node -> "no FUSE");
    assertThat(DirectoryRules.exclusion(origin, beta))
        .isEqualTo("cannot mount the files of alpha: no FUSE");
    assertThat(DirectoryRules.exclusion(origin, gamma)).isNull();
  }

  @Test
  void hostWithSharedDirectoryMountsOnlyExplicitPaths() {
    Exports exports = exports("/home/ann/data", "/data", "/data/x", "/database");
    assertThat(ExportRules.toMount(exports, false))
        .containsExactly("/home/ann", "/data", "/database");
    assertThat(ExportRules.toMount(exports, true))
        .containsExactly("/home/ann/data", "/data", "/database");
    assertThat(ExportRules.toMount(exports(), true)).isEmpty();
  }

  @Test
  void rejectsPathTraversalAndHiddenPaths() {
    ExportScope scope = new ExportScope(List.of("/home/ann"), List.of("/home/ann/.ssh"));
    assertThat(List.of("/home/ann", "/home/ann/.sshrc", "/home/ann/a/..b")).allMatch(scope::allows);
    assertThat(
            List.of(
                "",
                "/home/anna",
                "/home/ann/..",
                "/home/ann/../bob",
                "/home/ann/.ssh",
                "/home/ann/.ssh/key",
                "/home/ann//.ssh",
                "/home/ann/./.ssh",
                "/home/ann/.ssh\0x"))
        .noneMatch(scope::allows);
  }

  @Test
  void jobWithTheHomesSoftwareSeesItsFontCache() {
    assertThat(
            ExportRules.hiddenPaths(
                List.of(".ssh", ".cache/matplotlib"),
                exports().forAnyLibrary().revealed(),
                List.of("/home/ann")))
        .containsExactly("/home/ann/.ssh");
  }
}
